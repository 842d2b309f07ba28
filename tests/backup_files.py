"""Makes backup files as the product does, from the records of a cluster and any bytes as the snapshot of etcd."""

import asyncio
import hashlib
from collections.abc import AsyncIterator, Mapping
from pathlib import Path
from typing import Any

import pyrage

from sealcluster.backup import archive
from sealcluster.backup.user_keys import UserKey
from sealcluster.core.etcd import backup_content
from sealcluster.core.facts import Snapshot
from sealcluster.core.ports import PKI, Database, Records
from sealcluster.core.state import StateRecord
from sealcluster.pki.backup_signature import public_key, sign

SNAPSHOT = Snapshot(1, 1_800_000_000.0, 48213, 1 << 20, "v1.34.4")
PAIR = ("certificate", "key")
KEY = pyrage.x25519.Identity.generate()


def records(name: str = "demo", cluster_id: str = "cluster-1", **more: Any) -> Records:
    """Records of a cluster without hosts."""
    cluster = {"apiVersion": "sealcluster.io/v1alpha1", "kind": "SealCluster", "metadata": {"name": name}, "spec": {}}
    return Records(cluster, StateRecord(cluster_id), PKI(PAIR, PAIR, PAIR, PAIR, "password", **more), "kubeconfig")


def database(content: bytes, *, sha256: str = "") -> Database:
    """A snapshot that arrives in blocks."""

    async def blocks() -> AsyncIterator[bytes]:
        for at in range(0, len(content), 100_000):
            await asyncio.sleep(0)
            yield content[at : at + 100_000]

    return Database(len(content), sha256 or hashlib.sha256(content).hexdigest(), blocks())


async def encrypted(members: Mapping[str, bytes], content: Database, key: pyrage.x25519.Identity = KEY) -> bytes:
    """The backup with these members."""
    return b"".join([block async for block in archive.encrypted(members, content, SNAPSHOT.time, [key.to_public()])])


def write_backup(
    path: Path, found: Records, content: bytes = b"etcd" * 100_000, key: pyrage.x25519.Identity = KEY, *, signed: bool = True
) -> Path:
    """A whole backup, and beside it `<path>.key` with its private key and its signer."""

    async def work() -> bytes:
        members = backup_content.members(found, SNAPSHOT, backup_content.contents(content), sign if signed else None)
        return await encrypted(members, database(content), key)

    path.write_bytes(asyncio.run(work()))
    path.with_suffix(".key").write_text(UserKey(str(key.to_public()), str(key)).identity_file(public_key(found.pki)))
    return path
