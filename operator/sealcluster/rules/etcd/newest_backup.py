"""Tell people whether the newest backup in the S3 store would help, and how to use it. Only they have its key."""

import time

from sealcluster.core.facts import Backup, Snapshot
from sealcluster.core.view import ClusterView


def is_newer(backup: Backup, snapshot: Snapshot | None) -> bool:
    """Return True if the backup would lose less than the snapshot. After an earlier step back, it may have a lower revision."""
    return snapshot is None or backup.revision > snapshot.revision or backup.time > round(snapshot.time)


def from_s3(view: ClusterView, snapshot: Snapshot | None = None, first: str = "") -> str:
    """Return the way that uses the newest backup in the S3 store, or why that is none; empty if there is no such backup.

    `first` is what people must do before they reinstall the hosts.
    """
    if view.spec.etcd.backup is None:
        return ""
    if view.backups is None or view.backups.problem is not None:
        return "the S3 store has not answered, and may have a newer backup"
    if not view.backups.found:
        return ""
    backup = view.backups.found[0]
    if not is_newer(backup, snapshot):
        return f"the newest backup, of {utc(backup.time)}, has nothing newer"
    return (
        f"{first}reinstall the control-plane hosts and rebuild them from the newest backup (docs/disaster-recovery.md), "
        f"which discards all writes since {utc(backup.time)}: "
        f"sealcluster recover {view.backups.url}/{backup.name} --identity FILE --signed-by FILE --rebuild"
    )


def utc(seconds: float) -> str:
    """Return this time as remedies print it."""
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))
