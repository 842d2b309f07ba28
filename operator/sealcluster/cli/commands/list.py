"""`sealcluster list`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.cli.context import Context, emit, make_context, show
from sealcluster.cli.errors import print_message
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import CommonOptions, Format, ManagementOptions, OutputOptions
from sealcluster.cli.output.columns import table
from sealcluster.cli.state import cluster_lock, handover
from sealcluster.cli.state.records import Records, cluster_names

AllNamespaces = Annotated[
    bool,
    typer.Option("-A", "--all-namespaces", help="List all clusters, in every namespace."),
]


def list_(
    ctx: typer.Context,
    management: ManagementOptions,
    output: OutputOptions,
    common: CommonOptions,
    all_namespaces: AllNamespaces = False,
) -> None:
    """List the clusters of the state directory or of a management cluster, as last seen. Connects to no host."""
    list_clusters(make_context(ctx, common), management, output.format, all_namespaces=all_namespaces)


def list_clusters(context: Context, management: ManagementOptions, output: Format, *, all_namespaces: bool) -> None:
    """Prints one row for each cluster."""
    if managed_cluster.is_selected(context, management, None):
        _list_objects(context, management, output, all_namespaces=all_namespaces)
    else:
        _list_records(context, output)


def _list_objects(context: Context, management: ManagementOptions, output: Format, *, all_namespaces: bool) -> None:
    documents = [
        {
            "namespace": body["metadata"]["namespace"],
            "name": body["metadata"]["name"],
            "hosts": len(body["spec"]["hosts"]),
            "version": body.get("status", {}).get("version", ""),
            "lastSeen": body.get("status", {}).get("phase", ""),
        }
        for body in managed_cluster.objects(context, management, all_namespaces=all_namespaces)
    ]
    if output is Format.TEXT and not documents:
        print_message(f"there are no SealClusters in {'any' if all_namespaces else 'this'} namespace")
    elif output is Format.TEXT:
        rows = [[str(value) for value in document.values()] for document in documents]
        show(table(("NAMESPACE", "CLUSTER", "HOSTS", "VERSION", "LAST SEEN"), rows))
    else:
        emit({"clusters": documents}, output)


def _list_records(context: Context, output: Format) -> None:
    documents: list[dict[str, str | int | bool]] = []
    rows: list[list[str]] = []
    for name in cluster_names(context.common.root):
        records = Records(context.common.root, name)
        applied = records.applied_if_readable()
        state, _ = context.environment.run(records.management.load_state())
        hosts = len(applied.spec.hosts if applied else state.inventory if state else ())
        version, phase = state.version if state else "", records.status().phase or ""
        busy = bool(cluster_lock.holder(records.directory))
        note = "handed over" if handover.load(records.directory) else "being changed" if busy else ""
        if handover.is_inside(records.directory):
            note = "manages itself"
        documents.append({"name": name, "hosts": hosts, "version": version, "lastSeen": phase, "busy": busy})
        rows.append([name, str(hosts), version, phase, note])
    if output is Format.TEXT and not rows:
        print_message(f"there are no clusters in {context.common.root}")
    elif output is Format.TEXT:
        show(table(("CLUSTER", "HOSTS", "VERSION", "LAST SEEN", "NOTE"), rows))
    else:
        emit({"clusters": documents}, output)
