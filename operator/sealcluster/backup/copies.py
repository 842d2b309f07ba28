"""Encrypts backups for the cluster's own key, and verifies them when they come back from a worker or the state directory."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import aclosing, asynccontextmanager
from functools import cached_property
from itertools import chain
from pathlib import Path

import pyrage

from sealcluster.api.conditions import Reason
from sealcluster.backup import archive, host_copies
from sealcluster.backup.signatures import reason_to_distrust
from sealcluster.backup.store import S3Backups
from sealcluster.core.errors import TransientError
from sealcluster.core.etcd import backup_content
from sealcluster.core.etcd.backup_content import BadBackup
from sealcluster.core.facts import Snapshot
from sealcluster.core.ports import PKI, Contents, Database, Opened, Records
from sealcluster.pki.backup_key import BackupKey, backup_keys
from sealcluster.pki.backup_signature import parse_public_key, public_key, sign

AT_ONCE = 3
"""Copies that this process encrypts at the same time. Each one occupies a thread."""
_BECH32 = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"
_BECH32_GENERATOR = (0x3B6A57B2, 0x26508E6D, 0x1EA119FA, 0x3D4233DD, 0x2A1462B3)
_PREFIX = "age-secret-key-"


class AllBackups(S3Backups):
    """Implements `core.ports.Backups`: it adds the copies to the S3 stores."""

    @cached_property
    def _slots(self) -> asyncio.Semaphore:
        return asyncio.Semaphore(AT_ONCE)

    @asynccontextmanager
    async def sealed(self, records: Records, snapshot: Snapshot, database: Database) -> AsyncIterator[AsyncIterator[bytes]]:
        """Return a backup in blocks, signed and encrypted for the cluster's own key."""
        members, recipient = members_of_copy(records, snapshot, database), own_identities(records.pki)[0].to_public()
        async with self._slots, aclosing(archive.encrypted(members, database, snapshot.time, [recipient])) as blocks:
            yield blocks

    async def unseal(self, blocks: AsyncIterator[bytes], pki: PKI, name: str, database: Path | None) -> Opened:
        """Decrypt and verify a copy while it arrives."""
        return await archive.read_in_thread(blocks, lambda arriving: open_copy(arriving, pki, name, database))


def open_copy(blocks: Iterator[bytes], pki: PKI, name: str, database: Path | None) -> Opened:
    """Decrypt and verify a copy, whether a manager or a host's timer has made it. Raises BadBackup for its faults."""
    start = archive.beginning(blocks, len(host_copies.MARK))
    whole = chain([start], blocks)
    try:
        if start.startswith(host_copies.MARK):
            return host_copies.open_copy(whole, pki, name, database)
        return verified(archive.open_copy(whole, own_identities(pki), database), pki, name)
    except OSError as error:
        raise TransientError(f"writing {database}: {error.strerror}", reason=Reason.BACKUP_FAILED) from error


def members_of_copy(records: Records, snapshot: Snapshot, database: Database) -> dict[str, bytes]:
    """Return the members of a copy, without the snapshot. The same service-account key leads to its signature and its encryption."""
    signer = backup_keys(records.pki)[0].signer
    contents = Contents(database.size, database.sha256)
    return backup_content.members(records, snapshot, contents, lambda _pki, text: sign(signer, text))


def verified(backup: Opened, pki: PKI, name: str) -> Opened:
    """Return the backup if the cluster with this PKI has signed it under this name. Raises BadBackup otherwise."""
    signers = [parse_public_key(public_key(key.signer)) for key in backup_keys(pki)]
    if why := reason_to_distrust(backup, signers, name):
        raise BadBackup(why)
    return backup


def own_identities(pki: PKI) -> list[pyrage.x25519.Identity]:
    """Return the age keys that open the cluster's copies. New copies are encrypted for the first one."""
    return [pyrage.x25519.Identity.from_str(_as_text(key)) for key in backup_keys(pki)]


def _as_text(key: BackupKey) -> str:
    """Return the key in Bech32 (BIP 173), which is the only form that age reads."""
    bits = int.from_bytes(key.secret) << 4  # 256 bits are padded to 52 groups of five
    groups = [bits >> shift & 31 for shift in range(255, -1, -5)]
    prefix = [*(ord(letter) >> 5 for letter in _PREFIX), 0, *(ord(letter) & 31 for letter in _PREFIX)]
    checksum = 1
    for group in (*prefix, *groups, *bytes(6)):
        overflow = checksum >> 25
        checksum = (checksum & 0x1FFFFFF) << 5 ^ group
        for place, term in enumerate(_BECH32_GENERATOR):
            checksum ^= term * (overflow >> place & 1)
    groups += [(checksum ^ 1) >> shift & 31 for shift in range(25, -1, -5)]
    return f"{_PREFIX}1{''.join(_BECH32[group] for group in groups)}".upper()
