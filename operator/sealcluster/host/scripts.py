"""Loads the shell scripts of this package, and puts their variables and libraries before them.

| Folder | Holds |
|---|---|
| `scripts/libraries` | functions |
| `scripts/operations` | one script for each operation of `core.ops`, run as a job |
| `scripts/programs` | what runs by itself: over SSH, as a service, or started by an operation |

Names are unique across the folders. The comment at the top of a script says what it does, and then::

    # Uses: <libraries whose functions it calls>
    # Inputs: <variables and files below in/ that Python sends, or "none">

Everything runs with `set -u`, so a misspelt variable ends the script.
"""

from __future__ import annotations

import re
import secrets
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from importlib import resources

from sealcluster.core.ops import Value
from sealcluster.core.paths import PATH
from sealcluster.ssh.command import quote
from sealcluster.ssh.shell import Code, Script, text_of


@dataclass(frozen=True, slots=True)
class Layout:
    """Paths on a host. `prefix` is prepended to every absolute path, so that tests can run below a directory. `path` is the scripts' PATH."""

    prefix: str = ""
    path: str = PATH


FOLDERS = ("libraries", "operations", "programs")
STRICT = "set -u\n"

_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")


@cache
def source(name: str) -> str:
    """The text of the script with this name."""
    for folder in FOLDERS:
        file = resources.files("sealcluster.host").joinpath("scripts", folder, f"{name}.sh")
        if file.is_file():
            return file.read_text(encoding="utf-8")
    raise FileNotFoundError(f"loading the script {name}.sh: it is in none of the folders {', '.join(FOLDERS)}")


@cache
def load(name: str) -> str:
    """The text of a script without comment lines, which no host needs."""
    return "\n".join(line for line in source(name).splitlines() if line.strip() and not line.lstrip().startswith("# "))


@cache
def header(name: str, title: str) -> tuple[str, ...]:
    """The words of the script's lines ``# <title>: ...``."""
    lines = re.findall(rf"(?m)^# {title}: (.*)$", source(name))
    return tuple(word for line in lines for word in line.split() if word != "none")


def with_libraries(*names: str) -> list[str]:
    """These scripts, each after the libraries that it uses. Each name appears once."""
    return list(dict.fromkeys(script for name in names for script in (*with_libraries(*header(name, "Uses")), name)))


def assign(values: Mapping[str, Value]) -> str:
    """Quoted shell assignments."""
    return "\n".join(f"{_name(name)}={quote(_text(name, value))}" for name, value in values.items())


def exports(values: Mapping[str, str]) -> str:
    """Quoted shell exports, sorted by name. Names that are not valid in a shell are left out: an image's ENV may contain any."""
    return "".join(f"export {name}={quote(value)}\n" for name, value in sorted(values.items()) if _NAME.fullmatch(name))


def assemble(values: Mapping[str, Value], *names: str) -> str:
    """One script: the variables, then the named scripts with their libraries."""
    return "\n".join([assign(values), *map(load, with_libraries(*names))]) + "\n"


def program(name: str, values: Mapping[str, Value]) -> str:
    """Return the whole text of a program, for a file. `values` must be the inputs that its header names."""
    return text_of(invocation(name, values))


def invocation(name: str, values: Mapping[str, Value]) -> Script:
    """Return a program as a script for a shell on a host, which gets the code only once."""
    if differing := values.keys() ^ set(header(name, "Inputs")):
        raise TypeError(f"assembling {name}.sh: its line `# Inputs:` and the values sent differ in {sorted(differing)}")
    return (STRICT + assign(values), _code(name))


@cache
def _code(name: str) -> Code:
    return Code("\n".join(map(load, with_libraries(name))))


def nonce() -> str:
    """A random word that command output cannot contain by accident."""
    return secrets.token_hex(6)


def _name(name: str) -> str:
    if not _NAME.fullmatch(name):
        raise ValueError(f"setting a shell variable: {name!r} is not a valid name")
    return name


def _text(name: str, value: Value) -> str:
    if isinstance(value, bool):
        return "1" if value else ""
    if isinstance(value, int):
        return str(value)
    if isinstance(value, str):
        return value
    if any("\n" in item for item in value):
        raise ValueError(f"setting shell variable {name}: a list item contains a line break")
    return "\n".join(value)
