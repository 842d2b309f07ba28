"""The two kinds of backup that 0.5.0 has brought open whole: the copy that workers and the state directory keep, and the file of `sealcluster backup`."""

from pathlib import Path

from sealcluster.backup.archive import open_backup
from sealcluster.backup.copies import AllBackups
from sealcluster.backup.folder import LocalBackupFolder
from sealcluster.backup.signatures import read_public_keys, reason_to_distrust
from sealcluster.backup.user_keys import read_key_file
from sealcluster.cli.state.records import Records
from sealcluster.core.etcd.backup_content import contents

GOLDEN = Path(__file__).parents[2] / "golden"


async def test_a_released_copy_is_listed_and_opens_with_the_keys_of_its_cluster(tmp_path):
    records = Records(GOLDEN / "releases/1c82659a/cluster/state-directory", "default")
    folder, pki = LocalBackupFolder(records.directory / "backups"), await records.management.load_pki()
    (copy,) = await folder.list()
    async with folder.read(copy.file) as blocks:
        opened = await AllBackups(trusted=False).unseal(blocks, pki, copy.name, tmp_path / "etcd.db")
    assert (opened.records.pki, opened.manifest.revision) == (pki, 18000001954)
    assert contents((tmp_path / "etcd.db").read_bytes()).size > 0


def test_a_released_file_opens_with_its_key_file_which_also_names_the_signer():
    file, key = (GOLDEN / "formats/1c82659a" / name for name in ("backup.age", "backup.age.key"))
    opened = open_backup(file, read_key_file(key).identities)
    assert (opened.manifest.revision, opened.records.state.inventory.keys()) == (18000001361, {"default-m1", "default-w1"})
    assert not reason_to_distrust(opened, read_public_keys(key), "")
    assert read_key_file(key).signers == read_public_keys(key)
