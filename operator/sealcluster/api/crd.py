"""Derives schemas from the models: the one for editors, and the structural one from which hack/gen_crds.py makes the CRD.

A CRD needs a structural schema, which supports only a part of OpenAPI v3. If a model uses anything else, the generation fails and
names the field.
"""

from collections.abc import Mapping
from typing import Any

from pydantic import BaseModel

from sealcluster.api.base import KEEPS_NULLS, VALIDATIONS
from sealcluster.api.cluster import KIND, SealCluster


def editor_schema() -> dict[str, Any]:
    """Returns the JSON schema of a SealCluster. Unlike the CRD, it keeps patterns, because editors and kubeconform do not evaluate CEL."""
    schema = _json_schema(structural(SealCluster))
    schema["properties"]["metadata"]["additionalProperties"] = True  # the model has only the fields that SealCluster uses
    schema["properties"]["status"] = {"type": ["object", "null"]}
    return {"$schema": "http://json-schema.org/draft-07/schema#", "title": KIND, **schema}


def _json_schema(schema: Mapping[str, Any], *, nullable: bool = False) -> dict[str, Any]:
    """Converts a structural schema into a JSON schema. An optional field may be null, as an empty `labels:` in YAML is."""
    plain = {keyword: value for keyword, value in schema.items() if not keyword.startswith(("x-kubernetes-", KEEPS_NULLS))}
    types = ["integer", "string"] if schema.get("x-kubernetes-int-or-string") else [schema["type"]]
    plain["type"] = [*types, "null"] if nullable else types
    if nullable and "enum" in schema:
        plain["enum"] = [*schema["enum"], None]
    for keyword in schema.keys() & {"items", "additionalProperties"}:
        plain[keyword] = _json_schema(schema[keyword], nullable=keyword != "items")
    if "properties" in schema:
        required = schema.get("required", ())
        plain["properties"] = {name: _json_schema(field, nullable=name not in required) for name, field in schema["properties"].items()}
        plain["additionalProperties"] = False
    return plain


_COPIED = {
    "type",
    "description",
    "default",
    "enum",
    "pattern",
    "minLength",
    "maxLength",
    "minimum",
    "maximum",
    "minItems",
    "maxItems",
    "maxProperties",
    KEEPS_NULLS,
    VALIDATIONS,
    "x-kubernetes-list-type",
    "x-kubernetes-list-map-keys",
    "x-kubernetes-map-type",
    "x-kubernetes-preserve-unknown-fields",
    "x-kubernetes-int-or-string",
}
"""Keywords that are copied as they are."""

_TYPE_OF = {
    "pattern": "string",
    "minLength": "string",
    "maxLength": "string",
    "minItems": "array",
    "maxItems": "array",
    "maxProperties": "object",
}
"""Type that each bound applies to. The API server silently ignores bounds of other types."""

_DROPPED = {"title"}
_FORMATS = {"date", "date-time", "int32", "int64"}
_EMPTY: tuple[object, ...] = ([], {})


class SchemaError(ValueError):
    """A model uses something that a CRD cannot express. The message names the field and the keyword."""


def structural(model: type[BaseModel]) -> dict[str, Any]:
    """Returns the structural schema of a model, with the names used in YAML and without references. Raises SchemaError."""
    schema = model.model_json_schema(by_alias=True, mode="validation")
    return _Converter(schema.pop("$defs", {})).convert(schema, model.__name__)


class _Converter:
    """Converts a JSON schema into a structural schema. `path` names the field in error messages."""

    def __init__(self, definitions: Mapping[str, Any]) -> None:
        self._definitions = definitions
        self._inlining: list[str] = []

    def convert(self, schema: Mapping[str, Any], path: str) -> dict[str, Any]:
        if "$ref" in schema:
            return self._inline(schema, path)
        if schema.get("x-kubernetes-int-or-string"):
            schema = {key: value for key, value in schema.items() if key != "anyOf"}
        if "anyOf" in schema:
            return self._optional(schema, path)
        result: dict[str, Any] = {}
        for keyword, value in schema.items():
            self._keyword(result, keyword, value, path, schema.get("type"))
        self._default(result)
        if result.get(KEEPS_NULLS) and "additionalProperties" in result:
            result["additionalProperties"][KEEPS_NULLS] = True
        return result

    def _inline(self, schema: Mapping[str, Any], path: str) -> dict[str, Any]:
        name = schema["$ref"].rpartition("/")[2]
        if name in self._inlining:
            raise SchemaError(f"{path}: {name} contains itself, which a CRD cannot express")
        beside = {key: value for key, value in schema.items() if key != "$ref"}
        target = self._definitions[name]
        rules = [*target.get(VALIDATIONS, []), *beside.get(VALIDATIONS, [])]
        self._inlining.append(name)
        try:
            return self.convert({**target, **beside, **({VALIDATIONS: rules} if rules else {})}, path)
        finally:
            self._inlining.pop()

    def _optional(self, schema: Mapping[str, Any], path: str) -> dict[str, Any]:
        """Converts `T | None` into an optional field."""
        choices = [choice for choice in schema["anyOf"] if choice.get("type") != "null"]
        if len(choices) != 1:
            raise SchemaError(f"{path}: a union of several types, which a CRD cannot express")
        beside = {key: value for key, value in schema.items() if key != "anyOf"}
        if beside.get("default", ...) is None:
            del beside["default"]
        return self.convert({**choices[0], **beside}, path)

    def _keyword(self, result: dict[str, Any], keyword: str, value: Any, path: str, schema_type: object) -> None:
        match keyword:
            case "properties":
                result[keyword] = {name: self.convert(child, f"{path}.{name}") for name, child in value.items()}
            case "items":
                result[keyword] = self.convert(value, f"{path}[]")
            case "required":
                result[keyword] = sorted(value)
            case "additionalProperties":
                if isinstance(value, dict):
                    result[keyword] = self.convert(value, f"{path}.*")
            case "const":
                result["enum"] = [value]
            case "description":
                result[keyword] = " ".join(value.split())
            case "format" if value in _FORMATS:
                result[keyword] = value
            case _ if keyword in _COPIED and _TYPE_OF.get(keyword, schema_type) == schema_type:
                result[keyword] = value
            case _ if keyword not in _DROPPED:
                raise SchemaError(f"{path}: {keyword}: {value!r} has no counterpart in a CRD")

    @staticmethod
    def _default(result: dict[str, Any]) -> None:
        """Reduces the default of an object to {}, which makes the API server apply the defaults of its fields. Drops empty lists and
        maps."""
        if "default" not in result:
            return
        properties = result.get("properties")
        if properties is None:
            if result["default"] in _EMPTY:
                del result["default"]
            return
        for name, value in result["default"].items():
            if value not in (None, *_EMPTY) and properties[name].get("default") not in (value, {}):
                raise SchemaError(f"default of {name} differs from the default of its own field")
        result["default"] = {}
