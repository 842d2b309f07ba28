"""`sealcluster proxy`."""

from __future__ import annotations

from contextlib import suppress
from typing import Annotated

import typer

from sealcluster.cli.context import Context
from sealcluster.cli.hosts.api_proxy import serve
from sealcluster.cli.managers.choice import manager_of
from sealcluster.cli.options import ClusterArgument, ManagementOptions


def proxy(
    management: ManagementOptions,
    context: Context,
    cluster: ClusterArgument = None,
    port: Annotated[
        int, typer.Option(metavar="PORT", show_default=False, help="Port on 127.0.0.1 (default: a free one).", min=0, max=65535)
    ] = 0,
) -> None:
    """Let kubectl reach a cluster through SSH, until interrupted. Prints the path of a kubeconfig for that.

    The proxy listens on 127.0.0.1 and only passes TLS on, so it is of no use to somebody without credentials for the cluster.
    """
    manager = manager_of(context, management, cluster)
    applied = manager.cluster()
    with suppress(KeyboardInterrupt):  # the normal end
        manager.with_records(lambda records: serve(context, applied, records, port))
