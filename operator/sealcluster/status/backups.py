"""Tell what would survive the loss of the control-plane hosts. Pure."""

from collections.abc import Iterator

from sealcluster.api.status import MAX_BACKUPS, MAX_VERSION, BackupCopyStatus
from sealcluster.core.view import ClusterView
from sealcluster.rules.commands import snapshots_command
from sealcluster.rules.etcd.backup_age import are_old
from sealcluster.rules.etcd.backup_copies import DIRECTORY, FIELD, Copy, keeps_copies, stored_copies, usable_copies
from sealcluster.rules.etcd.backup_places import can_hold, has_failed_copy, holders, host_of_directory, missing_copies
from sealcluster.rules.etcd.newest_backup import utc
from sealcluster.rules.etcd.snapshots import has_healthy_member, is_before_first_snapshot
from sealcluster.rules.names import BACKUPS
from sealcluster.status.conditions import moment, shorten, timestamp

NO_BACKUP = "no backup outside the control plane is known"
OLD_BACKUP = "the newest backup is old"
FRESH = 600.0
"""Seconds after a snapshot in which the command that took it may still be about to copy it."""


def surviving_copies(view: ClusterView) -> tuple[Copy, ...]:
    """Return the usable copies, the newest first. Those in a state directory on a control-plane host would be lost with it."""
    copies = usable_copies(view)
    own = host_of_directory(view) if view.own_backups else None
    return tuple(copy for copy in copies if copy.place != DIRECTORY) if own is not None and own.is_control_plane else copies


def backup_copies(view: ClusterView) -> tuple[BackupCopyStatus, ...] | None:
    """Return the newest of them for the status."""
    shown = tuple(
        BackupCopyStatus(
            name=copy.id,
            host=copy.place or None,
            time=timestamp(moment(copy.backup.time)),
            size=min(copy.backup.size, 1 << 62),
            version=shorten(copy.backup.version, MAX_VERSION),
        )
        for copy in surviving_copies(view)[:MAX_BACKUPS]
    )
    return shown or None


def newest_backup_stored(view: ClusterView) -> float | None:
    """Return when the newest backup was stored; 0 if there is none, and None if the cluster has no place for one.

    Only the S3 store counts if there is one, so that copies on workers never hide its failure.
    """
    if view.backups is not None:
        return next((backup.stored for backup in view.backups.found), 0.0)
    has_workers = any(not host.is_control_plane for host in view.desired_hosts)
    if view.spec.etcd.backup is not None or not (keeps_copies(view) and has_workers):
        return None
    return next((copy.backup.stored for copy in usable_copies(view)), 0.0)


def backup_warnings(view: ClusterView) -> Iterator[str]:
    """Yield a warning for each copy that was refused, and one if the cluster would be lost with its control-plane hosts, or its backups are or get old."""
    for place, backups in stored_copies(view).items() if view.state.refused_backups else ():
        for copy in (Copy(place, backup) for backup in backups):
            if copy.path in view.state.refused_backups:
                yield f"the backup {copy.backup.file} {copy.at} was refused as damaged or forged: check that machine"
    is_running = any(map(has_healthy_member, view.joined_control_plane)) and not view.deleting and view.pki is not None
    if not is_running:
        return
    if not _may_have_backup(view):
        if why := _why_none(view):
            yield f"{NO_BACKUP}: {why}"
    elif old := _old_backup(view):
        yield f"{OLD_BACKUP}: {old}"
    elif view.spec.etcd.backup is None and (why := _why_no_newer(view)):
        yield f"the backups outside the control plane are no longer renewed: {why}"
    elif host := _only_host_with_keys(view):
        yield (
            f"the keys that open the backups on workers would be lost with {host}: "
            "move the state directory to another machine and run the commands there, or set spec.etcd.backup"
        )


def _only_host_with_keys(view: ClusterView) -> str:
    """Return the name of the only control-plane host if the state directory is on it and no S3 store has the records; else empty."""
    if view.by_operator or view.spec.etcd.backup is not None or not keeps_copies(view):
        return ""
    own = host_of_directory(view)
    return own.name if own is not None and [host.name for host in view.joined_control_plane] == [own.name] else ""


def _old_backup(view: ClusterView) -> str:
    """Return the place and the time of the newest backup if it is old, and the remedy; empty while a command stores a newer one.

    Only the S3 store counts if it has backups, so that copies on workers never hide its failure.
    """
    if not view.by_operator and any(action.phase == BACKUPS for action in view.running.values()):
        return ""
    renew = f"store a new one, which also shows what keeps that from working: {snapshots_command(view)}"
    if view.spec.etcd.backup is not None and view.backups is not None and view.backups.found:
        found = view.backups.found
        return f"that in the S3 store is of {utc(found[0].time)}; {renew}" if are_old(view, found) else ""
    copies = surviving_copies(view)
    if not keeps_copies(view) or not are_old(view, (copy.backup for copy in copies)):
        return ""
    return f"that {copies[0].at} is of {utc(copies[0].backup.time)}; {_why_no_newer(view) or renew}"


def _why_no_newer(view: ClusterView) -> str:
    """Return why no later backup will follow those that exist, and the remedy; empty if one can."""
    if not keeps_copies(view):  # they are about to be deleted
        return ""
    is_short_of_room = any(can_hold(view, host) for host in view.desired_hosts) and not holders(view)
    return _why_no_worker(view) if is_short_of_room and view.hold is None else ""


def _may_have_backup(view: ClusterView) -> bool:
    """Return whether a copy survives, or the S3 store is not known to be empty. Its own failures are reported elsewhere."""
    if view.spec.etcd.backup is not None and (view.backups is None or view.backups.problem is None or view.backups.found):
        return True
    return bool(surviving_copies(view))


def _why_none(view: ClusterView) -> str:
    """Return the cause and the remedy; empty while the first copy is on its way."""
    if not keeps_copies(view):
        return f"set {FIELD} to true"
    if is_before_first_snapshot(view):
        return ""
    own = host_of_directory(view)
    has_directory = view.own_backups is not None and not (own is not None and own.is_control_plane)
    places = [*holders(view), *([DIRECTORY] if has_directory else [])]
    if not places:
        return _why_no_worker(view)
    if all(has_failed_copy(view, place) for place in places):
        return f"storing one has failed; try it again, which also shows why: {snapshots_command(view)}"
    ages = (view.clock_of(view.hosts[each.host]) - each.snapshot.time for each in missing_copies(view).values())
    is_coming = view.by_operator or all(age < FRESH for age in ages)
    return "" if is_coming else f"store one: {snapshots_command(view)}"


def _why_no_worker(view: ClusterView) -> str:
    """Return why no worker can keep a copy, and the remedy."""
    workers = [host for host in view.desired_hosts if not host.is_control_plane]
    if any(can_hold(view, host) for host in workers):
        return "no worker has room for one above the kubelet's eviction threshold; free disk space below /var/lib"
    if workers:
        return "no worker that could keep one is in service"
    if view.inside:
        return f"add a worker, set spec.etcd.backup, or regularly store one in the state directory: {snapshots_command(view)}"
    return "add a worker, or set spec.etcd.backup"
