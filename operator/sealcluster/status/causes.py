"""Puts the diagnosed cause in front of the conditions and waits that follow from it. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import worded
from sealcluster.api.status import ConditionStatus
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.objects import short_list
from sealcluster.core.plan import Action, PhasePlan, Problem
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind
from sealcluster.rules.removal.replacements import arrivals
from sealcluster.rules.repair.diagnosis import Diagnosis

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


def describe_wait(action: Action) -> str:
    """Return what the action waits for. The text names the host that waits, unless the wait itself names the host that is awaited."""
    names_awaited_host = action.awaited is not None and action.awaited.names_its_host
    subject = "" if names_awaited_host or not action.host else f"{action.host} is "
    return f"{subject}waiting for {action.waiting_for}"


def explained_wait(view: ClusterView, found: Sequence[Diagnosis], action: Action, text: str) -> str:
    """Return the text about a waiting action with its cause in front. A wait for a worker would only mislead while the API is down."""
    cause = _cause_of_wait(view, found, action)
    if cause is not None:
        return str(cause) if _waits_for_api(view, action) else f"{cause}; {text}"
    if _waits_for_api(view, action):
        return f"no API server answers on the control-plane hosts ({short_list([host.name for host in view.control_plane], NAMED)})"
    awaited = action.awaited
    words = why_unready(view, [awaited.host]) if awaited is not None and awaited.kind is Kind.HEALTH else ""
    return f"{words}; {text}" if words else text


def explained_timeout(view: ClusterView, found: Sequence[Diagnosis], plans: Mapping[str, PhasePlan], problem: Problem) -> Problem:
    """Return the problem of an action that has waited for too long, with the cause and its remedy."""
    actions = plans.get(problem.phase, PhasePlan()).actions
    action = next((each for each in actions if each.key == problem.overdue), None)
    if action is None:
        return problem
    problem = replace(problem, message=explained_wait(view, found, action, problem.message))
    cause = _cause_of_wait(view, found, action)
    if _waits_for_api(view, action):
        problem = replace(problem, reason=Reason.CONTROL_PLANE_UNHEALTHY)
    if cause is not None:
        problem = replace(problem, remedy=cause.symptom.remedy)
    return _with_way_past_replacement(view, action, problem)


def _with_way_past_replacement(view: ClusterView, action: Action, problem: Problem) -> Problem:
    """Return the problem of a leaving host that waits for a new one, with the edit that ends the wait. Other problems stay as they are."""
    new, old = problem.host, action.host
    is_leaving = any(host.name == old for host in view.leaving)
    if not is_leaving or new not in (*arrivals(view).joining, *arrivals(view).starting):
        return problem
    fix = problem.remedy or f"fix that on {new}"
    edit = f"take {new} out of spec.hosts, and put the entry of {old} back in the same edit unless it is to leave without a replacement"
    return replace(problem, remedy=worded("{}; or {}", fix, edit))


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


def why_unready(view: ClusterView, names: Sequence[str]) -> str:
    """Return what the first of these Nodes says about itself, and why the pod network's agent fails if it does on one of them."""
    nodes = (view.cluster.nodes[name] for name in names if name in view.cluster.nodes)
    own_words = next((f"Node {node.name}: {node.why_unready}" for node in nodes if node.why_unready), "")
    lacks_agent = not set(names).isdisjoint(view.network.without_agent)  # such a Node only says that it has no CNI configuration
    return "; ".join(filter(None, (own_words, view.network.fault if lacks_agent else "")))
