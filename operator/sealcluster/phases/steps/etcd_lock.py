"""Persistent lock for etcd membership changes. An unreachable host may still be running one."""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.errors import JobFailed, TransientError
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import EtcdMember, Job
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.rules.host_removal import ETCD_JOB, ETCD_JOBS, member_of


@contextlib.asynccontextmanager
async def etcd_lock(context: Context, host: str) -> AsyncIterator[None]:
    """Hold the lock while a change runs on this host. It is released only when the change was seen to end, well or not."""
    await context.executor.update_state(lambda state: replace(state, changing=host))
    try:
        yield
    except JobFailed:
        await _release(context, host)
        raise
    await _release(context, host)


async def _release(context: Context, host: str) -> None:
    await context.executor.update_state(lambda state: replace(state, changing="") if state.changing == host else state)


async def remove_member(context: Context, view: ClusterView, host: HostView, *, on: str) -> None:
    """Remove the etcd member of `host`, by a job on another control-plane host."""
    member = member_of(view, host)
    if member is None:
        return
    job = Job(ETCD_JOB, digest("remove", member.id), EtcdMember("remove", member.id), timeout=120)
    async with etcd_lock(context, on):
        await context.executor.run(on, job, reason=Reason.ETCD_UNHEALTHY)


async def ensure_no_etcd_job(context: Context, host: HostView) -> None:
    """Before an etcd member is removed: shut out older operators on its host, and check that no join runs there.

    An operator that was superseded a moment ago may have started a join after we observed the host.
    """
    if host.facts is None:
        return
    facts = await context.executor.hold(host.name)
    busy = next((j.step for j in facts.jobs.values() if j.state == "running" and j.step in ETCD_JOBS), "") if facts else ""
    if busy:
        raise TransientError(f"removing an etcd member: {busy} runs on {host.name}", host=host.name, reason=Reason.ETCD_UNHEALTHY)
