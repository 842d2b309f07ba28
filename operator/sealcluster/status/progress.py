"""Tells whether work on a cluster goes on without a person, and describes that work in one line.

The answer decides between the conditions Reconciling and Stalled, and whether a command keeps waiting. A wrong "it goes on" hides that
somebody has to act. A wrong "it has stopped" fails a pipeline that would have succeeded after a retry.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass

from sealcluster.api.conditions import Reason
from sealcluster.core.plan import Action, PhasePlan, Problem
from sealcluster.core.safety.permits import Input
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import WaitCause
from sealcluster.phases import Phase
from sealcluster.rules.names import PULL_IMAGES
from sealcluster.rules.repair.diagnosis import Diagnosis
from sealcluster.rules.repair.treatment import goes_on_by_itself
from sealcluster.status.causes import after_cause, describe_wait, explained_wait
from sealcluster.status.conditions import Cause
from sealcluster.status.problems import is_only_down, waits_of_retries


@dataclass(frozen=True, slots=True)
class PhaseProgress:
    """How far the phase has come that people see as the current one."""

    phase: str
    title: str
    done: int
    total: int
    seconds_left: float = 0.0
    unit: str = ""
    """What is counted, if the title does not tell."""

    def __str__(self) -> str:
        text = f"{self.title} {self.done}/{self.total} {self.unit}".rstrip() if self.total else self.title
        return f"{text}, about {math.ceil(self.seconds_left / 60)} min left" if self.seconds_left else text


def phase_progress(phases: Mapping[str, Phase], plans: Mapping[str, PhasePlan], running: Mapping[str, Action]) -> PhaseProgress | None:
    """Return the progress of the earliest phase with a running action, or else of the earliest with a planned one."""
    busy = {a.phase for a in running.values()}
    unfinished = [name for name, plan in plans.items() if plan.actions]
    name = next((n for n in unfinished if n in busy), next(iter(unfinished), None))
    if name is None:
        return None
    plan = plans[name]
    return PhaseProgress(
        name, phases[name].title, *(plan.steps or (plan.done, plan.total)), plan.seconds_left, "steps" if plan.steps else ""
    )


def work_under_way(
    view: ClusterView,
    plans: Mapping[str, PhasePlan],
    running: Mapping[str, Action],
    problems: tuple[Problem, ...],
    step: PhaseProgress | None,
    *,
    causes: Sequence[Diagnosis],
    waiting_for: str,
    standstill: bool,
) -> Cause | None:
    """Return what goes on without a person, or None if nothing does.

    That is a running action, else a failure that is retried, else the next planned action, else a wait for the cluster's health.
    `waiting_for` names what that last wait is for. `standstill` is True if planned actions have waited for too long to count as progress.
    """
    if view.hold is not None and view.hold.problem is not None:
        return None  # no retry helps, and a machine that was released and switched off must not hide it
    stuck = {p.host for p in problems if p.terminal}
    transient = [p for p in problems if _passes(view, p, stuck)]
    if running:
        return Cause(_kind_of_work(view), after_cause(causes, _running_text(running, step, transient)))
    if any(host.name in stuck for host in view.without_data):
        return None  # what fails meanwhile follows from that, and must not hide it
    if transient:
        return Cause(Reason.PROGRESSING_WITH_RETRY, after_cause(causes, transient[0].message + _attempts_text(view, plans, transient[0])))
    if any(p.cluster and p.terminal and not _holds_only_some(view, p) for p in problems):
        return None
    if not standstill and (first := _next_action(view, plans, stuck)) is not None:
        doing = describe_wait(first) if first.waiting_for else first.title
        return Cause(_kind_of_work(view), after_cause(causes, explained_wait(view, causes, first, f"{step or first.title}: {doing}")))
    if not waiting_for:
        return None
    return Cause(_kind_of_work(view), str(causes[0]) if causes else f"waiting for {waiting_for}")


def _holds_only_some(view: ClusterView, problem: Problem) -> bool:
    """Return True if this problem of the whole cluster stops only a part of the work.

    That is so if an application's image is missing, or an input other than the hosts' files from `spec.configs`, such as a task's script.
    Hosts still join and are repaired then.
    """
    return problem.missing not in (None, Input.HOST_FILES) or (problem.phase == PULL_IMAGES and any(view.unavailable.values()))


def _kind_of_work(view: ClusterView) -> Reason:
    if view.deleting:
        return Reason.DELETING
    created = view.kubeconfig is not None and all(_succeeded(view, image.name) for image in view.applications)
    return Reason.UPDATING if created else Reason.PROVISIONING


def _succeeded(view: ClusterView, image: str) -> bool:
    record = view.state.guests.get(image)
    return record is not None and record.rc == 0


def _passes(view: ClusterView, problem: Problem, stuck: AbstractSet[str]) -> bool:
    """True if a retry may end the problem. `stuck`: hosts that need a person."""
    if problem.terminal or (problem.host and problem.host in stuck):
        return False
    return not is_only_down(view, problem)


def _running_text(running: Mapping[str, Action], step: PhaseProgress | None, transient: Sequence[Problem]) -> str:
    if step is not None:
        text = str(step)
    else:  # its phase has no more actions planned; this one is about to end
        last = next(iter(running.values()))
        text = f"{last.host}: {last.title}" if last.host else last.title
    return f"{text}; retrying: {transient[0].message}" if transient else text


def _attempts_text(view: ClusterView, plans: Mapping[str, PhasePlan], problem: Problem) -> str:
    """Return how often this problem has occurred, and when its action is tried next. Return "" if nothing was counted.

    If the attempt is due but waits, the text names that wait, because the failure's cause may be long gone.
    """
    key = next((key for key, each in view.failures.items() if _is_same(each.problem, problem)), None)
    if key is None:
        host = view.hosts.get(problem.host)
        count = host.failures if host is not None and host.error is not None else 0
        return f" (attempt {count})" if count else ""
    failure = view.failures[key]
    if wait := waits_of_retries(view, plans).get(key):
        return f" (attempt {failure.count}); the next attempt waits for {wait}"
    due = failure.retry_at - view.monotonic
    return f" (attempt {failure.count}, next in {max(due, 0):.0f} s)"


def _is_same(one: Problem, other: Problem) -> bool:
    """Return True if these are the same problem. Its remedy is reworded on the way to the status."""
    return (one.phase, one.host, one.message) == (other.phase, other.host, other.message)


def _next_action(view: ClusterView, plans: Mapping[str, PhasePlan], stuck: AbstractSet[str]) -> Action | None:
    """The first planned action, unless all of them wait for hosts that need a person."""
    waiting = [a for p in plans.values() for a in p.actions if a.host not in stuck and a.key not in view.failures]
    if stuck and all(_stands_still(action, stuck) for action in waiting):
        return next((action for action in waiting if goes_on_by_itself(view, action)), None)
    return next(iter(waiting), None)


def _stands_still(action: Action, stuck: AbstractSet[str]) -> bool:
    """True for an action that waits, unless it only waits for hosts that go on by themselves."""
    wait = action.waiting_for
    if wait is None or wait.cause is WaitCause.PORT_TEST:
        return False
    return not action.watch or any(host in stuck for host in (*action.watch, wait.first_host) if host)
