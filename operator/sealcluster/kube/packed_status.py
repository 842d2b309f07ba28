"""Keeps a status in memory as one compressed text.

As dictionaries or as a model, a status takes more than ten times the room. Equal statuses share their text, so the watch, the reporter and the
writer of a SealCluster keep it once.
"""

from __future__ import annotations

import json
import zlib
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any
from weakref import WeakValueDictionary


@dataclass(frozen=True, slots=True, weakref_slot=True)
class PackedStatus:
    """A status as compressed JSON."""

    text: bytes


_IN_USE: WeakValueDictionary[bytes, PackedStatus] = WeakValueDictionary()
"""The statuses that somebody keeps, by their text."""


def pack(status: Mapping[str, Any]) -> PackedStatus:
    """Return the status as a text."""
    text = zlib.compress(json.dumps(status, sort_keys=True, separators=(",", ":"), default=dict).encode(), level=1)
    return _IN_USE.setdefault(text, PackedStatus(text))


def unpack(status: PackedStatus) -> dict[str, Any]:
    """Return the status that `pack` was given."""
    found: dict[str, Any] = json.loads(zlib.decompress(status.text))
    return found


def with_packed_status(body: Mapping[str, Any]) -> dict[str, Any]:
    """Return the object with its status as a text. `status_in` reads that."""
    return {**body, "status": pack(status_in(body))}


def status_in(body: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the status of an object, whether it is packed or not; an empty one if there is none."""
    status = body.get("status") or {}
    return unpack(status) if isinstance(status, PackedStatus) else status
