"""Decide whether an action may start beside the jobs that run on its host."""

from collections.abc import Sequence
from typing import NamedTuple

from sealcluster.core.journal_steps import kind_of_step
from sealcluster.core.plan import Action
from sealcluster.core.view import ClusterView
from sealcluster.rules.names import TEARDOWN


class JobKinds(NamedTuple):
    """The journal steps that all phases declare as their `exclusive_jobs`, `parallel_jobs` and `background_jobs`."""

    exclusive: frozenset[str]
    parallel: frozenset[str]
    background: frozenset[str]


def meets_other_job(view: ClusterView, action: Action, ours: Sequence[Action], kinds: JobKinds) -> bool:
    """Return True if an orphaned job blocks this action: an earlier operator's, or one whose connection was lost.

    `ours` has our running actions on this host. An exclusive job does not run beside them either. An action that
    would start the orphaned job itself may begin, and then waits for it. Cleaning for a deletion ends whatever
    runs, so only the release of an adopted host is blocked then.
    """
    host = view.hosts.get(action.host)
    if host is None or host.facts is None:
        return False
    is_adopted = view.adopted or host.foreign
    if action.phase == TEARDOWN and not is_adopted:
        return False
    exclusive, parallel, background = kinds
    running_jobs = {job.step for job in host.facts.jobs.values() if job.state == "running"}
    other_jobs = set(map(kind_of_step, running_jobs - {action.job} - background))
    ours = [own for own in ours if own.job not in background]
    if action.parallel:
        return bool(other_jobs & (parallel | exclusive)) or any(kind_of_step(own.job) in exclusive for own in ours)
    if kind_of_step(action.job) in exclusive and ours:
        return True
    if other_jobs - parallel:
        return True
    # Only parallel jobs are left. They are orphaned unless an action of ours runs on the host.
    return bool(other_jobs) and not ours
