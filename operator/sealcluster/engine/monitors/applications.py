"""Reads the workloads that the drains of a rollout have moved. Without such a record, it asks the API nothing."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from sealcluster.api import Gate, duration
from sealcluster.core.cluster_facts import ClusterFacts
from sealcluster.core.errors import SealError
from sealcluster.core.objects import printable
from sealcluster.core.ports import Workload
from sealcluster.core.rollout.applications import STEADY, ApplicationVerdict, Found, Readiness, Shortfall, hosts_away, ready_since
from sealcluster.core.state import StateRecord
from sealcluster.core.state.rollout import MovedRecord
from sealcluster.engine.async_utils import monotonic
from sealcluster.phases.steps.applications import Trouble, read_workloads

CHECK_SECONDS = 2.0
"""Shortest time between two checks while no Node changes."""
SECONDS_PER_WORKLOAD = 0.1
"""The pause after a check is at least this long for each workload, which costs two requests."""
EXPLAINED = 3
"""The number of workloads whose errors are read."""
ERROR_PATIENCE = 60.0
"""Seconds after which a workload whose pods crash or cannot start needs a person."""
PATIENCE = 300.0
"""Seconds after which any other shortfall does, such as a pod that finds no Node or never passes its probe."""


@dataclass
class _Lack:
    """Since when a workload lacks available pods, and why."""

    since: float
    trouble: Trouble = field(default_factory=Trouble)
    unready_for: float = 0.0
    """Seconds from then until the last check that found too few Ready pods. Ready ones only have to prove themselves."""


@dataclass
class _Watch:
    """The checks since a drain last began, a host came back, or an application was changed."""

    moved: MovedRecord
    away: frozenset[str]
    applied: frozenset[tuple[str, str, str]] = frozenset()
    """The applications that are applied, with their digests. A change of one may be the cure, and needs time to take effect."""
    nodes: frozenset[object] = frozenset()
    verdict: ApplicationVerdict | None = None
    checked_at: float = float("-inf")
    lacks: dict[str, _Lack] = field(default_factory=dict)
    readiness: Readiness = field(default_factory=Readiness)


class ApplicationMonitor:
    """Checks the moved workloads whenever no Node is cordoned, and otherwise only while an action waits for them."""

    def __init__(self) -> None:
        self._watch = _Watch(MovedRecord(), frozenset())
        self._back_since: dict[str, float] = {}
        """Since when each drained host has been in service again."""
        self.is_awaited = False
        """True while an action waits for the applications. The engine sets it."""

    @property
    def verdict(self) -> ApplicationVerdict | None:
        """The result of the last check; None if something has changed since."""
        return self._watch.verdict

    async def observe(self, api: Workload, cluster: ClusterFacts, state: StateRecord, gate: Gate, now: float) -> None:
        """Check the workloads if that is due, and update the verdict. `now` is the time of day."""
        away = hosts_away(state)
        applied = frozenset((name, record.digest, record.configs) for name, record in state.guests.items() if record.rc == 0)
        if (self._watch.moved, self._watch.away, self._watch.applied) != (state.moved, away, applied):
            self._watch = _Watch(state.moved, away, applied)
        watch = self._watch
        in_service = (node.name for node in cluster.nodes.values() if node.ready and not node.unschedulable and node.name not in away)
        self._back_since = {name: self._back_since.get(name, monotonic()) for name in in_service if name in state.moved.hosts}
        nodes = frozenset((node.uid, node.ready, node.unschedulable, node.boot_id) for node in cluster.nodes.values())
        is_needed = cluster.reachable and (self.is_awaited or not any(node.unschedulable for node in cluster.nodes.values()))
        if nodes != watch.nodes or not is_needed:
            watch.nodes, watch.verdict = nodes, None
        pause = max(SECONDS_PER_WORKLOAD * len(state.moved.workloads), CHECK_SECONDS if watch.verdict else 0.0)
        if not is_needed or monotonic() - watch.checked_at < pause:
            return
        watch.checked_at = monotonic()
        postponed = frozenset(key for key, moved in watch.moved.workloads.items() if moved.node and moved.node not in self._back_since)
        check = _Check(api, watch, self._back_since, duration(gate.settle).total_seconds(), now)
        shortfalls = await check.shortfalls(postponed)
        if watch.nodes == nodes:  # an observation that began later may have seen others
            watch.verdict = ApplicationVerdict(watch.moved, away, shortfalls, postponed)


@dataclass(frozen=True)
class _Check:
    """One look at the moved workloads."""

    api: Workload
    watch: _Watch
    back_since: Mapping[str, float]
    settle: float
    now: float

    async def shortfalls(self, postponed: frozenset[str]) -> tuple[Shortfall, ...]:
        """Read the workloads, and return those that lack pods. One that cannot be read is among them."""
        workloads = {key: moved for key, moved in sorted(self.watch.moved.workloads.items()) if key not in postponed}
        identities = {key: moved.identity for key, moved in workloads.items()}
        results = await read_workloads(self.api, identities, {key: moved.node for key, moved in workloads.items()})
        shortfalls: list[Shortfall] = []
        for key, moved in workloads.items():
            found = results[key]
            shortfall: Shortfall | None = None  # a workload with another UID was deleted, and perhaps created again
            if isinstance(found, SealError):
                has_lasted = monotonic() - self._lack(key).since >= PATIENCE
                shortfall = Shortfall(key, f"{moved.identity} cannot be read", printable(found.message), has_lasted=has_lasted)
            elif found.uid == moved.uid:
                shortfall = await self._judge(key, found, explains=len(shortfalls) < EXPLAINED)
            if shortfall is None:
                self.watch.lacks.pop(key, None)
            else:
                shortfalls.append(shortfall)
        return tuple(shortfalls)

    async def _judge(self, key: str, found: Found, *, explains: bool) -> Shortfall | None:
        """Return what the workload lacks, or None. It needs no more pods than it wants now, because it may have been scaled down.

        The pod of a DaemonSet has stayed on its host, so that it was Ready before the end of the update proves nothing.
        """
        moved = self.watch.moved.workloads[key]
        needed = min(moved.available, found.wanted)
        is_available = self.watch.readiness.test(found, self.settle, self.now, monotonic())
        is_just_back = bool(moved.node) and monotonic() - self.back_since[moved.node] < max(min(STEADY, self.settle), found.min_ready)
        lacking = [pod for pod in found.pods if is_just_back or not is_available(pod)]
        available = len(found.pods) - len(lacking)
        if available >= needed:
            return None
        lack = self._lack(key)
        if sum(ready_since(pod) is not None for pod in found.pods) < needed:
            lack.unready_for = monotonic() - lack.since
            if explains:
                await lack.trouble.explain(self.api, found, lacking, monotonic())
        stays_unready = lack.unready_for >= (ERROR_PATIENCE if lack.trouble.is_error else PATIENCE + found.min_ready)
        is_never_proved = monotonic() - lack.since >= PATIENCE + max(self.settle, found.min_ready)
        text = f"{moved.identity} has {available} of {needed} pods available" + (f" on {moved.node}" if moved.node else "")
        nodes = frozenset(pod["spec"].get("nodeName") or "" for pod in lacking)
        return Shortfall(key, text, lack.trouble.describe(lacking), nodes, stays_unready or is_never_proved)

    def _lack(self, key: str) -> _Lack:
        return self.watch.lacks.setdefault(key, _Lack(monotonic()))
