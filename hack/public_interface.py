"""Lists what users can rely on: commands, options, fields, Python names, metrics, phases, alerts and chart values.

It describes the `sealcluster` that Python imports, so it works for every release.
"""

import enum
import importlib
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pydantic
import typer
import yaml

from sealcluster import api
from sealcluster.cli.main import app
from sealcluster.phases import PHASES


def interface() -> list[str]:
    """Returns one line for each thing: its kind and its name."""
    root = Path(api.__file__).parents[3]
    crd = _load(root / "crds/sealclusters.sealcluster.io.yaml")["spec"]["versions"][0]
    metrics = Path(str(importlib.import_module("sealcluster.controller.metrics").__file__)).read_text()
    chart = root / "charts/sealcluster"
    lines = {
        *_python_names(),
        *_options(),
        *_fields(crd["schema"]["openAPIV3Schema"], ""),
        *(f"column {column['name']}" for column in crd["additionalPrinterColumns"]),
        *(f"metric {name}" for name in re.findall(r'"(sealcluster_\w+)"', metrics)),
        *(f"phase {phase.name}" for phase in PHASES),
        *(f"alert {rule['alert']}" for rule in _load(chart / "files/alerts.yaml")),
        *(f"value {path}" for path in key_paths(_load(chart / "values.yaml"))),
    }
    return sorted(lines)


def key_paths(value: Any, path: str = "") -> set[str]:
    """Returns the path of every key in a JSON value. All items of a list share one path."""
    if isinstance(value, list):
        return {found for item in value for found in key_paths(item, f"{path}[]")}
    if not isinstance(value, dict):
        return set()
    children = {f"{path}.{key}".removeprefix("."): child for key, child in value.items()}
    return {*children, *(found for below, child in children.items() for found in key_paths(child, below))}


def _load(path: Path) -> Any:
    return yaml.load(path.read_text(), yaml.CSafeLoader)


def _python_names() -> Iterator[str]:
    for name in api.__all__:
        yield f"python {name}"
        exported = getattr(api, name)
        if isinstance(exported, enum.EnumType):
            yield from (f"python {name}.{member}" for member in exported.__members__)
        elif isinstance(exported, type) and issubclass(exported, pydantic.BaseModel):
            own = {*dir(exported), *exported.model_fields} - set(dir(pydantic.BaseModel))
            yield from (f"python {name}.{member}" for member in own if not member.startswith("_"))


def _options() -> Iterator[str]:
    for name, command in typer.main.get_command(app).commands.items():
        yield f"command {name}"
        options = (word for parameter in command.params for word in (*parameter.opts, *parameter.secondary_opts))
        yield from (f"option {name} {word}" for word in options if word.startswith("-"))


def _fields(schema: dict[str, Any], path: str) -> Iterator[str]:
    yield from (f"field {path}={value}" for value in schema.get("enum", ()))
    for name, child in schema.get("properties", {}).items():
        yield f"field {path}.{name}"
        yield from _fields(child, f"{path}.{name}")
    if "items" in schema:
        yield from _fields(schema["items"], f"{path}[]")
