"""Checks the values of the operator against the schema of its chart, so that a mistake shows before any host is changed.

Helm checks the merged values again, and has the last word on what is left out here, such as lengths and required keys.
"""

import difflib
import functools
import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

from sealcluster.api.built_in import CHART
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


def chart_value_errors(values: Mapping[str, Any], path: str) -> Iterator[FieldError]:
    """Yield the errors in the values of the operator's chart."""
    return _errors(dict(values), _schema(), path)


@functools.cache
def _schema() -> Schema:
    schema: Schema = json.loads((CHART / "values.schema.json").read_text("utf-8"))
    return schema


def _errors(value: object, schema: Schema, path: str) -> Iterator[FieldError]:
    if "$ref" in schema:
        schema = {**_schema()["$defs"][schema["$ref"].rpartition("/")[2]], **schema}
    if value is None:  # Helm then drops the key
        return
    if problem := _type_problem(value, schema) or _range_problem(value, schema):
        yield FieldError(path, problem)
    elif isinstance(value, dict):
        yield from _map_errors(value, schema, path)
    elif isinstance(value, list | tuple):
        for index, item in enumerate(value):
            yield from _errors(item, schema.get("items", {}), f"{path}[{index}]")


def _map_errors(values: Mapping[str, object], schema: Schema, path: str) -> Iterator[FieldError]:
    known, others = schema.get("properties", {}), schema.get("additionalProperties", True)
    for key, value in values.items():
        own = known.get(key, others)
        if own is False:
            nearest = difflib.get_close_matches(str(key), list(known), 1, cutoff=0.4)
            hint = f"did you mean {nearest[0]}?" if nearest else f"choose from {', '.join(known)}"
            yield FieldError(f"{path}.{key}", f"is no value of the operator's chart: {hint}")
        elif own is not True:
            yield from _errors(value, own, f"{path}.{key}")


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
