"""Decide which snapshot becomes the next backup, and which backups are no longer needed.

Backups are ordered by their content, not by the time of their upload.
"""

from dataclasses import dataclass, replace

from sealcluster.api import API_VERSION, KIND, duration
from sealcluster.core.etcd.retention import surplus
from sealcluster.core.facts import Backup, Snapshot
from sealcluster.core.host_view import HostView
from sealcluster.core.ports import Records
from sealcluster.core.view import ClusterView
from sealcluster.rules.etcd.damage import damage_of
from sealcluster.rules.etcd.snapshots import (
    IN_SERVICE,
    KEYS_JOB,
    has_failed_snapshot,
    has_former_snapshots,
    has_healthy_member,
    keys_awaiting_backup,
    ready_waits_for,
    reason_for_snapshot,
)
from sealcluster.rules.records.generations import keys_digest
from sealcluster.rules.records.running_spec import spec_of_snapshot


@dataclass(frozen=True, slots=True)
class NextBackup:
    """A snapshot that must be uploaded to the backup store."""

    host: str
    snapshot: Snapshot
    series: int
    why: str


def next_backup(view: ClusterView) -> NextBackup | None:
    """Return the snapshot to upload, or None if the store has everything or a snapshot is about to be taken.

    Older data never displaces newer.
    """
    assert view.backups is not None
    keys = keys_awaiting_backup(view)
    host = source_host(view, keys)
    return None if host is None else backup_after(view, host, view.backups.found, keys)


def backup_after(view: ClusterView, host: HostView, found: tuple[Backup, ...], keys: str | None) -> NextBackup | None:
    """Return what a store with these backups must get from the host. `keys` is the digest of the cluster's keys if the store lacks them."""
    snapshot = _snapshots(host)[0]
    why = "the cluster's keys have changed" if keys else "the store does not have the newest snapshot"
    if not found:
        return NextBackup(host.name, snapshot, 0, why)
    newest = found[0]
    on_host = (snapshot.revision, round(snapshot.time))
    in_store = (newest.revision, newest.time)
    if on_host > in_store:
        return NextBackup(host.name, snapshot, newest.series, why)

    # The snapshot is not newer by its content, so only a new series can make it the newest backup.
    in_new_series = NextBackup(host.name, snapshot, newest.series + 1, why)
    if _was_restored_by_hand(view, host, newest):
        return in_new_series
    if keys is None:
        return None
    fits_new_keys = on_host == in_store or host.done(KEYS_JOB, keys)
    return in_new_series if fits_new_keys else None


def _snapshots(host: HostView) -> tuple[Snapshot, ...]:
    """Return the host's snapshots, the newest first."""
    return host.facts.snapshots if host.facts is not None else ()


def _takes_snapshots(view: ClusterView, host: HostView) -> bool:
    """Return whether the host's etcd member is healthy and its last attempt at a snapshot has not failed."""
    return has_healthy_member(host) and not has_failed_snapshot(view, host)


def source_host(view: ClusterView, keys: str | None) -> HostView | None:
    """Return the control-plane host whose newest snapshot is uploaded, or None if a snapshot must be taken first.

    All hosts have snapshots of the same data, so one is enough. `keys` is the digest of changed keys that no backup has yet.
    """
    hosts = _sound_hosts(view)
    if any(ready_waits_for(view, host) for host in hosts):  # the first snapshots are one round, whichever ends first
        return None
    with_snapshots = [host for host in hosts if _snapshots(host) and not has_former_snapshots(host)]
    if keys is not None:
        # Only a snapshot from after the change is sure to be readable with the new keys.
        for host in with_snapshots:
            if host.done(KEYS_JOB, keys):
                return host
        if any(_takes_snapshots(view, host) and IN_SERVICE.allows(host) for host in hosts):
            return None
    for host in with_snapshots:
        if _takes_snapshots(view, host) and IN_SERVICE.allows(host):
            return None if reason_for_snapshot(view, host) else host
    return max(with_snapshots, key=lambda host: _snapshots(host)[0].revision, default=None)


def newest_source(view: ClusterView) -> HostView | None:
    """Return the control-plane host whose snapshot has the newest data, whether or not another one is due. None if no host has one."""
    hosts = (host for host in _sound_hosts(view) if _snapshots(host) and not has_former_snapshots(host))
    return max(hosts, key=lambda host: (_snapshots(host)[0].revision, _snapshots(host)[0].time - view.clock_of(host)), default=None)


def _sound_hosts(view: ClusterView) -> list[HostView]:
    """Return the control-plane hosts that answer and stay, and whose data are not in doubt."""
    hosts = [host for host in view.joined_control_plane if host.facts is not None and not host.leaving]
    return [host for host in hosts if not damage_of(view, host) and not host.treatment.member and host.lost_data is None]


def _was_restored_by_hand(view: ClusterView, host: HostView, newest: Backup) -> bool:
    """Return whether the host's snapshot, whose revision is not above the newest backup's, was taken after it.

    Somebody has then restored etcd by hand. The clocks of the hosts and that of the store must agree on the order,
    because either may be wrong. If the member is ahead of the backup by now, the snapshot is from a time without its disk.
    """
    etcd = host.facts.etcd if host.facts is not None else None
    if etcd is None or etcd.data is None or etcd.data.revision > newest.revision:
        return False
    snapshot = _snapshots(host)[0]
    age = view.clock_of(host) - snapshot.time
    later_by_hosts = round(snapshot.time) > newest.time
    later_by_store = age < view.now - newest.stored
    return _takes_snapshots(view, host) and later_by_hosts and later_by_store


def outdated_backups(view: ClusterView) -> tuple[Backup, ...]:
    """Return the backups to delete, because retention lets them go or they are older than `maxAge`.

    Ages count from the newest backup, which always stays. So nothing is deleted when backups have stopped. Locked ones wait.
    """
    settings = view.spec.etcd.backup
    if settings is None or view.backups is None or not view.backups.found:
        return ()
    if view.without_data:  # an earlier release may have stored the newest ones from that member
        return ()
    newest = view.backups.found[0]
    max_age = duration(settings.max_age).total_seconds() if settings.max_age else float("inf")
    too_many = set(surplus(view.backups.found, settings.keep))
    outdated = []
    for backup in view.backups.found:
        # It must be too old by the clock of the store and by that of its host, so one wrong clock deletes nothing.
        age = min(newest.stored - backup.stored, newest.time - backup.time)
        if backup in too_many or age > max_age:
            outdated.append(backup)
    spared = last_before_steps_back(view.backups.found, view.state.steps_back)
    return tuple(backup for backup in outdated if backup not in spared and backup.name not in view.backups.locked)


def last_before_steps_back(backups: tuple[Backup, ...], times: tuple[float, ...]) -> list[Backup]:
    """Return the last backup from before each of these times. No later one has the writes that were discarded then.

    The clock of the store and that of the host each choose one, because either may be wrong.
    """
    spared = []
    for time in times:
        spared += [backup for backup in backups if backup.stored <= time][:1]
        spared += [backup for backup in backups if backup.time <= time][:1]
    return spared


def records_of_backup(view: ClusterView, version: str, series: int = 0) -> Records:
    """Return the records that go into a backup whose snapshot has this version.

    Its SealCluster has the spec that fits the snapshot. The state record has the accepted spec.
    """
    assert view.pki is not None
    left_out = ("sealcluster.io/", "kubectl.kubernetes.io/")
    annotations = {key: value for key, value in view.annotations.items() if not key.startswith(left_out)}
    metadata = {"name": view.name, "labels": dict(view.labels), "annotations": annotations}
    spec = spec_of_snapshot(view, version)
    cluster = {"apiVersion": API_VERSION, "kind": KIND, "metadata": metadata, "spec": spec}
    state = replace(view.state, backed_up_keys=keys_digest(view.pki))
    return Records(cluster, state, view.pki, view.kubeconfig or "", series)
