"""The steps of a foreign host's conversion: its comparison with what it is to become, and the image's script."""

from __future__ import annotations

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import JobFailed, TerminalError, TransientError
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.rules.adoption.conversion import host_obstacles, needs_preparation, prepare_job, still_foreign
from sealcluster.rules.adoption.foreign_cluster import ForeignCluster, refusal


async def prepare(context: Context, view: ClusterView, host: HostView) -> None:
    """Look at the host and prepare it, unless nothing is left to do. Raises TerminalError, with nothing touched, if a difference stops it."""
    seen = await context.executor.inspect(host.name)
    if seen.error:
        raise TransientError(f"asking the API on {host.name}: {seen.error}", reason=Reason.CONTROL_PLANE_UNHEALTHY, host=host.name)
    inspection = still_foreign(view, host, seen)
    if error := refusal(host_obstacles(view, ForeignCluster(inspection, {host.name: inspection}, view.now)), "converting the host"):
        raise error
    if inspection.carried_flags or needs_preparation(view, host):
        await context.executor.run(host.name, prepare_job(view, host, inspection.carried_flags), reason=Reason.HOST_CHANGE_FAILED)


async def convert(context: Context, host: HostView, job: Job) -> None:
    """Run the image's script. Its failure is terminal, because every attempt interrupts a host that has gone back and works."""
    try:
        await context.executor.run(host.name, job, reason=Reason.SCRIPT_FAILED)
    except JobFailed as error:
        raise TerminalError(
            error.message, reason=error.reason, host=host.name, step=error.step, exit_code=error.exit_code, output=error.output,
            remedy="the host has gone back to its former installation; remove the cause, then set the annotation sealcluster.io/retry to a new value",
        ) from error  # fmt: skip
