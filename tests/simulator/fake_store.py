"""`Backups` in memory: one S3 server with its faults, and what was stored there. Copies are really encrypted, but without threads."""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import io
import tarfile
from collections.abc import AsyncIterator, Mapping, Sequence
from pathlib import Path

import pyrage

from sealcluster.api.conditions import Reason
from sealcluster.backup import archive, copies, host_copies
from sealcluster.core.errors import TransientError
from sealcluster.core.etcd import backup_content
from sealcluster.core.facts import Backup, Snapshot
from sealcluster.core.ports import PKI, BackupTarget, Contents, Database, Opened, Records
from sealcluster.pki.backup_signature import sign
from simulator.clock import true_time

TIMEOUT = 20.0
"""Seconds after which the real adapter gives up."""


class FakeStore:
    """Backups by the URL of their folder, then by name. Faults: `full`, `unreachable`, and `slow` (seconds of each upload)."""

    def __init__(self) -> None:
        self.objects: dict[str, dict[str, tuple[Backup, dict[str, bytes]]]] = {}
        self.full = False
        self.unreachable = False
        self.slow = 0.1
        self.uploads = 0
        """Uploads that were begun."""
        self.deletions = 0
        self.lock = float("-inf")
        """Seconds after its upload in which the store refuses to delete a backup."""

    async def _call(self, doing: str) -> None:
        if self.unreachable:
            await asyncio.sleep(TIMEOUT)
            raise TransientError(f"{doing}: the server does not answer", reason=Reason.BACKUP_FAILED)
        await asyncio.sleep(0.05)

    async def list(self, target: BackupTarget) -> tuple[Backup, ...]:
        """The newest first."""
        await self._call(f"listing {target.url}")
        found = [backup for backup, _ in self.objects.get(target.url, {}).values()]
        return backup_content.newest_first(found)

    async def save(self, target: BackupTarget, records: Records, snapshot: Snapshot, database: Database) -> None:
        """Store everything at the end, or nothing."""
        self.uploads += 1
        assert target.recipients, "a backup that nobody can read"
        content = b"".join([block async for block in database.blocks])
        await self._call(f"storing a backup in {target.url}")
        await asyncio.sleep(self.slow)
        if self.full:
            raise TransientError(f"storing a backup in {target.url}: 507 Insufficient Storage", reason=Reason.BACKUP_FAILED)
        found = backup_content.contents(content)
        assert found == Contents(database.size, database.sha256), "the snapshot was damaged on the way"
        files = backup_content.members(records, snapshot, found, sign)
        name = backup_content.object_name(snapshot, records.series)
        backup = backup_content.backup_of(name, len(content), true_time())
        assert backup is not None
        self.objects.setdefault(target.url, {})[name] = (backup, files)

    async def delete(self, target: BackupTarget, names: Sequence[str]) -> frozenset[str]:
        """Delete these, and return those that are locked."""
        self.deletions += 1
        await self._call(f"deleting backups in {target.url}")
        folder = self.objects.get(target.url, {})
        locked = frozenset(name for name in names if name in folder and true_time() - folder[name][0].stored < self.lock)
        for name in set(names) - locked:
            folder.pop(name, None)
        return locked

    @contextlib.asynccontextmanager
    async def sealed(self, records: Records, snapshot: Snapshot, database: Database) -> AsyncIterator[AsyncIterator[bytes]]:
        """Sign and encrypt a copy."""

        async def blocks() -> AsyncIterator[bytes]:
            content = b"".join([block async for block in database.blocks])
            members = {**copies.members_of_copy(records, snapshot, database), backup_content.SNAPSHOT: content}
            yield packed(members, copies.own_identities(records.pki)[0].to_public())

        yield blocks()

    async def unseal(self, blocks: AsyncIterator[bytes], pki: PKI, name: str, database: Path | None) -> Opened:
        """Decrypt and verify a copy."""
        content = b"".join([block async for block in blocks])
        if content.startswith(host_copies.MARK):
            return copies.open_copy(iter([content]), pki, name, database)
        try:
            opened = archive.read_tar(io.BytesIO(pyrage.decrypt(content, copies.own_identities(pki))), database)
        except (pyrage.DecryptError, OSError, tarfile.TarError, ValueError) as error:
            raise backup_content.BadBackup("it is damaged or truncated") from error
        return copies.verified(opened, pki, name)


class FakeFolder:
    """`BackupFolder` in memory. Fault: `full`."""

    def __init__(self) -> None:
        self.files: dict[str, tuple[bytes, float]] = {}
        """Content and time of storage, by name."""
        self.full = False

    async def list(self) -> tuple[Backup, ...]:
        return copies_in(self.files)

    async def write(self, file: str, blocks: AsyncIterator[bytes], needed_mib: int) -> None:
        if self.full:
            raise TransientError(f"storing a backup in the state directory: {needed_mib} MiB are needed", reason=Reason.BACKUP_FAILED)
        self.files[file] = (b"".join([block async for block in blocks]), true_time())

    @contextlib.asynccontextmanager
    async def read(self, file: str) -> AsyncIterator[AsyncIterator[bytes]]:
        async def blocks() -> AsyncIterator[bytes]:
            if file not in self.files:
                raise TransientError(f"reading the backup {file}: No such file or directory", reason=Reason.BACKUP_FAILED)
            yield self.files[file][0]

        yield blocks()

    async def delete(self, files: Sequence[str]) -> None:
        for file in files:
            self.files.pop(file, None)


def packed(members: Mapping[str, bytes], recipient: pyrage.x25519.Recipient) -> bytes:
    """Return the encrypted tar file with these members."""
    return pyrage.encrypt(tar_with(members), [recipient])


def tar_with(members: Mapping[str, bytes]) -> bytes:
    """Return the tar file with these members."""
    plain = io.BytesIO()
    with tarfile.open(fileobj=plain, mode="w", format=tarfile.GNU_FORMAT) as tar:
        for name, data in members.items():
            info = tarfile.TarInfo(name)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
    return plain.getvalue()


def copies_in(files: Mapping[str, tuple[bytes, float]]) -> tuple[Backup, ...]:
    """Return the backups in these files. They have the size of a model snapshot, because age's header has a random length."""
    return backup_content.newest_first(filter(None, (backup_content.copy_of(name, 1 << 20, at) for name, (_, at) in files.items())))


def content_of(snapshot: Snapshot) -> bytes:
    """The bytes of a model snapshot."""
    return hashlib.sha256(f"{snapshot.number}/{snapshot.revision}".encode()).digest() * 32
