"""`sealcluster pivot`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.cli.context import Context
from sealcluster.cli.options import ClusterArgument, ManagementOptions
from sealcluster.cli.state import cluster_lock


def pivot(
    management: ManagementOptions,
    context: Context,
    cluster: ClusterArgument = None,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Show what would be written, but write nothing.")] = False,
) -> None:
    """Hand a cluster over to the operator of a management cluster. Writes its records and its SealCluster there; changes nothing on hosts.

    From then on, change the cluster in the management cluster. If the command is interrupted, run it again to finish.
    """
    from sealcluster.cli.management_plane.pivot import hand_over  # noqa: PLC0415 - the client is slow to load; most commands need none

    records = context.records(cluster)
    applied = records.require_applied()
    with cluster_lock.hold(records.directory, "pivot"):
        hand_over(context, records, applied, management, dry_run=dry_run)
