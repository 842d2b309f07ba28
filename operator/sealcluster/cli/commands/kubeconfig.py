"""`sealcluster kubeconfig`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.cli.context import make_context
from sealcluster.cli.hosts.targets import mention_proxy
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import ClusterArgument, CommonOptions, ManagementOptions
from sealcluster.cli.personal_kubeconfig import DEFAULT_VALIDITY, issue, requested_login
from sealcluster.core.errors import TransientError


def kubeconfig(
    ctx: typer.Context,
    management: ManagementOptions,
    common: CommonOptions,
    cluster: ClusterArgument = None,
    user: Annotated[str | None, typer.Option(metavar="NAME", help="Issue a kubeconfig for this person instead.")] = None,
    group: Annotated[list[str] | None, typer.Option(metavar="NAME", help="Group of that person. Repeatable.")] = None,
    valid: Annotated[str | None, typer.Option(metavar="DURATION", help=f"Time until it expires (default: {DEFAULT_VALIDITY}).")] = None,
) -> None:
    """Print the admin kubeconfig, or a personal one.

    A person has only the rights that role bindings give to the user and the groups. The kubeconfig cannot be revoked.
    """
    context = make_context(ctx, common)
    login = requested_login(user, group or (), valid)
    if managed_cluster.is_selected(context, management, cluster):
        published = managed_cluster.kubeconfig(context, management, cluster)
        if login is not None:
            name, pki = managed_cluster.authorities(context, management, cluster)
            published = issue(name, published, pki, login, context.environment.now())
        typer.echo(published, nl=False)
        return
    records = context.records(cluster)
    text = context.environment.run(records.management.load_kubeconfig())
    if text is None:
        raise TransientError(
            f"reading the kubeconfig of {records.name}: it does not exist yet",
            remedy="wait until the control plane runs; `sealcluster status` shows the progress",
        )
    if login is not None:
        text = issue(records.name, text, context.environment.run(records.management.load_pki()), login, context.environment.now())
    typer.echo(text, nl=False)
    applied = records.applied_if_readable()
    if applied is not None:
        mention_proxy(applied)
