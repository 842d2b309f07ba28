"""Collects the problems of one pass, and gives each a remedy.

Problems come from observations, from the phases' plans and from failed actions. The status, events and the command line must all show
the same list, in which no problem stands twice, and no host is reported that is expected to be away.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from sealcluster.api.reasons.catalog import CATALOGUE, Nature
from sealcluster.api.remedies import written_for
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import CONNECT, PhasePlan, Problem
from sealcluster.core.safety.activities import Activity
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules.etcd.data_loss import data_loss_problems
from sealcluster.rules.power.messages import explained_error
from sealcluster.rules.removal.reinstallation import with_ways_back
from sealcluster.status.conditions import Cause
from sealcluster.status.remedies import acceptable


def all_problems(view: ClusterView, plans: Mapping[str, PhasePlan]) -> tuple[Problem, ...]:
    """Return every problem once: unreachable hosts, problems that phases have found, and failed actions."""
    unreachable = (h for h in view.hosts.values() if h.error is not None and (view.deleting or not _may_be_away(h, plans)))
    found = [explained_error(view, host) for host in unreachable]
    found += [view.hold.problem] if view.hold is not None and view.hold.problem is not None else []
    found += data_loss_problems(view)
    found += view.problems
    found += [p for plan in plans.values() for p in plan.problems]
    waits = waits_of_retries(view, plans)
    found += [_with_wait_of_retry(view, failure.problem, waits.get(key)) for key, failure in view.failures.items()]
    return tuple(dict.fromkeys(with_remedy(view, p) for p in with_ways_back(view, found)))


def _with_wait_of_retry(view: ClusterView, problem: Problem, wait: Wait | None) -> Problem:
    """Return the problem of a failed action. If it asks for a person while its retry waits, the remedy begins with that wait."""
    if wait is None or not problem.terminal:
        return problem
    return replace(problem, remedy=f"the next attempt waits for {wait}; {with_remedy(view, problem).written_remedy}")


def waits_of_retries(view: ClusterView, plans: Mapping[str, PhasePlan]) -> dict[str, Wait]:
    """Return what failed actions wait for although their retry is due, by key. A failure's own cause may be long gone then."""
    due = {key for key, failure in view.failures.items() if failure.retry_at <= view.monotonic}
    if not due:
        return {}
    actions = (action for plan in plans.values() for action in plan.actions)
    return {action.key: action.waiting_for for action in actions if action.waiting_for and action.key in due}


def _may_be_away(host: HostView, plans: Mapping[str, PhasePlan]) -> bool:
    """Return True if the host need not answer. One that was powered off cannot return while it refuses us, so that is reported."""
    is_kept_out = host.refuses_us and Activity.OUTAGE in host.activities
    if host.booting or (host.set_aside and not is_kept_out):
        return True
    awaited = (action.awaited.host for plan in plans.values() for action in plan.actions if action.awaited)
    return host.is_expected_back and host.name in awaited


def with_remedy(view: ClusterView, problem: Problem) -> Problem:
    """Return the problem with its own remedy or that of its reason, written for the cluster's manager."""
    remedy = acceptable(view, problem.remedy or CATALOGUE[problem.reason].remedy)
    return replace(problem, remedy=written_for(view.managed_by, remedy))


def with_end_of_pause(view: ClusterView, problem: Problem) -> Problem:
    """Return the problem with a remedy that also works in a paused cluster, which serves no request, edit or retry."""
    if not view.spec.paused:
        return problem
    first = "the cluster is paused, so set spec.paused to false before any command or edit that follows"
    return replace(problem, remedy=f"{first}; {problem.written_remedy}")


def is_only_down(view: ClusterView, problem: Problem) -> bool:
    """Return True if the problem is only that a host which has joined the cluster cannot be reached.

    No action can help there, so it counts neither as work under way nor as a part of the spec that is still to be applied.
    """
    host = view.hosts.get(problem.host)
    if problem.phase != CONNECT or host is None or host.entry is None or not view.initialized:
        return False
    return problem.host in view.cluster.nodes or not view.cluster.reachable


def first_blocker(problems: tuple[Problem, ...]) -> Cause | None:
    """Return the most important problem that needs a person, with its remedy, or None.

    A fault comes before a wait for an approval or the like, and a problem of the whole cluster before that of one host.
    The remedy comes last, because it may end with a command that people copy.
    """
    terminal = [p for p in problems if p.terminal]
    if not terminal:
        return None
    terminal.sort(key=lambda p: (CATALOGUE[p.reason].nature is Nature.AWAITED, not p.cluster))
    more = f" (and {len(terminal) - 1} more)" if len(terminal) > 1 else ""
    remedy = f"; {terminal[0].written_remedy}" if terminal[0].remedy else ""
    return Cause(terminal[0].reason, f"{terminal[0].message}{more}{remedy}")
