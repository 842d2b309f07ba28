"""`sealcluster logs`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.cli.context import Context, emit, show
from sealcluster.cli.hosts.targets import select_hosts
from sealcluster.cli.managers.choice import manager_of
from sealcluster.cli.options import ClusterOption, Format, ManagementOptions, OutputOptions, warn_of_options
from sealcluster.cli.output import failure_details


def logs(
    management: ManagementOptions,
    output: OutputOptions,
    context: Context,
    host: Annotated[
        str | None, typer.Argument(metavar="HOST", help="Only this host. With local records, also shows the logs of its newest jobs.")
    ] = None,
    cluster: ClusterOption = None,
    follow: Annotated[bool, typer.Option("-f", "--follow", help="Keep printing new entries until interrupted.")] = False,
    tail: Annotated[int, typer.Option(metavar="LINES", min=0, help="Show this many last lines of each output; 0: all.")] = 20,
    jobs: Annotated[
        int | None, typer.Option(metavar="NUMBER", min=1, help="With HOST: show this many of its newest jobs (default: 5).")
    ] = None,
    step: Annotated[str, typer.Option(metavar="STEP", help="With HOST: only jobs of this step, such as kubeadm-join.")] = "",
) -> None:
    """Show failed steps with their last lines of output and the log of the related systemd unit. Changes nothing.

    With HOST and local records, also shows the logs of the newest jobs, read from the host.
    """
    is_text = output.format is Format.TEXT
    of_jobs = {"--jobs": jobs, "--step": step}
    if not is_text:
        warn_of_options("--output prints only the failed steps", {"--follow": follow, **of_jobs})
    elif follow or not host:
        warn_of_options("it selects among the newest jobs of one host", of_jobs, "name the host, and leave out --follow")
    manager = manager_of(context, management, cluster)
    entries = manager.evidence()
    if host and not failure_details.of_host(entries, host):  # one that has left the spec may still have failed steps
        host = str(select_hosts(manager.cluster(), hosts=host)[0].name)
    entries = failure_details.of_host(entries, host)
    if not is_text:
        emit(failure_details.document(manager.name, entries), output.format)
        return
    show(failure_details.lines(entries, tail, manager.audience()))
    manager.job_logs(host, entries, follow=follow, jobs=jobs, step=step, tail=tail)
