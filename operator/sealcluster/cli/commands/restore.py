"""`sealcluster restore`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.api import RESTORE_ANNOTATION, Role, SealClusterStatus
from sealcluster.api.conditions import Reason
from sealcluster.cli.context import Context, make_context
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.confirmation import confirm
from sealcluster.cli.input.request import Request
from sealcluster.cli.inspect import observe
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import ClusterArgument, CommonOptions, ManagementOptions, WaitOptions
from sealcluster.cli.reconcile import converge_annotated
from sealcluster.cli.state import handover
from sealcluster.cli.state.records import Records
from sealcluster.core.errors import TerminalError
from sealcluster.core.view import ClusterView
from sealcluster.phases.etcd_restore import EtcdRestore
from sealcluster.rules.etcd.restore import OWN_DATA, can_abort, parse_request
from sealcluster.rules.host_removal import out_of_reach
from sealcluster.status.builder import status_of
from sealcluster.status.conditions import moment, timestamp


def restore(
    ctx: typer.Context,
    wait: WaitOptions,
    management: ManagementOptions,
    common: CommonOptions,
    cluster: ClusterArgument = None,
    snapshot: Annotated[
        str | None,
        typer.Option(
            metavar="HOST/REVISION",
            help="The snapshot, as `sealcluster snapshots` lists it. HOST/data: what the etcd of that host has now.",
        ),
    ] = None,
    abort: Annotated[bool, typer.Option("--abort", help="Abort the running restore, if it has replaced no data yet.")] = False,
    yes: Annotated[bool, typer.Option("-y", "--yes", help="Do not ask for confirmation.")] = False,
) -> None:
    """Restore etcd from a snapshot, for example after it has lost its quorum. Everything that was written since then is lost.

    The API does not answer meanwhile. Pods keep running. Every control-plane host must be reachable, or be named in --acknowledge-lost,
    which also removes it from the spec.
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
        confirm("restore", name, _effect(name, status, snapshot), yes=yes)
        where = managed_cluster.annotate(context, management, name, _annotations(context, snapshot, unfinished), wait.lost_hosts)
        print_message(f"asked the operator to restore {where} from {snapshot}; to follow it: kubectl seal status {name} --watch")
        return
    records = context.records(cluster)
    applied = records.require_applied()
    _refuse_inside(records, f"sealcluster restore {records.name} --snapshot {snapshot}")
    report = observe(context, Request(applied), images=False)
    former = report.view.state.restore
    effect, lost = _effect(applied.name, status_of(report, SealClusterStatus()), snapshot), _lost_in_spec(report.view, wait)
    if parse_request(snapshot)[0] in lost:
        raise TerminalError(
            f"restoring {applied.name}: {snapshot} is on a host that is lost", reason=Reason.INVALID_SPEC, remedy="name one that answers"
        )
    if lost:
        effect = f"{effect}; {', '.join(lost)} will be removed from the cluster, and must be reinstalled before any further use"
    confirm("restore", applied.name, effect, yes=yes)
    if yes:
        print_message(f"restoring {applied.name}: {effect}")
    unfinished = former.request if former.running else ""
    converge_annotated(context, "restore", records, _annotations(context, snapshot, unfinished), wait, without=lost)


def _refuse_inside(records: Records, command: str) -> None:
    if handover.is_inside(records.directory):
        handover.refuse(records.directory, "restoring", command)


def _lost_in_spec(view: ClusterView, wait: WaitOptions) -> list[str]:
    """Returns the hosts of the spec that are acknowledged as lost. Raises TerminalError if one of them answers."""
    named = [host for host in view.desired if host.name in wait.lost_hosts]
    if back := [host.name for host in named if not out_of_reach(host)]:
        raise TerminalError(
            f"reading --acknowledge-lost: {', '.join(back)} can be reached, and etcd may need no restore",
            reason=Reason.INVALID_SPEC,
            remedy=f"see `sealcluster status {view.name}`, and name only hosts that are lost",
        )
    return [host.name for host in named]


def _abort(context: Context, management: ManagementOptions, cluster: str | None, wait: WaitOptions) -> None:
    taken_back = {RESTORE_ANNOTATION: ""}
    if managed_cluster.is_selected(context, management, cluster):
        where = managed_cluster.annotate(context, management, cluster, taken_back, wait.lost_hosts)
        print_message(f"took the request to restore {where} back; a restore that has replaced data already goes on to its end")
        return
    records = context.records(cluster)
    _refuse_inside(records, f"sealcluster restore {records.name} --abort")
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


def _effect(name: str, status: SealClusterStatus, snapshot: str) -> str:
    """What will be lost. Raises TerminalError if there is no such snapshot."""
    host, revision = parse_request(snapshot)
    if revision == 0 and any(row.name == host and Role.CONTROL_PLANE in (row.roles or ()) for row in status.hosts or ()):
        return (
            f"writes that the etcd of {host} had not applied are lost: those of the last moments, or all since it was cut off from the "
            "others; and the API does not answer for some minutes"
        )
    for known in status.snapshots or ():
        if known.name == snapshot:
            return f"everything that was written to its API since {known.time} is lost, and the API does not answer for some minutes"
    raise TerminalError(
        f"restoring {name}: there is no snapshot {snapshot}",
        reason=Reason.INVALID_SPEC,
        remedy=f"list them with `sealcluster snapshots {name}`; without any, name the data of a control-plane host: HOST/{OWN_DATA}",
    )
