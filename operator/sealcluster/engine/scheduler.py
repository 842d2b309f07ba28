"""Runs actions: each as soon as it can, and those of one queue one after another.

Stopping an action is always safe.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from functools import partial

from sealcluster.core.errors import Fenced, SealError, StateConflict
from sealcluster.core.plan import Action, PhasePlan
from sealcluster.core.ports import Progress
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import Input, Permit
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import WaitCause, cause_of
from sealcluster.engine.action_results import ActionResults
from sealcluster.engine.executor import Executor
from sealcluster.engine.hosts.observations import ReturnedFacts
from sealcluster.engine.observer import Observer
from sealcluster.engine.planner import Planner, all_actions
from sealcluster.phases import Context, Phase
from sealcluster.phases.steps.drains import confirm_admission, drain_again
from sealcluster.rules.admission import Admission
from sealcluster.rules.removal.host_removal import CLEAN_JOB
from sealcluster.rules.safety.gate import Gate

log = logging.getLogger("sealcluster.engine")

_CONFIRMATIONS = frozenset({Input.CONFIRMED_RECORDS, Input.CONFIRMED_IF_INSIDE})
_ENDINGS = frozenset({Activity.DELETION, Activity.DATA_LOSS, Activity.REMOVAL})


@dataclass(eq=False, repr=False)
class Scheduler:
    """Starts, cancels and collects the actions of one engine. Each queue has at most one running action."""

    observer: Observer
    executor: Executor
    planner: Planner
    results: ActionResults
    resolve: Callable[[str, Progress], Awaitable[None]]

    def __post_init__(self) -> None:
        self._cancelled: set[str] = set()
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self._stale: set[str] = set()
        """Hosts to observe again at the end of this pass, because their last observation is out of date."""
        self.running: dict[str, Action] = {}
        self.progress: dict[str, str] = {}
        """The last progress line of each action, by queue."""
        self._replicas_wanted: dict[str, dict[str, int]] = {}
        self.blocked: set[str] = set()
        """Hosts with an orphaned job that kept an action from starting."""
        self.fenced: Fenced | None = None
        """Set when another operator has raised the fencing number. The engine then ends."""

    @property
    def hosts(self) -> frozenset[str]:
        """Hosts with a running action. The empty name stands for the cluster."""
        return frozenset(action.host for action in self.running.values())

    @property
    def changing(self) -> dict[str, Action]:
        """The running actions that bring the cluster to its spec, by queue."""
        return {queue: action for queue, action in self.running.items() if not action.housekeeping}

    @property
    def idle(self) -> bool:
        """True if nothing runs."""
        return not self._tasks

    def start(self, view: ClusterView, plans: Mapping[str, PhasePlan]) -> Mapping[str, PhasePlan]:
        """Start every action that can run now. Return the plans with a wait on those that another action or job holds up."""
        if self.observer.in_force.spec.paused:
            return plans
        self.blocked.clear()
        current_keys: set[str] = set()
        # A failure of work that waits for a restore is forgotten. It would end the command that restores.
        current = [each for each in all_actions(plans) if not view.restoring or Activity.RESTORE in self._permit(view, each).during]
        for action in (*current, *self.running.values()):
            current_keys.update((action.key, action.undoes))
        self.results.keep_only(current_keys)
        start = partial(self._start, view, self.planner.admission(view))
        return {name: replace(plan, actions=tuple(map(start, plan.actions))) if plan.actions else plan for name, plan in plans.items()}

    def _start(self, view: ClusterView, admission: Admission, action: Action) -> Action:
        """Start the action if it can run now. Return it, with the wait that the last checks have given it."""
        if action.waiting_for or action.queue in self._tasks or self.results.backing_off(action, view.monotonic):
            return action
        action = admission.at_start(action)
        if cause_of(action.waiting_for) is WaitCause.OTHER_JOB:
            self.blocked.add(action.host)
        if not action.waiting_for and not self.results.fail_if_futile(action, self.planner.phases[action.phase]):
            admission.note_start(action)
            self.running[action.queue] = action
            self._tasks[action.queue] = asyncio.create_task(self._apply(view, action), name=action.key)
        return action

    def _permit(self, view: ClusterView, action: Action) -> Permit:
        return self.planner.phases[action.phase].permit_of(view, action)

    async def finish(self, view: ClusterView, actions: Sequence[Action]) -> None:
        """Carry out these actions concurrently, after all others were stopped."""
        # The job of a cancelled action may still run. Once it is observed, the action attaches to it.
        if unsure := {action.host for action in actions if action.job and action.key in self._cancelled}:
            await self.observer.hosts.observe_many(sorted(unsure))
        await asyncio.gather(*(self._apply(view, action) for action in actions))

    def pause(self) -> None:
        """Cancel everything: running jobs end on their hosts, and no action starts its next step."""
        for task in self._tasks.values():
            task.cancel()

    def cancel_obsolete(self, view: ClusterView) -> None:
        """Cancel the actions that a deletion, an edit, the removal of their host, lost data or newer records have made obsolete.

        Their jobs end by themselves, or cleaning ends them. This is as safe as a crash.
        """
        if not self.running:
            return
        gate = Gate(view)
        for queue, action in self.running.items():
            phase = self.planner.phases[action.phase]
            if _is_obsolete(view, gate, phase, action) or phase.is_withdrawn(view, action):
                self._tasks[queue].cancel()

    async def wait(self, event: asyncio.Event, others: AbstractSet[asyncio.Task[None]], seconds: float) -> bool:
        """Wait until an action or another task ends, or the event is set. Return False if `seconds` pass first."""
        waiter = asyncio.create_task(event.wait())
        try:
            tasks = {*self._tasks.values(), *others, waiter}
            done, _ = await asyncio.wait(tasks, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
        finally:
            waiter.cancel()
        return bool(done)

    def collect(self) -> tuple[Action, ...]:
        """Remove the actions that have ended, and return the cancelled ones. Raises what they could not contain."""
        cancelled = []
        ended = [queue for queue, task in self._tasks.items() if task.done()]
        for queue in ended:
            task = self._tasks.pop(queue)
            action = self.running.pop(queue)
            self.progress.pop(queue, None)
            if task.cancelled():
                cancelled.append(action)
            else:
                task.result()
        return tuple(cancelled)

    async def stop(self) -> None:
        """Cancel all actions. Jobs go on on their hosts, and the next engine finds them."""
        self._cancelled = {action.key for action in self.running.values()}
        for task in self._tasks.values():
            task.cancel()
        await asyncio.gather(*self._tasks.values(), return_exceptions=True)
        self._tasks.clear()
        self.running.clear()

    def observe_later(self, hosts: set[str]) -> None:
        """Have the next `refresh_after` observe these hosts too. They were left out of an observation because they were busy."""
        self._stale |= hosts

    async def refresh_after(self, ended: Sequence[Action], returned: Mapping[str, ReturnedFacts] | None = None) -> None:
        """Observe what these actions may have changed, and whatever became stale meanwhile."""
        touched: set[str] = set()
        phases = self.planner.phases
        for action in ended:
            if not action.host:
                await self.observer.records.load()
            touched.update(phases[action.phase].stale_hosts(lambda: self.observer.view({}), action))
            if action.job == CLEAN_JOB:
                touched.update(self._names_of_machine(action.host))
        if returned and not self._stale.isdisjoint(returned):
            returned = None
        touched |= self._stale
        self._stale = set()
        await self.observer.hosts.observe_many(sorted(touched), returned)
        if any(phases[action.phase].changes_nodes for action in ended):
            await self.observer.api.observe()

    def _names_of_machine(self, name: str) -> list[str]:
        """Return the hosts at whose addresses the owner file of this host was seen. A machine that is being renamed has two names."""
        owners = ((other, seen.facts.owner) for other, seen in self.observer.observations.items() if seen.facts is not None)
        return [other for other, owner in owners if owner is not None and owner.name == name]

    async def _apply(self, view: ClusterView, action: Action) -> None:
        """Carry out the action, then observe what it changed.

        The action has ended only after that observation. Other actions do not wait for it.
        """
        executor = self.executor.for_plan(view, action)
        await self._carry_out(executor, view, action)
        if self.fenced is None:
            await self.refresh_after((action,), executor.returned)

    async def _carry_out(self, executor: Executor, view: ClusterView, action: Action) -> None:
        """Let the action's phase apply it within its budget, and record the result."""
        phase = self.planner.phases[action.phase]
        log_context = {"cluster": view.name, "host": action.host, "phase": action.phase}
        log.info("%s: %s", phase.title, action.title, extra={**log_context, "why": action.justification})
        try:
            async with self.observer.budgets.of(action):
                context = self._context(executor, action, view)
                await confirm_admission(context, view, action)
                await drain_again(context, view, action)
                await phase.apply(context, view, action)
        except Fenced as error:
            self.fenced = error
        except StateConflict as error:
            self.results.conflicted(action, error)
        except SealError as error:
            self.results.failed(action, error)
        except ExceptionGroup as group:
            self.results.failed_together(action, group)
        except Exception as error:
            log.exception("internal error", extra=log_context)
            self.results.crashed(action, error)
        else:
            self.results.succeeded(action)

    def _context(self, executor: Executor, action: Action, view: ClusterView) -> Context:
        """Return the executor, the ports and the callbacks with which a phase applies this action."""
        observer = self.observer

        def progress(text: str) -> None:
            if text:
                self.progress[action.queue] = text
            else:
                self.progress.pop(action.queue, None)

        def remember_differences(host: str, lines: Sequence[str]) -> None:
            if lines:
                observer.hosts.note_differences(host, lines)
                log_context = {"cluster": view.name, "host": host}
                log.info("cleaned; differs from before the claim: %s", ", ".join(lines), extra=log_context)

        return Context(
            executor,
            observer.ports.certs,
            observer.ports.clock,
            lambda arch: self.resolve(arch, progress),
            progress,
            observer.ports.token,
            observer.hosts.note_drained,
            remember_differences,
            observer.hosts.note_last_replicas,
            observer.budgets.evict,
            self._replicas_wanted,
        )


def _is_obsolete(view: ClusterView, gate: Gate, phase: Phase, action: Action) -> bool:
    """Return True if the gate would not admit this running action any more, for a reason that does not pass."""
    permit = phase.permit_of(view, action)
    records_are_old = view.hold is not None and bool(view.hold.take_over)
    if records_are_old and not _CONFIRMATIONS.isdisjoint(gate.lacking(permit)):
        return True
    return phase.cancel_on_deletion and not _ENDINGS.isdisjoint(gate.conflicts(permit, action.host))
