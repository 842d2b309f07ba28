"""Reads the YAML files that people type: within the limits of `yaml_reader`, and without YAML's silent surprises.

A repeated key is refused. The values are those of JSON, and a scalar stays text wherever converting it would lose what
was typed. No message quotes a value, which may be secret.
"""

from __future__ import annotations

import gc
import re
from dataclasses import dataclass
from typing import Any

import yaml

from sealcluster.readers.yaml_reader import MAX_DEPTH, MAX_NUMBER_LENGTH, NODE_SIZE

MAX_SIZE = 4 << 20
"""Expanded size, as `yaml_reader.MAX_SIZE`. The output of `status -o yaml` for 2,000 hosts needs about half of it."""

_TAG = "tag:yaml.org,2002:"
_TEXTS = {"str", "timestamp", "value", "merge"}
_TEXT_FIELDS = {"data", "stringData", "binaryData", "command", "passwd", "pkPasswd"}
"""Fields of Secrets, ConfigMaps and Clusterfiles that hold nothing but text."""
_FLAG_FIELDS = {"extraargs", "kubeletextraargs"}
"""Flags in kubeadm documents, in lower case. They reach a command line, so a number such as `1.10` must stay as typed.

`no` and `off` are booleans here too, as for kubectl: no component starts with `--profiling=no`.
"""
_VALUES_FIELD = "values"
"""The values of an add-on. Their names are the chart's own, so `data` is no field of text there. `1.10` stays as typed."""
_OCTAL_OR_BASE_60 = re.compile(r"[-+]?0[0-9_]+|.*:.*")
_INVISIBLE = re.compile("[\u00a0\u2007\u200b-\u200f\u202f\u2060\u3000\ufeff]")
_RETYPE = "it has a no-break space or another invisible character: type the line again"
_GLUED_KEY = re.compile(r" *[\w.-]+:[^\s/:]")
_OF_GLUED_KEY = ("mapping values are not allowed", "could not find expected ':'")
"""What the parser says of the line after it."""
_TYPOGRAPHIC = re.compile("[\u2018\u201c\u201e].*[\u2019\u201c\u201d]")


class Unreadable(ValueError):
    """The text cannot be read. The message is a sentence that begins with the line, if there is one."""

    def __init__(self, problem: str, mark: Any = None) -> None:
        super().__init__(f"line {mark.line + 1}: {problem}" if mark else problem)


def load(text: str) -> list[Any]:
    """Returns the documents that are not empty. The items of a List count as documents. Raises Unreadable."""
    collecting = gc.isenabled()
    gc.disable()  # the nodes of a large file have no cycles, and looking for some would double the time
    try:
        _check_limits(text)
        documents = [_value(node, "") for node in yaml.compose_all(text, yaml.CSafeLoader)]
    except yaml.MarkedYAMLError as error:
        raise _syntax_error(text, error) from None
    except (yaml.YAMLError, UnicodeError):
        raise Unreadable("invalid YAML (it contains a control character)") from None
    finally:
        if collecting:
            gc.enable()
    return [item for document in documents for item in _items(document) if item is not None]


def add_on_value(node: yaml.ScalarNode) -> Any:
    """Returns what `load` makes of a scalar under `values`."""
    return _value(node, _VALUES_FIELD)


def is_in_typographic_quotes(text: str) -> bool:
    """Returns True for a text that `load` accepts only in real quotes, because a word processor may have replaced those."""
    return _TYPOGRAPHIC.fullmatch(text) is not None


def _items(document: Any) -> list[Any]:
    match document:
        case {"kind": str(kind), "items": list(items)} if kind.endswith("List"):
            return items
    return [document]


def _syntax_error(text: str, error: yaml.MarkedYAMLError) -> Unreadable:
    lines = text.rstrip("\n").split("\n")
    number = min(error.problem_mark.line + 1 if error.problem_mark else 1, len(lines))
    line = lines[number - 1]
    if "\t" in line[: len(line) - len(line.lstrip())]:
        cause = "indent with spaces, not with tabs"
    elif line.startswith("```"):
        cause = "remove the lines with ```, which belong to Markdown"
    elif _INVISIBLE.search(line):
        cause = _RETYPE
    elif number > 1 and _INVISIBLE.search(lines[number - 2]):  # after a key, it joins two lines
        number, cause = number - 1, _RETYPE
    elif number > 1 and str(error.problem).startswith(_OF_GLUED_KEY) and _GLUED_KEY.match(lines[number - 2]):
        number, cause = number - 1, "put a space after the colon"
    else:
        cause = error.problem or "cannot be parsed"
    return Unreadable(f"line {number}: invalid YAML ({cause})")


@dataclass(slots=True)
class _Extent:
    """Size and levels of one value, with its aliases expanded."""

    size: int = NODE_SIZE
    levels: int = 1
    anchor: str | None = None


def _check_limits(text: str) -> None:
    """Measures the text as it is parsed, so that nothing is built of one that exceeds a limit."""
    if len(text) > MAX_SIZE:
        raise Unreadable(f"it is longer than {MAX_SIZE >> 20} MiB")
    unfinished = [_Extent()]
    anchors: dict[str, _Extent | None] = {}
    total = 0
    for event in yaml.parse(text, yaml.CSafeLoader):
        if isinstance(event, yaml.ScalarEvent):
            done = _Extent(NODE_SIZE + len(event.value), 1, event.anchor)
            total += done.size
        elif isinstance(event, yaml.AliasEvent):
            known = anchors.get(str(event.anchor), _Extent())
            if known is None:
                raise Unreadable("a value refers to itself", event.start_mark)
            done = _Extent(known.size, known.levels)
            total += done.size
        elif isinstance(event, yaml.CollectionStartEvent):
            unfinished.append(_Extent(anchor=event.anchor))
            anchors[event.anchor or ""] = None
            done = _Extent(0, 0)
            total += NODE_SIZE
        elif isinstance(event, yaml.CollectionEndEvent):
            done = unfinished.pop()
        else:
            total += NODE_SIZE  # the start and the end of a document take as long as a value
            continue
        if total > MAX_SIZE:
            raise Unreadable("the file has too many values, with its aliases expanded", event.start_mark)
        if len(unfinished) - 1 + done.levels > MAX_DEPTH:
            raise Unreadable("it is nested too deeply", event.start_mark)
        if done.anchor:
            anchors[done.anchor] = done
        parent = unfinished[-1]
        parent.size += done.size
        parent.levels = max(parent.levels, done.levels + 1)


def _value(node: yaml.Node, field: str) -> Any:
    """`field` is the name of the field of text, flags or values in which the node lies; empty elsewhere."""
    kind = node.tag.removeprefix(_TAG)
    if isinstance(node, yaml.MappingNode) and kind == "map":
        return _mapping(node, field)
    if isinstance(node, yaml.SequenceNode) and kind == "seq":
        return [_value(item, field) for item in node.value]
    if isinstance(node, yaml.ScalarNode) and kind in (*_TEXTS, "null", "bool", "int", "float"):
        return _scalar(node, kind, field)
    raise Unreadable("a value that begins with ! must be in quotes", node.start_mark)


def _mapping(node: yaml.MappingNode, field: str) -> dict[str, Any]:
    merged: dict[str, Any] = {}
    own: dict[str, Any] = {}
    first: dict[str, tuple[yaml.Node, yaml.Node]] = {}
    for key, child in node.value:
        if key.tag == f"{_TAG}merge":
            merged |= _merged(child, field)
            continue
        name = _key(key)
        earlier_key, earlier = first.setdefault(name, (key, child))
        if earlier is not child and not (isinstance(child, yaml.ScalarNode) and child.value == earlier.value):
            raise Unreadable(
                f"the key {name[:60]!r} is already in line {earlier_key.start_mark.line + 1}: "
                "remove one, or add the '- ' or '---' that is missing between them",
                key.start_mark,
            )
        has_own_rules = name in _TEXT_FIELDS or name.lower() in _FLAG_FIELDS or name == _VALUES_FIELD
        special = has_own_rules and child.tag != f"{_TAG}null"
        own[name] = _value(child, field or (name if special else ""))
    return merged | own


def _merged(node: yaml.Node, field: str) -> dict[str, Any]:
    """Returns what a merge key adds. Of several maps, the first one wins."""
    value = _value(node, field)
    maps = value if isinstance(value, list) else [value]
    if not all(isinstance(each, dict) for each in maps):
        raise Unreadable("<< needs a map, or a list of maps", node.start_mark)
    return {name: child for each in reversed(maps) for name, child in each.items()}


def _key(node: yaml.Node) -> str:
    if not isinstance(node, yaml.ScalarNode):
        raise Unreadable("a key must be text; a value that begins with { or [ must be in quotes", node.start_mark)
    if _INVISIBLE.search(node.value):
        raise Unreadable(_RETYPE, node.start_mark)
    return str(node.value)


def _scalar(node: yaml.ScalarNode, kind: str, field: str) -> Any:
    text = str(node.value)
    if not node.style and is_in_typographic_quotes(text):
        raise Unreadable('the value is in typographic quotes, which would be part of it: use "', node.start_mark)
    if kind == "null":
        return text if text and field in _TEXT_FIELDS else None
    if kind in _TEXTS or field in _TEXT_FIELDS:
        return text
    value = _converted(node, kind)
    is_altered_number = kind != "bool" and str(value).lower() != text.lower()
    if field and is_altered_number:
        return text
    return value


def _converted(node: yaml.ScalarNode, kind: str) -> Any:
    """Returns a boolean or a number, or the text where YAML's number is not the one that people see, as with `022`."""
    text = str(node.value)
    if len(text) > MAX_NUMBER_LENGTH or _OCTAL_OR_BASE_60.fullmatch(text) or text.lower().endswith(("inf", "nan")):
        return text
    try:
        return _CONSTRUCTOR.yaml_constructors[node.tag](_CONSTRUCTOR, node)
    except (ValueError, KeyError, IndexError):
        raise Unreadable(f"the value is no valid {kind}: put it in quotes", node.start_mark) from None


_CONSTRUCTOR = yaml.constructor.SafeConstructor()
