"""Sets fields of `spec.images` in the bytes of a manifest file. Everything else stays: comments, order, quotes, line ends and encoding."""

from __future__ import annotations

import codecs
import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

import yaml

from sealcluster.readers import user_text, user_yaml

Changes = Mapping[int, Mapping[str, str | int]]
"""The fields to set, by the place of the entry."""
_Edit = tuple[int, int, str]
"""Start and end of a part of the text, and what takes its place."""

_BREAK = re.compile("\r\n|[\r\n\x85\u2028\u2029]")
"""What YAML counts as the end of a line."""
_INDIRECT = "a value to change is shared by an anchor, or is not written plainly"


def with_images_changed(data: bytes, changes: Changes, cluster: int = 0) -> bytes:
    """Return a readable file with these changes in one of its SealClusters. Raises ValueError if that would change anything else."""
    is_big_endian = data.startswith((codecs.BOM_UTF16_BE, codecs.BOM_UTF32_BE))  # Python would write its own byte order
    encoding = json.detect_encoding(data) + ("-be" if is_big_endian else "")
    text = data.decode(encoding)
    plain = user_text.plain(text)
    expected = _expected(plain, changes, cluster)
    nodes = [node for document in yaml.compose_all(plain, yaml.CSafeLoader) for node in _clusters(document)]
    if cluster >= len(nodes):  # a merge key brings its kind
        raise ValueError(_INDIRECT)
    entries = _child(_child(nodes[cluster], "spec"), "images").value
    places = _Places(text)
    edits = [_edit(places, entries[place], *field) for place, fields in changes.items() for field in fields.items()]
    for start, end, new in sorted(edits, reverse=True):
        text = text[:start] + new + text[end:]
    if user_yaml.load(user_text.plain(text)) != expected:
        raise ValueError(_INDIRECT)
    return text.encode(encoding)


class _Places:
    """Finds the parser's marks in the text as it was saved."""

    def __init__(self, text: str) -> None:
        self.text = text
        self._starts = [0, *(found.end() for found in _BREAK.finditer(text))]

    def offset(self, mark: Any) -> int:
        """Return the position of a mark. The parser has seen no byte order marks."""
        start: int = self._starts[min(mark.line, len(self._starts) - 1)]
        while self.text.startswith(user_text.BYTE_ORDER_MARK, start):
            start += 1
        return start + int(mark.column)


def _clusters(node: yaml.Node) -> Iterator[yaml.Node]:
    fields = _fields(node)
    kind = str(fields["kind"][1].value) if "kind" in fields else ""
    if kind == "SealCluster":
        yield node
    elif kind.endswith("List") and "items" in fields:
        for item in fields["items"][1].value:
            yield from _clusters(item)


def _fields(node: yaml.Node) -> dict[str, tuple[yaml.Node, yaml.Node]]:
    return {key.value: (key, value) for key, value in node.value} if isinstance(node, yaml.MappingNode) else {}


def _child(node: yaml.Node, name: str) -> yaml.Node:
    if name not in _fields(node):  # a merge key brings it
        raise ValueError(_INDIRECT)
    return _fields(node)[name][1]


def _edit(places: _Places, entry: yaml.Node, name: str, value: str | int) -> _Edit:
    if name not in _fields(entry):
        return _addition(places, entry, name, value)
    node = _child(entry, name)
    start = places.text.rfind(node.value, places.offset(node.start_mark), places.offset(node.end_mark))
    if start < 0:
        raise ValueError(_INDIRECT)
    return start, start + len(node.value), str(value)


def _addition(places: _Places, entry: Any, name: str, value: str | int) -> _Edit:
    """Return the edit that adds a field after `ref`, in the style of that."""
    ref = _child(entry, "ref")
    key = _fields(entry)["ref"][0]
    text, end = places.text, places.offset(ref.end_mark)
    quote = text[places.offset(key.start_mark)]
    field = f"{quote}{name}{quote}: {value}" if quote in "'\"" else f"{name}: {value}"
    if entry.flow_style:
        return end, end, f", {field}"
    line = " " * key.start_mark.column + field
    last = _BREAK.search(text, len(text[:end].rstrip()))  # a block scalar ends after its line break
    if last is not None:
        return last.end(), last.end(), line + last[0]
    first = _BREAK.search(text)
    return len(text), len(text), (first[0] if first else "\n") + line


def _expected(plain: str, changes: Changes, cluster: int) -> list[Any]:
    documents: list[Any] = json.loads(json.dumps(user_yaml.load(plain)))  # the copy shares no values
    changed = [document for document in documents if document.get("kind") == "SealCluster"][cluster]
    if "sops" in changed:
        raise ValueError("SOPS could not decrypt it after a change, so use `sops edit`")
    for place, fields in changes.items():
        changed["spec"]["images"][place].update(fields)
    return documents
