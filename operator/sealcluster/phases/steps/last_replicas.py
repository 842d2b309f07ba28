"""Evict the pods of a Node, except the last working one of each workload with several replicas."""

import logging
from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from sealcluster.core.disruption.drains import AWAIT_PLACE, AWAIT_REPLICAS
from sealcluster.core.errors import SealError
from sealcluster.core.host_view import HostView
from sealcluster.core.objects import ObjectId, uid_of
from sealcluster.core.ports import DrainPods
from sealcluster.core.rollout.applications import SCALED_KINDS, Found, Readiness, owners_of, ready_since
from sealcluster.core.rollout.last_replicas import LastReplica, last_replica
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.phases.steps.applications import Trouble, read_workloads
from sealcluster.rules.rollout.applications import acceptance_of, is_accepted, remedy_for_workloads, settle_seconds
from sealcluster.rules.rollout.last_replicas import hosts_expected_back

log = logging.getLogger("sealcluster.engine")

SCHEDULER_SECONDS = 15.0
"""Seconds for which a pod must lack a place until that counts. The scheduler tries again up to ten seconds after a Node has changed."""


@dataclass
class _Hold:
    """A workload whose last replica stays."""

    owner: ObjectId
    found: Found
    last: LastReplica
    trouble: Trouble
    without_place_since: float | None = None


@dataclass
class CarefulEviction:
    """The evictions of one round of a planned drain. All times are seconds since its start."""

    context: Context
    view: ClusterView
    host: HostView
    pods: DrainPods = field(default_factory=DrainPods)
    _holds: dict[str, _Hold] = field(default_factory=dict)
    _readiness: Readiness = field(default_factory=Readiness)
    _given_up: dict[str, str] = field(default_factory=dict)
    """The workloads whose last replica goes because no other host can run them, by their key."""
    _expected: list[str] = field(default_factory=list)

    async def evict(self, elapsed: float) -> tuple[int, str]:
        """Evict what may go now. Return the number of remaining pods, and why an eviction is refused."""
        api = self.context.executor.workload
        here = [pod for pod in await api.pods_on(self.host.name) if self.pods.uids is None or uid_of(pod) in self.pods.uids]
        owners = owners_of(here)
        if not owners:
            self._holds = {}
            return await self._evict()
        async with self.context.evicting:  # or two drains could each count on the pod that the other one evicts
            self._choose(owners, await read_workloads(api, owners), frozenset(map(uid_of, here)), elapsed)
            outcome = await self._evict()
        for hold in self._holds.values():
            await hold.trouble.explain(api, hold.found, hold.last.others, elapsed)
        await self._give_up_without_place(elapsed)
        return outcome

    @property
    def step(self) -> str:
        """The step in which the drain fails if it ends now; empty if no replica stays."""
        if any(hold.last.lacks_place for hold in self._holds.values()):
            return AWAIT_PLACE
        return AWAIT_REPLICAS if self._holds else ""

    @property
    def others_fail(self) -> bool:
        """True if a replica that is waited for crashes or cannot start."""
        return any(hold.trouble.is_error for hold in self._holds.values())

    @property
    def others_are_new(self) -> bool:
        """True if each workload that is waited for has another Ready pod, which only has to stay so."""
        has_ready = (any(ready_since(pod) is not None for pod in hold.last.others) for hold in self._holds.values())
        return bool(self._holds) and all(has_ready)

    def describe(self) -> str:
        """Name a replica that stays, and what is wrong with the others; empty if none stays."""
        if not self._holds:
            return ""
        hold = min(self._holds.values(), key=lambda each: not each.trouble.is_error)
        more = f" (and those of {len(self._holds) - 1} more workloads)" if len(self._holds) > 1 else ""
        until = f"{self._expected[0]} takes pods again" if hold.last.lacks_place and self._expected else "another one works"
        cause = hold.trouble.describe(hold.last.others) or "no other one exists yet"
        return f"the last working pod of {hold.owner}{more} stays until {until}: {cause}"

    def remedy(self) -> str:
        """Return how a person ends the wait; empty if no replica stays."""
        tokens = [acceptance_of(self.view, self.host, key, hold.last.pod) for key, hold in self._holds.items()]
        return remedy_for_workloads(self.view, tokens) if tokens else ""

    async def _evict(self) -> tuple[int, str]:
        settings = self.view.spec.rollout.drain
        self.pods.spared = frozenset(uid_of(hold.last.pod) for hold in self._holds.values())
        return await self.context.executor.workload.evict_pods(
            self.host.name, force=settings.force, empty_dir=settings.delete_empty_dir_data, pods=self.pods
        )

    def _choose(
        self, owners: Mapping[str, ObjectId], results: Mapping[str, Found | SealError], leaving: frozenset[str], elapsed: float
    ) -> None:
        """Decide which replicas stay in this attempt."""
        now, settle = self.context.clock.now(), settle_seconds(self.view.spec)
        earlier, self._holds = self._holds, {}
        wanted = self.context.replicas_wanted.get(self.host.name, {})
        for key, owner in owners.items():
            found, before = results[key], earlier.get(key)
            if isinstance(found, SealError):
                raise found
            if owner.group_kind not in SCALED_KINDS:  # its controller may create a successor only after the evicted pod has gone
                found = replace(found, wanted=max([found.wanted + found.terminating, *(wanted.get(uid_of(pod), 0) for pod in found.pods)]))
            trouble = before.trouble if before else Trouble(asked_at=elapsed)
            works = self._readiness.test(found, settle, now, elapsed)
            volume_is_held = trouble.problem is not None and trouble.problem.volume_is_held
            last = last_replica(found, self.host.name, leaving, works, volume_is_held=volume_is_held)
            if last is not None and key not in self._given_up and not is_accepted(self.view, key, last.pod):
                self._holds[key] = _Hold(owner, found, last, trouble, before.without_place_since if before and last.lacks_place else None)
        self.context.replicas_wanted[self.host.name] = {uid_of(hold.last.pod): hold.found.wanted for hold in self._holds.values()}

    async def _give_up_without_place(self, elapsed: float) -> None:
        """Let the last replicas go whose workloads can run nowhere else, and say so. Those that would never return stay."""
        without_place = {key: hold for key, hold in self._holds.items() if hold.last.lacks_place}
        if not without_place:
            return
        cluster = await self.context.executor.workload.facts()
        self._expected = hosts_expected_back(self.view, cluster.nodes, self.host.name)
        for key, hold in without_place.items():
            if hold.without_place_since is None or self._expected or not cluster.reachable or not hold.last.would_return:
                hold.without_place_since = elapsed
            if elapsed - hold.without_place_since >= SCHEDULER_SECONDS:
                self._given_up[key] = str(hold.owner)
                log.warning("no other host can run %s, so its last pod is evicted", hold.owner, extra={"host": self.host.name})
                self.context.remember_last_replicas(self.host.name, sorted(self._given_up.values()))
