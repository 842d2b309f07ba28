"""Merge patches (RFC 7386), JSON patches (RFC 6902), and copies of JSON values."""

from __future__ import annotations

from typing import Any, TypeVar

from simulator.fake_api.errors import StatusError

T = TypeVar("T")


def merge(target: Any, patch: Any) -> Any:
    """Apply a merge patch. Null removes a field."""
    if not isinstance(patch, dict):
        return copied(patch)
    out = dict(target) if isinstance(target, dict) else {}
    for key, value in patch.items():
        if value is None:
            out.pop(key, None)
        else:
            out[key] = merge(out.get(key), value)
    return out


def json_patch(target: Any, steps: list[dict[str, Any]]) -> Any:
    """Apply `test`, `add`, `replace` and `remove`. Raises `StatusError` 422 without details if a test fails or a path does not exist."""
    out = copied(target)
    for step in steps:
        *parents, last = [p.replace("~1", "/").replace("~0", "~") for p in step["path"].split("/")[1:]]
        where = out
        try:
            for part in parents:
                where = where[int(part)] if isinstance(where, list) else where[part]
            _apply(where, last, step)
        except (KeyError, IndexError, ValueError, TypeError) as error:
            raise StatusError(422, "Invalid", "the server rejected our request due to an error in our request") from error
    return out


def _apply(where: Any, last: str, step: dict[str, Any]) -> None:
    kind = step["op"]
    if isinstance(where, list):
        index = len(where) if last == "-" else int(last)
        if kind == "add":
            where.insert(index, step["value"])
        elif kind == "remove":
            del where[index]
        elif kind == "replace":
            where[index] = step["value"]
        elif where[index] != step["value"]:
            raise ValueError("test failed")
    elif kind == "test":
        if where[last] != step["value"]:
            raise ValueError("test failed")
    elif kind == "remove":
        del where[last]
    elif kind == "replace" and last not in where:
        raise KeyError(last)
    else:
        where[last] = step["value"]


def copied(value: T) -> T:
    """Copy nested dicts and lists. Faster than `copy.deepcopy`, which took most of the time when a large cluster was created."""
    if isinstance(value, dict):
        return {key: copied(inner) for key, inner in value.items()}  # type: ignore[return-value]  # still a dict
    if isinstance(value, list):
        return [copied(inner) for inner in value]  # type: ignore[return-value]  # still a list
    return value
