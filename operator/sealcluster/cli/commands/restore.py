"""`sealcluster restore`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.api import RESTORE_ANNOTATION, Role, SealClusterStatus
from sealcluster.api.conditions import Reason
from sealcluster.cli.context import Context
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.confirmation import confirm
from sealcluster.cli.managers.base import Look, Manager, Wish
from sealcluster.cli.managers.choice import manager_of
from sealcluster.cli.options import ClusterArgument, ManagementOptions, WaitOptions
from sealcluster.core.errors import TerminalError, invalid_spec
from sealcluster.core.view import ClusterView
from sealcluster.rules.etcd.restore import OWN_DATA, can_abort, parse_request
from sealcluster.rules.removal.host_removal import out_of_reach


def restore(
    wait: WaitOptions,
    management: ManagementOptions,
    context: Context,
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
    if abort == (snapshot is not None):
        raise invalid_spec("restoring etcd: pass either --snapshot or --abort", "`sealcluster snapshots` lists the values for --snapshot")
    manager = manager_of(context, management, cluster)
    manager.cluster()
    manager.require_control(
        "restoring", f"sealcluster restore {manager.name} {'--abort' if snapshot is None else f'--snapshot {snapshot}'}"
    )
    look = manager.look()
    if snapshot is None:
        _abort(manager, look, wait)
        return
    effect, lost = _effect(manager.name, look.status, snapshot), _lost_in_spec(look.report.view, wait) if look.report else []
    if parse_request(snapshot)[0] in lost:
        raise invalid_spec(f"restoring {manager.name}: {snapshot} is on a host that is lost", "name one that answers")
    if lost:
        effect = f"{effect}; {', '.join(lost)} will be removed from the cluster, and must be reinstalled before any further use"
    confirm("restore", manager.name, effect, yes=yes)
    if yes:
        print_message(f"restoring {manager.name}: {effect}")
    # An unfinished restore of the same snapshot is continued. Otherwise, a new one begins: the same request is never carried out twice.
    unfinished = manager.unfinished(RESTORE_ANNOTATION)
    value = unfinished if unfinished.partition("@")[0].strip() == snapshot else f"{snapshot}@{context.timestamp()}"
    manager.request(Wish("restore", {RESTORE_ANNOTATION: value}, f"restore {{}} from {snapshot}", lost), wait)


def _lost_in_spec(view: ClusterView, wait: WaitOptions) -> list[str]:
    """Returns the hosts of the spec that are acknowledged as lost. Raises TerminalError if one of them answers."""
    named = [host for host in view.desired_hosts if host.name in wait.lost_hosts]
    if back := [host.name for host in named if not out_of_reach(host)]:
        raise invalid_spec(
            f"reading --acknowledge-lost: {', '.join(back)} can be reached, and etcd may need no restore",
            f"see `sealcluster status {view.name}`, and name only hosts that are lost",
        )
    return [host.name for host in named]


def _abort(manager: Manager, look: Look, wait: WaitOptions) -> None:
    if look.report is not None and look.report.view.restoring and not can_abort(look.report.view):
        raise TerminalError(
            f"aborting the restore of {manager.name}: it may have replaced etcd's data already",
            reason=Reason.RESTORE_FAILED,
            remedy=f"finish it with `sealcluster retry {manager.name}`, or restore another snapshot",
        )
    phrase = "abort the restore of {}; one that has replaced data already goes on to its end"
    manager.request(Wish("restore", {RESTORE_ANNOTATION: ""}, phrase), wait)


def _effect(name: str, status: SealClusterStatus, snapshot: str) -> str:
    """What will be lost. Raises TerminalError if there is no such snapshot."""
    host, revision = parse_request(snapshot)
    if revision == 0 and any(row.name == host and Role.CONTROL_PLANE in (row.roles or ()) for row in status.hosts or ()):
        return (
            f"writes that the etcd of {host} had not applied are lost: those of the last moments, or all since it was cut off from the "
            "others, went back in time or started empty; and the API does not answer for some minutes"
        )
    for known in status.snapshots or ():
        if known.name == snapshot:
            return f"everything that was written to its API since {known.time} is lost, and the API does not answer for some minutes"
    raise invalid_spec(
        f"restoring {name}: there is no snapshot {snapshot}",
        f"list them with `sealcluster snapshots {name}`; without any, name the data of a control-plane host: HOST/{OWN_DATA}",
    )
