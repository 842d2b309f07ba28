"""Finds out who manages a cluster. This is the only place that tells the three managers apart."""

from __future__ import annotations

from pathlib import Path

from sealcluster.cli.context import Context
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.manifests import Manifests, read_manifests
from sealcluster.cli.input.request import Request
from sealcluster.cli.managers.base import Manager
from sealcluster.cli.managers.local import LocalManager
from sealcluster.cli.options import LoginOptions, ManagementOptions, RegistryOptions
from sealcluster.cli.state import handover
from sealcluster.cli.state.records import cluster_names
from sealcluster.core.errors import invalid_spec


def manager_of(context: Context, management: ManagementOptions, cluster: str | None) -> Manager:
    """Returns the manager of the named cluster, or of the only one."""
    if not uses_management_cluster(context, management, cluster):
        return recorded_manager(context, cluster)
    from sealcluster.cli.managers.outside_operator import OutsideOperator  # noqa: PLC0415 - the client is slow to load

    return OutsideOperator(context, management, cluster)


def recorded_manager(context: Context, cluster: str | None) -> LocalManager:
    """Returns the manager of a cluster in the state directory. The copy of a self-managed cluster's records is brought up to date."""
    records = context.records(cluster)
    destination = handover.load(records.directory)
    if destination is None or not destination.inside:
        return LocalManager(context, records)
    from sealcluster.cli.managers.own_operator import OwnOperator  # noqa: PLC0415 - the client is slow to load

    return OwnOperator(context, records)


def uses_management_cluster(context: Context, management: ManagementOptions, cluster: str | None) -> bool:
    """Returns True if the user passed one of its options, or runs kubectl-seal for a cluster that the state directory does not lead to."""
    if management.given:
        return True
    root = context.common.root
    if cluster in cluster_names(root) and handover.is_inside(root / str(cluster)):
        return False
    local = [name for name in cluster_names(root) if handover.load(root / name) is None]
    return context.program.startswith("kubectl") and (cluster not in local if cluster else not local)


def refuse_other_cluster(manifests: Manifests, cluster: str | None) -> None:
    """Raises TerminalError if the user has named another cluster than the manifest describes."""
    if cluster not in (None, manifests.cluster.name):
        message = f"reading the arguments: cluster {cluster} and the manifest of {manifests.cluster.name} cannot be combined"
        raise invalid_spec(message, f"pass the manifest of {cluster}, or leave the name out")


def manager_and_request(
    context: Context,
    management: ManagementOptions,
    cluster: str | None,
    file: Path | Manifests | None,
    given: tuple[LoginOptions, RegistryOptions],
) -> tuple[Manager, Request | None]:
    """Returns the manager of the named cluster or of the one in the file, and the request that the file makes.

    A file may describe a new cluster for the command line, so only an option selects a management cluster for it.
    """
    if file is None:
        return manager_of(context, management, cluster), None
    manifests = file if isinstance(file, Manifests) else read_manifests(file)
    refuse_other_cluster(manifests, cluster)
    name, namespace = manifests.cluster.name, manifests.cluster.metadata.namespace
    request = Request(manifests.cluster, manifests.referenced, *given)
    if not management.given:
        may_be_operators = bool(namespace) or uses_management_cluster(context, management, name)
        if may_be_operators and name not in cluster_names(context.common.root):
            place = namespace or "NAMESPACE"
            print_message(f"note: {name} has no records here, so it counts as new; if an operator manages it, pass -n {place}")
        return recorded_manager(context, name), request
    if namespace and management.namespace not in (None, namespace):
        text = f"reading the arguments: -n is {management.namespace}, but the manifest has metadata.namespace: {namespace}"
        raise invalid_spec(text, "pass that namespace, or correct the manifest")
    options = ManagementOptions(management.kubeconfig, management.context, management.namespace or namespace)
    return manager_of(context, options, name), request
