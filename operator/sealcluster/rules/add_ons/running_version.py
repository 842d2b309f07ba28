"""Bring deleted objects of an add-on back as they were last applied, while its next change waits or fails. Pure.

The former image and values may be gone by then. So the manifests come from the cluster: from our Secret, and from Helm's records.
"""

from collections.abc import Iterable, Mapping

from sealcluster.api import Approval
from sealcluster.api.images import ApplicationMode, ClusterImage
from sealcluster.core.add_ons.add_on import ADD_ON, Inventory, may_vanish
from sealcluster.core.add_ons.helm import Release, ReleaseId
from sealcluster.core.objects import Object, ObjectId
from sealcluster.core.view import ClusterView
from sealcluster.render.manifests import merged
from sealcluster.rules.add_ons.around_helm import with_marks_of
from sealcluster.rules.add_ons.state import current_facts


def lost_objects(view: ClusterView, entry: ClusterImage) -> tuple[str, ...]:
    """Return the missing objects of an add-on that SealCluster repairs."""
    facts = current_facts(view, entry.name)
    is_managed = entry.mode in (None, ApplicationMode.MANAGE) and entry.args is None
    return facts.missing if is_managed and facts is not None and not facts.tracked else ()


def must_keep_manifests(view: ClusterView, name: str) -> bool:
    """Return True if an earlier release has applied this add-on, and the spec lets changes wait. Otherwise it is left alone."""
    facts = current_facts(view, name)
    changes_may_wait = view.spec.rollout.approval is Approval.MANUAL or bool(view.spec.rollout.windows)
    return changes_may_wait and facts is not None and bool(facts.digest) and not facts.keeps_manifests


def last_applied(name: str, inventory: Inventory, own: Iterable[Object], releases: Mapping[ReleaseId, Release]) -> dict[ObjectId, Object]:
    """Return the manifests of the objects that the add-on runs with, each with the marks of its owner. `own` are those of our Secret."""
    found: dict[ObjectId, Object] = {}
    for key, release in releases.items():
        # Helm deletes what an unfinished revision lacks, and would do so again in each attempt.
        dropped = {each for revision in release.unfinished for each in release.deployed.keys() - revision.manifests.keys()}
        found |= {each: with_marks_of(key, manifest) for each, manifest in release.deployed.items() if each not in dropped}
    if inventory.keeps_manifests:
        found |= {ObjectId.of(each): merged(each, {"metadata": {"annotations": {ADD_ON: name}}}) for each in own}
    return {key: manifest for key, manifest in found.items() if key in inventory.objects and not may_vanish(key)}
