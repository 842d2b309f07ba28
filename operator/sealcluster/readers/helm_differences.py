"""Finds the places in an add-on's values that SealCluster reads otherwise than Helm.

The readers cannot follow Helm there, because running add-ons would get other values. No message quotes a value, which
may be secret.
"""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

import yaml

from sealcluster.readers import go_yaml, user_yaml, yaml_reader

_TAG = "tag:yaml.org,2002:"
_PLAIN = "plain"
"""The tag that `_Loader` gives to scalars with neither quotes nor a tag."""
_MAX_PATH = 120
_STANDARD = yaml.resolver.Resolver()
_Reader = Callable[[yaml.ScalarNode], Any]


@dataclass(frozen=True, slots=True)
class Difference:
    """One place that Helm reads otherwise."""

    line: int
    path: str
    """The keys that lead to it. Those in a Secret must not be shown: a missing quote makes a key of a password."""
    text: str
    """What differs, and the fix."""


def in_manifests(text: str) -> list[Difference]:
    """Returns the differences under `values` of a SealCluster. `user_yaml.load` must have accepted the text."""
    comparison = _Comparison(read_key=lambda node: node.value, read_value=user_yaml.add_on_value)
    documents = list(yaml.compose_all(text, _Loader))
    documents += _items(_below(documents, "items"))
    entries = _items(_below(_below(documents, "spec"), "images"))
    found: list[Difference] = []
    for values in _below(entries, "values"):
        found += comparison.differences(values, "values")
    return found


def in_values_file(text: str) -> list[Difference]:
    """Returns the differences in a text of `valuesFrom`. `yaml_reader.load_manifests` must have accepted the text."""
    comparison = _Comparison(read_key=yaml_reader.manifest_scalar, read_value=yaml_reader.manifest_scalar)
    return [found for document in yaml.compose_all(text, _Loader) for found in comparison.differences(document, "values")]


class _Loader(yaml.CSafeLoader):
    """Leaves the type of plain scalars open, so that they can be told from those with a tag."""

    def resolve(self, kind: type[yaml.Node], value: str | None, implicit: Any) -> str:
        """Returns the tag of a node that has none in the text."""
        is_plain = kind is yaml.ScalarNode and implicit[0]
        return _PLAIN if is_plain else str(super().resolve(kind, value, implicit))  # type: ignore[no-untyped-call]  # its stub has no types


class _Comparison:
    """Compares one of SealCluster's readers with Helm's."""

    def __init__(self, read_key: _Reader, read_value: _Reader) -> None:
        self._read_key = read_key
        self._read_value = read_value
        self._seen: set[yaml.Node] = set()

    def differences(self, node: yaml.Node, path: str) -> Iterator[Difference]:
        """Yields the differences in a node. What aliases repeat is named once."""
        if node in self._seen:
            return
        self._seen.add(node)
        if isinstance(node, yaml.MappingNode):
            yield from self._map_differences(node, path)
        elif isinstance(node, yaml.SequenceNode):
            for index, item in enumerate(node.value):
                yield from self.differences(item, f"{path}[{index}]")
        elif text := self._value_difference(node):
            yield _at(node, path, text)

    def _map_differences(self, node: yaml.MappingNode, path: str) -> Iterator[Difference]:
        earlier_keys: set[str] = set()
        for key, child in node.value:
            if _is_merge(key):
                if any(name in earlier_keys for name, _ in _merged_pairs(child)):
                    yield _at(key, path, "for Helm, << overrides the keys above it, but here they stay: move << to the top of its map")
                yield from self.differences(child, path)
                continue
            earlier_keys.add(str(key.value))
            child_path = f"{path}.{key.value}"[:_MAX_PATH]
            if self._key_differs(key):
                yield _at(key, child_path, "Helm takes this key for a boolean or a number, and spells it otherwise: put it in quotes")
            yield from self.differences(child, child_path)

    def _key_differs(self, key: yaml.Node) -> bool:
        if key.tag != _PLAIN:
            return False
        for_helm = go_yaml.plain_value(key.value)
        if isinstance(for_helm, float):
            for_helm = f"{for_helm:g}"
        return _as_key(self._read_key(_resolved(key))) != _as_key(for_helm)

    def _value_difference(self, node: yaml.Node) -> str:
        if node.tag == f"{_TAG}binary":
            return "Helm decodes !!binary, but here it stays base64: write the text itself"
        if node.tag not in (_PLAIN, f"{_TAG}int", f"{_TAG}float"):
            return ""
        return _describe(self._read_value(_resolved(node)), go_yaml.plain_value(node.value))


def _describe(here: object, for_helm: go_yaml.Scalar) -> str:
    """Returns how two readings of a scalar differ, with the fix; empty if they agree."""
    if isinstance(for_helm, float) and not math.isfinite(for_helm):
        return "Helm refuses this value as a number that is not finite: put it in quotes"
    if isinstance(here, str) == isinstance(for_helm, str):
        return ""
    if isinstance(for_helm, str):
        return "this is a number here, but text for Helm: put it in quotes"
    if isinstance(for_helm, bool):
        return "this is text here, but a boolean for Helm: put it in quotes, or write true or false"
    has_exponent = "e" in str(for_helm)
    example = "with a tag, such as !!float 1e-05" if has_exponent else "in decimal, such as 420 for 0644 or 0.5 for 0.50"
    return f"this is text here, but a number for Helm: put it in quotes, or write the shortest form of the number {example}"


def _at(node: yaml.Node, path: str, text: str) -> Difference:
    return Difference(node.start_mark.line + 1, path, text)


def _resolved(node: yaml.Node) -> yaml.ScalarNode:
    """Returns the scalar with the tag that Python's YAML gives it."""
    tag = node.tag
    if tag == _PLAIN:
        tag = _STANDARD.resolve(yaml.ScalarNode, node.value, (True, False))  # type: ignore[no-untyped-call]  # its stub has no types
    return yaml.ScalarNode(tag, node.value)


def _as_key(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value)


def _is_merge(key: yaml.Node) -> bool:
    return bool(key.tag == _PLAIN and key.value == "<<")


def _pairs(node: yaml.Node) -> Iterator[tuple[str, yaml.Node]]:
    """Yields the keys and values of a map, with those that it merges; nothing for any other node."""
    if not isinstance(node, yaml.MappingNode):
        return
    for key, child in node.value:
        if _is_merge(key):
            yield from _merged_pairs(child)
        else:
            yield str(key.value), child


def _merged_pairs(node: yaml.Node) -> Iterator[tuple[str, yaml.Node]]:
    """Yields what a merge key adds. Its value is a map or a list of maps."""
    for each in (node, *_items([node])):
        yield from _pairs(each)


def _below(maps: list[yaml.Node], key: str) -> list[yaml.Node]:
    return [child for node in maps for name, child in _pairs(node) if name == key]


def _items(lists: list[yaml.Node]) -> list[yaml.Node]:
    return [item for node in lists if isinstance(node, yaml.SequenceNode) for item in node.value]
