"""Checks the values of a built-in add-on against a JSON schema, so that a mistake shows before any host is changed.

For a chart, Helm checks the merged values again, and has the last word on what is left out here, such as lengths and required keys.
"""

import difflib
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from sealcluster.api.field_errors import FieldError

_TYPES = {
    "boolean": ((bool,), "true or false"),
    "integer": ((int,), "a whole number"),
    "number": ((int, float), "a number"),
    "string": ((str,), "text"),
    "array": ((list, tuple), "a list"),
    "object": ((dict,), "a map"),
}
Schema = Mapping[str, Any]
_SCHEMA_BY_TYPE: dict[type, Schema] = {
    bool: {"type": "boolean"},
    int: {"type": "integer", "minimum": 0},
    str: {"type": "string"},
    list: {"type": "array", "items": {"type": "string"}},
    dict: {"type": "object"},
}


def schema_of_defaults(defaults: Mapping[str, Any]) -> Schema:
    """Return the schema that allows only these keys, each with the type of its default."""
    properties = {key: _SCHEMA_BY_TYPE[type(value)] for key, value in defaults.items()}
    return {"type": "object", "properties": properties, "additionalProperties": False}


def schema_errors(values: Mapping[str, Any], schema: Schema, path: str, *, owner: str) -> Iterator[FieldError]:
    """Yield the errors in the values of the add-on `owner`."""
    return _Validator(owner, schema.get("$defs", {})).errors(dict(values), schema, path)


@dataclass(frozen=True)
class _Validator:
    """Walks values along their schema."""

    owner: str
    definitions: Mapping[str, Schema]

    def errors(self, value: object, schema: Schema, path: str) -> Iterator[FieldError]:
        """Yield the errors in one value and in all below it."""
        if "$ref" in schema:
            schema = {**self.definitions[schema["$ref"].rpartition("/")[2]], **schema}
        if value is None:  # the key is then dropped
            return
        if problem := _type_problem(value, schema) or _range_problem(value, schema):
            yield FieldError(path, problem)
        elif isinstance(value, dict):
            yield from self._map_errors(value, schema, path)
        elif isinstance(value, list | tuple):
            for index, item in enumerate(value):
                yield from self.errors(item, schema.get("items", {}), f"{path}[{index}]")

    def _map_errors(self, values: Mapping[str, object], schema: Schema, path: str) -> Iterator[FieldError]:
        known, others = schema.get("properties", {}), schema.get("additionalProperties", True)
        for key, value in values.items():
            own = known.get(key, others)
            if own is False:
                nearest = difflib.get_close_matches(str(key), list(known), 1, cutoff=0.4)
                hint = f"did you mean {nearest[0]}?" if nearest else f"choose from {', '.join(known)}"
                yield FieldError(f"{path}.{key}", f"is not a value of {self.owner}: {hint}")
            elif own is not True:
                yield from self.errors(value, own, f"{path}.{key}")


def _type_problem(value: object, schema: Schema) -> str:
    named = schema.get("type", [])
    allowed = [_TYPES[name] for name in ([named] if isinstance(named, str) else named) if name in _TYPES]
    if allowed and not any(type(value) in types for types, _ in allowed):
        return f"must be {' or '.join(text for _, text in allowed)}"
    if "enum" in schema and value not in schema["enum"]:
        return f"must be one of {', '.join(map(str, schema['enum']))}"
    return ""


def _range_problem(value: object, schema: Schema) -> str:
    if isinstance(value, str) and not re.search(schema.get("pattern", ""), value):
        return f"must match {schema['pattern']}"
    if isinstance(value, int | float) and value < schema.get("minimum", value):
        return f"must be at least {schema['minimum']}"
    if isinstance(value, int | float) and value > schema.get("maximum", value):
        return f"must be at most {schema['maximum']}"
    return ""
