"""Decides when to observe again, and what: often while a cluster changes, rarely while nothing is to be done."""

from __future__ import annotations

import zlib
from collections.abc import Mapping

from sealcluster.core.plan import PhasePlan
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.background_observer import BackgroundObserver
from sealcluster.engine.backoff import CREDENTIAL_REASONS
from sealcluster.engine.image_resolver import ImageResolver
from sealcluster.engine.observer import Observer
from sealcluster.engine.scheduler import Scheduler
from sealcluster.status.report import Report

POLL = 1.0
"""Seconds between observations of what actions wait for, while a cluster is being built."""
SETTLING = 180.0
"""Seconds after the last change during which a node that is not Ready counts as starting, not as broken."""
RESYNC = 50.0
"""Seconds between observations of each host, whatever else happens: drift and changed host keys are reported within a minute."""
HEALTH = 15.0
"""Seconds between observations of the nodes and API servers of a finished cluster."""
REPAIR = 15.0
"""Seconds between observations of hosts that a person may be repairing: refused credentials, failed preflight."""
FULL_PACE = 500
"""Number of hosts in one process from which idle clusters are observed less often."""
RECORDS_ROUNDS = 5
"""Such a cluster's records are read with at least one of this many observations of its hosts."""


class Pace:
    """Slows down the observation of idle clusters in a process with very many hosts. There is one for all its engines.

    Above `FULL_PACE` hosts, intervals grow in proportion, so that idle clusters cost the same however many there are. Clusters that change or
    fail are observed as often as ever.
    """

    def __init__(self) -> None:
        self._hosts: dict[object, int] = {}

    def count(self, engine: object, hosts: int) -> None:
        """Record the number of hosts of this engine, until `forget`."""
        self._hosts[engine] = hosts

    def forget(self, engine: object) -> None:
        """The engine has ended."""
        self._hosts.pop(engine, None)

    def factor(self) -> float:
        """Factor for the intervals of idle clusters; 1 for full pace."""
        return max(1.0, sum(self._hosts.values()) / FULL_PACE)


class Polling:
    """Knows when something last changed and when everything was last observed, in monotonic seconds."""

    def __init__(
        self, observer: Observer, scheduler: Scheduler, background: BackgroundObserver, resolver: ImageResolver, pace: Pace
    ) -> None:
        self._observer = observer
        self._background = background
        self._scheduler = scheduler
        self._resolver = resolver
        self._pace = pace
        self._active_at = float("-inf")
        self._refreshed_at = float("-inf")
        self._idle_rounds = 0

    def active(self, now: float) -> None:
        """An action was started or is running."""
        self._active_at = now

    def settled(self) -> None:
        """The cluster is healthy. A node that is not Ready from now on is broken, not starting."""
        self._active_at = float("-inf")

    def settling(self, now: float) -> bool:
        """True shortly after the last change, while nodes may still be starting."""
        return now - self._active_at < SETTLING

    def only_health_since(self, moment: float) -> bool:
        """True if idle clusters are slowed down, and the hosts were not observed again since then. Planning costs more than a look at the
        health, so what depends on time alone then waits for the next observation of the hosts."""
        return self._pace.factor() > 1 and self._refreshed_at <= moment

    def interval(self, view: ClusterView, plans: Mapping[str, PhasePlan], report: Report) -> float:
        """Seconds until the next observation, if nothing happens before."""
        if self._observer.network.undecided or report.awaits_add_on:
            return POLL
        if report.ready:
            return HEALTH * self._pace.factor()
        if view.spec.paused:
            return RESYNC
        watching = bool(self._scheduler.blocked or _watched(view, plans))
        busy = not self._scheduler.idle or watching or (view.initialized and not view.healthy)
        if busy and self.settling(view.monotonic):
            return POLL
        held = _waiting_for_people(plans)  # their retries stay due, and would keep the loop at its quickest pace
        due = [f.retry_at for key, f in self._observer.failures.items() if key not in held] + [
            o.retry_at for o in self._observer.observations.values() if o.error is not None
        ]
        seconds = min((d - view.monotonic for d in due), default=RESYNC)
        if self._under_repair(view, report):
            seconds = min(seconds, REPAIR)
        return max(0.2, min(seconds, RESYNC / 4 if view.initialized else RESYNC))

    async def poll(self, view: ClusterView, plans: Mapping[str, PhasePlan], report: Report) -> None:
        """Observe what is due. Hosts with a running action are observed when it ends."""
        now = monotonic()
        due = now - self._refreshed_at >= (RESYNC / 4 if view.initialized else RESYNC)
        if report.ready and now - self._refreshed_at < RESYNC * self._pace.factor():
            await self._observer.observe_hosts(sorted(self._observer.network.hosts_to_observe(now) - self._scheduler.hosts))
            await self._observer.observe_cluster()  # nothing else is going on that could wait for this
            return
        if report.ready:
            await self.refresh(records=self._records_due(view))
            return
        if due and self._scheduler.idle and not self.settling(now):
            await self.refresh()
            return
        if view.problems:
            await self._observer.load_records()
        known = self._observer.observations
        watched = self._scheduler.blocked | _watched(view, plans) | self._observer.network.hosts_to_observe(now)
        failing = {n for n, o in known.items() if o.error is not None and o.retry_at <= now}
        under_repair = {n for n in self._under_repair(view, report) if now - known[n].observed_at >= REPAIR}
        stale = {n for n, o in known.items() if now - o.observed_at >= RESYNC}
        self._background.observe_hosts(sorted((watched | failing | under_repair | stale) - self._scheduler.hosts))
        if view.initialized:
            self._background.observe_cluster()

    def _records_due(self, view: ClusterView) -> bool:
        """Reading an idle cluster's records takes eight requests. Slowed clusters take turns, so that they do not all ask at once."""
        self._idle_rounds += 1
        rounds = min(int(self._pace.factor()), RECORDS_ROUNDS)
        return (self._idle_rounds + zlib.crc32(f"{view.namespace}/{view.name}".encode())) % rounds == 0

    async def refresh(self, *, records: bool = True) -> None:
        """Observe everything, or all but the records. Hosts with a running action follow later."""
        busy = self._scheduler.hosts
        self._refreshed_at = monotonic()
        await self._observer.observe_all(skip=busy, records=records)
        self._observer.stale |= busy - {""}
        self._resolver.forget_others()

    def _under_repair(self, view: ClusterView, report: Report) -> set[str]:
        """Hosts that a person may be repairing right now. Observing them often costs little and shows the repair at once."""
        found = {n for n, o in self._observer.observations.items() if o.error is not None and o.error.reason in CREDENTIAL_REASONS}
        for problem in report.problems:
            if problem.excludes:
                found |= {h.name for h in view.desired if not h.claimed} if problem.cluster else {problem.host}
        return found & self._observer.observations.keys()


def _waiting_for_people(plans: Mapping[str, PhasePlan]) -> set[str]:
    """Return the keys of the actions that wait for a person."""
    actions = (action for plan in plans.values() for action in plan.actions)
    return {action.key for action in actions if action.awaited is not None and action.awaited.kind is Kind.PERSON}


def _watched(view: ClusterView, plans: Mapping[str, PhasePlan]) -> set[str]:
    """Hosts whose next observation may let a waiting action begin: those that it names, and those whose etcd did not answer. Changes of other
    control-plane hosts wait for it."""
    waiting = [a for p in plans.values() for a in p.actions if a.waiting_for]
    named = {name for a in waiting for name in a.watch}
    facts = ((h.name, h.facts) for h in view.joined_control_plane if waiting and h.facts is not None)
    return named | {name for name, known in facts if known.etcd is None or not known.etcd.healthy}
