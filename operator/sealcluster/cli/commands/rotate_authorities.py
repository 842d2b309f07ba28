"""`sealcluster rotate-authorities`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION
from sealcluster.cli.context import Context, make_context
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.confirmation import confirm
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import ClusterArgument, CommonOptions, ManagementOptions, WaitOptions
from sealcluster.cli.reconcile import converge_annotated
from sealcluster.core.requests import UNLESS_RUNNING
from sealcluster.status.conditions import moment, timestamp

REFUSED = "API servers will refuse every kubeconfig that was copied before its certificate authorities were replaced"


def rotate_authorities(
    ctx: typer.Context,
    wait: WaitOptions,
    management: ManagementOptions,
    common: CommonOptions,
    cluster: ClusterArgument = None,
    retire: Annotated[
        bool, typer.Option("--retire", help="Stop accepting the former authorities as soon as every host has new certificates.")
    ] = False,
    yes: Annotated[bool, typer.Option("-y", "--yes", help="Do not ask for confirmation.")] = False,
) -> None:
    """Replace the cluster's certificate authorities, for example because a key has leaked.

    The former ones stay accepted, so that people and tools can get the new kubeconfig. To end that, run the command again with --retire.
    """
    context = make_context(ctx, common)
    wanted = _annotations(context, retire=retire)
    if managed_cluster.is_selected(context, management, cluster):
        name, _ = managed_cluster.read_annotations(context, management, cluster)
        if retire:
            confirm("retire the former certificate authorities of", name, REFUSED, yes=yes)
        where = managed_cluster.annotate(context, management, name, wanted, wait.lost_hosts)
        print_message(
            f"asked the operator to replace the certificate authorities of {where}; to follow it: kubectl seal status {name} --watch"
        )
        return
    records = context.records(cluster)
    records.require_applied()
    if retire:
        confirm("retire the former certificate authorities of", records.name, REFUSED, yes=yes)
    converge_annotated(context, "rotate-authorities", records, wanted, wait)


def _annotations(context: Context, *, retire: bool) -> dict[str, str]:
    """Only the state record tells whether a replacement is under way: annotations may be missing, or older than it."""
    request = timestamp(moment(context.environment.now())) + UNLESS_RUNNING
    return {ROTATE_AUTHORITIES_ANNOTATION: request, **({RETIRE_AUTHORITIES_ANNOTATION: request} if retire else {})}
