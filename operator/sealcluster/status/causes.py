"""Puts the diagnosed cause in front of the conditions and waits that follow from it. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.conditions import Reason
from sealcluster.api.status import ConditionStatus
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.objects import short_list
from sealcluster.core.plan import Action, PhasePlan, Problem
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind
from sealcluster.rules.diagnosis import Diagnosis

NAMED = 3
"""Number of causes that a condition names."""


def with_causes(view: ClusterView, found: Sequence[Diagnosis], details: Mapping[C, ConditionValue]) -> dict[C, ConditionValue]:
    """Return the conditions of control plane and workers that a diagnosis changes. One that is False already keeps its reason."""
    of_workers = [each for each in found if each.host and not view.hosts[each.host].is_control_plane]
    of_control_plane = [each for each in found if not each.host or view.hosts[each.host].is_control_plane]
    changed = {}
    for kind, causes in ((C.CONTROL_PLANE_HEALTHY, of_control_plane), (C.WORKERS_READY, of_workers)):
        if not causes:
            continue
        text = "; ".join(map(str, causes[:NAMED]))
        if len(causes) > NAMED:
            text += f" (and {len(causes) - NAMED} more)"
        if details[kind].status is ConditionStatus.FALSE:
            changed[kind] = ConditionValue.false(details[kind].reason, f"{text}; {details[kind].message}")
        else:
            reason = Reason.HOST_UNHEALTHY if causes[0].host else Reason.CONTROL_PLANE_UNHEALTHY
            changed[kind] = ConditionValue.false(reason, f"{text}; {causes[0].symptom.remedy}")
    return changed


def after_cause(found: Sequence[Diagnosis], text: str) -> str:
    """Return the text about the work that goes on, with the first cause in front unless it begins with one."""
    return text if not found or text.startswith(tuple(map(str, found))) else f"{found[0]}; {text}"


def explained_wait(view: ClusterView, found: Sequence[Diagnosis], action: Action, text: str) -> str:
    """Return the text about a waiting action with its cause in front. A wait for a worker would only mislead while the API is down."""
    cause = _cause_of_wait(view, found, action)
    if cause is not None:
        return str(cause) if _waits_for_api(view, action) else f"{cause}; {text}"
    if _waits_for_api(view, action):
        return f"no API server answers on the control-plane hosts ({short_list([host.name for host in view.control_plane], NAMED)})"
    return text


def explained_timeout(view: ClusterView, found: Sequence[Diagnosis], plans: Mapping[str, PhasePlan], problem: Problem) -> Problem:
    """Return the problem of an action that has waited for too long, with the cause and its remedy."""
    actions = plans.get(problem.phase, PhasePlan()).actions
    action = next((each for each in actions if each.host == problem.host and each.waiting_for), None)
    if action is None:
        return problem
    problem = replace(problem, message=explained_wait(view, found, action, problem.message))
    cause = _cause_of_wait(view, found, action)
    if _waits_for_api(view, action):
        problem = replace(problem, reason=Reason.CONTROL_PLANE_UNHEALTHY)
    return problem if cause is None else replace(problem, remedy=cause.symptom.remedy)


def _cause_of_wait(view: ClusterView, found: Sequence[Diagnosis], action: Action) -> Diagnosis | None:
    """Return the diagnosis that keeps the action waiting, if there is one."""
    awaited = action.awaited
    if awaited is None or awaited.kind is not Kind.HEALTH:
        return None
    if _waits_for_api(view, action):
        return next((each for each in found if each.host and view.hosts[each.host].is_control_plane), None)
    return next((each for each in found if not awaited.host or each.host in ("", awaited.host)), None)


def _waits_for_api(view: ClusterView, action: Action) -> bool:
    """Return True if the action waits for something on a worker, which cannot work while no API server answers."""
    awaited = action.awaited
    if awaited is None or awaited.kind is not Kind.HEALTH or awaited.host not in view.hosts:
        return False
    return view.initialized and not view.cluster.reachable and not view.hosts[awaited.host].is_control_plane
