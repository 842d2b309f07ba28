"""Applies Config objects: changes by an image or a user to files in the image's tree. Pure, text to text.

`merge` works on YAML nodes, not on parsed values. Everything that it does not change keeps its
spelling (`0644`, `yes`, `22:22`, quoted numbers). Comments are lost.
"""

from __future__ import annotations

import functools
from collections.abc import Mapping
from dataclasses import dataclass, field

import yaml

from sealcluster.readers import yaml_reader

MAX_DATA = 256 << 10
"""Maximum length, in characters, of a change's data."""
MAX_FILE = (1 << 20) + MAX_DATA
"""The same for the file that it changes. For `merge`, the limits of `yaml_reader` apply too."""

STRATEGIES = ("override", "merge", "insert", "append")
_NULL = "tag:yaml.org,2002:null"


class ConfigError(ValueError):
    """The change cannot be applied; the message says why."""


@dataclass(frozen=True, slots=True)
class ConfigChange:
    """One change to one file. `path` is relative to the image's root."""

    path: str
    data: str = field(repr=False)
    strategy: str = "override"

    def __post_init__(self) -> None:
        if self.strategy not in STRATEGIES:
            raise ConfigError(f"strategy {self.strategy[:40]!a} must be one of {', '.join(STRATEGIES)}")
        parts = self.path.split("/")
        if self.path.startswith("/") or ".." in parts or "" in parts or "." in parts or not self.path.isprintable():
            raise ConfigError(f"path {self.path[:200]!a} must be relative to the image's root, without . or .. in it")
        try:
            self.data.encode()
        except UnicodeEncodeError:
            raise ConfigError(f"data for {self.path[:200]!a} contain a lone surrogate, which is not valid text") from None
        if parts[0] == "registry":
            raise ConfigError(f"path {self.path[:200]!a} is in the registry directory, whose content is addressed by digest")

    @classmethod
    def from_document(cls, document: Mapping[str, object]) -> ConfigChange:
        """Parse a document of kind Config."""
        spec = document.get("spec")
        if document.get("kind") != "Config" or not isinstance(spec, Mapping):
            raise ConfigError("reading a Config document: kind must be Config and spec a map")
        values = {key: spec.get(key) for key in ("path", "data", "strategy")}
        texts: dict[str, str] = {}
        for key, value in values.items():
            if value is not None and not isinstance(value, str):
                raise ConfigError(f"reading a Config document: {key} must be a string")
            if value:
                texts[key] = value
        if "path" not in texts:
            raise ConfigError("reading a Config document: spec.path is missing")
        return cls(**{"data": "", **texts})


@functools.lru_cache(maxsize=64)
def apply_config(old: str, change: ConfigChange) -> str:
    """Return the new text of the file. `old` is empty if the file does not exist."""
    for text, limit in ((change.data, MAX_DATA), (old, MAX_FILE)):
        if len(text) > limit:
            raise ConfigError(f"changing {change.path}: the text is longer than {limit} characters")
    if change.strategy == "override":
        return change.data
    if change.strategy == "insert":
        return _join(change.data, old)
    if change.strategy == "append":
        return _join(old, change.data)
    return _merge(old, change)


def _join(first: str, second: str) -> str:
    separator = "\n" if first and second and not first.endswith("\n") else ""
    return first + separator + second


def _merge(old: str, change: ConfigChange) -> str:
    data = [node for node in _documents(change.data, f"the data for {change.path}") if not _is_null(node)]
    if len(data) > 1:
        raise ConfigError(f"changing {change.path}: merge accepts only one YAML document")
    if not data:
        return old
    documents = [node for node in _documents(old, change.path) if not _is_null(node)]
    try:
        merged = [_merged(node, data[0], "") for node in documents] or data
        text = yaml.serialize_all(merged, Dumper=yaml.SafeDumper, width=1 << 20, allow_unicode=True, explicit_start=len(merged) > 1)
    except ConfigError as error:
        raise ConfigError(f"changing {change.path}: {error}") from None
    except RecursionError:
        raise ConfigError(f"changing {change.path}: YAML nested too deeply") from None
    return str(text)


def _documents(text: str, what: str) -> list[yaml.Node]:
    try:
        nodes = list(yaml_reader.compose(text))
    except yaml.MarkedYAMLError as error:
        line = error.problem_mark.line + 1 if error.problem_mark else 0
        raise ConfigError(f"reading {what} as YAML: line {line}: {error.problem}") from None
    except yaml.YAMLError:
        raise ConfigError(f"reading {what} as YAML: it contains characters that YAML does not allow") from None
    except RecursionError:
        raise ConfigError(f"reading {what} as YAML: nested too deeply") from None
    for node in nodes:
        if not isinstance(node, yaml.MappingNode) and not _is_null(node):
            raise ConfigError(f"reading {what} as YAML: merge needs a map, but line {node.start_mark.line + 1} is something else")
    return nodes


def _is_null(node: yaml.Node) -> bool:
    return isinstance(node, yaml.ScalarNode) and node.tag == _NULL


def _merged(old: yaml.Node, new: yaml.Node, where: str) -> yaml.Node:
    """Merge `new` into `old` and return the result. Changes neither, because an anchor of the file may be used in several places."""
    if not isinstance(old, yaml.MappingNode) or not isinstance(new, yaml.MappingNode):
        if type(old) is not type(new) and not _is_null(old) and not _is_null(new):
            raise ConfigError(f"{where} is a {_kind(old)} in the file and a {_kind(new)} in the data")
        return new
    changes = {_key(key): (key, value) for key, value in new.value}
    merged: list[tuple[yaml.Node, yaml.Node]] = []
    known: set[tuple[str, str]] = set()
    for key, value in old.value:
        name = _key(key)
        change = changes[name][1] if name in changes else None
        known.add(name)
        result = value if change is None else _merged(value, change, f"{where}.{name[1]}".lstrip("."))
        merged.append((_copy(key), _copy(result)))
    merged += [pair for name, pair in changes.items() if name not in known]
    return yaml.MappingNode(old.tag, merged, old.start_mark, old.end_mark, flow_style=old.flow_style)


def _copy(node: yaml.Node) -> yaml.Node:
    """Copy a scalar, because PyYAML writes an anchor for a node that is used twice."""
    if not isinstance(node, yaml.ScalarNode):
        return node
    return yaml.ScalarNode(node.tag, node.value, node.start_mark, node.end_mark, style=node.style)


def _kind(node: yaml.Node) -> str:
    return "map" if isinstance(node, yaml.MappingNode) else "list" if isinstance(node, yaml.SequenceNode) else "scalar"


def _key(node: yaml.Node) -> tuple[str, str]:
    if not isinstance(node, yaml.ScalarNode):
        raise ConfigError(f"line {node.start_mark.line + 1}: the key must be a scalar")
    return node.tag, str(node.value)
