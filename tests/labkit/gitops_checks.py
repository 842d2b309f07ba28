"""Checks the recorded history of Applications against the history of their SealClusters."""

import itertools
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

Object = dict[str, Any]


@dataclass(frozen=True)
class Version:
    """One version of an object. `obj` is None after its deletion."""

    order: int
    """Resource version. One etcd numbers the versions of all objects, so a smaller number is older."""
    name: str
    obj: Object | None


def is_ready(obj: Object) -> bool:
    """Returns True if the object is Ready for its current generation."""
    status = obj.get("status", {})
    if status.get("observedGeneration") != obj["metadata"]["generation"]:
        return False
    return any(c["type"] == "Ready" and c["status"] == "True" for c in status.get("conditions", []))


def never_early(applications: Sequence[Version], clusters: Sequence[Version], generations: Mapping[str, int]) -> None:
    """Checks that no Application was Synced and Healthy at a revision before its SealCluster was Ready for it.

    `generations`: the SealCluster's generation for each revision. Also raises AssertionError if an Application never became Synced and
    Healthy at one of them.
    """
    said = set()
    for version in applications:
        status = (version.obj or {}).get("status", {})
        sync, health = status.get("sync", {}), status.get("health", {}).get("status")
        revision = sync.get("revision")
        if (sync.get("status"), health) != ("Synced", "Healthy") or revision not in generations:
            continue
        wanted = generations[revision]
        before = [v.obj for v in clusters if v.order < version.order and v.obj is not None]
        ready = [obj for obj in before if is_ready(obj) and obj["metadata"]["generation"] >= wanted]
        assert ready, f"Healthy about {revision} (generation {wanted}) at {version.order}, and the SealCluster was not Ready for it yet"
        said.add(revision)
    assert said == set(generations), f"never Synced and Healthy: {set(generations) - said}"


def healths(applications: Sequence[Version], revision: str) -> list[str]:
    """Returns the consecutive healths of an Application while it was at this revision."""
    known = [v.obj["status"] for v in applications if v.obj and v.obj.get("status", {}).get("sync", {}).get("revision") == revision]
    return [health for health, _ in itertools.groupby(status.get("health", {}).get("status", "") for status in known)]
