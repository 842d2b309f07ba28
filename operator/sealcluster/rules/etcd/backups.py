"""Which snapshot becomes the next backup, and which backups are no longer needed. Their content orders them."""

from __future__ import annotations

from dataclasses import dataclass

from sealcluster.api import duration
from sealcluster.core.facts import Backup, Snapshot
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import action_key
from sealcluster.core.view import ClusterView
from sealcluster.rules.etcd.snapshots import KEYS_JOB, TAKE, healthy, unsaved_keys, why_due
from sealcluster.rules.names import ETCD_SNAPSHOTS


@dataclass(frozen=True, slots=True)
class NextBackup:
    """A snapshot that the store must get."""

    host: str
    snapshot: Snapshot
    series: int
    why: str


def next_backup(view: ClusterView) -> NextBackup | None:
    """None if the store has everything, or if a snapshot is about to be taken. Older data never displaces newer."""
    assert view.backups is not None
    host = _source(view)
    if host is None:
        return None
    snapshot, newest = _snapshots(host)[0], next(iter(view.backups.found), None)
    keys = unsaved_keys(view)
    why = "the cluster's keys have changed" if keys else "the store does not have the newest snapshot"
    if newest is None:
        return NextBackup(host.name, snapshot, 0, why)
    ours, stored = (snapshot.revision, round(snapshot.time)), (newest.revision, newest.time)
    if ours > stored:
        return NextBackup(host.name, snapshot, newest.series, why)
    if _rewound(view, host, newest) or (keys and (ours == stored or host.done(KEYS_JOB, keys))):
        return NextBackup(host.name, snapshot, newest.series + 1, why)
    return None


def _snapshots(host: HostView) -> tuple[Snapshot, ...]:
    return host.facts.snapshots if host.facts is not None else ()


def _works(view: ClusterView, host: HostView) -> bool:
    return healthy(host) and action_key(ETCD_SNAPSHOTS, host.name, TAKE) not in view.failures


def _source(view: ClusterView) -> HostView | None:
    """The control-plane host whose newest snapshot is stored. All have snapshots of the same data, so one is enough."""
    hosts = [host for host in view.joined_control_plane if host.facts is not None and not host.leaving]
    if keys := unsaved_keys(view):
        # Only a snapshot from after the change is sure to be readable with the new keys.
        after = [host for host in hosts if host.done(KEYS_JOB, keys) and _snapshots(host)]
        if after or any(_works(view, host) and not host.maintenance for host in hosts):
            return next(iter(after), None)
    hosts = [host for host in hosts if _snapshots(host)]
    working = next((host for host in hosts if _works(view, host) and not host.maintenance), None)
    if working is not None:
        return None if why_due(view, working) else working
    return max(hosts, key=lambda host: _snapshots(host)[0].revision, default=None)


def _rewound(view: ClusterView, host: HostView, newest: Backup) -> bool:
    """True if the running etcd has a lower revision than the newest backup: somebody has restored it by hand.

    The snapshot must be the later one by the clocks of the hosts and by that of the store. Either may be wrong.
    """
    snapshot = _snapshots(host)[0]
    age = view.clock_of(host) - snapshot.time
    return _works(view, host) and round(snapshot.time) > newest.time and age < view.now - newest.stored


def outdated_backups(view: ClusterView) -> tuple[Backup, ...]:
    """Backups to delete. Ages count from the newest one, which always stays: backups that have stopped delete nothing.

    A backup must be too old by the clock of its host and by that of the store, so one wrong clock deletes nothing.
    """
    settings, backups = view.spec.etcd.backup, view.backups
    if settings is None or backups is None or not backups.found:
        return ()
    newest = backups.found[0]
    limit = duration(settings.max_age).total_seconds() if settings.max_age else float("inf")
    return tuple(
        backup
        for number, backup in enumerate(backups.found)
        if number >= settings.keep or min(newest.stored - backup.stored, newest.time - backup.time) > limit
    )
