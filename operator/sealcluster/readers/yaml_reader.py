"""Reads YAML from untrusted sources within limits.

A few hundred bytes of aliases or merge keys (``<<``) can expand to gigabytes, and any code that iterates over the values then iterates over all of
them. So the text is first parsed into nodes, their expanded size is computed, and only then are they converted to values.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import yaml

MAX_SIZE = 512 << 10
"""Maximum expanded size: the characters of all scalars, and `NODE_SIZE` for each node. A manifest of 256 KiB needs about three fifths of it."""
NODE_SIZE = 16
MAX_DEPTH = 100
"""Levels of nesting. Code that writes or walks the values needs a few of Python's 1,000 stack frames for each level."""
MAX_NUMBER_LENGTH = 100
"""Characters. The time to parse a number grows faster than its length, and Python refuses to print numbers with thousands of digits."""

_NUMBERS = ("tag:yaml.org,2002:int", "tag:yaml.org,2002:float")
_TEXTS_FOR_KUBECTL = ("tag:yaml.org,2002:timestamp", "tag:yaml.org,2002:value", "tag:yaml.org,2002:binary")


class LimitExceeded(yaml.MarkedYAMLError):
    """The YAML exceeds a limit. `problem` says which one, `problem_mark` where."""

    def __init__(self, problem: str, mark: yaml.Mark | None) -> None:
        super().__init__(problem=problem, problem_mark=mark)


UNREADABLE = (yaml.YAMLError, ValueError, RecursionError)
"""Errors of `compose` and `load`. Invalid dates and numbers raise ValueError."""


def compose(text: str, max_size: int = MAX_SIZE) -> Iterator[yaml.Node]:
    """Yields the documents of a stream as nodes. Raises LimitExceeded if their total expanded size is more than `max_size`."""
    yield from _nodes(_Loader(text, max_size), max_size)


def load(text: str, max_size: int = MAX_SIZE) -> list[Any]:
    """Returns the documents of a stream as values. Raises the errors in `UNREADABLE`."""
    return _construct(_Loader(text, max_size), max_size)


def load_manifests(text: str, max_size: int) -> list[Any]:
    """Returns the documents of Kubernetes manifests as kubectl reads them, and ten times as fast as `load`. Raises the errors in `UNREADABLE`."""
    if len(text) > max_size:
        raise LimitExceeded(f"is longer than {max_size >> 10} KiB", None)
    _check_nodes(text, max_size // NODE_SIZE)
    try:
        return _construct(_ManifestLoader(text), max_size)
    except yaml.composer.ComposerError as error:
        if "duplicate anchor" not in str(error.context):
            raise
    return _construct(_ManifestLoader(_with_unique_anchors(text)), max_size)


def _with_unique_anchors(text: str) -> str:
    """Returns the same YAML with a name of its own for each anchor. Helm and kubectl let a later anchor replace an earlier one."""
    events = list(yaml.parse(text, _ManifestLoader))
    names: dict[str, str] = {}
    for number, event in enumerate(events):
        if not isinstance(event, yaml.NodeEvent) or event.anchor is None:
            continue
        if not isinstance(event, yaml.AliasEvent):
            names[event.anchor] = f"anchor{number}"
        event.anchor = names.get(event.anchor, "unknown")
    return str(yaml.emit(events))


def _construct(loader: _Loader | _ManifestLoader, max_size: int) -> list[Any]:
    return [loader.construct_document(node) for node in _nodes(loader, max_size)]


def manifest_scalar(node: yaml.ScalarNode) -> Any:
    """Returns what `load_manifests` makes of a scalar."""
    return _ManifestLoader("").construct_object(node)


def _check_nodes(text: str, most: int) -> None:
    """Raises LimitExceeded for too many or too deeply nested nodes. libyaml would overflow the stack when it composes them."""
    depth = 0
    for count, event in enumerate(yaml.parse(text, _ManifestLoader)):
        depth += isinstance(event, yaml.CollectionStartEvent) - isinstance(event, yaml.CollectionEndEvent)
        if depth > MAX_DEPTH:
            raise LimitExceeded("is nested too deeply", None)
        if count > most:
            raise LimitExceeded("contains too many values", None)


class _ManifestLoader(yaml.CSafeLoader):
    """Keeps as text what only Python's YAML would convert: dates, a bare equals sign, and numbers in base 60 such as 22:22."""

    def construct_object(self, node: yaml.Node, deep: bool = False) -> Any:
        """Converts one node."""
        is_base_60 = node.tag in _NUMBERS and ":" in node.value
        if is_base_60 or node.tag in _TEXTS_FOR_KUBECTL:
            return node.value
        try:
            return super().construct_object(node, deep)
        except LookupError:  # PyYAML's own error for `!!bool maybe` quotes the value, which may be secret
            raise yaml.MarkedYAMLError(problem="a value does not fit its tag", problem_mark=node.start_mark) from None


def describe(error: Exception) -> str:
    """Describes one of the errors in `UNREADABLE` as a predicate, such as ``is not YAML in line 3``. Quotes nothing from the text."""
    mark = getattr(error, "problem_mark", None)
    at = f" in line {mark.line + 1}" if mark else ""
    return f"{error.problem}{at}" if isinstance(error, LimitExceeded) else f"is not YAML{at}"


def _nodes(loader: _Loader | _ManifestLoader, size_left: int) -> Iterator[yaml.Node]:
    """Yields the root of each document, as long as all of them fit into the size with their aliases expanded."""
    try:
        while loader.check_node():
            node = loader.get_node()
            assert node is not None
            size_left -= _ExpandedSize(size_left).measure(node)[0]
            yield node
    finally:
        loader.dispose()


class _Loader(yaml.SafeLoader):
    """Stops as soon as there are too many or too deeply nested nodes, because parsing into nodes is the slowest step."""

    def __init__(self, text: str, max_size: int) -> None:
        if len(text) > max_size:
            raise LimitExceeded(f"is longer than {max_size >> 10} KiB", None)
        super().__init__(text)
        self._nodes_left = max_size // NODE_SIZE
        self._depth = 0

    def compose_node(self, parent: yaml.Node | None, index: int) -> yaml.Node | None:
        """Parses one node and its children."""
        self._nodes_left -= 1
        self._depth += 1
        if self._nodes_left < 0:
            raise LimitExceeded("contains too many values", parent.start_mark if parent else None)
        if self._depth > MAX_DEPTH:
            raise LimitExceeded("is nested too deeply", parent.start_mark if parent else None)
        node = super().compose_node(parent, index)
        self._depth -= 1
        return node


class _ExpandedSize:
    """Measures the nodes of one document as if every alias were expanded. Visits each node once."""

    def __init__(self, size_left: int) -> None:
        self._size_left = size_left
        self._known: dict[int, tuple[int, int] | None] = {}
        """Results by identity of the node; None while its children are being measured."""

    def measure(self, node: yaml.Node) -> tuple[int, int]:
        """Returns (size, levels) of the node. A merge key adds the content that it merges, so it counts like the aliases in it."""
        if id(node) in self._known:
            known = self._known[id(node)]
            if known is None:
                raise LimitExceeded("refers to itself", node.start_mark)
            return known
        self._known[id(node)] = None
        size, levels = NODE_SIZE, 1
        if isinstance(node, yaml.ScalarNode):
            size += len(node.value)
            if node.tag in _NUMBERS and len(node.value) > MAX_NUMBER_LENGTH:
                raise LimitExceeded("contains a number that is too long", node.start_mark)
        else:
            for child in _children(node):
                child_size, child_levels = self.measure(child)
                size, levels = size + child_size, max(levels, child_levels + 1)
        if size > self._size_left:
            raise LimitExceeded("is too large when its aliases are expanded", node.start_mark)
        if levels > MAX_DEPTH:
            raise LimitExceeded("is nested too deeply", node.start_mark)
        self._known[id(node)] = size, levels
        return size, levels


def _children(node: yaml.Node) -> Iterator[yaml.Node]:
    """The children in the order of the text, so that an anchor is measured before its aliases."""
    for entry in node.value:
        if isinstance(node, yaml.MappingNode):
            yield from entry
        else:
            yield entry
