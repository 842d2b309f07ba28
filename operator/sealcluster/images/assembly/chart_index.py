"""Finds a chart in the index.yaml of a Helm repository. Pure.

An index can have tens of megabytes, and as values it would take fifty times its size. So only what leads to one chart is kept.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import yaml

from sealcluster.core.objects import field_at
from sealcluster.images.errors import ImageCorrupt
from sealcluster.readers import yaml_reader

_Wanted = bool | Mapping[str, Any]
"""What to keep of a value: all, nothing, or some keys of its maps, each with what to keep of it."""
_FIELDS = {"version": True, "urls": True, "digest": True}
_MERGE = "<<"
_MAX_KEPT = 500_000
_SURROGATE = re.compile(rb"\\u[dD][89a-fA-F][0-9a-fA-F]{2}")


@dataclass(frozen=True, slots=True)
class Listed:
    """One version of a chart in an index."""

    version: str
    url: str
    digest: str
    """SHA-256 (hex) of its archive; empty if the index states none."""


def versions_in(index: bytes, name: str, address: str) -> list[Listed]:
    """Return the versions of a chart that can be downloaded, in the order of the index. Raises ImageCorrupt if it is no index."""
    remedy = "check that this is the URL of a Helm repository"
    if re.match(rb"\s*\{", index):  # JSON may write an emoji in a description as two escapes, which YAML refuses
        index = _SURROGATE.sub(rb"\\ufffd", index)
    try:
        charts = field_at(_Reader(index).document({"entries": {name: _FIELDS}}), "entries")
    except yaml_reader.UNREADABLE as error:
        raise ImageCorrupt(f"reading {address}: it {yaml_reader.describe(error)}", remedy=remedy) from None
    if not isinstance(charts, dict):
        raise ImageCorrupt(f"reading {address}: it is no list of charts", remedy=remedy)
    entries = charts.get(name)
    found = []
    for entry in entries if isinstance(entries, list) else ():
        match entry:
            case {"version": str(version), "urls": [str(url), *_], "digest": str(digest)}:
                found.append(Listed(version, url, digest.lower().removeprefix("sha256:")))
            case {"version": str(version), "urls": [str(url), *_]}:
                found.append(Listed(version, url, ""))
    return found


def choose_version(listed: Sequence[Listed], version: str, recorded: str = "") -> Listed | None:
    """Return the entry with this very version, or else one that differs in a leading v or in what follows a plus sign, as Helm does.

    Among these, the archive whose digest a cluster has `recorded` comes first, because a better match may have been published since.
    """

    def closeness(entry: Listed) -> tuple[bool, bool, bool]:
        return f"sha256:{entry.digest}" == recorded, entry.version == version, entry.version.lstrip("v") == version.lstrip("v")

    return max((entry for entry in listed if _bare(entry.version) == _bare(version)), key=closeness, default=None)


def _bare(version: str) -> str:
    return version.lstrip("v").partition("+")[0]


class _Reader:
    """Builds the wanted values from the events of a YAML parser. Numbers stay texts, so the version 1.10 is not 1.1."""

    def __init__(self, text: bytes) -> None:
        self._events: Iterator[yaml.Event] = yaml.parse(text, yaml.CSafeLoader)
        self._anchors: dict[str | None, object] = {}
        self._kept = 0

    def document(self, wanted: _Wanted) -> object:
        """Return what is wanted of the first document; None if there is none."""
        first = next(self._children(), None)
        return None if first is None else self._value(first, wanted, 0)

    def _children(self) -> Iterator[yaml.NodeEvent]:
        """Yield the first event of each node, up to the end of the open map or list."""
        for event in self._events:
            if isinstance(event, yaml.NodeEvent):
                yield event
            elif isinstance(event, yaml.CollectionEndEvent):
                return

    def _value(self, event: yaml.NodeEvent, wanted: _Wanted, depth: int) -> object:
        """Read the node that begins with this event."""
        if depth > yaml_reader.MAX_DEPTH:
            raise yaml_reader.LimitExceeded("is nested too deeply", None)
        if isinstance(event, yaml.AliasEvent):
            self._count(int(bool(wanted)))
            return self._anchors.get(event.anchor)
        if event.anchor:  # a wanted value may refer to it later
            wanted = True
        if wanted:
            self._count(1)
        value: object
        if isinstance(event, yaml.ScalarEvent):
            value = None if event.value in ("null", "~") else event.value
        elif isinstance(event, yaml.MappingStartEvent):
            value = self._map(wanted, depth + 1)
        else:
            items = (self._value(child, wanted, depth + 1) for child in self._children())
            value = [item for item in items if wanted]
        if event.anchor:
            self._anchors[event.anchor] = value
        return value

    def _map(self, wanted: _Wanted, depth: int) -> dict[str, object]:
        found = {}
        children = self._children()
        for child in children:
            key = self._value(child, False, depth)
            name = key if isinstance(key, str) else ""
            below = wanted
            if not isinstance(wanted, bool) and name != _MERGE:
                below = wanted.get(name, False)
            value = self._value(next(children), below, depth)
            if below:
                found[name] = value
        merged = found.pop(_MERGE, [])
        for defaults in merged if isinstance(merged, list) else [merged]:
            if isinstance(defaults, dict):
                found = {**defaults, **found}
            self._count(len(found) + 1)
        return found

    def _count(self, values: int) -> None:
        self._kept += values
        if self._kept > _MAX_KEPT:
            raise yaml_reader.LimitExceeded("contains too many values", None)
