"""Computes with which command and variables systemd starts a service, from the texts of its files. Pure."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

DIRECTORIES = (
    "/etc/systemd/system",
    "/run/systemd/system",
    "/usr/local/lib/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
)
"""Of two files with one name, the one in the earlier directory counts."""
_OF_UNITS = ("After", "Before", "Wants", "Requires", "WantedBy")
"""Directives whose values are lists of units."""
_VARIABLE = re.compile(r"\$\{?(\w+)\}?")


@dataclass(frozen=True, slots=True)
class Service:
    """How a service starts."""

    command: tuple[str, ...]
    """Empty if the host has no such service."""
    environment: Mapping[str, str]
    """Without the variables that only make up the command."""


def service(files: Mapping[str, str], name: str) -> Service:
    """Return how systemd would start the service on a host that has these files, by path."""
    command, sources = "", list[str]()
    variables: dict[str, str] = {}
    for key, value in (setting for path in _unit_files(files, name) for setting in _assignments(files[path])):
        if key == "ExecStart":
            command = value.lstrip("-+!")
        elif key == "Environment":
            variables = variables | dict(word.partition("=")[::2] for word in _words(value)) if value else {}
        elif key == "EnvironmentFile":
            sources = [*sources, value.lstrip("-")] if value else []
    for path in sources:
        variables |= variables_in(files.get(path, ""))
    expanded = _VARIABLE.sub(lambda found: variables.get(found[1], ""), command)
    used = set(_VARIABLE.findall(command))
    return Service(tuple(_words(expanded)), {key: value for key, value in variables.items() if key not in used})


def directives(files: Mapping[str, str], name: str) -> dict[str, list[str]]:
    """Return the values of each directive of a service, in the order in which systemd reads them."""
    found: dict[str, list[str]] = {}
    for key, value in (setting for path in _unit_files(files, name) for setting in _assignments(files[path])):
        values = value.split() if key in _OF_UNITS else [value]
        found[key] = [*found.get(key, ()), *values] if value else []
    return found


def variables_in(text: str) -> dict[str, str]:
    """Return the variables of an EnvironmentFile."""
    return {key: " ".join(_words(value)) for key, value in _assignments(text)}


def _unit_files(files: Mapping[str, str], name: str) -> list[str]:
    """Return the paths of the unit and of its drop-ins, in the order in which systemd reads them."""
    units = [path for directory in DIRECTORIES if (path := f"{directory}/{name}.service") in files]
    drop_ins: dict[str, str] = {}
    for directory in DIRECTORIES:
        for path in (path for path in files if path.startswith(f"{directory}/{name}.service.d/")):
            drop_ins.setdefault(path.rpartition("/")[2], path)
    return [*units[:1], *(drop_ins[file] for file in sorted(drop_ins))]


def _assignments(text: str) -> Iterator[tuple[str, str]]:
    lines = (line.strip() for line in text.splitlines())
    joined = "\n".join(line for line in lines if not line.startswith(("#", ";"))).replace("\\\n", " ")
    for line in joined.splitlines():
        key, equals, value = line.partition("=")
        if equals:
            yield key.strip(), value.strip()


def _words(text: str) -> list[str]:
    try:
        return shlex.split(text)
    except ValueError:  # a quote is not closed
        return text.split()
