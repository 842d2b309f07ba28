"""Which pod a planned drain leaves running, because its workload would have no working one without it. Pure."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from sealcluster.core.objects import Object, condition, field_at, uid_of
from sealcluster.core.rollout.applications import Found, ready_since

_UNDECIDED = ("SchedulingGated", "SchedulerError")
"""The reasons of a pod without a Node that do not say whether one has room for it."""


@dataclass(frozen=True, slots=True)
class LastReplica:
    """The pod that serves for a workload with several replicas, until one works on another Node."""

    pod: Object
    others: tuple[Object, ...]
    """The workload's pods that are on other Nodes, or on none."""
    lacks_place: bool
    """True if no other replica is on its way, so that waiting helps only if another Node begins to take pods."""
    would_return: bool
    """False if its StatefulSet would not create it again, even after the drain, because an earlier pod does not work."""


def last_replica(
    workload: Found, node: str, leaving: frozenset[str], works: Callable[[Object], bool], *, volume_is_held: bool = False
) -> LastReplica | None:
    """Return the replica that must stay on this Node for now; None if all pods with the UIDs in `leaving` may go.

    It is the one with the lowest number, because a StatefulSet creates no pod while an earlier one is missing.
    `volume_is_held` is True if Kubernetes has said that a pod of the workload waits for a volume that another Node has.
    """
    here = [pod for pod in workload.pods if uid_of(pod) in leaving]
    others = tuple(pod for pod in workload.pods if pod["spec"].get("nodeName") != node)
    ready = [pod for pod in here if ready_since(pod) is not None]
    if workload.wanted < 2 or not ready or any(map(works, others)):
        return None
    kept = min(ready, key=lambda pod: (not works(pod), _rank(pod)))
    held_claims = _claims(kept) if volume_is_held else frozenset()
    has_place = any(not _is_unschedulable(pod) and held_claims.isdisjoint(_claims(pod)) for pod in others)
    awaits_creation = len(workload.pods) < workload.wanted and (workload.terminating > 0 or not others)
    is_ordered = field_at(workload.manifest, "spec", "podManagementPolicy") == "OrderedReady"
    is_behind = is_ordered and any(_rank(pod) < _rank(kept) and ready_since(pod) is None for pod in others)
    return LastReplica(kept, others, lacks_place=len(here) == 1 and not has_place and not awaits_creation, would_return=not is_behind)


def _rank(pod: Object) -> tuple[int, str]:
    """Return the key that sorts the pods of a StatefulSet by their numbers."""
    return len(pod["metadata"]["name"]), pod["metadata"]["name"]


def _is_unschedulable(pod: Object) -> bool:
    """Return True if the scheduler has found no Node for the pod, not even by preempting others."""
    scheduled = condition(pod, "PodScheduled")
    is_refused = scheduled.get("status") == "False" and scheduled.get("reason") not in _UNDECIDED
    return is_refused and not field_at(pod, "status", "nominatedNodeName")


def _claims(pod: Object) -> frozenset[str]:
    names = (field_at(volume, "persistentVolumeClaim", "claimName") for volume in pod["spec"].get("volumes") or ())
    return frozenset(filter(None, names))
