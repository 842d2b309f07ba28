"""Parses a manifest or an answer of the API server into a SealCluster. Errors name the field and how to correct it."""

from collections.abc import Mapping
from typing import Any

from pydantic import ValidationError

from sealcluster.api.cluster import SealCluster
from sealcluster.api.field_errors import FieldError, InvalidSealCluster
from sealcluster.api.messages import for_unknown_field, for_wrong_type, message


def parse(manifest: Mapping[str, Any]) -> SealCluster:
    """Returns the object. Raises InvalidSealCluster with all errors; the messages never repeat values, which may be secret."""
    try:
        return SealCluster.model_validate(manifest)
    except ValidationError as error:
        details = error.errors(include_url=False)
        parents = {detail["loc"][:-depth] for detail in details for depth in range(1, len(detail["loc"]))}
        raise InvalidSealCluster(
            _field_error(detail["loc"], detail["type"], message(detail["type"], detail.get("ctx", {}), detail["msg"]), detail["input"])
            for detail in details
            if detail["type"] != "too_short" or detail["loc"] not in parents  # pydantic does not count invalid items
        ) from None


def _field_error(location: tuple[int | str, ...], kind: str, text: str, value: object) -> FieldError:
    path = _field_path(location)
    if kind == "extra_forbidden":
        return FieldError(path, for_unknown_field(path) or text)
    field, colon, rest = text.partition(": ")
    if kind == "value_error" and colon and " " not in field:  # from a Rule that names a field
        return FieldError(f"{path}.{field}" if path else field, rest)
    return FieldError(path or "the object", for_wrong_type(kind, path, value) or text)


def _field_path(location: tuple[int | str, ...]) -> str:
    """Returns `spec.hosts[3].address` for `("spec", "hosts", 3, "address")`."""
    path = ""
    for part in location:
        if isinstance(part, int):
            path += f"[{part}]"
        elif "(" not in part and "[" not in part and part not in {"int", "str"}:  # skips pydantic's names of union branches
            path += f".{part}" if path else part
    return path
