"""Variables that users set although SealCluster takes their values from elsewhere."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from sealcluster.api import SealClusterSpec
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.parsers import parse_pairs

FIELDS = {
    "defaultVIP": ("endpoint", "vip"),
    "registryDomain": ("registry", "domain"),
    "registryPort": ("registry", "port"),
}
"""Section and field of the spec that decide each of these variables."""
_RESERVED_PREFIX = "SEALOS_SYS_"
_SECOND_PAIR = re.compile(r",[A-Za-z_][A-Za-z0-9_]*=")


def add_variables(spec: dict[str, Any], items: list[str]) -> None:
    """Adds the variables of `--env` to the spec. One that has a field of its own sets that field."""
    env = dict(spec.get("env", {}))
    for name, value in parse_pairs(items, "--env").items():
        if _SECOND_PAIR.search(value):
            print_message(
                f"warning: --env {name}: the value stays whole, although sealos would split it at its commas",
                "to set several variables, repeat --env",
            )
        # A cluster that has the variable was created without it having an effect, and the field cannot follow now.
        if name in FIELDS and env.get(name) != value:
            section, field = FIELDS[name]
            number = name == "registryPort" and value.isascii() and value.isdigit()
            spec[section] = {**spec.get(section, {}), field: int(value) if number else value}
            env.pop(name, None)
        else:
            env[name] = value
    if env or "env" in spec:
        spec["env"] = env


def overridden_variables(spec: SealClusterSpec) -> Iterator[str]:
    """Yields a sentence for each variable in the spec that has no effect."""
    places: list[tuple[str, Mapping[str, str]]] = [("spec.env", spec.env)]
    places += [(f"env of host {host.name}", host.env) for host in spec.hosts]
    for place, env in places:
        reserved = (name for name in env if name.startswith(_RESERVED_PREFIX))
        yield from (f"{name} in {place} has no effect: only images set it" for name in reserved)
    places += [(f"env of image {image.name}", image.env) for image in spec.images]
    for name, (section, field) in FIELDS.items():
        decided = str(getattr(getattr(spec, section), field))
        for place, env in places:
            if env.get(name, decided) != decided:
                yield f"{name} in {place} has no effect: spec.{section}.{field} decides, and is {decided}"
