"""Undo everything on a host that leaves the cluster."""

from __future__ import annotations

from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import CleanHost, Job, ReleaseHost
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.rules.host_removal import CLEAN_JOB

MAX_DIFFERENCES = 16_000
"""Characters of the list of differences that are kept."""


def clean_job(view: ClusterView, host: HostView) -> Job:
    """Undo everything on the host."""
    entry, identity = host.entry, digest(view.state.cluster_id, host.name, "clean")
    if view.adopted or host.foreign:
        # Until the conversion, a deletion only undoes the adoption. So does a removal before the adoption is complete.
        undo = view.adopted and (view.deleting or not view.initialized)
        return Job(CLEAN_JOB, identity, ReleaseHost(reset=not undo), timeout=900)
    names = (str(view.spec.registry.domain), str(view.spec.endpoint.domain), "lvscare.node.ip")
    scripts, env = (entry.clean, dict(entry.clean_env)) if entry else ((), {})
    op = CleanHost(paths.rootfs(view.name), scripts, env, names, subnets=view.spec.network.pod_subnets)
    return Job(CLEAN_JOB, identity, op, timeout=900)


async def clean(context: Context, view: ClusterView, host: HostView) -> None:
    """Clean the host. Changes that are not ours stay on it, and people read which."""
    result = await context.executor.run(host.name, clean_job(view, host), reason=Reason.HOST_NOT_CLEAN)
    context.remember_differences(host.name, result.output[:MAX_DIFFERENCES].splitlines())
