"""Tell people who are offered a snapshot whether a backup would lose less."""

import time

from sealcluster.core.facts import Snapshot
from sealcluster.core.view import ClusterView


def use_backup(view: ClusterView, snapshot: Snapshot | None) -> str:
    """Return the way that uses the newest backup, or why that is none; empty if the cluster has no backup."""
    if view.spec.etcd.backup is None:
        return ""
    if view.backups is None or view.backups.problem is not None:
        return "the S3 store has not answered, and may have a newer backup"
    if not view.backups.found:
        return ""
    backup = view.backups.found[0]
    # After an earlier step back, a newer backup may have a lower revision.
    is_newer = snapshot is None or backup.revision > snapshot.revision or backup.time > round(snapshot.time)
    if not is_newer:
        return f"the newest backup, of {utc(backup.time)}, has nothing newer"
    return (
        "reinstall the control-plane hosts and rebuild them from the newest backup (docs/disaster-recovery.md), "
        f"which discards all writes since {utc(backup.time)}: "
        f"sealcluster recover {view.backups.url}/{backup.name} --identity FILE --rebuild"
    )


def utc(seconds: float) -> str:
    """Return this time as remedies print it."""
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))
