"""A signed backup that an earlier release wrote opens whole, and passes with the public key that its user has kept."""

from pathlib import Path

import pytest

from sealcluster.backup.archive import open_backup, read_identities
from sealcluster.backup.signatures import read_public_keys, require_signature
from sealcluster.core.errors import TerminalError
from sealcluster.pki.backup_signature import public_key

BACKUP = Path(__file__).parents[2] / "golden/formats/d2ce2c08/signed-backup.age"
STORED_AS = "1800000000-48213-v1.34.4.age"


def test_it_opens_and_its_signature_holds(tmp_path):
    opened = open_backup(BACKUP, read_identities(BACKUP.with_suffix(".key")), tmp_path / "etcd.db")
    assert (tmp_path / "etcd.db").read_bytes() == b"a snapshot of etcd\n"
    assert (opened.manifest.revision, opened.manifest.version, opened.manifest.cluster_id) == (48213, "v1.34.4", "cluster-1")
    assert (opened.records.kubeconfig, opened.records.pki.encryption) == ("kubeconfig", "kind: EncryptionConfiguration")
    assert public_key(opened.records.pki) == BACKUP.with_suffix(".pub").read_text().strip()
    keys = read_public_keys(BACKUP.with_suffix(".pub"))
    require_signature(opened, keys, BACKUP.name, STORED_AS)
    with pytest.raises(TerminalError, match="somebody has renamed it"):
        require_signature(opened, keys, BACKUP.name, "1900000000-48213-v1.34.4.age")
