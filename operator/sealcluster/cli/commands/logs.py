"""`sealcluster logs`."""

from __future__ import annotations

import asyncio
from typing import Annotated

import typer

from sealcluster.cli.context import Context, emit, make_context, show
from sealcluster.cli.errors import cli_remedy, print_message, remedy_at_rest
from sealcluster.cli.hosts.job_logs import follow_job_logs, show_job_logs
from sealcluster.cli.hosts.targets import select_hosts
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import ClusterOption, CommonOptions, Format, ManagementOptions, OutputOptions
from sealcluster.cli.output import failure_details
from sealcluster.cli.state import cluster_lock, handover
from sealcluster.core.errors import TransientError

INTERVAL = 2.0
"""Seconds between two reads with --follow."""


def logs(
    ctx: typer.Context,
    management: ManagementOptions,
    output: OutputOptions,
    common: CommonOptions,
    host: Annotated[
        str | None, typer.Argument(metavar="HOST", help="Only this host. With local records, also shows the logs of its newest jobs.")
    ] = None,
    cluster: ClusterOption = None,
    follow: Annotated[bool, typer.Option("-f", "--follow", help="Keep printing new entries until interrupted.")] = False,
    tail: Annotated[int, typer.Option(metavar="LINES", min=0, help="Show this many last lines of each output; 0: all.")] = 20,
    jobs: Annotated[int, typer.Option(metavar="NUMBER", min=1, help="With HOST: show this many of its newest jobs.")] = 5,
    step: Annotated[str, typer.Option(metavar="STEP", help="With HOST: only jobs of this step, such as kubeadm-join.")] = "",
) -> None:
    """Show failed steps with their last lines of output and the log of the related systemd unit. Changes nothing.

    With HOST and local records, also shows the logs of the newest jobs, read from the host.
    """
    context = make_context(ctx, common)
    if managed_cluster.is_selected(context, management, cluster):
        _from_management_cluster(context, management, cluster, host, output.format, tail, follow=follow)
        return
    records = context.records(cluster)
    applied = records.require_applied()
    selected = select_hosts(applied, hosts=host or "")
    entries = context.environment.run(records.management.load_evidence()) or failure_details.evidence_from_status(records.status())
    entries = failure_details.of_host(entries, str(selected[0].name) if host else None)
    if output.format is not Format.TEXT:
        emit(failure_details.document(records.name, entries), output.format)
        return
    tended = cluster_lock.holder(records.directory) or handover.load(records.directory)
    show(failure_details.lines(entries, tail, cli_remedy if tended else remedy_at_rest(records.name)))
    if follow:
        context.environment.run(follow_job_logs(context, records, applied, selected, INTERVAL))
    elif host:
        context.environment.run(show_job_logs(context, records, applied, selected[0], jobs=jobs, lines=tail or 1000, step=step))


def _from_management_cluster(
    context: Context, management: ManagementOptions, cluster: str | None, host: str | None, output: Format, tail: int, *, follow: bool
) -> None:
    name, entries = managed_cluster.evidence(context, management, cluster)
    entries = failure_details.of_host(entries, host)
    if output is not Format.TEXT:
        emit(failure_details.document(name, entries), output)
        return
    show(failure_details.lines(entries, tail, str))  # no flag reaches an operator
    printed = {(e.key, e.time) for e in entries}
    reported = ""
    while follow:
        context.environment.run(asyncio.sleep(INTERVAL))
        try:
            entries = managed_cluster.evidence(context, management, name)[1]
            reported = ""
        except TransientError as error:  # the management cluster is away for a while: report it once and continue
            if error.message != reported:
                print_message(error.message)
            reported = error.message
            continue
        for entry in failure_details.of_host(entries, host):
            if (entry.key, entry.time) not in printed:
                printed.add((entry.key, entry.time))
                show(["", *failure_details.lines((entry,), tail, str)])
