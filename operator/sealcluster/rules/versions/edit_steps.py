"""Splits the edit of a SealCluster into steps that each change one field, so that each effect can be traced to its field. Pure."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, NamedTuple

from sealcluster.api import Host, SealClusterSpec
from sealcluster.api.base import ApiModel
from sealcluster.api.registries import Place

HOSTS = "spec.hosts"
_FIRST = ("spec.rollout.hold", "spec.hosts[].maintenance", "spec.hosts[].labels")
"""These fields decide which hosts the other ones reach."""


class StoredText(NamedTuple):
    """A text in a Secret or ConfigMap."""

    value: str
    is_known: bool = True
    """If False, `value` is only a digest of what the files have in its place, such as the encrypted text."""


@dataclass(frozen=True)
class Manifest:
    """One revision of a SealCluster, as far as files tell."""

    spec: SealClusterSpec
    texts: Mapping[Place, StoredText] = field(default_factory=dict, repr=False)
    """The texts that the spec refers to. Of a missing one, the files say nothing."""
    annotations: Mapping[str, str] = field(default_factory=dict)

    def text(self, place: Place) -> StoredText:
        """Return the text at this place, which may be unknown."""
        return self.texts.get(place, StoredText("", is_known=False))


class Step(NamedTuple):
    """The change of one field. The specs need not be valid."""

    field: str
    before: Manifest
    after: Manifest


_Edit = tuple[str, Callable[[Manifest], Manifest]]


def staying_hosts(before: SealClusterSpec, after: SealClusterSpec) -> list[tuple[Host, Host]]:
    """Return both entries of each host that neither leaves nor joins."""
    former = {(host.name, host.is_control_plane): host for host in before.hosts}
    return [(former[host.name, host.is_control_plane], host) for host in after.hosts if (host.name, host.is_control_plane) in former]


def steps(before: Manifest, after: Manifest) -> Iterator[Step]:
    """Yield the steps that lead from one revision to the other, except for hosts that leave or join.

    Each begins where the last one has ended, because two fields may have an effect only together. A field of hosts is one step for all
    of them, so that the number of steps does not grow with the cluster.
    """
    edits = [*_edits_of_spec(before.spec, after.spec), *_edits_of_texts(before, after)]
    edits.sort(key=lambda edit: edit[0] not in _FIRST)
    kept = {place: before.text(place) for place in before.spec.referenced_texts()}
    present = replace(before, texts={**after.texts, **kept})
    for name, edit in edits:
        step = Step(name, present, edit(present))
        present = step.after
        yield step


def _edits_of_spec(before: SealClusterSpec, after: SealClusterSpec) -> Iterator[_Edit]:
    for name, alias in _changed(before, after):
        old, new = getattr(before, name), getattr(after, name)
        if name == "hosts":
            yield from _edits_of_hosts(staying_hosts(before, after))
        elif name in ("images", "host_scripts"):
            yield from _edits_of_entries(name, f"spec.{alias}", old or (), new or ())
        elif isinstance(old, ApiModel) and isinstance(new, ApiModel):
            for inner, inner_alias in _changed(old, new):
                yield f"spec.{alias}.{inner_alias}", partial(_with_inner, name, inner, getattr(new, inner))
        else:
            yield f"spec.{alias}", partial(_with, name, new)


def _edits_of_hosts(staying: Sequence[tuple[Host, Host]]) -> Iterator[_Edit]:
    values: dict[tuple[str, str], dict[str, Any]] = {}
    for old, new in staying:
        for name, alias in _changed(old, new):
            values.setdefault((name, alias), {})[new.name] = getattr(new, name)
    for (name, alias), by_host in values.items():
        yield f"{HOSTS}[].{alias}", partial(_with_values, "hosts", name, by_host)


def _edits_of_entries(name: str, path: str, before: Sequence[Any], after: Sequence[Any]) -> Iterator[_Edit]:
    """Yield the edits of a list whose entries have names. A script changes as a whole, because two of its fields exclude each other."""
    old, new = ({entry.name: entry for entry in entries} for entries in (before, after))
    for key in old | new:
        if name == "images" and key in old and key in new:
            for inner, alias in _changed(old[key], new[key]):
                yield f"{path}[{key}].{alias}", partial(_with_values, name, inner, {key: getattr(new[key], inner)})
        elif old.get(key) != new.get(key):
            yield f"{path}[{key}]", partial(_with_entry, name, key, new.get(key))
    if [key for key in old if key in new] != [key for key in new if key in old]:
        yield path, partial(_with, name, tuple(after))


def _edits_of_texts(before: Manifest, after: Manifest) -> Iterator[_Edit]:
    """Yield an edit for each Secret and ConfigMap in which a text changes that both specs refer to."""
    former = set(before.spec.referenced_texts())
    changed: dict[str, dict[Place, StoredText]] = {}
    for place in after.spec.referenced_texts():
        if place in former and before.text(place) != after.text(place):
            changed.setdefault(" ".join(place[:2]), {})[place] = after.text(place)
    for name, texts in changed.items():
        yield name, partial(_with_texts, texts)


def _changed(old: ApiModel, new: ApiModel) -> list[tuple[str, str]]:
    """Return the attribute and the name in YAML of each field that differs."""
    return [(name, info.alias or name) for name, info in type(old).model_fields.items() if getattr(old, name) != getattr(new, name)]


def _with(name: str, value: Any, manifest: Manifest) -> Manifest:
    return replace(manifest, spec=manifest.spec.model_copy(update={name: value}))


def _with_inner(name: str, inner: str, value: Any, manifest: Manifest) -> Manifest:
    return _with(name, getattr(manifest.spec, name).model_copy(update={inner: value}), manifest)


def _with_values(name: str, inner: str, values: Mapping[str, Any], manifest: Manifest) -> Manifest:
    """Return the manifest in which some entries of a list have these values, which are given by the entries' names."""
    entries = getattr(manifest.spec, name)
    changed = (entry.model_copy(update={inner: values[entry.name]}) if entry.name in values else entry for entry in entries)
    return _with(name, tuple(changed), manifest)


def _with_entry(name: str, key: str, entry: ApiModel | None, manifest: Manifest) -> Manifest:
    entries = {each.name: each for each in getattr(manifest.spec, name) or ()} | {key: entry}
    return _with(name, tuple(each for each in entries.values() if each is not None), manifest)


def _with_texts(texts: Mapping[Place, StoredText], manifest: Manifest) -> Manifest:
    return replace(manifest, texts={**manifest.texts, **texts})
