"""Backups have the keys of a user's own EncryptionConfiguration, and every kind of rebuild puts them on the new host."""

import shutil

import pytest
import yaml

from sealcluster.core.etcd.backup_content import OWN_KEYS
from sim.etcd.test_backups import STORE

from . import test_backup, test_rebuild
from .test_upgrade_standing import apply, manifest

pytestmark = pytest.mark.scenarios

PATH, KEYS = "/etc/keys/secrets.yaml", b"kind: EncryptionConfiguration # the user's own\n"
API_SERVER = {
    "extraArgs": [{"name": "encryption-provider-config", "value": "/keys/secrets.yaml"}],
    "extraVolumes": [{"name": "keys", "hostPath": "/etc/keys", "mountPath": "/keys"}],
}


@pytest.fixture
def machine(cli):
    """The control-plane host of a cluster with a worker, and with keys that only this host has."""
    first = cli.machines("a", "b")["a"]
    first.files.force(PATH, KEYS)
    assert cli.run(nodes="10.0.0.12").code == 0
    document = manifest(cli)
    document["spec"]["kubeadm"] = {"cluster": {"apiVersion": "kubeadm.k8s.io/v1beta4", "apiServer": API_SERVER}}
    done = apply(cli, document)
    assert done.code == 0, done.err
    return first


def test_the_rebuild_from_a_copy_brings_them_back(cli, machine):
    assert cli("snapshots", "--take").code == 0
    test_rebuild.reinstall(cli, machine)
    assert cli("retry").code == 3
    done = cli(*test_rebuild.printed_command(cli))
    assert (done.code, cli.environment.model.machine("a").files.read(PATH)) == (0, KEYS), done.err


def test_so_does_the_rebuild_from_a_file(cli, machine, tmp_path):
    written = cli("backup", str(tmp_path / "prod.age"))
    shutil.rmtree(cli.state)
    cli.environment.power_off(machine)
    new = cli.machines("new-a")["new-a"]
    assert cli("recover", *test_backup.printed_command(written), "--rebuild", "--yes").code == 0
    done = cli("retry", "default", "--password-file", str(cli.password))
    assert (done.code, new.files.read(PATH)) == (0, KEYS), done.err
    assert not any(KEYS in file.read_bytes() for file in cli.state.rglob("*") if file.is_file())


@pytest.mark.thorough
@pytest.mark.usefixtures("machine")
def test_the_backups_in_an_s3_store_have_them(cli):
    document = manifest(cli)
    document["spec"]["etcd"] = {"backup": STORE}
    login = {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key"}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s3"}, "stringData": login}
    assert cli("apply", "-f", "-", stdin=yaml.safe_dump_all([document, secret])).code == 0
    assert cli("snapshots", "--take").code == 0
    (folder,) = cli.environment.store.objects.values()
    assert {files[OWN_KEYS] for _, files in folder.values()} == {KEYS}


def test_an_edit_that_turns_the_encryption_off_is_refused_and_not_stored(cli):
    cli.machines("a")
    assert cli.run().code == 0
    document = manifest(cli)
    document["spec"]["kubeadm"] = {"cluster": {"apiServer": {"extraArgs": [{"name": "encryption-provider-config", "value": ""}]}}}
    done = apply(cli, document)
    assert (done.code, "needs that key to read the stored Secrets" in " ".join(done.err.split())) == (2, True), done.err
    assert "encryption-provider-config" not in yaml.safe_dump(manifest(cli)["spec"])
