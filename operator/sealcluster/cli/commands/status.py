"""`sealcluster status`."""

from __future__ import annotations

from dataclasses import replace
from typing import Annotated

import typer

from sealcluster.api import ConditionStatus, SealClusterStatus
from sealcluster.api.conditions import Reason
from sealcluster.cli import errors
from sealcluster.cli.commands.list import AllNamespaces, list_clusters
from sealcluster.cli.context import Context, emit, make_context, show
from sealcluster.cli.input.request import Request
from sealcluster.cli.inspect import observe, poll
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import ClusterArgument, CommonOptions, ExitCodeOption, Format, ManagementOptions, OutputOptions
from sealcluster.cli.output import status_tree
from sealcluster.cli.output.status_tree import StatusView
from sealcluster.cli.state import cluster_lock, handover
from sealcluster.cli.state.records import Records, cluster_names, to_manifest
from sealcluster.core.errors import TerminalError
from sealcluster.engine import Report
from sealcluster.status.builder import status_of

OBJECT_INTERVAL = 2.0
"""Seconds between two reads of an object in a management cluster, with --watch."""
HOSTS_INTERVAL = 5.0
"""Seconds between two reads of all hosts, with --watch."""
MAX_HOSTS = 30
"""Hosts that --watch shows."""


def status(
    ctx: typer.Context,
    management: ManagementOptions,
    output: OutputOptions,
    common: CommonOptions,
    cluster: ClusterArgument = None,
    watch: Annotated[bool, typer.Option("-w", "--watch", help="Update the output whenever something changes, until interrupted.")] = False,
    exit_code: ExitCodeOption = False,
    all_namespaces: AllNamespaces = False,
) -> None:
    """Show the state of a cluster: its hosts with their remaining steps, the conditions and the last failure. Changes nothing.

    Without a name, lists the clusters if there are several.

    With --exit-code, for one cluster: 0 if Ready, 4 if not yet, 3 if you must fix something.
    """
    context = make_context(ctx, common)
    if watch and output.format is not Format.TEXT:
        raise TerminalError("reading the arguments: --watch prints only text", reason=Reason.INVALID_SPEC, remedy="omit --output")
    if all_namespaces:
        if cluster is not None or watch or exit_code:
            raise TerminalError(
                "reading the arguments: -A lists all clusters", reason=Reason.INVALID_SPEC, remedy="omit the name, --watch and --exit-code"
            )
        list_clusters(context, management, output.format, all_namespaces=True)
        return
    if managed_cluster.is_selected(context, management, cluster):
        found = _watch(context, management, cluster, None) if watch else managed_cluster.status(context, management, cluster, output.format)
    elif cluster is None and len(cluster_names(common.root)) > 1 and not (watch or exit_code):
        list_clusters(context, management, output.format, all_namespaces=False)
        return
    else:
        records = context.records(cluster)
        records.require_applied()
        found = _watch(context, management, cluster, records) if watch else _observe(context, records, output.format)
    if exit_code:
        raise typer.Exit(_exit_code(found))


def _exit_code(status: SealClusterStatus) -> int:
    true = {c.type for c in status.conditions if c.status is ConditionStatus.TRUE}
    return 0 if "Ready" in true else errors.BLOCKED if "Stalled" in true else errors.DIFFERENT


def _observe(context: Context, records: Records, output: Format) -> SealClusterStatus:
    """Prints the status and returns it: that of the operator inside the cluster if it can be read, else what the hosts show."""
    if (body := context.objects.get(records.name)) is not None:
        shown = replace(managed_cluster.view_of(body), note="it manages itself")
        if output is Format.TEXT:
            show(status_tree.lines(shown))
        else:
            emit(body, output)
        return shown.status
    applied = records.require_applied()
    found = status_of(observe(context, Request(applied)), records.status())
    records.store_status(found)
    if output is Format.TEXT:
        show(status_tree.lines(_view(records, found)))
    else:
        emit(to_manifest(applied, found), output)
    return found


def _watch(context: Context, management: ManagementOptions, cluster: str | None, records: Records | None) -> SealClusterStatus:
    """Shows the status until the user interrupts, and returns the last one. `records`: None for a cluster in a management cluster."""
    from sealcluster.cli.output.watch import make_screen  # noqa: PLC0415 - rich is slow to load; only commands that draw need it

    last = SealClusterStatus()
    with make_screen() as screen:

        def draw(shown: StatusView) -> None:
            nonlocal last
            last = shown.status
            screen.draw(status_tree.lines(shown, MAX_HOSTS))

        def draw_report(report: Report) -> None:
            assert records is not None
            draw(_view(records, status_of(report, last if last.conditions else records.status())))

        try:
            if records is None:
                managed_cluster.watch(context, management, cluster, draw, OBJECT_INTERVAL)
            elif handover.is_inside(records.directory):
                from sealcluster.cli.self_managed import follow  # noqa: PLC0415 - the client is slow to load; most commands need none

                follow.watch(context, records, draw)
            else:
                poll(context, records, draw_report, HOSTS_INTERVAL)
        except KeyboardInterrupt:
            return last  # the normal end of --watch
    return last


def _view(records: Records, status: SealClusterStatus) -> StatusView:
    destination = handover.load(records.directory)
    note = f"it was handed over to {destination}" if destination else ""
    busy = cluster_lock.holder(records.directory)
    rewrite = errors.cli_remedy if busy or destination else errors.remedy_at_rest(records.name)
    conditions = tuple(c.model_copy(update={"message": rewrite(c.message)}) for c in status.conditions)  # they repeat remedies
    status = status.model_copy(update={"conditions": conditions})
    return StatusView(records.name, status, records.require_applied().spec.hosts, busy, note, rewrite)
