"""`sealcluster restore`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.api import RESTORE_ANNOTATION, SealClusterStatus, SnapshotStatus
from sealcluster.api.conditions import Reason
from sealcluster.cli.context import Context, make_context
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.confirmation import confirm
from sealcluster.cli.input.request import Request
from sealcluster.cli.inspect import observe
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import ClusterArgument, CommonOptions, ManagementOptions, WaitOptions
from sealcluster.cli.reconcile import converge_annotated
from sealcluster.core.errors import TerminalError
from sealcluster.phases.etcd_restore import EtcdRestore
from sealcluster.rules.etcd_restore import can_abort
from sealcluster.status.builder import status_of
from sealcluster.status.conditions import moment, timestamp


def restore(
    ctx: typer.Context,
    wait: WaitOptions,
    management: ManagementOptions,
    common: CommonOptions,
    cluster: ClusterArgument = None,
    snapshot: Annotated[
        str | None, typer.Option(metavar="HOST/REVISION", help="The snapshot, as `sealcluster snapshots` lists it.")
    ] = None,
    abort: Annotated[bool, typer.Option("--abort", help="Abort the running restore, if it has replaced no data yet.")] = False,
    yes: Annotated[bool, typer.Option("-y", "--yes", help="Do not ask for confirmation.")] = False,
) -> None:
    """Restore etcd from a snapshot, for example after it has lost its quorum. Everything that was written since then is lost.

    The API does not answer meanwhile. Pods keep running. Every control-plane host must be reachable.
    """
    context = make_context(ctx, common)
    if abort == (snapshot is not None):
        raise TerminalError(
            "restoring etcd: pass either --snapshot or --abort",
            reason=Reason.INVALID_SPEC,
            remedy="`sealcluster snapshots` lists the values for --snapshot",
        )
    if snapshot is None:
        _abort(context, management, cluster, wait)
        return
    if managed_cluster.is_selected(context, management, cluster):
        name, status = managed_cluster.read_status(context, management, cluster)
        unfinished = managed_cluster.unfinished_request(context, management, name, RESTORE_ANNOTATION, EtcdRestore.name)
        confirm("restore", name, _effect(name, status.snapshots or (), snapshot), yes=yes)
        where = managed_cluster.annotate(context, management, name, _annotations(context, snapshot, unfinished), wait.lost_hosts)
        print_message(f"asked the operator to restore {where} from {snapshot}; to follow it: kubectl seal status {name} --watch")
        return
    records = context.records(cluster)
    applied = records.require_applied()
    report = observe(context, Request(applied), images=False)
    former = report.view.state.restore
    confirm("restore", applied.name, _effect(applied.name, status_of(report, SealClusterStatus()).snapshots or (), snapshot), yes=yes)
    unfinished = former.request if former.running else ""
    converge_annotated(context, "restore", records, _annotations(context, snapshot, unfinished), wait)


def _abort(context: Context, management: ManagementOptions, cluster: str | None, wait: WaitOptions) -> None:
    taken_back = {RESTORE_ANNOTATION: ""}
    if managed_cluster.is_selected(context, management, cluster):
        where = managed_cluster.annotate(context, management, cluster, taken_back, wait.lost_hosts)
        print_message(f"took the request to restore {where} back; a restore that has replaced data already goes on to its end")
        return
    records = context.records(cluster)
    view = observe(context, Request(records.require_applied()), images=False).view
    if view.state.restore.running and not can_abort(view):
        raise TerminalError(
            f"aborting the restore of {records.name}: it may have replaced etcd's data already",
            reason=Reason.RESTORE_FAILED,
            remedy=f"finish it with `sealcluster retry {records.name}`, or restore another snapshot",
        )
    converge_annotated(context, "restore", records, taken_back, wait)


def _annotations(context: Context, snapshot: str, unfinished: str) -> dict[str, str]:
    """An unfinished restore of the same snapshot is continued. Otherwise, a new one begins: the same request is never carried out twice."""
    same = unfinished.partition("@")[0].strip() == snapshot
    return {RESTORE_ANNOTATION: unfinished if same else f"{snapshot}@{timestamp(moment(context.environment.now()))}"}


def _effect(name: str, found: tuple[SnapshotStatus, ...], snapshot: str) -> str:
    """What will be lost. Raises TerminalError if there is no such snapshot."""
    for known in found:
        if known.name == snapshot:
            return f"everything that was written to its API since {known.time} is lost, and the API does not answer for some minutes"
    raise TerminalError(
        f"restoring {name}: there is no snapshot {snapshot}",
        reason=Reason.INVALID_SPEC,
        remedy=f"list them with `sealcluster snapshots {name}`",
    )
