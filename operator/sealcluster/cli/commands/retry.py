"""`sealcluster retry`."""

from __future__ import annotations

import typer

from sealcluster.cli.context import make_context
from sealcluster.cli.managers.choice import manager_of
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

    With --kubeconfig, --context or -n, asks the operator of a management cluster to retry, and waits for it only with --timeout.
    """
    manager_of(make_context(ctx, common), management, cluster).retry(login, registries, wait, output.format, acknowledge_data or ())
