"""Finds the keys without a value in a YAML text. YAML reads them as null, which every reader then takes for an absent field.

They are only warned of, because a Helm template renders one for each value that is not set. A written `null` is a value.
"""

from __future__ import annotations

import re
from collections.abc import Container, Iterator
from dataclasses import dataclass

import yaml

NO_SPACE = "has no value, because YAML takes a colon for part of a key unless a space follows: write key: value"
_NO_COLON = "has no value: write key: value, or put the text before it in quotes if its comma belongs to that"
_EMPTY = "has no value: give it one, remove it, or write null"
_GLUED = re.compile(r"[:=]")
_COLON = re.compile(r"\s*:")
_LEFT_OUT = ("status", "data", "stringData", "binaryData")
_SECRET = re.compile(r"(passw|pkdata)[^.]*$|(secret|token)$|\benv\.[^.]+$", re.IGNORECASE)
"""The paths of values that may be secret. People put passwords into any variable."""
_NULL = "tag:yaml.org,2002:null"
_MAX_PATH = 160


@dataclass(frozen=True, slots=True)
class EmptyKey:
    """A key without a value."""

    line: int
    path: str
    """The keys that lead to it, without anything that may have been meant as a value."""
    text: str
    """What is wrong, as a predicate with the fix."""

    @property
    def is_misread(self) -> bool:
        """True if something was typed that YAML does not take for a value."""
        return self.text != _EMPTY


def empty_keys(text: str, kinds: Container[str] | None = None) -> list[EmptyKey]:
    """Returns the keys without a value. A reader with limits must have accepted the text.

    With `kinds`, only objects of these kinds are searched, without their status and the data of Secrets and ConfigMaps.
    """
    documents = list(yaml.compose_all(text, yaml.CSafeLoader))
    search = _Search(text)
    if kinds is not None:
        lists = [_fields(document).get("items") for document in documents]
        documents += [item for items in lists if isinstance(items, yaml.SequenceNode) for item in items.value]
        documents = [document for document in documents if str(getattr(_fields(document).get("kind"), "value", "")) in kinds]
        search.seen.update(child for document in documents for name, child in _fields(document).items() if name in _LEFT_OUT)
    return [found for document in documents for found in search.below(document, "")]


def glued_name(key: str) -> str:
    """Returns `runc` for the key `runc:1.5.9` or `runc=1.5.9`; empty for an ordinary key. What follows the name may be secret."""
    name, *rest = _GLUED.split(key, maxsplit=1)
    return name if rest else ""


def _fields(node: yaml.Node) -> dict[str, yaml.Node]:
    pairs = node.value if isinstance(node, yaml.MappingNode) else ()
    return {key.value: child for key, child in pairs if isinstance(key, yaml.ScalarNode)}


class _Search:
    """Walks the nodes of one text. What aliases repeat is named once."""

    def __init__(self, text: str) -> None:
        self._text = text
        self.seen: set[yaml.Node] = set()

    def below(self, node: yaml.Node, path: str) -> Iterator[EmptyKey]:
        """Yields the keys without a value below a node."""
        if isinstance(node, yaml.ScalarNode) or node in self.seen:
            return
        self.seen.add(node)
        if isinstance(node, yaml.SequenceNode):
            for index, item in enumerate(node.value):
                yield from self.below(item, f"{path}[{index}]")
            return
        previous = ""
        for key, child in node.value:
            if child.tag != _NULL:
                previous = str(key.value)
                yield from self.below(child, _joined(path, previous))
            elif found := self._judge(key, child, path, previous):
                yield found

    def _judge(self, key: yaml.Node, child: yaml.Node, path: str, previous: str) -> EmptyKey | None:
        """Judges a key whose value is null. `previous` is the last key before it that has a value."""
        name, line = str(key.value), key.start_mark.line + 1
        has_colon = _COLON.match(self._text, key.end_mark.index) is not None
        if not has_colon and previous and _SECRET.search(_joined(path, previous)):  # this may be the rest of a password with a comma
            return EmptyKey(line, f"the word after {_joined(path, previous)}", _NO_COLON)
        if glued := glued_name(name):  # Kustomize and other tools write such a key back with an explicit null
            return EmptyKey(line, _joined(path, glued), NO_SPACE)
        if child.value:
            return None
        return EmptyKey(line, _joined(path, name), _EMPTY if has_colon else _NO_COLON)


def _joined(path: str, key: str) -> str:
    return (f"{path}.{key}" if path else key)[:_MAX_PATH]
