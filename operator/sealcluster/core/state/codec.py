"""Turns the parts of the state record into JSON values and back, by the types of their fields.

Two releases may read the same record, because an operator can be upgraded and rolled back. So a field that is missing gets its default, a field
that is unknown is kept, and a new field is not written until it has a value.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, fields, is_dataclass
from functools import cache
from typing import Annotated, Any, TypeVar, cast, get_args, get_origin, get_type_hints

T = TypeVar("T")
_IF_SET = "stored only if set"
StoredIfSet = Annotated[T, _IF_SET]
"""Marks a field that is left out of the JSON while it is empty, zero or False, as in ``urgent: StoredIfSet[bool] = False``.

Every new field needs this marker, and a default that is empty too. Control-plane hosts keep a copy of the state record, which is rewritten when
its text differs. A new field that is always written would change that text, so upgrading the operator would change the hosts of every cluster.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Record:
    """Part of the state record. It keeps the fields that a later release stored, so that an operator can be rolled back and upgraded again."""

    unknown: Mapping[str, Any] = field(default_factory=dict, compare=False, repr=False)
    """Fields that this release does not know, as in JSON."""


def parse(kind: Any, value: Any) -> Any:
    """Makes the records and tuples that a type has out of JSON. Everything else stays as it was stored."""
    if get_origin(kind) is tuple:
        return tuple(value)
    if get_origin(kind) is Mapping:
        item = get_args(kind)[1]
        return {key: parse(item, each) for key, each in value.items()} if is_dataclass(item) or get_origin(item) is tuple else value
    if Record not in getattr(kind, "__bases__", ()):
        return value
    known = {name: parse(_types(kind)[name], each) for name, each in value.items() if name in _types(kind)}
    return kind(**known, unknown={name: each for name, each in value.items() if name not in known})


@cache
def _types(kind: type) -> dict[str, Any]:
    """Types of the fields that are stored under their names. These are the ones that count when two records are compared."""
    hints = get_type_hints(kind)
    return {each.name: hints[each.name] for each in fields(kind) if each.compare}


@cache
def _stored_if_set(kind: type) -> frozenset[str]:
    """Names of the fields that are marked `StoredIfSet`."""
    hints = get_type_hints(kind, include_extras=True)
    return frozenset(name for name, hint in hints.items() if _IF_SET in getattr(hint, "__metadata__", ()))


def stored_fields(record: Record) -> dict[str, Any]:
    """What is stored of a record. Unlike `dataclasses.asdict`, it does not copy nested values."""
    kind = cast("type", type(record))
    stored = {**record.unknown, **{name: getattr(record, name) for name in _types(kind)}}
    optional = _stored_if_set(kind)
    return {name: value for name, value in stored.items() if value or name not in optional}
