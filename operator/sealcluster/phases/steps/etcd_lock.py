"""Change etcd's members under a lock in the state record.

The lock is stored because an unreachable host may still be running a change.
"""

import contextlib
from collections.abc import AsyncIterator
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.errors import JobFailed, TransientError
from sealcluster.core.etcd.quorum import etcd_state
from sealcluster.core.facts import ObservedMember
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import CompareMembers, EtcdMember, Job
from sealcluster.core.plan import Action
from sealcluster.core.safety.authorisation import NOT_PROVEN
from sealcluster.core.state import StateRecord
from sealcluster.core.unknown import UNKNOWN
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.rules.removal.host_removal import COMPARE_JOB, ETCD_JOB, ETCD_JOBS, member_of, request_to_remove


@contextlib.asynccontextmanager
async def etcd_lock(context: Context, host: str, *, take: bool = True) -> AsyncIterator[None]:
    """Hold the lock while a change runs on this host. Unlock it only when the change was seen to succeed or to fail.

    Without `take`, the lock is only given up, if the host still has it.
    """
    if take:
        await context.executor.update_state(lambda state: replace(state, changing=host))
    try:
        yield
    except JobFailed:
        await _unlock(context, host)
        raise
    await _unlock(context, host)


async def _unlock(context: Context, host: str) -> None:
    """Unlock the lock, unless another host holds it by now."""

    def unlocked(state: StateRecord) -> StateRecord:
        return replace(state, changing="") if state.changing == host else state

    await context.executor.update_state(unlocked)


async def remove_member(context: Context, view: ClusterView, host: HostView, *, on: str, known: ObservedMember | None = None) -> None:
    """Remove the etcd member of `host`, by a job on another control-plane host. `known`: that member, if it has another address."""
    member = known or member_of(view, host)
    if member is None or member is UNKNOWN:  # the next plan waits for etcd
        return
    op = EtcdMember("remove", member.id, compared=not request_to_remove(view, host))
    job = Job(ETCD_JOB, digest("remove", member.id), op, timeout=300 if op.compared else 120)
    async with etcd_lock(context, on):
        await _run_comparing_job(context, host, on, job)


async def compare_other_members(context: Context, view: ClusterView, host: HostView) -> None:
    """Raise a SealError unless the other voters have equal hashes, so that nothing is stopped for a removal that would be refused."""
    etcd = etcd_state(view)
    member = etcd.member(host.name, host.peer_ip)
    if member is None:
        return
    others = [voter.name for voter in etcd.voters if voter.name in etcd.healthy and voter.name != host.name]
    if not others:
        raise TransientError("comparing the members of etcd: no other one is healthy", host=host.name, reason=Reason.ETCD_UNHEALTHY)
    on = min(others, key=lambda name: bool(view.hosts[name].activities))
    await _run_comparing_job(context, host, on, Job(COMPARE_JOB, digest(member.id), CompareMembers(member.id), timeout=300))


async def _run_comparing_job(context: Context, host: HostView, on: str, job: Job) -> None:
    """Run the job. If it finds that members differ, that is a problem of `host`: nobody knows which of them is wrong."""
    try:
        await context.executor.run(on, job, reason=Reason.ETCD_UNHEALTHY)
    except JobFailed as error:
        if error.exit_code == NOT_PROVEN:
            error.reason, error.host = Reason.ETCD_CORRUPT, host.name
            error.remedy = "no member is removed while the others differ; if that lasts, restore a snapshot of etcd"
        raise


async def add_or_promote(context: Context, view: ClusterView, action: Action, occasion: str, reason: Reason) -> None:
    """Add the action's subject to etcd as a learner, or promote it if it is one already. `occasion` enters the job's digest."""
    host = view.hosts[action.subject]
    member = etcd_state(view).member(host.name, host.peer_ip)
    op = EtcdMember("add", f"https://{host.peer_ip}:2380") if member is None else EtcdMember("promote", member.id)
    async with etcd_lock(context, action.host):
        await context.executor.run(action.host, Job(ETCD_JOB, digest(op.action, op.member_id, occasion), op, 180), reason=reason)


async def ensure_no_etcd_job(context: Context, host: HostView) -> None:
    """Fence older operators off a host whose member is to be removed. Raises TransientError if an etcd job runs there.

    An operator that was superseded a moment ago may have started a join after we observed the host.
    """
    if host.facts is None:
        return
    facts = await context.executor.fence_and_observe(host.name)
    if facts is None:
        return
    for job in facts.jobs.values():
        if job.state == "running" and job.step in ETCD_JOBS:
            text = f"removing an etcd member: {job.step} runs on {host.name}"
            raise TransientError(text, host=host.name, reason=Reason.ETCD_UNHEALTHY)
