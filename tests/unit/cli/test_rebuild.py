"""One printed command rebuilds a lost control plane: for the command line, and for a cluster that has managed itself."""

import copy
import json
import re
import shlex

import pytest

from .own_cluster import OwnCluster

pytestmark = pytest.mark.scenarios


def reinstall(cli, machine):
    async def work():
        cli.environment.model.reinstall(machine)

    cli.environment.run(work())


def printed_command(cli):
    text = " ".join(cli("status").out.split())
    found = re.search(
        r"from the backup of \S+Z[^,]*, which discards all writes.*?: sealcluster (retry \S+ --acknowledge-lost [^\s;]+)", text
    )
    assert found is not None, text
    return shlex.split(found[1])


def test_a_self_managed_cluster_comes_back_with_the_edits_that_only_its_backup_knows(cli, monkeypatch):
    monkeypatch.setenv("SEALCLUSTER_MIRROR", "https://mirror.invalid")  # that of all tests is local, and the model asks none
    own, machines = OwnCluster(cli), cli.machines("a", "b", "c")
    assert cli.run("--self-managed", nodes="10.0.0.12").code == 0
    own.patch({"spec": {"hosts": [*own.body["spec"]["hosts"], {"name": "late", "address": "10.0.0.13", "roles": ["worker"]}]}})
    own.until("Ready")
    own.annotate("snapshot", "now")
    own.pass_time(200)
    own.snapshot = copy.deepcopy(own.kube.store.objects)
    nodes = {name: node.uid for name, node in own.nodes().items()}
    reinstall(cli, machines["a"])
    own.pass_time(60)
    done = cli(*printed_command(cli))
    assert (done.code, "default is ready and manages itself" in done.err) == (0, True), done.err
    assert {name: node.uid for name, node in own.nodes().items()} == nodes
    assert "late" in [host["name"] for host in own.body["spec"]["hosts"]]
    assert json.loads(own.secret("default-state", "state.json"))["holder"].startswith("operator-")
    own.end()


def test_a_single_machine_comes_back_from_the_state_directory_and_the_command_can_be_repeated(cli):
    machines = cli.machines("a")
    assert cli.run().code == 0
    reinstall(cli, machines["a"])
    assert cli("retry").code == 3
    command = printed_command(cli)
    interrupted = cli(*command, "--timeout", "20s")
    assert "run the same command again" in interrupted.err
    assert "--acknowledge-lost" not in interrupted.err, "it does not ask for what it was given"
    done = cli(*command)
    assert done.code == 0, done.err
    assert "nothing to do" in cli(*command).err
    assert cli.environment.model.ledger.violations == []


def test_the_command_for_an_older_backup_is_taken_after_the_rebuild_has_begun(cli):
    machines = cli.machines("a", "b")
    assert cli.run(nodes="10.0.0.12").code == 0
    assert cli("snapshots", "--take").code == 0
    reinstall(cli, machines["a"])
    assert cli("retry").code == 3
    first = printed_command(cli)
    cli(*first, "--timeout", "8s")
    (newest,) = (cli.state / "default/backups").iterdir()
    newest.write_bytes(b"damaged")
    del machines["b"].backups[newest.name]
    stuck = cli(*first, "--timeout", "10m")
    assert stuck.code == 3, stuck.err
    done = cli(*printed_command(cli))
    assert done.code == 0, done.err
