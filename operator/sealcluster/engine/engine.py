"""The reconcile loop of one cluster: observe, plan, run actions, report.

Every phase plans on every pass, and an action starts as soon as its preconditions were observed. After an action, only the hosts that it
changed are observed again. The engine keeps nothing in memory that it could not observe again after a crash.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from sealcluster.api import SealClusterSpec
from sealcluster.core.errors import SealError
from sealcluster.core.plan import Action, PhasePlan, Problem
from sealcluster.core.requests import with_approval
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.engine.action_results import CONFLICTS, ActionResults
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.background_observer import BackgroundObserver
from sealcluster.engine.budgets import Budgets, Limits
from sealcluster.engine.executor import Executor
from sealcluster.engine.failure_log import FailureLog
from sealcluster.engine.image_resolver import ImageResolver
from sealcluster.engine.knowledge import still_observed
from sealcluster.engine.observer import Observer
from sealcluster.engine.planner import Planner
from sealcluster.engine.polling import POLL, Pace, Polling
from sealcluster.engine.ports import Desired, Ports
from sealcluster.engine.progress_deadline import ProgressDeadline
from sealcluster.engine.records_guard import RecordsGuard, forbidden, held
from sealcluster.engine.reference_watch import ReferenceWatch
from sealcluster.engine.scheduler import Scheduler
from sealcluster.engine.state_store import StateStore, with_accepted
from sealcluster.phases import PHASES, Phase
from sealcluster.phases.pull_images import pull_action
from sealcluster.rules.gates import waits_at_gates
from sealcluster.rules.running_spec import spec_that_ran
from sealcluster.status.report import Report, all_problems, make_report

FAST_PASS = 0.1
"""Seconds. A longer pass (thousands of hosts) is followed by a pause of the same length. Actions that end meanwhile share the next pass."""
LONGEST_PAUSE = 2.0
"""Seconds that this pause lasts at most."""

SAME_PLANS = 5.0
"""Seconds for which a pass holds while its actions run and no observation differs. Some decisions depend on time alone."""

Listener = Callable[[Report], None]


class Engine:
    """Drives one cluster towards its desired state."""

    def __init__(
        self,
        desired: Desired,
        ports: Ports,
        *,
        holder: str,
        listener: Listener,
        limits: Limits | None = None,
        pace: Pace | None = None,
        phases: Sequence[Phase] = PHASES,
    ) -> None:
        """`holder` identifies this operator in the state record. `pace` is shared by all engines of the process."""
        self._ports = ports
        self._state_store = StateStore(ports.management, holder)
        self._observer = Observer(desired, ports, Budgets(limits or Limits()), self._state_store)
        self._wanted = desired
        self._returned = False
        """True while the observer has the spec that ran instead of the wanted one."""
        self._guard = RecordsGuard(self._observer)
        self._listener = listener
        self._planner = Planner(phases)
        self._reference_watch = ReferenceWatch(ports.management, ports.clock, self._observer.config_texts)
        self._failure_log = FailureLog(ports.management, ports.clock)
        self._results = ActionResults(self._observer, self._failure_log)
        self._resolver = ImageResolver(self._observer, self._reference_watch)
        executor = Executor(self._observer, self._state_store, ports.management, ports.images, ports.backups)
        self._scheduler = Scheduler(self._observer, executor, self._planner, self._results, self._resolver.resolve)
        self._pace = pace or Pace()
        self._background = BackgroundObserver(self._observer)
        self._polling = Polling(self._observer, self._scheduler, self._background, self._resolver, self._pace)
        self._progress_deadline = ProgressDeadline()
        self._changed = asyncio.Event()
        self._reported: ClusterView | None = None
        self._until: Callable[[Report], bool] = lambda _report: False

    # --- for callers -------------------------------------------------------------------------------------------
    def update(self, desired: Desired) -> None:
        """Take a new generation or annotation, from the next pass on; a pause at once. Jobs that run on hosts go on."""
        old, self._wanted = self._wanted, desired
        if old == desired:
            return  # the event of our own status update
        self._observer.desired = desired  # until the next pass has read the record, see `_follow_wanted`
        if desired.spec.paused:  # before the next pass, which first observes every host
            self._scheduler.pause()
        if desired.retry and desired.retry != old.retry:
            self._observer.retried_at = self._ports.clock.now()
        if (old.generation, old.retry, old.deleting) != (desired.generation, desired.retry, desired.deleting):
            self._observer.reset_backoff()
        self._changed.set()

    def wake(self) -> None:
        """Observe and retry everything now."""
        self._observer.reset_backoff()
        self._changed.set()

    async def plan(self, *, backups: bool = False) -> Report:
        """Observe everything and report what would be done. Changes nothing, not even the fencing number.

        `backups`: also list the backups in the S3 store.
        """
        self._observer.network.conclusive = True
        await self._state_store.peek()
        await self._observer.observe_all()
        view = self._observer.view({})
        for arch in sorted({view.arch_of(h) for h in view.hosts.values() if view.spec.images} - {""}):
            try:
                await self._resolver.resolve(arch)
            except SealError as error:  # an image that cannot be pulled is a problem of the plan, not its end
                self._results.failed(pull_action(arch), error)
        await self._observer.observe_all()
        await self._state_store.peek()  # its manager may have shown the hosts a new generation meanwhile
        while await self._guard.review(self._observer.view({})):
            pass
        if backups and self._observer.backup_store.due(self._observer.desired):
            await self._observer.observe_backups()
        plans = self._planner.plans(self._observer.view({}))
        self._observer.to_drain = _drains(plans)
        self._watch_gates(needed=any(action.gated for plan in plans.values() for action in plan.actions))
        if self._observer.to_drain or self._observer.gates.watching:
            await self._observer.observe_cluster()
        view = self._observer.view({})
        return make_report(view, self._planner.phases, _without_housekeeping(self._plans(view)), {}, {})

    async def run(self, until: Callable[[Report], bool] | None = None) -> Report:
        """Work until `until` returns True (CLI), or for ever (operator). Raises Fenced if another operator takes over."""
        background = [
            asyncio.create_task(task, name=f"{what} of {self._observer.desired.name}")
            for what, task in (
                ("reference watch", self._reference_watch.watch(self._failing_spec, self.wake)),
                ("failure log", self._failure_log.run()),
            )
        ]
        try:
            await self._state_store.take_over(self._ports.new_id, self._accept)
            self._follow_wanted()
            if self._wanted.retry and not self._wanted.keeps_annotations:  # the operator may have served its annotation long ago
                self._observer.retried_at = self._ports.clock.now()
            await self._observer.observe_first()
            self._resolver.forget_others()
            if until is not None:
                self._until = until
            while True:
                report = await self._pass()
                for task in background:
                    if task.done():
                        task.result()
                if self._scheduler.fenced is not None:
                    raise self._scheduler.fenced
                if self._until(report):
                    return report
                del report  # the next pass waits for long, and would keep every fact of every host twice
        finally:
            self._pace.forget(self)
            for task in background:
                task.cancel()
            await asyncio.gather(*background, return_exceptions=True)
            await self._scheduler.stop()
            await self._background.stop()
            await self._resolver.release()
            if self._scheduler.fenced is None:
                await self._failure_log.flush()

    async def close(self) -> tuple[Problem, ...]:
        """Do what the phases leave to the end of a command, after `run`. Returns what has failed."""
        failures, tried = self._observer.failures, set[str]()
        for _ in range(CONFLICTS):  # an action that met a conflict is planned again, and the last conflict counts as a failure
            view = self._observer.view({})
            actions = [a for phase in self._planner.phases.values() for a in phase.closing(view) if a.key not in failures]
            tried |= {action.key for action in actions}
            await self._scheduler.finish(view, actions)
            if self._scheduler.fenced is not None:
                raise self._scheduler.fenced
        return tuple(failure.problem for key, failure in failures.items() if key in tried)

    def _accept(self, record: StateRecord) -> StateRecord:
        desired = self._wanted
        record = with_approval(record, desired.annotations)
        return record if desired.refused or desired.deleting else with_accepted(record, desired.spec)

    def _failing_spec(self) -> SealClusterSpec | None:
        return self._observer.desired.spec if self._observer.failures or self._observer.problems else None

    # --- one pass ----------------------------------------------------------------------------------------------
    def _follow_wanted(self) -> None:
        """Work towards the wanted spec, or towards the one that ran while a control-plane host is built with it."""
        state, wanted = self._state_store.state, self._wanted
        self._returned = state.ran.in_force
        self._observer.desired = replace(wanted, spec=spec_that_ran(wanted.spec, state)) if self._returned else wanted

    def _plans(self, view: ClusterView) -> dict[str, PhasePlan]:
        return held(view, self._planner.phases, self._planner.plans(view))

    async def _decide(self) -> tuple[ClusterView, dict[str, PhasePlan], float]:
        """The view and its plans, once the records were compared with the hosts, and when the work on them began."""
        while True:
            # Observations from before a change of the spec say nothing about the new spec.
            while self._changed.is_set() or self._returned != self._state_store.state.ran.in_force:
                self._changed.clear()
                self._follow_wanted()
                await self._polling.refresh()
                await self._state_store.update(self._accept)
            began = monotonic()
            self._resolver.forget_others()
            view = self._observer.view(self._scheduler.running)
            if await self._guard.review(view):
                continue
            plans, phases = self._plans(view), self._planner.phases
            ready = (a for plan in plans.values() for a in plan.actions if not a.waiting_for and a.key not in view.failures)
            if not await self._guard.record(view, [a for a in ready if not phases[a.phase].local]):
                return view, plans, began

    async def _pass(self) -> Report:
        view, plans, began = await self._decide()
        self._background.observe_backups()
        self._pace.count(self, len(view.hosts))
        self._scheduler.cancel(forbidden(view, self._planner.phases))
        self._observer.to_drain = _drains(plans)
        self._watch_gates(needed=waits_at_gates(plans) and not view.spec.paused)
        self._scheduler.cancel_obsolete(view, plans)
        self._scheduler.start(view, plans)
        plans = _without_housekeeping(plans)
        if self._scheduler.changing:
            self._polling.active(view.monotonic)
        report = self._report(view, plans)
        if report.ready:
            self._polling.settled()
        self._observer.network.changing = self._polling.settling(view.monotonic)
        self._listener(report)
        if self._reported is not None:
            self._reported.release()
        self._reported = view
        if self._until(report):
            return report
        running = dict(self._scheduler.running)
        await self._wait(view, plans, report, monotonic() - began)
        while self._holds(report, running):
            await self._wait(view, plans, report, 0.0)
        return report

    def _watch_gates(self, *, needed: bool) -> None:
        """Begin or end the looks at the gates. They end as soon as a host goes through, so that none counts for the next host."""
        self._observer.gates.follow((self._observer.desired.spec.rollout.gates or ()) if needed else ())

    def _holds(self, report: Report, running: Mapping[str, Action]) -> bool:
        """True if another pass would decide and report what this one did. `running`: the actions at its end."""
        scheduler, view = self._scheduler, report.view
        if self._changed.is_set():
            return False
        if report.running:
            recent = monotonic() + POLL - view.monotonic <= SAME_PLANS
        else:
            idle = report.ready and not running and self._observer.backup_store.found == view.backups
            recent = idle and self._polling.only_health_since(view.monotonic)
        return recent and (scheduler.running, scheduler.progress) == (running, report.notes) and still_observed(self._observer, view)

    def _report(self, view: ClusterView, plans: dict[str, PhasePlan]) -> Report:
        phases, running = self._planner.phases, self._scheduler.changing
        overdue = self._progress_deadline.exceeded(view, phases, plans, running, all_problems(view, plans))
        settling = self._polling.settling(view.monotonic)
        return make_report(view, phases, plans, running, self._scheduler.progress, settling=settling, overdue=overdue)

    async def _wait(self, view: ClusterView, plans: dict[str, PhasePlan], report: Report, cost: float) -> None:
        """Wait until an action or observation ends, the desired state changes, or the next observation is due."""
        interval = self._polling.interval(view, plans, report)
        happened = await self._scheduler.wait(self._changed, self._background.tasks, interval)
        if happened and cost > FAST_PASS:
            await asyncio.sleep(min(cost, LONGEST_PAUSE))
        if not happened and not self._changed.is_set():
            await self._polling.poll(view, plans, report)
            if self._background.tasks:  # until one ends, a pass would decide what this one did
                await self._scheduler.wait(self._changed, self._background.tasks, POLL)
        self._background.collect()
        await self._scheduler.refresh_after(self._scheduler.collect())


def _without_housekeeping(plans: Mapping[str, PhasePlan]) -> dict[str, PhasePlan]:
    """What people see as the plan."""
    return {name: plan.without_housekeeping() for name, plan in plans.items()}


def _drains(plans: Mapping[str, PhasePlan]) -> tuple[str, ...]:
    """Hosts that these plans want to drain."""
    return tuple(action.host for plan in plans.values() for action in plan.actions if action.drains)
