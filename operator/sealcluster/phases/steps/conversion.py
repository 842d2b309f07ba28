"""Carry out the two steps of a foreign host's conversion: its preparation, and the image's script.

A host of an adopted cluster is foreign while it runs what another tool has installed. Its conversion replaces that
with a built-in image.
"""

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import RETRY, worded
from sealcluster.core.errors import JobFailed, TransientError
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.rules.adoption.conversion import host_obstacles, needs_preparation, prepare_job, without_rewritten_parts
from sealcluster.rules.adoption.foreign_cluster import ForeignCluster, refusal


async def prepare(context: Context, view: ClusterView, host: HostView) -> None:
    """Inspect a foreign host and prepare it for its conversion, unless nothing is left to do.

    The preparation connects the host to the registry and to the control plane's name, and saves the flags that the
    kubelet would lose with its former unit. Raises TerminalError, with nothing touched, if a difference stops the
    conversion.
    """
    inspection = await context.executor.inspect(host.name)
    if inspection.error:
        text = f"asking the API on {host.name}: {inspection.error}"
        raise TransientError(text, reason=Reason.CONTROL_PLANE_UNHEALTHY, host=host.name)
    inspection = without_rewritten_parts(view, host, inspection)
    only_this_host = ForeignCluster(inspection, {host.name: inspection}, view.now)
    if error := refusal(host_obstacles(view, only_this_host), "converting the host"):
        raise error
    if inspection.carried_flags or needs_preparation(view, host):
        job = prepare_job(view, host, inspection.carried_flags)
        await context.executor.run(host.name, job, reason=Reason.HOST_CHANGE_FAILED)


async def convert(context: Context, host: HostView, job: Job) -> None:
    """Run the image's script, which converts the host.

    Its failure is terminal, because every further attempt would interrupt a host that was rolled back and works.
    """
    try:
        await context.executor.run(host.name, job, reason=Reason.SCRIPT_FAILED)
    except JobFailed as error:
        remedy = worded("the host has gone back to its former installation; remove the cause, then {}", RETRY)
        raise error.for_good(error.message, error.reason, remedy) from error
