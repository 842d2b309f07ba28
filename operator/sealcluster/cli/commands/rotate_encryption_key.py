"""`sealcluster rotate-encryption-key`."""

from __future__ import annotations

from sealcluster.api import ROTATE_ENCRYPTION_KEY_ANNOTATION
from sealcluster.cli.context import Context
from sealcluster.cli.managers.base import Wish
from sealcluster.cli.managers.choice import manager_of
from sealcluster.cli.options import ClusterArgument, ManagementOptions, WaitOptions


def rotate_encryption_key(wait: WaitOptions, management: ManagementOptions, context: Context, cluster: ClusterArgument = None) -> None:
    """Encrypt the cluster's Secrets in etcd with a new key. API servers still read with the former ones, so that old snapshots stay useful."""
    manager = manager_of(context, management, cluster)
    manager.cluster()
    # An unfinished rotation is continued. Otherwise, a new one begins.
    value = manager.unfinished(ROTATE_ENCRYPTION_KEY_ANNOTATION) or context.timestamp()
    phrase = "rotate the encryption key of {}; it takes about five minutes"
    manager.request(Wish("rotate-encryption-key", {ROTATE_ENCRYPTION_KEY_ANNOTATION: value}, phrase), wait)
