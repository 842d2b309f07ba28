"""Reports actions whose precondition has not been met for 10 minutes. They start by themselves once it is."""

from __future__ import annotations

from collections.abc import Mapping

from sealcluster.api.conditions import Reason
from sealcluster.api.reasons.catalog import CATALOGUE, Nature
from sealcluster.api.remedies import Remedy
from sealcluster.core.disruption.drains import drain_of
from sealcluster.core.hosts.service import Service, service_of
from sealcluster.core.plan import Action, PhasePlan, Problem
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind, Wait, WaitCause, cause_of
from sealcluster.engine.deadlocks import cycle_of_waits, describe_cycle
from sealcluster.engine.planner import all_actions
from sealcluster.phases import Phase
from sealcluster.rules.etcd.health import hosts_without_member
from sealcluster.rules.names import running_job
from sealcluster.rules.removal.host_removal import down_host_remedy

DEADLINE = 600.0
"""Seconds without progress."""
GATE_DEADLINE = 3600.0
"""Seconds after which objects that hold a gate need a person.

Storage may copy for long without a change that its objects show.
"""


class ProgressDeadline:
    """Remembers when the cluster last made progress, in monotonic seconds."""

    def __init__(self) -> None:
        self._progress_at = float("-inf")
        self._plan: frozenset[tuple[str, Wait | None, bool]] = frozenset()

    def exceeded(
        self,
        view: ClusterView,
        phases: Mapping[str, Phase],
        plans: Mapping[str, PhasePlan],
        running: Mapping[str, Action],
        problems: tuple[Problem, ...],
    ) -> tuple[Problem, ...]:
        """Return the problems of actions that still wait after `DEADLINE` seconds without progress.

        Only the earliest phase that waits for something on a host is reported; later phases wait for that phase.
        There is progress while a job runs for the first time, or while the plan or its preconditions change. An action
        that waits for something with a problem of its own is not reported, unless a request would then wait in silence.
        Neither is a wait with a known end, nor one that may follow from it.
        """
        plan = frozenset((action.key, action.waiting_for, _has_known_end(view, action)) for action in all_actions(plans))
        if plan != self._plan or self._progressing(view, running):
            self._plan = plan
            self._progress_at = view.monotonic
        waited = view.monotonic - self._progress_at
        if waited < DEADLINE:
            return ()
        cycle = cycle_of_waits(plans, running)
        if cycle and not any(problem.terminal for problem in problems):
            return (_deadlock(cycle),)
        open_ended = _open_ended(view, plans)
        waiting = [action for action in open_ended if not _explained(action, problems)]
        if not waiting:
            return _held_request(view, phases, open_ended, problems)
        for action in waiting:
            if cause_of(action.waiting_for) is WaitCause.OBJECT_GATES:
                return (_closed_gate(view, action, waited),)
        overdue = _first_causes(waiting)
        earliest = overdue[0].phase
        return tuple(_timed_out(view, action, phases[earliest]) for action in overdue if action.phase == earliest)

    @staticmethod
    def _progressing(view: ClusterView, running: Mapping[str, Action]) -> bool:
        """Return True while the cluster is paused, an action runs that has not failed before, or a job runs."""
        if view.spec.paused or any(action.key not in view.failures for action in running.values()):
            return True
        return any(running_job(host) for host in view.hosts.values())


def _open_ended(view: ClusterView, plans: Mapping[str, PhasePlan]) -> list[Action]:
    """Return the waiting actions, without those that wait for a known end or may only wait behind such a one."""
    waiting = [action for action in all_actions(plans) if action.waiting_for]
    timed = [action for action in waiting if _has_known_end(view, action)]
    if not timed:
        return waiting
    held_hosts = {action.host for action in timed}
    return [action for action in waiting if not _has_known_end(view, action) and not _may_wait_behind(action, held_hosts)]


def _has_known_end(view: ClusterView, action: Action) -> bool:
    """Return True if a clock ends the action's wait. A host that does not return from its reboot in time is reported as unreachable."""
    if action.awaited is None:
        return False
    host = view.hosts.get(action.awaited.host)
    if host is None:
        return action.awaited.has_known_end
    may_hang = host.facts is not None and host.facts.shutting_down
    return host.is_expected_back or (action.awaited.has_known_end and not may_hang)


def _may_wait_behind(action: Action, held_hosts: set[str]) -> bool:
    """Return True unless the action waits for a person, or for something to happen on another host than these."""
    awaited = action.awaited
    if awaited is None or awaited.kind is Kind.PERSON:
        return False
    return awaited.kind is Kind.STEP or awaited.host in ("", *held_hosts)


def _held_request(
    view: ClusterView, phases: Mapping[str, Phase], waiting: list[Action], problems: tuple[Problem, ...]
) -> tuple[Problem, ...]:
    """Return the problem of a request that waits behind problems of which none makes the cluster Stalled."""
    if any(problem.terminal and CATALOGUE[problem.reason].nature is not Nature.AWAITED for problem in problems):
        return ()
    held = [action for action in waiting if phases[action.phase].serves_requests]
    if not held:
        return ()
    action = _first_causes(held)[0]
    return (_timed_out(view, action, phases[action.phase]),)


def _first_causes(waiting: list[Action]) -> list[Action]:
    """Return the waiting actions to report. Those that only wait for other steps come last."""
    on_hosts = [action for action in waiting if action.watch]
    for_people = [action for action in waiting if _waits_for(action, Kind.PERSON)]
    if for_people and all(_waits_for(action, Kind.STEP) for action in on_hosts):
        return for_people
    for_no_step = [action for action in waiting if not _waits_for(action, Kind.STEP)]
    return on_hosts or for_no_step or waiting


def _waits_for(action: Action, kind: Kind) -> bool:
    return action.awaited is not None and action.awaited.kind is kind


def _explained(action: Action, problems: tuple[Problem, ...]) -> bool:
    """Return True if one of these problems explains why the action waits.

    Any problem does for an action that waits for other actions. For one that watches hosts, the problem must concern
    these hosts or the whole cluster.
    """
    if not action.watch or action.waiting_for is None:
        return bool(problems)
    involved = {action.host, *action.watch, action.waiting_for.first_host}
    return any(problem.cluster or problem.host in involved for problem in problems)


def _deadlock(cycle: tuple[Action, ...]) -> Problem:
    """Return the problem for actions that wait for each other."""
    remedy = "undo the latest edit or request, and make it again when the cluster is Ready; please report this message as a bug"
    text = f"steps wait for each other: {describe_cycle(cycle)}"
    return Problem(Reason.WAIT_TIMED_OUT, text, phase=cycle[0].phase, remedy=remedy, cluster=True)


def _closed_gate(view: ClusterView, action: Action, waited: float) -> Problem:
    """Return the problem for an action that waits at the gates, the user's health checks of objects in the cluster.

    It is terminal after an hour, or if a gate has a mistake: it cannot be read, or it selects nothing.
    """
    is_mistake = view.gates is not None and view.gates.mistake
    is_overdue = waited >= GATE_DEADLINE
    deadline = GATE_DEADLINE if is_overdue else DEADLINE
    text = f"{action.host} has waited for more than {deadline / 60:.0f} minutes for {action.waiting_for}"
    return Problem(
        Reason.GATE_CLOSED, text, action.host, action.phase, terminal=is_mistake or is_overdue, overdue=action.key, only_waits=True
    )


def _timed_out(view: ClusterView, action: Action, phase: Phase) -> Problem:
    """Return the problem for an action that has waited for longer than `DEADLINE`."""
    where = f" on {action.host}" if action.host else ""
    awaited = action.awaited.host if action.awaited else ""
    at_fault = _host_at_fault(view, action)
    remedy = _remedy_for_down_host(view, awaited) if phase.serves_requests else ""
    return Problem(
        phase.stall_reason if action.watch else Reason.WAIT_TIMED_OUT,
        f"{action.title}{where}: waiting for {action.waiting_for}, for more than {DEADLINE / 60:.0f} minutes",
        host=at_fault or action.host,
        phase=action.phase,
        remedy=remedy or hosts_without_member(view).get(awaited, "") or _remedy_for_cordon(view, action),
        cluster=not action.host,
        overdue=action.key,
        only_waits=not at_fault,
    )


def _host_at_fault(view: ClusterView, action: Action) -> str:
    """Return the host that the action waits for. It is empty if there is none, or if that host is only as a person wants it."""
    awaited = action.awaited
    if awaited is None or awaited.host not in view.hosts:
        return ""
    is_wanted = awaited.kind is Kind.PERSON or view.hosts[awaited.host].set_aside
    return "" if is_wanted and awaited.host != action.host else awaited.host


def _remedy_for_down_host(view: ClusterView, awaited: str) -> str | Remedy:
    """Return how to go on without the awaited host; empty unless that is one of ours, and is down."""
    down = (host for host in view.desired_hosts if host.entry is not None and view.down(host) and not host.set_aside)
    return next((down_host_remedy(view, host) for host in down if host.name == awaited), "")


def _remedy_for_cordon(view: ClusterView, action: Action) -> str:
    """Return how to end the wait for a Node that a person has cordoned; empty for any other wait."""
    host = view.hosts.get(action.awaited.host) if action.awaited and _waits_for(action, Kind.PERSON) else None
    if host is None or host.set_aside or service_of(view, host) is not Service.CORDONED:
        return ""
    if drain_of(view, host).has_our_cordon:  # SealCluster also uncordons it
        return ""
    return f"when {host.name} may take pods again, run with the kubeconfig of {view.name}: kubectl uncordon {host.name}"
