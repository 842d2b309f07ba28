"""Reads the objects of an add-on from its manifests, and orders them for their installation. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError
from sealcluster.core.objects import DEFINITION, WORKLOADS, Object, ObjectId, field_at
from sealcluster.readers import yaml_reader

MAX_SIZE = 32 << 20
"""Expanded size of one file. The definitions of some operators have megabytes."""
WEBHOOKS = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")


def objects_in(texts: Mapping[str, str]) -> list[Object]:
    """Return the objects in these files, in the order of their names. A second document of an object is merged into the first."""
    found: dict[ObjectId, Object] = {}
    for path, text in sorted(texts.items()):
        for manifest in documents(path, text):
            object_id = ObjectId.of(manifest)
            found[object_id] = merged(found.get(object_id), manifest, by_name=True)
    return list(found.values())


def documents(path: str, text: str, *, generated_names: bool = False) -> Iterator[Object]:
    """Yield the objects in one file. With `generated_names`, they may have `generateName` in place of a name."""
    try:
        loaded = yaml_reader.load_manifests(text, MAX_SIZE)
    except yaml_reader.UNREADABLE as error:
        raise _unreadable(path, f"the manifest {yaml_reader.describe(error)}") from None
    for number, document in enumerate(loaded, 1):
        is_list = str(field_at(document, "kind")).endswith("List") and isinstance(document.get("items", ""), list | None)
        for item in (document["items"] or ()) if is_list else [document]:
            if item is None:
                continue
            name = "generateName" if generated_names and field_at(item, "metadata", "generateName") else "name"
            if not all(field_at(item, *field) for field in (["apiVersion"], ["kind"], ["metadata", name])):
                raise _unreadable(path, f"document {number} lacks apiVersion, kind or metadata.name")
            yield item


def _unreadable(path: str, problem: str) -> TerminalError:
    return TerminalError(f"reading {path}: {problem}", reason=Reason.ADD_ON_FAILED, remedy="correct the manifest, or the add-on's values")


def merged(old: Any, new: Any, *, by_name: bool = False) -> Any:
    """Return `old` with the changes of `new`. Maps are merged, and with `by_name` also lists whose items have names, such as containers."""
    if isinstance(old, Mapping) and isinstance(new, Mapping):
        return {**old, **{key: merged(old.get(key), value, by_name=by_name) for key, value in new.items()}}
    if by_name and _has_names(old) and _has_names(new):
        items = merged({item["name"]: item for item in old}, {item["name"]: item for item in new}, by_name=True)
        return list(items.values())
    return new


def _has_names(value: object) -> bool:
    return isinstance(value, list) and bool(value) and all(isinstance(field_at(item, "name"), str) for item in value)


@dataclass(frozen=True, slots=True)
class Stages:
    """The objects of an add-on, in the order in which they are applied."""

    definitions: tuple[Object, ...]
    """Namespaces and definitions of custom resources."""
    ordinary: tuple[Object, ...]
    """Pods start after what they read, and webhooks come last, because they may refuse everything until they answer."""
    custom: tuple[Object, ...]
    """Objects of the kinds that the add-on defines."""


def stages(objects: Iterable[Object]) -> Stages:
    """Split the objects of an add-on into its stages."""
    every = list(objects)
    groups = {field_at(each, "spec", "group") for each in every if each["kind"] == DEFINITION}
    definitions, ordinary, custom = [], [], []
    for each in every:
        if each["kind"] in (DEFINITION, "Namespace"):
            definitions.append(each)
        elif ObjectId.of(each).group_kind[0] in groups:
            custom.append(each)
        else:
            ordinary.append(each)
    ordinary.sort(key=lambda each: (each["kind"] in WEBHOOKS, ObjectId.of(each).group_kind in WORKLOADS or each["kind"] in ("Job", "Pod")))
    return Stages(tuple(definitions), tuple(ordinary), tuple(custom))


def defined_apis(objects: Iterable[Object]) -> frozenset[str]:
    """Return the APIs that the definitions among these objects add, as `GROUP/VERSION` and `GROUP/VERSION/KIND`."""
    found: set[str] = set()
    for each in objects:
        versions = field_at(each, "spec", "versions")
        if each["kind"] != DEFINITION or not isinstance(versions, list):
            continue
        for version in versions:
            if field_at(version, "served"):
                api = f"{field_at(each, 'spec', 'group')}/{field_at(version, 'name')}"
                found |= {api, f"{api}/{field_at(each, 'spec', 'names', 'kind')}"}
    return frozenset(found)
