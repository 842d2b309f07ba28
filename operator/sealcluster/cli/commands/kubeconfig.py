"""`sealcluster kubeconfig`."""

from __future__ import annotations

import typer

from sealcluster.cli.context import make_context
from sealcluster.cli.hosts.targets import mention_proxy
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import ClusterArgument, CommonOptions, ManagementOptions
from sealcluster.core.errors import TransientError


def kubeconfig(ctx: typer.Context, management: ManagementOptions, common: CommonOptions, cluster: ClusterArgument = None) -> None:
    """Print the admin kubeconfig of a cluster."""
    context = make_context(ctx, common)
    if managed_cluster.is_selected(context, management, cluster):
        typer.echo(managed_cluster.kubeconfig(context, management, cluster), nl=False)
        return
    records = context.records(cluster)
    text = context.environment.run(records.management.load_kubeconfig())
    if text is None:
        raise TransientError(
            f"reading the kubeconfig of {records.name}: it does not exist yet",
            remedy="wait until the control plane runs; `sealcluster status` shows the progress",
        )
    typer.echo(text, nl=False)
    applied = records.applied_if_readable()
    if applied is not None:
        mention_proxy(applied)
