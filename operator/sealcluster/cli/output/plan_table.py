"""Formats a plan: the steps for each host, why they are needed and what they wait for, then the problems."""

from __future__ import annotations

from typing import Any

from sealcluster.api import ConditionType, SealClusterStatus
from sealcluster.cli.output.columns import columns
from sealcluster.cli.output.newer_recipes import recipe_lines
from sealcluster.core.plan import Action, Problem
from sealcluster.core.safety.authorisation import Authorisation
from sealcluster.engine import Report
from sealcluster.status.display import planned
from sealcluster.status.newer_recipes import newer_recipes
from sealcluster.status.outcome import true_condition
from sealcluster.status.warnings import warnings


def steps(report: Report) -> list[Action]:
    """Returns all actions: those for the cluster first, then those of each host, in the order of the spec and of the phases."""
    actions = [action for plan in report.plans.values() for action in plan.actions]
    order = {name: number for number, name in enumerate(["", *report.view.hosts])}
    return sorted(actions, key=lambda action: order.get(action.host, len(order)))


def document(report: Report) -> dict[str, Any]:
    """Returns the plan as data."""
    return {
        "cluster": report.view.name,
        "generation": report.view.generation,
        "deleting": report.view.deleting,
        "steps": [
            {
                "host": action.host or None,
                "phase": action.phase,
                "what": action.title,
                "why": action.why,
                "waitingFor": str(action.waiting_for) if action.waiting_for else None,
                "awaits": _awaited(action),
                "blockedBy": report.blocked_by(action) or None,
                "disruptive": action.disruptive,
                **({"details": list(action.details)} if action.details else {}),
                **({"authorisation": _authorisation(action.authorisation)} if action.authorisation else {}),
            }
            for action in steps(report)
        ],
        "problems": [
            {
                "host": problem.host or None,
                "reason": problem.reason,
                "message": problem.message,
                "remedy": problem.written_remedy or None,
                "needsPerson": problem.terminal,
                "concernsCluster": problem.cluster,
            }
            for problem in report.problems
        ],
        "warnings": list(warnings(report.view)),
        "newerRecipes": [newer.dump() for newer in newer_recipes(report.view)],
    }


def lines(report: Report) -> list[str]:
    """Returns the plan as text."""
    actions = steps(report)
    found: list[str] = []
    if actions:
        hosts = len({a.host for a in actions if a.host})
        where = f" on {hosts} host{'s' if hosts != 1 else ''}" if hosts else ""
        found.append(f"plan for {report.view.name}: {len(actions)} step{'s' if len(actions) != 1 else ''}{where}")
        rows = {host: [a for a in actions if a.host == host] for host in dict.fromkeys(a.host for a in actions)}
        drawn = iter(columns([_step(a) for a in actions], "  "))
        for host, own in rows.items():
            found.append(host or "cluster")
            for action in own:
                found.append(next(drawn))
                found += [f"    {line}" for line in action.details]
                found += [f"    {action.authorisation}"] if action.authorisation else []
                found += [f"    will be blocked by {report.blocked_by(action)}"] if report.blocked_by(action) else []
        found.append(_outlook(report))
    elif not report.problems:
        found.append(f"plan for {report.view.name}: nothing to do")
    if report.problems:
        found += ["problems"] if actions else [f"plan for {report.view.name}: no step can run"]
        found += [line for problem in report.problems for line in _problem(problem)]
    found += [f"warning: {warning}" for warning in warnings(report.view)]
    return found + recipe_lines(newer_recipes(report.view))


def _authorisation(given: Authorisation) -> dict[str, str]:
    return {"kind": given.basis.value, "allows": given.loss.value, "machineID": given.machine_id, "why": given.why}


def _awaited(action: Action) -> dict[str, str | None] | None:
    awaited = action.awaited
    if awaited is None:
        return None
    return {"kind": awaited.kind.value, "host": awaited.host or None, "phase": awaited.phase or None}


def _outlook(report: Report) -> str:
    """Returns the line about later steps. For a new cluster these are most of the work, so it names them."""
    text = "more steps follow once these are done"
    view = report.view
    if not (view.initialized or view.adopted or view.rebuilding):
        return f"{text}: each host gets the images' files and a container runtime, and joins the cluster"
    return text


def _step(action: Action) -> list[str]:
    waiting = f"waiting for {action.waiting_for}" if action.waiting_for else ""
    return ["!" if action.disruptive else "+", action.title, action.why, waiting]


def _problem(problem: Problem) -> list[str]:
    remedy = [f"    remedy: {problem.written_remedy}"] if problem.remedy else []
    return [f"  {'!' if problem.terminal else '~'} {problem.reason}: {problem.message}", *remedy]


def reported_lines(name: str, status: SealClusterStatus) -> list[str]:
    """Returns the plan in an operator's status as text."""
    plan, stalled = status.plan, true_condition(status, ConditionType.STALLED)
    notes = [f"stalled: {stalled.message}"] if stalled else []
    notes += [*(f"warning: {text}" for text in status.warnings or ()), *recipe_lines(status.newer_recipes or ())]
    if plan is None:
        return [f"plan for {name}: {'no step can run' if stalled else 'nothing to do'}", *notes]
    rows = [[step.host or "cluster", step.phase, planned(step)] for step in plan.steps]
    more = [f"  … and {plan.total - len(rows)} more"] if plan.total > len(rows) else []
    return [f"plan for {name}: {plan.total} steps", *columns(rows, "  "), *more, *notes]


def reported_document(status: SealClusterStatus) -> dict[str, Any]:
    """Returns the plan in an operator's status as data."""
    stalled = true_condition(status, ConditionType.STALLED)
    notes = {
        "stalled": stalled.message if stalled else None,
        "warnings": list(status.warnings or ()),
        "newerRecipes": [newer.dump() for newer in status.newer_recipes or ()],
    }
    return (status.plan.dump() if status.plan else {"total": 0, "steps": []}) | {key: value for key, value in notes.items() if value}
