"""`sealcluster retry`."""

from __future__ import annotations

import typer

from sealcluster.cli.context import make_context
from sealcluster.cli.input.request import Request
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import (
    AcknowledgeData,
    ClusterArgument,
    CommonOptions,
    LoginOptions,
    ManagementOptions,
    OutputOptions,
    RegistryOptions,
    WaitOptions,
)
from sealcluster.cli.reconcile import apply_request, delete_cluster, generation


def retry(
    ctx: typer.Context,
    login: LoginOptions,
    registries: RegistryOptions,
    wait: WaitOptions,
    management: ManagementOptions,
    output: OutputOptions,
    common: CommonOptions,
    cluster: ClusterArgument = None,
    acknowledge_data: AcknowledgeData = None,
) -> None:
    """Resume with the manifest that was applied last, and retry failed steps at once. New credentials replace the stored ones.

    With --kubeconfig, --context or -n, asks the operator of a management cluster to retry.
    """
    context = make_context(ctx, common)
    if managed_cluster.is_selected(context, management, cluster):
        managed_cluster.retry(context, management, cluster, wait.lost_hosts, acknowledge_data or ())
        return
    applied = context.records(cluster).require_applied()
    request = Request(applied, login=login, registries=registries, based_on=generation(applied))
    if applied.deleting:
        delete_cluster(context, request, wait)
    else:
        apply_request(context, "retry", request, wait, output.format, acknowledged=acknowledge_data or ())
