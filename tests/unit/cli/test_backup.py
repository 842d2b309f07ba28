"""sealcluster backup: one file and its key bring a cluster back, and nothing else is left or replaced."""

import errno
import os
import shlex
import shutil

import pyrage
import pytest

from sealcluster.backup.archive import open_backup
from sealcluster.backup.user_keys import read_key_file
from simulator.fake_store import content_of
from simulator.model import foreign

from .test_managers import MANAGERS, managed  # noqa: F401 - a fixture
from .test_upgrade import state
from .test_upgrade_standing import apply, manifest

pytestmark = pytest.mark.scenarios


@pytest.fixture
def file(tmp_path):
    (tmp_path / "my backups").mkdir()
    return tmp_path / "my backups/prod.age"


def printed_command(done):
    return shlex.split(done.err.rpartition("sealcluster recover")[2].splitlines()[0])


def snapshot_in(file, identity=None):
    open_backup(file, [identity] if identity else read_key_file(file.with_suffix(".age.key")).identities, file.with_suffix(".db"))
    return file.with_suffix(".db").read_bytes()


@pytest.mark.parametrize("manager", MANAGERS)
def test_the_printed_command_brings_the_records_back_from_a_new_snapshot(managed, manager, file):  # noqa: F811
    cluster = managed(manager)
    cluster.pass_time(60)
    before = cluster.machines["a"].snapshots[0]
    done = cluster(f"backup '{file}'")
    assert done.code == 0, done.err
    assert {path.name: path.stat().st_mode & 0o777 for path in file.parent.iterdir()} == {"prod.age": 0o600, "prod.age.key": 0o600}
    assert b"state.json" not in file.read_bytes() and "AGE-SECRET" not in done.err + done.out
    newest = cluster.machines["a"].snapshots[0]
    assert (newest != before, snapshot_in(file)) == (True, content_of(newest))
    cluster.kill_operator()
    cluster.cli.state = cluster.cli.folder / "new workstation"
    recovered = cluster.cli("recover", *printed_command(done), "--yes")
    assert (recovered.code, "not verified" in recovered.err) == (0, False), recovered.err


def test_the_file_and_its_key_outlast_the_control_plane_and_the_state_directory(cli, file):
    machines = cli.machines("a", "b")
    assert cli.run(nodes="10.0.0.12").code == 0
    done = cli("backup", str(file))
    shutil.rmtree(cli.state)
    cli.environment.power_off(machines["a"])
    cli.machines("new-a")
    assert cli("recover", *printed_command(done), "--rebuild", "--yes").code == 0
    built = cli("retry", "default", "--password-file", str(cli.password))
    assert (built.code, "2 nodes" in built.err) == (0, True), built.err


def test_each_recipient_opens_the_file_also_of_a_cluster_without_automatic_backups(cli, file):
    cli.machines("a")
    assert cli.run().code == 0
    document = manifest(cli)
    document["spec"].setdefault("etcd", {})["automaticBackups"] = False
    assert apply(cli, document).code == 0
    keys = [pyrage.x25519.Identity.generate() for _ in range(2)]
    done = cli("backup", str(file), *(f"--recipient={key.to_public()} " for key in keys))
    assert (done.code, list(file.parent.iterdir())) == (0, [file]), done.err
    assert cli("snapshots", "--signing-key").out.strip() in done.err
    assert snapshot_in(file, keys[0]) == snapshot_in(file, keys[1])


def test_without_a_new_snapshot_the_newest_one_is_written_and_the_command_says_so(managed, file):  # noqa: F811
    cluster = managed("outside")
    cluster.kill_operator()
    cluster.pass_time(60)
    done = cluster(f"backup '{file}'")
    assert (done.code, "no operator holds" in done.err, "no new snapshot could be taken" in done.err) == (3, True, True), done.err
    assert snapshot_in(file) == content_of(cluster.machines["a"].snapshots[0])


def test_an_adopted_cluster_gets_the_copy_on_its_worker_back_after_the_loss_of_its_control_plane(cli, file):
    machines = cli.machines("a", "b")
    assert cli.run(nodes="10.0.0.12").code == 0
    document, cluster_id = manifest(cli), state(cli).cluster_id

    async def disown():
        foreign.disown(cli.environment.model, cluster_id)

    cli.environment.run(disown())
    machines["b"].backups.clear()
    shutil.rmtree(cli.state)
    document["spec"].update(adopt=True, images=[], certificates={"extraSANs": ["10.103.97.2", "127.0.0.1", "apiserver.cluster.local"]})
    assert apply(cli, document).code == 0
    (in_directory,) = (cli.state / "default/backups").iterdir()
    in_directory.write_bytes(b"damaged")
    cli.environment.power_off(machines["a"])
    done = cli("backup", str(file))
    assert (done.code, "no new snapshot could be taken" in done.err) == (3, True), done.err
    assert snapshot_in(file) == content_of(machines["a"].snapshots[0])


def test_a_failure_leaves_no_file_and_replaces_none(cli, file, monkeypatch):
    machine = cli.machines("a")["a"]
    assert cli.run().code == 0
    encrypt = cli.environment.encrypt_backup

    def attempt(mishap):
        async def disturbed(*arguments):
            async for block in encrypt(*arguments):
                yield block
                mishap()

        monkeypatch.setattr(cli.environment, "encrypt_backup", disturbed)
        done = cli("backup", str(file))
        return done.code, {path.name: path.read_text() for path in file.parent.iterdir()}

    def fill_disk():
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    assert attempt(fill_disk) == (1, {})
    assert attempt(lambda: file.write_text("theirs")) == (2, {"prod.age": "theirs"})
    file.unlink()
    assert "default is the cluster, not a file" in cli("backup", "default").err
    cli.environment.power_off(machine)
    done = cli("backup", str(file))
    assert (done.code, "no control-plane host answers" in done.err, list(file.parent.iterdir())) == (3, True, []), done.err


@pytest.mark.cheap
@pytest.mark.parametrize(
    ("words", "says"),
    [
        (["-"], "is not the name of a file"),
        (["s3://bucket/prod.age"], "is not the name of a file"),
        (["{}"], "is not the name of a file"),
        (["{}/missing/prod.age"], "is no directory that you can write to"),
        (["{}/old.age"], "old.age: it exists"),
        (["{}/other.age"], "other.age.key: it exists"),
        (["{}/link.age"], "link.age: it exists"),
        (["{}/prod.age", "--recipient", "AGE-SECRET-KEY-1PASTED"], "it is not an age public key"),
        (["{}/prod.age", "--recipient", "age1pq1" + "q" * 1952], "age-keygen -pq=false"),
        (["{}/prod.age", *["--recipient=age1"] * 257], "more than 256"),
    ],
)
def test_bad_arguments_are_refused_before_anything_is_done(cli, file, words, says):
    (file.parent / "old.age").touch()
    (file.parent / "other.age.key").touch()
    (file.parent / "link.age").symlink_to("nowhere")
    done = cli("backup", *(word.format(file.parent) for word in words))
    assert (done.code, says in done.err, "PASTED" in done.err, cli.environment.opened) == (2, True, False, 0), done.err
