"""Progress deadline: reports actions whose precondition has not been met for 10 minutes. They start by themselves once it is."""

from __future__ import annotations

from collections.abc import Mapping

from sealcluster.api.conditions import Reason
from sealcluster.core.gates import GateWait
from sealcluster.core.plan import Action, PhasePlan, Problem
from sealcluster.core.view import ClusterView
from sealcluster.engine.deadlocks import cycle_of_waits, describe_cycle
from sealcluster.phases import Phase

DEADLINE = 600.0
"""Seconds without progress."""
GATE_DEADLINE = 3600.0
"""Seconds after which objects that hold a gate need a person. Storage may copy for long without a change that its objects show."""


class ProgressDeadline:
    """Knows since when nothing has changed, in monotonic seconds."""

    def __init__(self) -> None:
        self._progress_at = float("-inf")
        self._plan: frozenset[tuple[str, str]] = frozenset()

    def exceeded(
        self,
        view: ClusterView,
        phases: Mapping[str, Phase],
        plans: Mapping[str, PhasePlan],
        running: Mapping[str, Action],
        problems: tuple[Problem, ...],
    ) -> tuple[Problem, ...]:
        """Problems of the earliest phase that waits for something on a host; later phases wait for that phase.

        There is progress while a job runs for the first time, or while the plan or its preconditions change. An action that waits for
        something with a problem of its own is not reported.
        """
        plan = frozenset((a.key, a.waiting_for) for plan in plans.values() for a in plan.actions)
        if plan != self._plan or self._progressing(view, running):
            self._plan, self._progress_at = plan, view.monotonic
        waited = view.monotonic - self._progress_at
        if waited < DEADLINE:
            return ()
        cycle = cycle_of_waits(plans, running)
        if cycle and not any(problem.terminal for problem in problems):
            return (_deadlock(cycle),)
        waiting = [a for plan in plans.values() for a in plan.actions if a.waiting_for and not _explained(a, problems)]
        if at_gates := next((a for a in waiting if isinstance(a.waiting_for, GateWait)), None):
            return (_closed_gate(view, at_gates, waited),)
        first = [a for a in waiting if a.watch] or waiting
        return tuple(_problem(a, phases[a.phase]) for a in first if a.phase == first[0].phase)

    @staticmethod
    def _progressing(view: ClusterView, running: Mapping[str, Action]) -> bool:
        if view.spec.paused or any(a.key not in view.failures for a in running.values()):
            return True
        return any(job.state == "running" for host in view.hosts.values() if host.facts for job in host.facts.jobs.values())


def _explained(action: Action, problems: tuple[Problem, ...]) -> bool:
    """True if another problem explains the wait: any problem for an action that waits for other actions, else a problem of its hosts."""
    if not action.watch:
        return bool(problems)
    involved = {action.host, *action.watch, action.waiting_on}
    return any(p.cluster or p.host in involved for p in problems)


def _deadlock(cycle: tuple[Action, ...]) -> Problem:
    remedy = "take back the latest edit or request, and make it again when the cluster is Ready; please report this message as a bug"
    text = f"steps wait for each other: {describe_cycle(cycle)}"
    return Problem(Reason.WAIT_TIMED_OUT, text, phase=cycle[0].phase, remedy=remedy, cluster=True)


def _closed_gate(view: ClusterView, action: Action, waited: float) -> Problem:
    is_mistake = view.gates is not None and view.gates.mistake
    minutes = (GATE_DEADLINE if waited >= GATE_DEADLINE else DEADLINE) / 60
    text = f"{action.host} has waited for more than {minutes:.0f} minutes for {action.waiting_for}"
    return Problem(Reason.GATE_CLOSED, text, action.host, action.phase, terminal=is_mistake or waited >= GATE_DEADLINE)


def _problem(action: Action, phase: Phase) -> Problem:
    where = f" on {action.host}" if action.host else ""
    return Problem(
        phase.stall_reason if action.watch else Reason.WAIT_TIMED_OUT,
        f"{action.title}{where}: waiting for {action.waiting_for}, for more than {DEADLINE / 60:.0f} minutes",
        host=action.host,
        phase=action.phase,
        cluster=not action.host,
    )
