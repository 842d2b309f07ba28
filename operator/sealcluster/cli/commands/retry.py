"""`sealcluster retry`."""

from __future__ import annotations

from sealcluster.cli.context import Context
from sealcluster.cli.managers.choice import manager_of
from sealcluster.cli.options import (
    AcknowledgeData,
    ClusterArgument,
    LoginOptions,
    ManagementOptions,
    OutputOptions,
    RegistryOptions,
    WaitOptions,
)


def retry(
    login: LoginOptions,
    registries: RegistryOptions,
    wait: WaitOptions,
    management: ManagementOptions,
    output: OutputOptions,
    context: Context,
    cluster: ClusterArgument = None,
    acknowledge_data: AcknowledgeData = None,
) -> None:
    """Resume with the manifest that was applied last, and retry failed steps at once. New credentials replace the stored ones.

    It also repairs changes by hand, and renews certificates that are due. Run it regularly if no operator manages the cluster.

    With --kubeconfig, --context or -n, asks the operator of a management cluster to retry, and waits for it only with --timeout.
    """
    manager_of(context, management, cluster).retry(login, registries, wait, output.format, acknowledge_data or ())
