"""Writes a backup, and the key that opens it, to the user's own files. No file is replaced, and none is left half written."""

from __future__ import annotations

import os
import tempfile
from collections.abc import AsyncIterator, Sequence
from contextlib import ExitStack, aclosing
from dataclasses import dataclass
from pathlib import Path

from sealcluster.api.conditions import Reason
from sealcluster.backup.archive import MOST_RECIPIENTS
from sealcluster.backup.user_keys import UserKey, is_public_key
from sealcluster.cli.context import Context
from sealcluster.cli.hosts.targets import target_resolver
from sealcluster.cli.inspect import observe_subject
from sealcluster.cli.managers.base import Subject
from sealcluster.cli.records_from_backup import snapshot_file
from sealcluster.core.errors import SealError, TerminalError, invalid_spec
from sealcluster.core.etcd import backup_content
from sealcluster.core.etcd.backup_content import BadBackup
from sealcluster.core.facts import Snapshot
from sealcluster.core.host_view import HostView
from sealcluster.core.ports import Contents, Database, Opened
from sealcluster.core.view import ClusterView
from sealcluster.engine.etcd.backup_copies import require_cluster, with_own_keys
from sealcluster.folders import sync_folder
from sealcluster.pki.backup_signature import public_key, sign
from sealcluster.rules.etcd.backup_copies import DIRECTORY, usable_copies
from sealcluster.rules.etcd.backups import newest_source, records_of_backup

CLOCK_SLACK = 2.0
"""Seconds by which a new snapshot may seem older than its command. A host tells its time in whole seconds, and the answer takes a while."""


@dataclass(frozen=True)
class Target:
    """Where a backup goes, and who can open it."""

    file: Path
    recipients: Sequence[str]
    new_key: UserKey | None = None
    """The key that is made for this backup alone, if the user has named none."""

    @classmethod
    def of(cls, file: str, recipients: Sequence[str]) -> Target:
        """Return the target for the command's arguments. Raises TerminalError for those with which the end of the work would fail."""
        if file in ("", "-") or "://" in file or file.endswith("/") or Path(file).is_dir():
            raise invalid_spec(f"reading FILE: {file!r} is not the name of a file", "pass a name such as backup.age")
        if len(recipients) > MOST_RECIPIENTS:
            raise invalid_spec(f"reading --recipient: `recover` opens no backup for more than {MOST_RECIPIENTS} keys", "pass fewer")
        if recipients:
            target = cls(Path(file), [_recipient(text) for text in recipients])
        else:
            key = UserKey.generate()
            target = cls(Path(file), [key.public], key)
        folder = target.file.parent
        if not folder.is_dir() or not os.access(folder, os.W_OK | os.X_OK):
            raise invalid_spec(f"writing {file}: {folder} is no directory that you can write to", "create it, or choose another one")
        for path in (target.file, target.key_file):
            if path is not None and os.path.lexists(path):
                raise _exists(path)
        return target

    @property
    def key_file(self) -> Path | None:
        """The file for the new key, or None if none is made."""
        return None if self.new_key is None else Path(f"{self.file}.key")


@dataclass(frozen=True)
class Written:
    """A backup that is on the disk."""

    snapshot: Snapshot
    signer: str
    """The public key that verifies it."""
    is_new: bool
    """True if its snapshot was taken during this command."""


def _recipient(text: str) -> str:
    if text.strip().startswith("age1pq1"):
        remedy = "make a classic key, and pass the public key that this prints: age-keygen -pq=false -o KEY-FILE"
        raise invalid_spec("reading --recipient: it is a post-quantum key, for which SealCluster cannot encrypt", remedy)
    if not is_public_key(text.strip()):  # the value is not quoted: it may be a private key
        remedy = "pass the key itself, as `age-keygen -y KEY-FILE` prints it, with one --recipient for each"
        raise invalid_spec("reading --recipient: it is not an age public key (age1…)", remedy)
    return text.strip()


def _exists(path: Path) -> TerminalError:
    return invalid_spec(f"writing {path}: it exists, and is never replaced", "choose another name, such as one with the date")


async def write(context: Context, subject: Subject, target: Target, began: float) -> Written:
    """Read the newest snapshot from its host, and write it with the records. `began` is when the command has asked for a new one."""
    state, _ = await subject.records.load_state()
    is_between_versions = state is not None and bool(state.upgrade_start)  # only then does the snapshot's spec depend on the images
    view = (await observe_subject(context, subject, images=is_between_versions)).view
    if view.adopted and newest_source(view) is None and usable_copies(view):  # no rebuild reads its copies
        return await _write_copy(context, subject, view, target)
    host = _source(view)
    assert host.spec is not None and host.facts is not None and view.pki is not None
    snapshot, signer = host.facts.snapshots[0], public_key(view.pki)
    records = records_of_backup(view, snapshot.version)
    resolve = await target_resolver(subject.cluster, subject.records)
    with context.spinner(f"writing {target.file}"):
        async with context.environment.connect(context.common.root, subject.settings) as connections:
            port = connections.ports(subject.records).hosts.host(await resolve(host.spec))
            records = await with_own_keys(records, view.spec, port)
            async with port.read_snapshot(snapshot.number, view.state.cluster_id) as database:
                members = backup_content.members(records, snapshot, Contents(database.size, database.sha256), sign)
                async with aclosing(context.environment.encrypt_backup(members, database, snapshot.time, target.recipients)) as blocks:
                    await _write_files(target, blocks, signer)
    age = view.clock_of(host) - snapshot.time
    return Written(snapshot, signer, is_new=age <= view.now - began + CLOCK_SLACK)


async def _write_copy(context: Context, subject: Subject, view: ClusterView, target: Target) -> Written:
    """Write the newest intact copy that a worker or the state directory has."""
    assert view.pki is not None
    pki = view.pki
    signer = public_key(pki)
    with context.spinner(f"writing {target.file}"), snapshot_file(context, rebuild=True) as path:
        assert path is not None
        opened = await _open_copy(context, subject, view, path)
        manifest, contents = opened.manifest, opened.manifest.files[backup_content.SNAPSHOT]
        snapshot = Snapshot(0, manifest.time, manifest.revision, contents.size, manifest.version)
        members = backup_content.members(opened.records, snapshot, contents, lambda _pki, text: sign(pki, text))
        database = Database(contents.size, contents.sha256, _blocks_of(path))
        async with aclosing(context.environment.encrypt_backup(members, database, snapshot.time, target.recipients)) as blocks:
            await _write_files(target, blocks, signer)
    return Written(snapshot, signer, is_new=False)


async def _open_copy(context: Context, subject: Subject, view: ClusterView, database: Path) -> Opened:
    """Verify the newest copy that can be read, and write its snapshot to `database`."""
    assert view.pki is not None
    resolve, causes = await target_resolver(subject.cluster, subject.records), []
    async with context.environment.connect(context.common.root, subject.settings) as connections:
        ports = connections.ports(subject.records)
        for copy in usable_copies(view):
            spec = view.hosts[copy.place].spec if copy.place != DIRECTORY else None
            if spec is not None:
                reading = ports.hosts.host(await resolve(spec)).read_backup(copy.backup.file, view.state.cluster_id)
            elif copy.place == DIRECTORY and ports.management.backup_folder is not None:
                reading = ports.management.backup_folder.read(copy.backup.file)
            else:
                continue
            try:
                async with reading as blocks:
                    opened = await ports.backups.unseal(blocks, view.pki, copy.backup.name, database)
                require_cluster(opened, view.state.cluster_id)
            except (BadBackup, SealError) as error:
                causes.append(f"{copy.backup.file} {copy.at}: {error}")
                database.unlink(missing_ok=True)  # noqa: ASYNC240 - a command has no other task that could wait
            else:
                return opened
    text = f"writing a backup of {view.name}: no copy can be opened: {'; '.join(causes)}"
    raise TerminalError(text, reason=Reason.BACKUP_FAILED, remedy="bring back a worker that has an intact one, and list it in spec.hosts")


async def _blocks_of(path: Path) -> AsyncIterator[bytes]:
    with path.open("rb") as file:
        while block := file.read(1 << 20):
            yield block


def _source(view: ClusterView) -> HostView:
    """Return the host with the newest snapshot. Raises TerminalError if there is none, or if the records would not fit it."""
    status = f"see what the cluster needs first: sealcluster status {view.name}"
    silent = [f"{host.name}: {host.error.message}" for host in view.control_plane if host.error is not None]
    host = newest_source(view)
    if not view.initialized or view.pki is None:
        why, remedy = "the cluster does not exist yet", status
    elif silent and len(silent) == len(view.control_plane):
        why = f"no control-plane host answers this workstation ({silent[0]})"
        remedy = "run the command on a machine that reaches one over SSH, or set spec.etcd.backup for backups in an S3 store"
    elif view.hold is not None:
        why, remedy = f"its records may be outdated, and wait for {view.hold.waiting_for}", status
    elif view.restoring:
        why, remedy = "etcd is being restored", status
    elif host is None:
        why, remedy = "no control-plane host that answers has a sound snapshot of etcd", status
    else:
        return host
    raise TerminalError(f"writing a backup of {view.name}: {why}", reason=Reason.BACKUP_FAILED, remedy=remedy)


async def _write_files(target: Target, blocks: AsyncIterator[bytes], signer: str) -> None:
    """Write the backup and its new key, with mode 0600. Either both get their names, or nothing is left."""
    with ExitStack() as undo:
        descriptor, name = tempfile.mkstemp(prefix=".sealcluster-backup-", dir=target.file.parent)
        undo.callback(Path(name).unlink, missing_ok=True)
        with os.fdopen(descriptor, "wb") as file:
            async for block in blocks:
                file.write(block)
            file.flush()
            os.fsync(descriptor)
        _publish(undo, Path(name), target, signer)
        undo.pop_all()


def _publish(undo: ExitStack, complete: Path, target: Target, signer: str) -> None:
    """Write the key, and then give the complete backup its name."""
    if target.new_key is not None and target.key_file is not None:
        _create(undo, target.key_file, target.new_key.identity_file(signer))
    _create(undo, target.file, "")  # a rename alone would replace a file, and the file system of a USB stick has no hard links
    complete.replace(target.file)
    sync_folder(target.file.parent)


def _create(undo: ExitStack, path: Path, text: str) -> None:
    """Create a file that must not exist, and let `undo` delete it."""
    try:
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    except FileExistsError:
        raise _exists(path) from None
    undo.callback(path.unlink)
    with os.fdopen(descriptor, "w", encoding="utf-8") as file:
        file.write(text)
        file.flush()
        os.fsync(descriptor)
