"""Decides when to observe again, and what: often while a cluster changes, rarely while nothing is to be done."""

from __future__ import annotations

import asyncio
import zlib
from collections.abc import Mapping
from collections.abc import Set as AbstractSet
from dataclasses import dataclass

from sealcluster.api.conditions import Reason
from sealcluster.core.plan import PhasePlan
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.background_observer import BackgroundObserver
from sealcluster.engine.backoff import CREDENTIAL_REASONS
from sealcluster.engine.images.image_resolver import ImageResolver
from sealcluster.engine.observer import Observer
from sealcluster.engine.planner import all_actions
from sealcluster.engine.scheduler import Scheduler
from sealcluster.rules.power.repair import seconds_until_repair
from sealcluster.status.report import Report

POLL = 1.0
"""Seconds between observations of what actions wait for, while a cluster is being built."""
SLOW_POLL = 4.0
"""Seconds between observations that only keep facts recent meanwhile."""
SETTLING = 180.0
"""Seconds after the last change during which a node that is not Ready counts as starting, not as broken."""
RESYNC = 50.0
"""Seconds after which a host is observed with the next health check, so that drift and changed keys show within a minute."""
HEALTH = 15.0
"""Seconds between observations of the nodes and API servers of a finished cluster."""
REPAIR = 15.0
"""Seconds between observations of hosts that a person may be repairing: refused credentials, failed preflight."""
RETEST = 10.0
"""Seconds between observations of a host that has failed a test."""
FULL_PACE = 500
"""Number of hosts in one process from which idle clusters are observed less often."""
TURN = 50
"""Iterations of the event loop between the starts of two clusters."""
BATCHES = 30
"""Number of moments in each interval at which slowed clusters are observed."""
RECORDS_ROUNDS = 5
"""A slowed cluster's records are read with at least one of this many observations of its hosts."""


class Pace:
    """Slows down the observation of idle clusters in a process with very many hosts. All its engines share one.

    Above `FULL_PACE` hosts, intervals grow in proportion, so that idle clusters cost the same however many there are.
    Clusters that change or fail are observed as often as ever.
    """

    def __init__(self) -> None:
        self._hosts: dict[object, int] = {}
        self._total = 0
        self._entrance = asyncio.Lock()

    async def await_turn(self) -> None:
        """Let clusters begin one after another, as fast as the event loop gets round. No cluster waits for the hosts of another.

        A thousand that began together would hold their temporary data together, at the start and in every later round.
        """
        async with self._entrance:
            for _ in range(TURN):
                await asyncio.sleep(0)

    def count(self, engine: object, hosts: int) -> None:
        """Record the number of hosts of this engine, until `forget`."""
        self._total += hosts - self._hosts.get(engine, 0)
        self._hosts[engine] = hosts

    def forget(self, engine: object) -> None:
        """Stop counting the hosts of an engine that has ended."""
        self._total -= self._hosts.pop(engine, 0)

    def factor(self) -> float:
        """Return the factor for the intervals of idle clusters. It is 1 at full pace."""
        return max(1.0, self._total / FULL_PACE)

    def until_health_check(self, now: float) -> float:
        """Return the seconds until an idle cluster's next health check.

        Slowed clusters wake in small batches, because the same work takes much more CPU time after each sleep of the process.
        """
        interval = HEALTH * self.factor()
        return interval - now % (interval / BATCHES) if self.factor() > 1 else interval


@dataclass(eq=False, repr=False)
class Polling:
    """Times the observations by when something last changed and when everything was last observed."""

    observer: Observer
    scheduler: Scheduler
    background: BackgroundObserver
    resolver: ImageResolver
    pace: Pace

    def __post_init__(self) -> None:
        self._active_at = float("-inf")
        self._refreshed_at = float("-inf")
        self._cluster_polled_at = float("-inf")
        self._idle_rounds = 0

    def active(self, now: float) -> None:
        """Record that an action was started or is running. `now` is in monotonic seconds, like all times here."""
        self._active_at = now

    def settled(self) -> None:
        """Record that the cluster is healthy. A node that is not Ready from now on is broken, not starting."""
        self._active_at = float("-inf")

    def settling(self, now: float) -> bool:
        """Return True shortly after the last change, while nodes may still be starting."""
        return now - self._active_at < SETTLING

    def only_health_since(self, moment: float) -> bool:
        """Return True if idle clusters are slowed down, and the hosts were not observed again since that moment.

        Planning costs more than a health check, so what depends on time alone then waits for the next observation of
        the hosts.
        """
        return self.pace.factor() > 1 and self._refreshed_at <= moment

    def interval(self, view: ClusterView, plans: Mapping[str, PhasePlan], report: Report) -> float:
        """Return the seconds until the next observation, if nothing happens before."""
        if self.observer.network.undecided or report.awaits_add_on or self._untested_hosts():
            return POLL
        if report.ready:
            return self.pace.until_health_check(monotonic())
        if view.spec.paused:
            return RESYNC
        watching = bool(self.scheduler.blocked or self.observer.applications.is_awaited or watched_hosts(view, plans))
        busy = not self.scheduler.idle or watching or _is_unhealthy(view)
        if busy and self.settling(view.monotonic):
            return POLL
        seconds = min((retry_at - view.monotonic for retry_at in self._retry_times(view.monotonic)), default=RESYNC)
        if self._under_repair(view, report):
            seconds = min(seconds, REPAIR)
        repairs = filter(None, (seconds_until_repair(view, host) for host in view.desired_hosts))
        return max(0.2, min(seconds, _refresh_interval(view), *repairs))

    def _retry_times(self, now: float) -> list[float]:
        """Return the times at which failed actions and unreachable hosts are to be tried again."""
        # A retry that was due in this pass runs or waits. It stays due, and would keep the loop at its quickest pace.
        actions = [failure.retry_at for failure in self.observer.failures.values() if failure.retry_at > now]
        unreachable = {name: seen for name, seen in self.observer.observations.items() if seen.error is not None}
        # An attempt that is under way stays due until it ends, which takes long if the host is silent.
        hosts = [now + POLL if self.background.is_observing(name) else seen.retry_at for name, seen in unreachable.items()]
        return actions + hosts

    async def poll(self, view: ClusterView, plans: Mapping[str, PhasePlan], report: Report) -> None:
        """Observe what is due. Hosts with a running action are observed when it ends."""
        now = monotonic()
        since_refresh = now - self._refreshed_at
        refresh_is_due = since_refresh >= _refresh_interval(view)
        if report.ready and since_refresh < RESYNC * self.pace.factor():
            await self.observer.hosts.observe_many(sorted(self._hosts_to_probe(now)))
            await self.observer.api.observe()  # nothing else is going on that could wait for this
            return
        if report.ready or (refresh_is_due and self.scheduler.idle and not self.settling(now)):
            if not report.ready or self._records_due(view):
                await self.observer.records.poll()
            await self.refresh(records=False)
            return
        awaits_a_ca = any(problem.reason is Reason.CUSTOM_CA_REFUSED for problem in report.problems)
        if view.problems or awaits_a_ca:
            await self.observer.records.poll()
        known = self.observer.observations
        recent = {name for name, seen in known.items() if now - seen.observed_at < SLOW_POLL}
        watched = watched_hosts(view, plans, recent)
        failing = {name for name, seen in known.items() if seen.error is not None and seen.retry_at <= now}
        under_repair = {name for name in self._under_repair(view, report) if now - known[name].observed_at >= REPAIR}
        stale = {name for name, seen in known.items() if now - seen.observed_at >= RESYNC}
        due = (watched | self.scheduler.blocked | failing | under_repair | stale) - self.scheduler.hosts
        due |= watched & {each.host for each in self.scheduler.running.values() if each.type.overlaps}
        self.background.observe_hosts(sorted(due))
        if now - self._cluster_polled_at < SLOW_POLL and self._awaits_only_jobs(plans):
            return
        self._cluster_polled_at = now
        self.background.observe_hosts(sorted(self._hosts_to_probe(now)))
        if view.initialized:
            self.background.observe_cluster()

    def _awaits_only_jobs(self, plans: Mapping[str, PhasePlan]) -> bool:
        """Return True while a job runs after which the API is observed anyway, and no action waits for a part of the cluster."""
        phases = self.scheduler.planner.phases
        if not any(action.job and phases[action.phase].changes_nodes for action in self.scheduler.changing.values()):
            return False
        awaited = filter(None, (action.awaited for action in all_actions(plans)))
        return all(each.kind is not Kind.HEALTH for each in awaited)

    def _hosts_to_probe(self, now: float) -> set[str]:
        """Return the hosts that are to probe the pod network now, or to run a test. Housekeeping does not postpone that."""
        changing = {action.host for action in self.scheduler.changing.values()}
        known, state = self.observer.observations, self.observer.state
        sick = (name for name, seen in known.items() if seen.symptoms or state.is_treated(name))
        suspects = {name for name in sick if now - known[name].observed_at >= RETEST}
        return suspects.union(self.observer.network.hosts_to_observe(now), self._untested_hosts()) - changing

    def _untested_hosts(self) -> list[str]:
        """Return the hosts that answer and are to start their first test pod. Ready and the budget wait for that."""
        answering = (name for name in self.observer.network.hosts_in_service if name in self.observer.observations)
        return list(filter(self.observer.awaits_first_pod, answering))

    def _records_due(self, view: ClusterView) -> bool:
        """Count a round of an idle cluster, and return True if its records are to be read in this round.

        Reading them takes eight requests. Slowed clusters take turns, so that they do not all ask at once.
        """
        self._idle_rounds += 1
        rounds = min(int(self.pace.factor()), RECORDS_ROUNDS)
        offset = zlib.crc32(f"{view.namespace}/{view.name}".encode())
        return (self._idle_rounds + offset) % rounds == 0

    async def refresh(self, *, records: bool = True) -> None:
        """Observe everything, or all but the records. Hosts that an action is changing follow later.

        Housekeeping does not postpone that. Otherwise an edit would be planned with facts from before it, and the removal of a worker that
        has died while it received a backup would begin beyond recall.
        No pass runs meanwhile, so a host that has hung is observed in the background.
        """
        busy = frozenset(action.host for action in self.scheduler.changing.values())
        self._refreshed_at = monotonic()
        hanging = {name for name in self.observer.names() if name in self.observer.observations and self.observer.observations[name].hangs}
        await self.observer.observe_all(skip=busy | hanging, records=records)
        self.background.observe_hosts(sorted(hanging - busy))
        self.scheduler.observe_later(set(busy) - {""})
        self.resolver.forget_outdated()

    def _under_repair(self, view: ClusterView, report: Report) -> set[str]:
        """Return the hosts that a person may be repairing: their credentials are refused, or they fail preflight.

        Observing them often costs little and shows the repair at once.
        """
        found = set()
        for name, observation in self.observer.observations.items():
            if observation.error is not None and observation.error.reason in CREDENTIAL_REASONS:
                found.add(name)
        for problem in report.problems:
            if not problem.excludes:
                continue
            if problem.cluster:
                found |= {host.name for host in view.desired_hosts if not host.claimed}
            else:
                found.add(problem.host)
        return found & self.observer.observations.keys()


def _refresh_interval(view: ClusterView) -> float:
    """Return the seconds between two observations of everything, for a cluster that is not Ready."""
    return RESYNC / 4 if view.initialized else RESYNC


def _is_unhealthy(view: ClusterView) -> bool:
    """Return True for a cluster that exists and is not healthy."""
    return view.initialized and not view.healthy


def watched_hosts(view: ClusterView, plans: Mapping[str, PhasePlan], recent: AbstractSet[str] = frozenset()) -> set[str]:
    """Return the hosts whose next observation may let a waiting action begin.

    These are the hosts that it names, and those whose etcd did not answer: changes of other control-plane hosts wait
    for that member. An action that watches slowly does without the hosts whose observation is `recent`.
    """
    waiting = [action for action in all_actions(plans) if action.waiting_for]
    if not waiting:
        return set()
    names: set[str] = set()
    slowly: set[str] = set()
    for action in waiting:
        (slowly if action.watch_slowly else names).update(action.watch)
    for host in view.joined_control_plane:
        if host.facts is None or host.name in slowly:
            continue
        if host.facts.etcd is None or not host.facts.etcd.healthy:
            names.add(host.name)
    return names | (slowly - recent)
