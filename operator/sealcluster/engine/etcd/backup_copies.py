"""Moves copies of backups to the workers and the state directory, and back. Only the executor calls this."""

from __future__ import annotations

import logging
from dataclasses import replace
from functools import partial
from pathlib import Path

from sealcluster.api import SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.core.errors import SealError, TransientError
from sealcluster.core.etcd.backup_content import BadBackup, object_name
from sealcluster.core.facts import Backup, Snapshot
from sealcluster.core.ports import BackupFolder, HostPort, Opened, Records
from sealcluster.core.state import StateRecord
from sealcluster.engine.observer import Observer
from sealcluster.engine.records.state_store import StateStore
from sealcluster.pki.backup_key import backup_keys
from sealcluster.rules.etcd.backup_copies import DIRECTORY, Copy, usable_copies
from sealcluster.rules.etcd.backup_places import size_mib
from sealcluster.rules.keys.encryption import own_key_file
from sealcluster.rules.records.generations import keys_digest

log = logging.getLogger("sealcluster.engine")

KEPT_REFUSALS = 64
"""Refused copies that the state record remembers. That is more than the workers and the state directory can show at a time."""


def folder_of(observer: Observer) -> BackupFolder:
    """Return the folder in the state directory. No action for it is planned without one."""
    folder = observer.ports.management.backup_folder
    assert folder is not None
    return folder


async def with_own_keys(records: Records, spec: SealClusterSpec, source: HostPort) -> Records:
    """Return the records with the user's own encryption keys from the snapshot's host. Without that file, a snapshot is still worth saving."""
    path = own_key_file(spec, records.state)
    if not path:
        return records
    return replace(records, own_keys=(await source.read_files([path], records.state.cluster_id)).get(path, ""))


async def save(observer: Observer, place: str, source: str, snapshot: Snapshot, records: Records, reserve_mib: int) -> None:
    """Stream the snapshot from its host through the encryption to this place."""
    backup = Backup(object_name(snapshot, records.series), snapshot.time, snapshot.revision, snapshot.version, 0, 0.0)
    copy = Copy(place, replace(backup, key_id=backup_keys(records.pki)[0].id, keys=keys_digest(records.pki)))
    file, size = copy.backup.file, size_mib(snapshot)
    records = await with_own_keys(records, observer.in_force.spec, observer.port(source))
    async with (
        observer.port(source).read_snapshot(snapshot.number, observer.state.cluster_id) as database,
        observer.ports.backups.sealed(records, snapshot, database) as blocks,
    ):
        if place == DIRECTORY:
            await folder_of(observer).write(file, blocks, size + reserve_mib)
        else:
            await observer.port(place).write_backup(file, blocks, observer.fence, size_mib=size, reserve_mib=reserve_mib)
    if copy.path in observer.state.refused_backups:  # a good file has replaced it
        await observer.state_store.update(partial(_without_refusal, copy))


async def open_any(observer: Observer, state_store: StateStore, backup_id: str, database: Path | None) -> Opened:
    """Open the first copy with this ID that is whole and signed, and record those that are not.

    Hosts that leave come last: their copies are deleted with them, so it must be known whether another one serves.
    """
    causes, view = [], observer.view({})
    leaving = {host.name for host in view.leaving}
    for copy in sorted(usable_copies(view), key=lambda each: each.place in leaving):
        if copy.id != backup_id:
            continue
        try:
            return await _open(observer, copy, database)
        except BadBackup as error:
            causes.append(f"{copy.backup.file} {copy.at} is refused: {error}")
            log.warning("the backup %s", causes[-1], extra={"cluster": observer.in_force.name})
            if not state_store.read_only:
                await state_store.update(partial(_with_refusal, copy))
        except SealError as error:  # it may serve later
            causes.append(error.message)
    text = f"opening the backup {backup_id}: {'; '.join(causes) or 'no place that answers has a usable copy'}"
    remedy = "bring back a worker that has a copy; if all are lost, use another backup (docs/disaster-recovery.md)"
    raise TransientError(text, reason=Reason.BACKUP_FAILED, remedy=remedy)


async def _open(observer: Observer, copy: Copy, database: Path | None) -> Opened:
    """Open one copy. No part of its snapshot is left unless all of it was verified."""
    file, cluster_id = copy.backup.file, observer.state.cluster_id
    assert observer.pki is not None
    reading = folder_of(observer).read(file) if copy.place == DIRECTORY else observer.port(copy.place).read_backup(file, cluster_id)
    try:
        async with reading as blocks:
            opened = await observer.ports.backups.unseal(blocks, observer.pki, copy.backup.name, database)
        require_cluster(opened, cluster_id)
    except BaseException:
        if database is not None:
            database.unlink(missing_ok=True)  # noqa: ASYNC240 - it must also happen in a cancelled task
        raise
    return opened


def require_cluster(opened: Opened, cluster_id: str) -> None:
    """Raise BadBackup for a backup of another cluster. People may give two clusters the same keys."""
    if opened.manifest.cluster_id != cluster_id:
        raise BadBackup("it is of another cluster")


def _with_refusal(copy: Copy, state: StateRecord) -> StateRecord:
    return replace(state, refused_backups=(*_without_refusal(copy, state).refused_backups, copy.path)[-KEPT_REFUSALS:])


def _without_refusal(copy: Copy, state: StateRecord) -> StateRecord:
    return replace(state, refused_backups=tuple(path for path in state.refused_backups if path != copy.path))
