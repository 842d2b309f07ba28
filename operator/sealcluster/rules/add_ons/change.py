"""Computes the change of an add-on before its first write: what is created, taken over, deleted and kept. Pure.

One function serves installation, update, repair and removal, for manifests and charts alike.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from sealcluster.api import ApplicationMode, ClusterImage, DeleteHooks, SealClusterSpec, TakeOver
from sealcluster.core.add_ons import SHIELDED, holds_data
from sealcluster.core.helm import BEFORE_CREATION, HOOK, KEEP, POLICY, ReleaseId
from sealcluster.core.objects import CLAIM, DEFINITION, Object, ObjectId, ObjectSet, annotation, printable, tracking_tool, uid_of
from sealcluster.rules.add_ons.deletion import (
    Deletion,
    claims_beside,
    claims_lost_by_scaling,
    controller_finalizers,
    deletes_claims_when_scaled,
    plan_deletion,
)
from sealcluster.rules.add_ons.survey import Owner, Survey, release_text

_SHARED_KINDS = (DEFINITION, "Namespace")
_STATEFUL_KINDS = (CLAIM, "Secret", "StatefulSet")


@dataclass(frozen=True, slots=True)
class Takeover:
    """An object or a Helm release that the add-on needs, and that has another owner."""

    what: str
    owner: Owner
    needs: TakeOver | None
    """The value of `takeOver` that allows it; None if the owner still manages it, so that none does."""
    key: ObjectId | None = None
    """None for a release."""
    resets: tuple[str, ...] = ()
    """The paths of the values or fields that it changes. Their contents may be secret."""

    def is_allowed(self, entry: ClusterImage) -> bool:
        """Return True if the entry asks for it."""
        return self.needs is not None and entry.take_over in (self.needs, TakeOver.ALL)


@dataclass(frozen=True)
class Change:
    """What one attempt will do to the cluster."""

    entry: ClusterImage
    survey: Survey
    tracked: frozenset[ObjectId] = frozenset()
    """The add-on's objects that Argo CD or Flux tracks. If there are any, nothing else is computed or done."""
    created: tuple[ObjectId, ...] = ()
    takeovers: tuple[Takeover, ...] = ()
    left: Mapping[ObjectId, Owner] = field(default_factory=dict)
    """Definitions and namespaces of others, which the add-on uses as they are."""
    deletion: Deletion = field(default_factory=Deletion)
    kept: tuple[ObjectId, ...] = ()
    """What it no longer wants, and what stays all the same."""
    losses: Mapping[str, str] = field(default_factory=dict)
    """A sentence for each thing with data that cannot be kept, by its UID. A person has to acknowledge them."""

    @property
    def applied(self) -> dict[ObjectId, Object]:
        """The objects that SealCluster applies itself, without Helm."""
        return {key: each for key, each in {**self.survey.bundled, **self.survey.manifests}.items() if key not in self.left}


def compute_change(spec: SealClusterSpec, entry: ClusterImage, survey: Survey) -> Change:
    """Return the change that brings the cluster from what the survey has found to what it wants."""
    if not entry.is_removed and (tracked := _tracked(survey)):
        return Change(entry, survey, tracked)
    takeovers, left = _takeovers(spec, entry, survey)
    taken_releases = (survey.owner_of_release(key) for key in survey.charts)
    owners = {survey.itself, *taken_releases}
    wanted = ObjectSet(survey.wanted)

    def must_stay(dependent: Object) -> bool:
        # An operator may copy the annotations of our object to those that it makes, so only another mark counts.
        return dependent in wanted or survey.owner(dependent) not in (*owners, Owner())

    unwanted = [found for key, found in _unwanted(survey).items() if survey.owner(found, key) in owners]
    begun = [found for found in survey.existing.values() if uid_of(found) in survey.inventory.doomed and not must_stay(found)]
    roots = [found for found in unwanted if not _is_protected(found)]
    deletion = plan_deletion([*roots, *begun], survey.dependents, must_stay)
    kept = {ObjectId.of(found) for found in (*filter(_is_protected, unwanted), *deletion.spared)}
    created = tuple(sorted(survey.wanted.keys() - survey.existing.keys()))

    replaced = plan_deletion(_replaced_by_hooks(entry, survey), survey.dependents, must_stay)
    losses = dict(_losses(survey, deletion, replaced))
    losses |= dict(_moved_releases(survey)) or dict(_moved_objects(unwanted, created))
    return Change(entry, survey, frozenset(), created, takeovers, left, deletion, tuple(sorted(kept)), losses)


def needs_dependents(entry: ClusterImage, survey: Survey) -> bool:
    """Return True if the change may delete something, so that `Survey.dependents` has to be read."""
    return bool(_unwanted(survey) or survey.inventory.doomed or _replaced_by_hooks(entry, survey) or _scaled_sets(survey))


def _tracked(survey: Survey) -> frozenset[ObjectId]:
    """Return the objects that show that Argo CD or Flux has taken the add-on over. Shared ones show nothing."""
    own = (key for key in (*survey.former, *survey.manifests) if key in survey.existing and not holds_data(key))
    return frozenset(key for key in own if tracking_tool(survey.existing[key]))


def _unwanted(survey: Survey) -> dict[ObjectId, Object]:
    """Return the existing objects that the add-on had, and no longer wants."""
    wanted = ObjectSet(survey.wanted)
    return {key: found for key, found in survey.existing.items() if key in survey.former and found not in wanted}


def _is_protected(found: Object) -> bool:
    """Return True if the object holds data, or its chart or a person has asked to keep it."""
    is_to_be_kept = annotation(found, POLICY) == KEEP and not annotation(found, SHIELDED)
    return is_to_be_kept or holds_data(ObjectId.of(found))


# --- owners ----------------------------------------------------------------------------------------------------------
def _takeovers(spec: SealClusterSpec, entry: ClusterImage, survey: Survey) -> tuple[tuple[Takeover, ...], dict[ObjectId, Owner]]:
    """Return what the add-on cannot do without although it is somebody else's, and what it leaves to its owner."""
    candidates = [*_foreign_releases(survey), *_foreign_objects(entry, survey)]
    # Who gives up an installation gives up the definitions that came with it.
    giving_up = {each.owner for each in candidates if each.needs is TakeOver.OBJECTS} - {Owner()}
    takeovers = []
    left = {}
    for candidate in candidates:
        needs = TakeOver.OBJECTS if candidate.owner in giving_up else candidate.needs
        takeover = replace(candidate, needs=None if _still_manages(spec, candidate.owner) else needs)
        is_optional = candidate.needs is TakeOver.ALL and candidate.key not in survey.templated
        is_taken = takeover.is_allowed(entry) or takeover.needs is TakeOver.OBJECTS
        if takeover.key is not None and is_optional and not is_taken:
            left[takeover.key] = takeover.owner
        else:
            takeovers.append(takeover)
    return tuple(takeovers), left


def _still_manages(spec: SealClusterSpec, owner: Owner) -> bool:
    """Return True if the owner would take its object back."""
    entry = spec.image(owner.entry)
    is_managed_entry = entry is not None and entry.mode in (None, ApplicationMode.MANAGE)
    return is_managed_entry or bool(owner.tool)


def _foreign_releases(survey: Survey) -> Iterator[Takeover]:
    """Yield the wanted releases that have another owner."""
    for key in survey.charts:
        owner = survey.owner_of_release(key)
        if owner != survey.itself:
            yield Takeover(release_text(key), owner, TakeOver.OBJECTS, resets=_reset_values(survey, key))


def _reset_values(survey: Survey, key: ReleaseId) -> tuple[str, ...]:
    """Return the paths of the release's values that the entry lacks, or has otherwise."""
    new = dict(_leaves(survey.values.get(key, {})))
    current = [each for each in survey.releases[key].revisions if each.status == "deployed"] or survey.releases[key].revisions
    present = current[-1].values if current else {}
    return tuple(path for path, value in _leaves(present) if path not in new or new[path] != value)


def _foreign_objects(entry: ClusterImage, survey: Survey) -> Iterator[Takeover]:
    """Yield the objects of other owners that the add-on or one of its hooks would overwrite."""
    for key, manifest in survey.wanted.items():
        found = survey.existing.get(key)
        if found is None:
            continue
        owner = survey.owner(found, key)
        # Argo CD often tracks the namespace or a definition of a release that it has nothing to do with otherwise.
        is_in_own_release = key in survey.templated and holds_data(key) and survey.itself in survey.marked_owners(found)
        comes_with_namespace = (key.kind, key.name, owner) == ("ServiceAccount", "default", Owner())
        if owner == survey.itself or is_in_own_release or comes_with_namespace:
            continue
        is_shared = key.kind in _SHARED_KINDS or key in survey.bundled
        needs = TakeOver.ALL if is_shared else TakeOver.OBJECTS
        yield Takeover(str(ObjectId.of(found)), owner, needs, key, _reset_fields(found, manifest))
    for found in _replaced_by_hooks(entry, survey):
        owner = survey.owner(found)
        is_from_earlier_run = owner == Owner() and bool(annotation(found, HOOK))
        if owner != survey.itself and not is_from_earlier_run:
            yield Takeover(f"{ObjectId.of(found)} (a hook replaces it)", owner, TakeOver.OBJECTS, ObjectId.of(found))


def _reset_fields(found: Object, manifest: Object) -> tuple[str, ...]:
    """Return the paths of the fields that both have, with different contents."""
    present = dict(_leaves(found))
    changed = (path for path, value in _leaves(manifest) if present.get(path, value) != value)
    return tuple(path for path in changed if not path.startswith(("metadata.", "status.")))


def _leaves(values: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the path and the content of everything in nested maps that is no map."""
    for key, value in values.items():
        if isinstance(value, Mapping):
            yield from _leaves(value, f"{prefix}{key}.")
        else:
            yield printable(f"{prefix}{key}"), value


# --- data that cannot be kept ----------------------------------------------------------------------------------------
def _replaced_by_hooks(entry: ClusterImage, survey: Survey) -> list[Object]:
    """Return the existing objects that are deleted because a hook has their name."""
    hooks = [hook for hook in survey.helm_hooks if hook.is_deleted(BEFORE_CREATION)]
    if entry.delete_hooks is DeleteHooks.RUN:
        hooks += [hook for hook in survey.delete_hooks if not holds_data(hook.id)]
    return [survey.existing[hook.id] for hook in hooks if hook.id in survey.existing]


def _scaled_sets(survey: Survey) -> list[ObjectId]:
    """Return the existing StatefulSets that lose claims if they get fewer pods."""
    return [key for key, manifest in survey.wanted.items() if key in survey.existing and deletes_claims_when_scaled(manifest)]


def _losses(survey: Survey, deletion: Deletion, replaced: Deletion) -> Iterator[tuple[str, str]]:
    """Yield a UID and a sentence for each thing that Helm or a controller deletes, whatever we do."""
    with_data = (found for found in replaced.roots if holds_data(ObjectId.of(found)))
    for found in (*with_data, *replaced.spared):
        yield uid_of(found), f"{ObjectId.of(found)} is deleted when a hook of the chart is created again"
    for key in _scaled_sets(survey):
        for claim in claims_lost_by_scaling(survey.wanted[key], survey.existing[key], survey.dependents):
            yield uid_of(claim), f"{ObjectId.of(claim)} is deleted because {key} gets fewer pods"
    for found in (*deletion.roots, *deletion.collected):
        if finalizers := controller_finalizers(found):
            cause = f"the finalizer {printable(finalizers[0])} of {ObjectId.of(found)}"
            for claim in claims_beside(found, survey.dependents):
                yield uid_of(claim), f"{ObjectId.of(claim)} may be deleted by {cause}"


def _moved_releases(survey: Survey) -> Iterator[tuple[str, str]]:
    """Yield a loss for each installed release that gives way to one of another name or namespace."""
    new = [key for key in survey.charts if not survey.releases[key].is_installed]
    for key in survey.ending_releases:
        release = survey.releases[key]
        if new and release.is_installed:
            text = f"{release_text(key)} is uninstalled with its Secrets, and {release_text(new[0])} starts with empty volumes"
            yield release.revisions[-1].uid, text


def _moved_objects(unwanted: list[Object], created: tuple[ObjectId, ...]) -> Iterator[tuple[str, str]]:
    """Yield a loss for each object with state that gives way to a namesake in another namespace."""
    namesakes = {(key.group_kind, key.name): key for key in created if key.kind in _STATEFUL_KINDS or key.is_custom}
    for found in unwanted:
        key = ObjectId.of(found)
        if new := namesakes.get((key.group_kind, key.name)):
            yield uid_of(found), f"{key} gives way to {new}, which starts without its data"
