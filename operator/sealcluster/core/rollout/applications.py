"""The workloads whose pods a drain moves, and whether they are as available as before it. Pure.

Pods are counted, and not the status of their controller: every controller has another status, and none tells how long a pod
has been Ready.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime

from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.network.network_facts import FLANNEL
from sealcluster.core.objects import MAX_TEXT, Object, ObjectId, condition, field_at, owner_references, uid_of
from sealcluster.core.safety.redact import MASK, whole_words
from sealcluster.core.state import StateRecord
from sealcluster.core.state.rollout import MovedRecord

STEADY = 10.0
"""Seconds for which a pod must have been Ready. One without a readiness probe is Ready from its start until it crashes."""
SCALED_KINDS = frozenset({("apps", "Deployment"), ("apps", "ReplicaSet"), ("apps", "StatefulSet"), ("", "ReplicationController")})
"""Group and kind of the controllers whose `spec.replicas` is known to be their number of pods."""
_PROBED = (FLANNEL, "kube-system/kube-proxy")
"""The DaemonSets that the probes of the pod network judge. Those also decide which update may cure them."""
_CLEAN_EXITS = (0, 143)
_CREDENTIALS = re.compile(
    r"(?<=://)[^/\s]+(?=@)"
    r"|(?<![\w.-])[\w.-]+:[^\s:@]+(?=@(?:tcp|unix)\()"
    r"|\beyJ[\w-]+\.[\w.-]+"
    r"|(?<=bearer )\S+"
    r"""|(?P<name>(?:pass(?:word|phrase|wd)?|pwd|secret|token|key|credentials?)\\?["']?\s*[:=]\s*)(?:\\?"[^"]*"|'[^']*'|[^\s,;]+)""",
    re.IGNORECASE,
)
"""Logins in URLs and in MySQL's addresses, JSON web tokens, bearer tokens, and values whose name says that they are secret."""


@dataclass(frozen=True, slots=True)
class Found:
    """A workload as it is now, or the part of a DaemonSet on one Node. One that was deleted wants no pods."""

    manifest: Object
    """Of a custom resource, only its kind and its name."""
    pods: Sequence[Object] = ()
    """Those that have not ended and are not being deleted."""
    wanted: int = 0
    uid: str = ""
    """Empty for a custom resource."""
    terminating: int = 0
    """The number of its pods that are being deleted."""

    @property
    def min_ready(self) -> float:
        """Its minReadySeconds."""
        return float(field_at(self.manifest, "spec", "minReadySeconds") or 0)


@dataclass
class Readiness:
    """Tells whether pods have been Ready for long enough, by their own word or by our checks. A host's clock may be ahead of ours."""

    _first_seen: dict[tuple[str, float], float] = field(default_factory=dict)
    """When each pod was first seen Ready, by its UID and the time that it names."""

    def test(self, workload: Found, settle: float, now: float, monotonic: float) -> Callable[[Object], bool]:
        """Return the test for whether a pod of this workload is available. `now` is the time of day."""

        def is_available(pod: Object) -> bool:
            since = ready_since(pod)
            if since is None:
                return False
            needed = max(seconds_to_prove(pod, settle), workload.min_ready)
            return now - since >= needed or monotonic - self._first_seen.setdefault((uid_of(pod), since), monotonic) >= needed

        return is_available


@dataclass(frozen=True, slots=True)
class Shortfall:
    """A workload that has fewer available pods than before its drain."""

    key: str
    """Its key in `MovedRecord.workloads`."""
    text: str
    """Its name and its numbers of pods."""
    error: str = ""
    """Why one of its pods does not work, if that is known."""
    nodes: frozenset[str] = frozenset()
    """The Nodes of its pods that are not available. The empty name stands for a pod without one."""
    has_lasted: bool = False
    """True once it has lasted for so long that it will hardly end by itself."""

    def __str__(self) -> str:
        return f"{self.text}: {self.error}" if self.error else self.text


@dataclass(frozen=True, slots=True)
class ApplicationVerdict:
    """The result of a look at all moved workloads."""

    moved: MovedRecord
    away: frozenset[str]
    """The hosts that were drained for their update at that time."""
    shortfalls: tuple[Shortfall, ...] = ()
    postponed: frozenset[str] = frozenset()
    """The keys of the DaemonSets on hosts that are out of service. They are judged when their host is back."""


def hosts_away(state: StateRecord) -> frozenset[str]:
    """Return the hosts that are drained for their update, and are not back yet."""
    return frozenset(name for name, entry in state.inventory.items() if drained_for(entry) is Purpose.UPDATE)


def workload_of(pod: Object) -> ObjectId | None:
    """Return the workload that keeps this pod running; None if it has no controller, or runs to completion as those of Jobs do."""
    owner = next((each for each in owner_references(pod) if each.get("controller")), None)
    if owner is None or field_at(pod, "spec", "restartPolicy") in ("Never", "OnFailure"):
        return None
    namespace, name = pod["metadata"]["namespace"], owner["name"]
    revision = field_at(pod, "metadata", "labels", "pod-template-hash")
    if owner["kind"] == "ReplicaSet" and revision and name.endswith(f"-{revision}"):
        return ObjectId("apps/v1", "Deployment", namespace, name.removesuffix(f"-{revision}"))
    return ObjectId(owner["apiVersion"], owner["kind"], namespace, name)


def key_of(workload: ObjectId, node: str = "") -> str:
    """Return the key of a workload, or of a DaemonSet on one Node. It is the same in all versions of its API."""
    return "/".join((*workload.group_kind, workload.namespace, workload.name)) + (f"@{node}" if node else "")


def owners_of(pods: Iterable[Object], node: str = "") -> dict[str, ObjectId]:
    """Return the workloads that these pods run for, by their keys. `node` is that of the pods if they belong to DaemonSets."""
    owners = (workload_of(pod) for pod in pods if not pod["metadata"].get("deletionTimestamp"))
    return {key_of(owner, node): owner for owner in owners if owner is not None and f"{owner.namespace}/{owner.name}" not in _PROBED}


def pods_by_workload(pods: Iterable[Object]) -> dict[str, list[Object]]:
    """Return the pods that have not ended, by the key of their workload."""
    found: dict[str, list[Object]] = {}
    for pod in pods:
        if field_at(pod, "status", "phase") not in ("Succeeded", "Failed") and (workload := workload_of(pod)):
            found.setdefault(key_of(workload), []).append(pod)
    return found


def workload_with(manifest: Object, pods: Sequence[Object], wanted: int | None = None) -> Found:
    """Return a workload with these pods. Unless `wanted` is known, it wants as many as it has."""
    staying = [pod for pod in pods if not pod["metadata"].get("deletionTimestamp")]
    return Found(manifest, staying, len(staying) if wanted is None else wanted, uid_of(manifest), len(pods) - len(staying))


def ready_since(pod: Object) -> float | None:
    """Return since when the pod has been Ready, by the clock of its host; None if it is not."""
    ready = condition(pod, "Ready")
    if ready.get("status") != "True":
        return None
    try:
        return datetime.fromisoformat(str(ready.get("lastTransitionTime"))).timestamp()
    except ValueError:  # the field is optional
        return 0.0


def has_crashed(pod: Object) -> bool:
    """Return True if the previous run of one of its containers has failed. A boot of the host is no failure."""
    containers = field_at(pod, "status", "containerStatuses") or ()
    ends = (field_at(container, "lastState", "terminated") or {} for container in containers)
    return any(end.get("exitCode", 0) not in _CLEAN_EXITS and end.get("reason") != "Unknown" for end in ends)


def seconds_to_prove(pod: Object, settle: float) -> float:
    """Return for how long this pod must have been Ready to count as available."""
    return settle if has_crashed(pod) else min(STEADY, settle)


def available_before(pods: Sequence[Object], now: float, settle: float) -> int:
    """Count the pods that are Ready before a drain, without those that are only between two crashes."""
    ready = ((pod, since) for pod in pods if (since := ready_since(pod)) is not None)
    return sum(not has_crashed(pod) or now - since >= settle for pod, since in ready)


def seconds_in_doubt(pods: Sequence[Object], now: float, settle: float) -> float:
    """Return in how many seconds it shows whether a workload works, if all its Ready pods have only just started; else 0."""
    ages = [now - since for pod in pods if (since := ready_since(pod)) is not None and available_before([pod], now, settle)]
    if not ages or max(ages) < 0:  # the clock of its host is ahead
        return 0.0
    return max(0.0, min(STEADY, settle) - max(ages))


def common_labels(pods: Sequence[Object]) -> Mapping[str, str]:
    """Return the labels that all these pods have."""
    first, *others = (pod["metadata"].get("labels") or {} for pod in pods)
    return {name: value for name, value in first.items() if all(other.get(name) == value for other in others)}


def without_credentials(error: str) -> str:
    """Return a pod's error for the status. The cluster's mask does not know the secrets of applications, so they are found by their form."""
    uncut = whole_words(error, MAX_TEXT - 1)  # a longer one may end in half a secret, which no mask finds
    return _CREDENTIALS.sub(lambda found: f"{found['name'] or ''}{MASK}", uncut)
