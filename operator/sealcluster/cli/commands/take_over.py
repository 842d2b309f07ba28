"""`sealcluster take-over`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.api import TAKE_OVER_ANNOTATION, ConditionType, SealClusterStatus
from sealcluster.api.conditions import Reason
from sealcluster.cli.context import make_context
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.confirmation import confirm
from sealcluster.cli.input.request import Request
from sealcluster.cli.inspect import observe
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import ClusterArgument, CommonOptions, ManagementOptions, WaitOptions
from sealcluster.cli.reconcile import converge_annotated, delete_cluster
from sealcluster.cli.state import handover
from sealcluster.core.errors import TerminalError
from sealcluster.status.builder import status_of

EFFECT = "the hosts' keys are imported, any other manager stops, and the hosts get the settings and members of this spec"


def take_over(
    ctx: typer.Context,
    wait: WaitOptions,
    management: ManagementOptions,
    common: CommonOptions,
    cluster: ClusterArgument = None,
    yes: Annotated[bool, typer.Option("-y", "--yes", help="Do not ask for confirmation.")] = False,
) -> None:
    """Manage a cluster with these records, although its hosts have seen newer ones or another manager.

    Imports the keys that only the hosts have, then applies the spec. Apply the newest manifest first: an older one
    takes settings back and joins machines that were released. `sealcluster plan` shows what will happen.
    """
    context = make_context(ctx, common)
    if managed_cluster.is_selected(context, management, cluster):
        where, status = managed_cluster.read_status(context, management, cluster)
        deleting = any(c.type == ConditionType.DELETING and c.status == "True" for c in status.conditions)
        annotations = _confirmed(where, status, yes=yes, deleting=deleting)
        managed_cluster.annotate(context, management, cluster, annotations, wait.lost_hosts)
        print_message(f"asked the operator to take {where} over")
        return
    records = context.records(cluster)
    applied = records.require_applied()
    if not handover.is_inside(records.directory):
        handover.refuse(records.directory, "taking over")
    status = status_of(observe(context, Request(applied), images=False), SealClusterStatus())
    annotations = _confirmed(applied.name, status, yes=yes, deleting=applied.deleting)
    if applied.deleting:
        delete_cluster(context, Request(applied), wait, annotations)
    else:
        converge_annotated(context, "take-over", records, annotations, wait)


def _confirmed(name: str, status: SealClusterStatus, *, yes: bool, deleting: bool) -> dict[str, str]:
    """Says what differs and asks. Returns the annotation, which is valid only while the hosts stay as they were seen."""
    if not status.take_over:
        raise TerminalError(
            f"taking over {name}: no host that answers has newer keys, newer records or another manager",
            reason=Reason.INVALID_SPEC,
            remedy="run `sealcluster status` to see which hosts answer",
        )
    for condition in status.conditions:
        if condition.type == ConditionType.STALLED:
            print_message(condition.message.partition("; only snapshots")[0])
    confirm("take over", name, "its deletion goes on and cleans all hosts" if deleting else EFFECT, yes=yes)
    return {TAKE_OVER_ANNOTATION: status.take_over}
