"""sealcluster recover: the records of a cluster come back from a backup, and nothing changes on its hosts."""

import json
import os
import shutil
from dataclasses import replace

import pytest

from backup_files import KEY, records, write_backup
from sealcluster.cli.input.build_spec import CREDENTIALS
from sealcluster.cli.state.records import Records, to_manifest
from sealcluster.core.ports import Records as BackupRecords
from sealcluster.kube.client import KubeClient
from sealcluster.kube.resources import SECRETS
from sealcluster.pki.backup_signature import public_key
from sim.simulate import cluster
from simulator.fake_store import content_of

from .test_pivot import PIVOT, is_ready, objects, operate

pytestmark = pytest.mark.scenarios


def records_of(cli):
    """What a backup of the cluster holds."""
    stored = Records(cli.state, "default")
    run, management = cli.environment.run, stored.management
    state, pki, kubeconfig = run(management.load_state())[0], run(management.load_pki()), run(management.load_kubeconfig())
    return BackupRecords(to_manifest(stored.last_applied()), state, pki, kubeconfig)


@pytest.fixture
def backup(cli, tmp_path):
    """A cluster of two machines, and a backup of it."""
    cli.machines("a", "b")
    assert cli.run(nodes="10.0.0.12").code == 0
    found = records_of(cli)
    assert cli("plan", "--exit-code").code == 0  # raises no fencing number
    assert "nothing to do" in cli("retry").err  # the hosts have seen a higher one than the backup has
    return write_backup(tmp_path / "default.age", found)


def recover(cli, backup, *more):
    return cli("recover", str(backup), "--identity", str(backup.with_suffix(".key")), *more)


def test_after_the_state_directory_is_lost_the_cluster_is_managed_as_it_is(cli, backup):
    shutil.rmtree(cli.state)
    started = dict(cli.environment.model.ledger.starts)
    for source in (
        (str(backup), "--identity", str(backup.with_suffix(".key"))),
        ("--from-host=10.0.0.11", f"--password-file={cli.password}"),
    ):
        for name, warns in (((), False), (("--name", "default"), False), (("-c", "other"), True)):
            shown = cli("recover", *source, *name).err
            assert ("but these are the records of default" in shown, "pass --yes" in shown) == (warns, True), shown
    asked = recover(cli, backup)
    assert (asked.code, "changes of its spec and hosts since 2027-01-15T08:00:00Z are missing" in asked.err) == (2, True)
    assert not (cli.state / "default").exists()
    done = recover(cli, backup, "--yes")
    assert done.code == 0, done.err
    assert "a backup of default from 2027-01-15T08:00:00Z" in done.err
    assert "sealcluster retry default --key FILE" in done.err
    assert records_of(cli).state.from_backup  # so they are not trusted before the hosts have confirmed them
    assert cli("retry", "default", "--password-file", str(cli.password)).err.splitlines()[-2].endswith("(nothing to do)")
    new = {key[1] for key in cli.environment.model.ledger.starts if key not in started}
    assert new <= {"fence", "safeguards"}, new  # the timer knows its manager


@pytest.mark.sampled
def test_an_operator_takes_the_cluster_over_from_a_backup(cli, backup):
    shutil.rmtree(cli.state)
    started = dict(cli.environment.model.ledger.starts)
    done = recover(cli, backup, "--yes", "-n", "clusters")
    assert done.code == 0, done.err
    assert f"your own Secret {CREDENTIALS}" in done.err
    assert {"default-ca", "default-state", "default-kubeconfig"} <= objects(cli).keys()
    secret = {"metadata": {"name": CREDENTIALS}, "data": {"password": "c2VjcmV0"}}
    cli.environment.run(KubeClient(cli.environment.kube).create(SECRETS, secret, "clusters"))
    assert operate(cli, is_ready)["nodes"]["ready"] == 2
    new = {key[1] for key in cli.environment.model.ledger.starts if key not in started}
    assert new <= {"fence", "safeguards"}, new  # the timer gets its new manager


def test_a_lost_control_plane_is_built_again_from_the_backup(cli, tmp_path):
    machines = cli.machines("a", "b", "c", "d")
    assert cli.run(masters="10.0.0.11-10.0.0.13", nodes="10.0.0.14").code == 0
    assert cli("snapshots", "--take").code == 0
    model = cli.environment.model
    model.kube_of(json.loads((cli.state / "default/state.json").read_text())["cluster_id"]).nodes["default-w1"].labels["written"] = "later"
    backup = write_backup(tmp_path / "default.age", records_of(cli), content_of(machines["a"].snapshots[0]))
    shutil.rmtree(cli.state)
    refused = recover(cli, backup, "--rebuild", "--yes", "-n", "clusters")
    assert (refused.code, "only the command line can do that" in refused.err) == (2, True)
    assert recover(cli, backup, "--rebuild", "--yes").code == 0
    for name in "abc":
        cli.environment.power_off(machines[name])
    cli.machines("new-a", "new-b", "new-c")
    built = cli("retry", "default", "--password-file", str(cli.password))
    assert built.code == 0, built.err
    assert "4 nodes" in built.err
    assert not (cli.state / "default/rebuild").exists()


@pytest.mark.sampled
def test_a_control_plane_that_was_built_again_returns_to_its_operator(cli, tmp_path):
    machines = cli.machines("a")
    assert cli.run().code == 0
    assert cli("snapshots", "--take").code == 0
    backup = write_backup(tmp_path / "default.age", records_of(cli), content_of(machines["a"].snapshots[0]))
    for _ in range(5):
        assert cli("retry").code == 0  # each raises the fencing number, as each start of an operator does
    assert cli(*PIVOT).code == 0
    shutil.rmtree(cli.state)
    assert recover(cli, backup, "--rebuild", "--yes").code == 0
    cli.environment.power_off(machines["a"])
    cli.machines("new-a")
    assert cli("retry", "default", "--password-file", str(cli.password)).code == 0
    refused = cli(*PIVOT)
    assert (refused.code, "the records there are not these" in refused.err) == (2, True)
    del cli.environment.kube.store.objects["sealclusters", "clusters", "default"]
    assert cli(*PIVOT).code == 0
    assert operate(cli, is_ready)["nodes"]["ready"] == 1


def test_existing_records_are_never_replaced(cli, backup, tmp_path):
    refused = recover(cli, backup, "--yes")
    assert (refused.code, "still holds the records of this cluster" in refused.err) == (2, True)
    shutil.rmtree(cli.state)
    cli.machines("c", "d", "e")
    assert cli.run(masters="10.0.0.13").code == 0
    refused = recover(cli, backup, "--yes")
    assert (refused.code, "of another cluster" in refused.err) == (2, True)


def test_a_spec_that_would_be_refused_today_can_be_recovered(cli, tmp_path):
    cli.machines("a")
    assert cli.run().code == 0
    found = records_of(cli)
    found.cluster["spec"]["certificates"] = {"extraSANs": ["Api.example"]}
    backup = write_backup(tmp_path / "default.age", found)
    shutil.rmtree(cli.state)
    done = recover(cli, backup, "--yes")
    assert done.code == 0, done.err
    assert "Api.example" in (cli.state / "default/cluster.yaml").read_text()


def test_an_interrupted_recovery_goes_on(cli, backup):
    shutil.rmtree(cli.state)
    assert recover(cli, backup, "--yes").code == 0
    (cli.state / "default/cluster.yaml").unlink()
    assert recover(cli, backup, "--yes").code == 0
    assert (cli.state / "default/cluster.yaml").exists()


def test_a_damaged_backup_is_refused_with_its_reason(cli, backup):
    shutil.rmtree(cli.state)
    backup.write_bytes(backup.read_bytes()[:100_000])
    refused = recover(cli, backup, "--yes")
    assert (refused.code, "it is damaged or truncated" in refused.err) == (2, True)
    assert not (cli.state / "default").exists()


ENCRYPTION = "/etc/kubernetes/pki/encryption.yaml"
CA = "/etc/kubernetes/pki/ca.crt"


@pytest.mark.parametrize(
    ("change", "path"),
    [(["rotate-encryption-key"], ENCRYPTION), (["rotate-authorities", "--retire", "--yes"], CA)],
    ids=["encryption key", "certificate authorities"],
)
def test_keys_that_are_newer_than_the_backup_stay_on_the_hosts(cli, tmp_path, change, path):
    machine = cli.machines("a", "b")["a"]
    assert cli.run(nodes="10.0.0.12").code == 0
    old = write_backup(tmp_path / "default.age", records_of(cli))
    assert cli(*change).code == 0
    key, kept = machine.files.text(path), cli.state / "default/pki"
    newer = {file.name: file.read_bytes() for file in kept.iterdir()}
    shutil.rmtree(cli.state)
    assert recover(cli, old, "--yes").code == 0
    started = dict(cli.environment.model.ledger.starts)

    retry = ("retry", "default", "--password-file", str(cli.password))
    refused = cli(*retry)
    assert refused.code == 3
    assert f"the records come from a backup that is older than the keys on default-m1: {path}" in refused.err
    assert machine.files.text(path) == key
    assert {name[1] for name in cli.environment.model.ledger.starts if name not in started} <= {"fence"}

    for name, data in newer.items():  # as the remedy says
        (kept / name).write_bytes(data)
    done = cli(*retry)
    assert done.code == 0, done.err
    assert machine.files.text(path) == key
    assert not json.loads((cli.state / "default/state.json").read_text())["from_backup"]


@pytest.mark.sampled
def test_take_over_imports_the_keys_of_the_hosts(cli, tmp_path):
    machine = cli.machines("a")["a"]
    assert cli.run().code == 0
    old = write_backup(tmp_path / "default.age", records_of(cli))
    needless = cli("take-over", "--yes")
    assert (needless.code, "no host that answers has newer keys" in needless.err) == (2, True)
    assert cli("rotate-encryption-key").code == 0
    keys = machine.files.text(ENCRYPTION)
    shutil.rmtree(cli.state)
    assert recover(cli, old, "--yes").code == 0
    refused = cli("retry", "default", "--password-file", str(cli.password))
    assert (refused.code, "sealcluster take-over default" in refused.err) == (3, True)
    asked = cli("take-over")
    assert (asked.code, "other keys that encrypt Secrets" in asked.err, "pass --yes" in asked.err) == (2, True, True)
    done = cli("take-over", "--yes")
    assert done.code == 0, done.err
    assert (cli.state / "default/pki/encryption.yaml").read_text() == machine.files.text(ENCRYPTION) == keys


@pytest.mark.sampled
def test_a_copy_of_the_state_directory_deletes_nothing_until_it_takes_the_cluster_over(cli, tmp_path):
    machine = cli.machines("a")["a"]
    assert cli.run().code == 0
    shutil.copytree(cli.state, tmp_path / "copy")
    assert cli(*PIVOT).code == 0
    operate(cli, is_ready)
    shutil.rmtree(cli.state)
    shutil.copytree(tmp_path / "copy", cli.state)
    refused = cli("delete", "default", "--reset", "--yes")
    assert (refused.code, "another manager (pivot-to-clusters/default" in refused.err) == (3, True), refused.err
    assert machine.owner is not None
    assert (cli("take-over", "--yes").code, machine.owner) == (0, None)


def test_with_the_public_key_only_signed_backups_are_recovered(cli, backup, tmp_path):
    (tmp_path / "signer").write_text(cli("snapshots", "--signing-key").out)
    unsigned = write_backup(tmp_path / "unsigned.age", records_of(cli), signed=False)
    backup.with_suffix(".key").write_text(f"{KEY}\n")
    shutil.rmtree(cli.state)
    refused = recover(cli, unsigned, "--yes", "--signed-by", str(tmp_path / "signer"))
    assert (refused.code, "it is not signed" in refused.err, (cli.state / "default").exists()) == (2, True, False)
    warned = recover(cli, unsigned, "--yes", "--unverified")
    assert (warned.code, "origin of this backup is not verified" in warned.err) == (0, True)
    shutil.rmtree(cli.state)
    verified = recover(cli, backup, "--yes", "--signed-by", str(tmp_path / "signer"))
    assert (verified.code, "not verified" in verified.err) == (0, False)


OURS = replace(records(), cluster={**records().cluster, "spec": cluster("m1").dump()})
STRANGERS = replace(OURS, pki=replace(OURS.pki, sa=("public", "another key")))
TAKEN = "pass --yes"


@pytest.mark.cheap
@pytest.mark.parametrize(
    ("made_by", "in_key_file", "words", "says"),
    [
        pytest.param(OURS, OURS, "", [TAKEN], id="the signer of the key file"),
        pytest.param(STRANGERS, OURS, "", ["not signed with this key"], id="forged"),
        pytest.param(None, OURS, "", ["it is not signed", "--unverified"], id="without its signature"),
        pytest.param(None, None, "", ["early releases", "--unverified"], id="of an early release"),
        pytest.param(OURS, None, "", ["--signed-by is missing", "--signing-key", "--unverified"], id="no signer is known"),
        pytest.param(OURS, None, "--signed-by=OURS", [TAKEN], id="the signer of the option"),
        pytest.param(STRANGERS, STRANGERS, "--signed-by=OURS", ["not signed with this key"], id="the option replaces the key file's"),
        pytest.param(None, None, "--unverified", ["not verified", TAKEN], id="unsigned and accepted"),
        pytest.param(STRANGERS, OURS, "--unverified", ["not verified", TAKEN], id="another signer is accepted"),
        pytest.param(OURS, OURS, "--unverified --signed-by=OURS", ["cannot be combined"], id="both options"),
    ],
)
def test_a_backup_is_verified_unless_the_user_says_otherwise(cli, tmp_path, made_by, in_key_file, words, says):
    file = write_backup(tmp_path / "b.age", made_by or OURS, b"etcd", signed=made_by is not None)
    (tmp_path / "signer").write_text(public_key(OURS.pki))
    reader, writer = os.pipe()  # as from a password manager: it can be read only once
    with os.fdopen(writer, "w") as key_file:
        key_file.write(f"{KEY}\n" + (f"# signed by: {public_key(in_key_file.pki)}\n" if in_key_file else ""))
    with os.fdopen(reader):
        done = cli("recover", str(file), f"--identity=/dev/fd/{reader}", *words.replace("OURS", str(tmp_path / "signer")).split())
    assert [text for text in says if text not in done.err] == [], done.err
    assert (done.code, TAKEN in done.err, "not verified" in done.err) == (2, TAKEN in says, "not verified" in says), done.err
