"""Tell people what a host has that no backup has, before a remedy lets them reinstall it."""

from collections.abc import Iterable

from sealcluster.core.facts import Backup
from sealcluster.core.host_view import HostView
from sealcluster.core.view import ClusterView
from sealcluster.rules.commands import backup_command, snapshots_command
from sealcluster.rules.etcd.backup_copies import keeps_copies, usable_copies
from sealcluster.rules.etcd.backup_places import holders
from sealcluster.rules.etcd.backups import newest_source
from sealcluster.rules.etcd.newest_backup import is_newer, utc
from sealcluster.rules.etcd.snapshots import has_healthy_member

JUST_SAVED = 600.0
"""Seconds for which a backup stands for an etcd that runs. That never stops changing, so the advice could never be followed otherwise."""


def saving_first(view: ClusterView, hosts: Iterable[HostView]) -> str:
    """Return the words that go before the advice to wipe these hosts. They are empty if the backups have all that is seen there."""
    # A rebuild that is under way has chosen its backup, and uses no other.
    backups = [] if view.rebuilding else [*(copy.backup for copy in usable_copies(view)), *(view.backups.found if view.backups else ())]
    found = [(host, what) for host in hosts if (what := _unsaved_on(view, host, backups))]
    if not found:
        return ""
    host, what = max(found, key=lambda each: (has_healthy_member(each[0]), _newest_revision(each[0])))
    return f"{host.name} has {what}, so first {_how_to_save(view, host)}, and only then "


def _newest_revision(host: HostView) -> int:
    return host.facts.snapshots[0].revision if host.facts is not None and host.facts.snapshots else 0


def _unsaved_on(view: ClusterView, host: HostView, backups: list[Backup]) -> str:
    """Return the newest data on this host if these backups lack them, else nothing."""
    if host.facts is None or not view.owns(host):
        return ""
    if has_healthy_member(host) and not view.rebuilding:
        is_saved = any(abs(view.clock_of(host) - backup.time) < JUST_SAVED for backup in backups)
        return "" if is_saved else "a running etcd with writes that no backup has"
    if not host.facts.snapshots:
        return ""
    snapshot = host.facts.snapshots[0]
    if any(backup.revision == snapshot.revision or is_newer(backup, snapshot) for backup in backups):
        return ""
    return f"a snapshot of {utc(snapshot.time)} that {'may be newer than the backup' if view.rebuilding else 'no backup has'}"


def _how_to_save(view: ClusterView, host: HostView) -> str:
    """Return the way that makes the host's data the newest backup if there is one, else into a file, else the copy by hand."""
    source = newest_source(view)
    is_source = has_healthy_member(host) or (source is not None and source.name == host.name)
    if not is_source or view.hold is not None or view.restoring or view.rebuilding:
        return "copy its /var/lib/sealcluster/snapshots to another machine"
    has_place = keeps_copies(view) and (view.own_backups is not None or bool(holders(view)))
    command = snapshots_command(view) if has_place or view.spec.etcd.backup is not None else backup_command(view)
    return f"save that with `{command}`"
