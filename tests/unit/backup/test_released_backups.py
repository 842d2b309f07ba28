"""A signed backup that an earlier release wrote opens whole, and passes with the public key that its user has kept."""

import asyncio
import io
import subprocess
import sys
import tarfile
from dataclasses import replace
from pathlib import Path

import pytest

from backup_files import SNAPSHOT, database, records
from sealab.archives import extract
from sealcluster.backup.archive import open_backup
from sealcluster.backup.copies import AllBackups, own_identities
from sealcluster.backup.signatures import read_public_keys, require_signature
from sealcluster.backup.user_keys import read_key_file
from sealcluster.core.errors import TerminalError
from sealcluster.core.state import StateRecord
from sealcluster.pki.backup_signature import public_key
from sim.simulate import cluster

ROOT = Path(__file__).parents[3]
BACKUP = Path(__file__).parents[2] / "golden/formats/d2ce2c08/signed-backup.age"
STORED_AS = "1800000000-48213-v1.34.4.age"


def test_it_opens_and_its_signature_holds(tmp_path):
    opened = open_backup(BACKUP, read_key_file(BACKUP.with_suffix(".key")).identities, tmp_path / "etcd.db")
    assert (tmp_path / "etcd.db").read_bytes() == b"a snapshot of etcd\n"
    assert (opened.manifest.revision, opened.manifest.version, opened.manifest.cluster_id) == (48213, "v1.34.4", "cluster-1")
    assert (opened.records.kubeconfig, opened.records.pki.encryption) == ("kubeconfig", "kind: EncryptionConfiguration")
    assert public_key(opened.records.pki) == BACKUP.with_suffix(".pub").read_text().strip()
    keys = read_public_keys(BACKUP.with_suffix(".pub"))
    require_signature(opened, keys, BACKUP.name, STORED_AS)
    with pytest.raises(TerminalError, match="somebody has renamed it"):
        require_signature(opened, keys, BACKUP.name, "1900000000-48213-v1.34.4.age")


READER = """
import sys
from pathlib import Path
from sealcluster.api import parse
from sealcluster.backup import archive, signatures
folder = Path(sys.argv[1])
assert archive.__file__.startswith(sys.argv[1])
opened = archive.open_backup(folder / "copy.age", archive.read_identities(folder / "key"))
signatures.require_signature(opened, signatures.read_public_keys(folder / "signer"), "the copy", sys.argv[2])
parse(dict(opened.records.cluster))
print(opened.records.state.dumps())
"""


async def test_the_last_release_opens_a_copy_and_keeps_the_new_fields_of_its_state(needs_binaries, tmp_path):
    source = await asyncio.to_thread(
        subprocess.run, ["git", "-C", ROOT, "archive", "4d136e63", "operator"], capture_output=True, check=True
    )
    with tarfile.open(fileobj=io.BytesIO(source.stdout)) as tar:
        extract(tar, tmp_path)
    state = StateRecord("cluster-1", refused_backups=("w1/file",))
    found = replace(records(), cluster={**records().cluster, "spec": cluster("m1", "w1").dump()}, state=state)
    async with AllBackups(trusted=False).sealed(found, SNAPSHOT, database(b"etcd")) as blocks:
        (tmp_path / "copy.age").write_bytes(b"".join([block async for block in blocks]))
    (tmp_path / "key").write_text(str(own_identities(found.pki)[0]))
    (tmp_path / "signer").write_text(public_key(found.pki))

    command, environment = [sys.executable, "-c", READER, tmp_path, STORED_AS], {"PYTHONPATH": str(tmp_path / "operator")}
    read = await asyncio.to_thread(subprocess.run, command, env=environment, capture_output=True, text=True, check=False)
    assert read.returncode == 0, read.stderr
    assert StateRecord.loads(read.stdout) == state
