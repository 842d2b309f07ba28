"""`sealcluster proxy`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.api import parse
from sealcluster.cli.context import Context, make_context
from sealcluster.cli.hosts.api_proxy import serve
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import ClusterArgument, CommonOptions, ManagementOptions
from sealcluster.kube.management import KubeManagement


def proxy(
    ctx: typer.Context,
    management: ManagementOptions,
    common: CommonOptions,
    cluster: ClusterArgument = None,
    port: Annotated[
        int, typer.Option(metavar="PORT", show_default=False, help="Port on 127.0.0.1 (default: a free one).", min=0, max=65535)
    ] = 0,
) -> None:
    """Let kubectl reach a cluster through SSH, until interrupted. Prints the path of a kubeconfig for that.

    The proxy listens on 127.0.0.1 and only passes TLS on, so it is of no use to somebody without credentials for the cluster.
    """
    context = make_context(ctx, common)
    try:
        if managed_cluster.is_selected(context, management, cluster):
            context.environment.run(_managed(context, management, cluster, port))
        else:
            records = context.records(cluster)
            context.environment.run(serve(context, records.require_applied(), records.management, port))
    except KeyboardInterrupt:
        return  # the normal end


async def _managed(context: Context, management: ManagementOptions, name: str | None, port: int) -> None:
    async with context.environment.management_client(management.kubeconfig, management.context) as client:
        namespace = management.namespace or managed_cluster.selected_namespace(management)
        cluster = parse(await managed_cluster.find_object(client, namespace, name))
        await serve(context, cluster, KubeManagement(client, namespace, cluster.name), port)
