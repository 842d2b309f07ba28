"""`sealcluster rotate-encryption-key`."""

from __future__ import annotations

import typer

from sealcluster.api import ROTATE_ENCRYPTION_KEY_ANNOTATION
from sealcluster.cli.context import Context, make_context
from sealcluster.cli.errors import print_message
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import ClusterArgument, CommonOptions, ManagementOptions, WaitOptions
from sealcluster.cli.reconcile import converge_annotated
from sealcluster.phases.replace_encryption_key import ReplaceEncryptionKey
from sealcluster.status.conditions import moment, timestamp


def rotate_encryption_key(
    ctx: typer.Context, wait: WaitOptions, management: ManagementOptions, common: CommonOptions, cluster: ClusterArgument = None
) -> None:
    """Encrypt the cluster's Secrets in etcd with a new key. API servers still read with the former ones, so that old snapshots stay useful."""
    context = make_context(ctx, common)
    if managed_cluster.is_selected(context, management, cluster):
        unfinished = managed_cluster.unfinished_request(
            context, management, cluster, ROTATE_ENCRYPTION_KEY_ANNOTATION, ReplaceEncryptionKey.name
        )
        where = managed_cluster.annotate(context, management, cluster, _annotations(context, unfinished), wait.lost_hosts)
        print_message(f"asked the operator to rotate the encryption key of {where}; it takes about five minutes")
        return
    records = context.records(cluster)
    records.require_applied()
    state, _ = context.environment.run(records.management.load_state())
    unfinished = state.encryption.request if state is not None and state.encryption.key else ""
    converge_annotated(context, "rotate-encryption-key", records, _annotations(context, unfinished), wait)


def _annotations(context: Context, unfinished: str) -> dict[str, str]:
    """An unfinished rotation is continued. Otherwise, a new one begins."""
    return {ROTATE_ENCRYPTION_KEY_ANNOTATION: unfinished or timestamp(moment(context.environment.now()))}
