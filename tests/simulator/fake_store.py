"""`Backups` in memory: one S3 server with its faults, and what was stored there."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Sequence

from sealcluster.api.conditions import Reason
from sealcluster.core import backup_content
from sealcluster.core.errors import TransientError
from sealcluster.core.facts import Backup, Snapshot
from sealcluster.core.ports import BackupTarget, Database, Records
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
        assert found == backup_content.Contents(database.size, database.sha256), "the snapshot was damaged on the way"
        files = backup_content.members(records, snapshot, found, sign)
        name = backup_content.object_name(snapshot, records.series)
        backup = backup_content.backup_of(name, len(content), true_time())
        assert backup is not None
        self.objects.setdefault(target.url, {})[name] = (backup, files)

    async def delete(self, target: BackupTarget, names: Sequence[str]) -> None:
        """Delete these."""
        await self._call(f"deleting backups in {target.url}")
        for name in names:
            self.objects.get(target.url, {}).pop(name, None)


def content_of(snapshot: Snapshot) -> bytes:
    """The bytes of a model snapshot."""
    return hashlib.sha256(f"{snapshot.number}/{snapshot.revision}".encode()).digest() * 32
