"""Writes docs/api.md from the schema of the CustomResourceDefinition. With `--check`, only tests whether the file is up to date."""

import ast
import json
import sys
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from typing import Any

from gen_crds import crd, default_note

from sealcluster.api import cluster
from sealcluster.api.scalars import DURATION_PATTERN

TARGET = Path(__file__).resolve().parent.parent / "docs" / "api.md"
RULES = "x-kubernetes-validations"
Schema = dict[str, Any]

INTRODUCTION = """\
# API reference

`SealCluster` is a namespaced resource in `sealcluster.io/v1alpha1`, with the short name `seal`. You write the [`spec`](#spec), and
SealCluster the [`status`](#status). Unknown fields are refused. `kubectl explain sealcluster.spec` prints the same descriptions.

**Fixed** marks a field that cannot be changed once the first host is being set up.

<!-- Written by hack/gen_api.py from operator/sealcluster/api. -->

## Common types

| Type | Value |
|---|---|
| address | IPv4 address; in a field whose name ends in `IPv6`, an IPv6 address. No DNS name |
| network | one IPv4 network without host bits, such as `10.96.0.0/16`; in a field whose name ends in `IPv6`, an IPv6 network |
| port | integer from 1 to 65535 |
| duration | whole numbers with units, such as `1h30m`: y (365 days), w, d, h, m (minutes) or s |
| Secret | `{name: NAME}`: a Secret in the namespace of the SealCluster |
| Secret key, ConfigMap key | `{name: NAME, key: KEY}`: one key of a Secret or of a ConfigMap in that namespace |

## Annotations

The operator also reads the label [`sealcluster.io/argocd`](gitops.md#register-clusters-in-argo-cd).

| Annotation | Meaning |
|---|---|
"""
SHORTER = {
    "Cannot be changed once the first host is being set up:": "**Fixed**:",
    " Numbers with units, such as 1h30m: y (365 days), w, d, h, m (minutes) or s.": "",
}
"""Sentences that each description must have for `kubectl explain`, and that the page has once, in its introduction."""


def text() -> str:
    """Returns the page."""
    root = crd()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
    lines = [INTRODUCTION + "".join(f"| `{name}` | {explanation} |\n" for name, explanation in annotations())]
    for part in ("spec", "status"):
        found = dict(structs(root["properties"][part], part))
        sections = {path: first_of_its_kind(schema, found) for path, schema in found.items()}
        for path, schema in found.items():
            if sections[path] == path:
                lines += section(path, schema, sections)
    return "\n".join(lines).rstrip() + "\n"


def annotations() -> Iterator[tuple[str, str]]:
    """Yields the name of each annotation with the text below its constant."""
    for constant, below in pairwise(ast.parse(Path(cluster.__file__).read_text()).body):
        match constant, below:
            case ast.Assign(targets=[ast.Name(id=name)]), ast.Expr(value=ast.Constant(value=str(explanation))) if name.endswith(
                "_ANNOTATION"
            ):
                yield getattr(cluster, name), " ".join(explanation.split())


def structs(schema: Schema, path: str) -> Iterator[tuple[str, Schema]]:
    """Yields every object that has fields and is no common type, parents first."""
    if schema.get("type") == "array":
        yield from structs(schema["items"], f"{path}[]")
    elif "properties" in schema and not common_type(path, schema):
        yield path, schema
        for name, child in schema["properties"].items():
            yield from structs(child, f"{path}.{name}")


def first_of_its_kind(schema: Schema, found: dict[str, Schema]) -> str:
    """Returns the shortest path of an object with the same fields. Only that one gets a section."""
    return min((path for path, other in found.items() if other["properties"] == schema["properties"]), key=len)


def common_type(name: str, schema: Schema) -> str:
    """Returns the name of the type in the introduction's table; empty if the field has none of these."""
    rules = "".join(rule["rule"] for rule in schema.get(RULES, ()))
    fields = set(schema.get("properties", ()))
    if fields == {"name"} and "SecretRef" in name:
        return "Secret"
    if fields == {"name", "key"} and name.endswith("Ref"):
        return "ConfigMap key" if name.endswith("configMapKeyRef") else "Secret key"
    if rules.startswith("isIP(self) &&"):
        return "address"
    if rules.startswith("isCIDR(self) &&"):
        return "network"
    if DURATION_PATTERN in schema.get("pattern", rules):
        return "duration"
    return "port" if (schema.get("minimum"), schema.get("maximum")) == (1, 65535) else ""


def section(path: str, schema: Schema, sections: dict[str, str]) -> list[str]:
    """Returns the section of one object, with a table of its fields. Its description stands in the row that links here."""
    lines = [f"## {path}", "", "| Field | Type | Description |", "|---|---|---|"]
    for name, child in schema["properties"].items():
        # Nobody writes a status, so it does not matter what it requires.
        required = ", **required**" if name in schema.get("required", ()) and path.startswith("spec") else ""
        lines.append(f"| {link(path, name, sections)} | {kind(name, child)}{required} | {cell(meaning(name, child))} |")
    if RULES in schema:
        lines += ["", "Validation errors:", ""]
    for rule in schema.get(RULES, ()):
        field = f"{rule['fieldPath'].lstrip('.')}: " if "fieldPath" in rule else ""
        lines.append(f"- {field}{rule['message']}")
    return [*lines, ""]


def link(path: str, name: str, sections: dict[str, str]) -> str:
    """Returns the name of a field, linked to its section if it has one."""
    target = sections.get(f"{path}.{name}") or sections.get(f"{path}.{name}[]")
    return f"[`{name}`](#{target.replace('.', '').replace('[]', '').lower()})" if target else f"`{name}`"


def kind(name: str, schema: Schema) -> str:
    """Returns the type in the words of YAML, or the allowed values."""
    if common := common_type(name, schema):
        return f"[{common}](#common-types)"
    if "enum" in schema:
        return ", ".join(f"`{value or '(empty)'}`" for value in schema["enum"])
    if schema.get("x-kubernetes-int-or-string"):
        return "integer or string"
    match schema.get("type"):
        case "array":
            item = kind(name, schema["items"])
            return "list" if item == "object" else f"list of {item}" + ("" if "enum" in schema["items"] else "s")
        case "object" if "properties" in schema:
            return "object"
        case "object" if isinstance(schema.get("additionalProperties"), dict):
            return "map of strings"
        case "object":
            return "free-form object"
        case "string" if schema.get("format") == "date-time":
            return "time"
        case "string" | "integer" | "boolean" as word:
            return str(word)
    raise ValueError(f"unknown type: {schema}")


def meaning(name: str, schema: Schema) -> str:
    """Returns the description with the bounds and the default."""
    description = schema.get("description", "").removesuffix(default_note(schema))
    for sentence, shorter in SHORTER.items():
        description = description.replace(sentence, shorter)
    parts = [description]
    if "maxItems" in schema and schema["maxItems"] > 1:
        parts.append(f"At most {schema['maxItems']}.")
    if "properties" not in schema and not common_type(name, schema):  # objects and common types have their rules in their own section
        if "minimum" in schema and "maximum" in schema:
            parts.append(f"From {schema['minimum']} to {schema['maximum']}.")
        # Patterns only spell out what a name, a path or a URL is.
        messages = [rule["message"] for rule in schema.get(RULES, ()) if not rule["rule"].startswith("self.matches(")]
        parts += [f"It {message}." for message in messages if message.startswith("must")]
    if default_note(schema):
        value = schema["default"]
        parts.append(f"Default: `{value if isinstance(value, str) else json.dumps(value)}`.")
    return " ".join(part for part in parts if part)


def cell(words: str) -> str:
    """Escapes text for a table cell."""
    return words.replace("|", "\\|").replace("<", "&lt;").replace(">", "&gt;")


def main() -> int:
    """Writes or checks the file."""
    if "--check" not in sys.argv[1:]:
        TARGET.write_text(text())
        return 0
    if TARGET.exists() and TARGET.read_text() == text():
        return 0
    print(f"{TARGET.name} is out of date: run make docs", file=sys.stderr)
    return 1


if __name__ == "__main__":
    sys.exit(main())
