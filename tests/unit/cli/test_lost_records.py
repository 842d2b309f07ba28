"""The state directory is lost, and there is no backup: the hosts have all that is needed, and the messages lead the way."""

import random
import re
import shutil
from dataclasses import fields, replace

import pytest
import yaml

from sealcluster.api import RESTORE_ANNOTATION, RETIRE_AUTHORITIES_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION
from sealcluster.core.paths import RECORDS_COPY
from sealcluster.core.state import StateRecord
from simulator.invariants import model_violations
from simulator.model.images import CNI, NEWER

from .test_releases import each_release, running_cluster, steps_since

pytestmark = pytest.mark.scenarios

MASTERS, WORKERS = "10.0.0.11-10.0.0.13", "10.0.0.14-10.0.0.15"


def lose_records(cli):
    """New records get another cluster ID, as they do outside the simulation."""
    shutil.rmtree(cli.state)
    connect = cli.environment.connect

    def with_other_ids(root, settings):
        connections = connect(root, settings)
        connections.chance = random.Random(cli.environment.opened)
        return connections

    cli.environment.connect = with_other_ids


def follow(cli, stopped):
    """Runs the command with which a remedy ends."""
    assert stopped.code == 3, stopped.err
    return cli(*re.findall(r"remedy: .*: sealcluster (.*)", stopped.err)[-1].split(), "--yes")


def record(cli):
    return StateRecord.loads((cli.state / "default/state.json").read_text())


def recover(cli, *more):
    return cli("recover", "--from-host", "10.0.0.11", "--password-file", str(cli.password), "--yes", *more)


@pytest.mark.parametrize(
    ("survivor", "copied"), [("c", True), pytest.param("b", False, marks=pytest.mark.thorough)], ids=["with a copy", "without"]
)
def test_the_messages_lead_from_lost_records_and_a_lost_quorum_to_the_cluster_with_its_objects(cli, survivor, copied):
    machines, model = cli.machines(*"abcde"), cli.environment.model
    assert cli.run(masters=MASTERS, nodes=WORKERS).code == 0
    kube = model.kube_of(record(cli).cluster_id)
    kube.nodes["default-w1"].labels["written"] = "after the last snapshot"
    lose_records(cli)
    for name in set("abc") - {survivor}:
        cli.environment.power_off(machines[name])
    if not copied:
        machines[survivor].files.remove(RECORDS_COPY)

    recovered = follow(cli, cli.run(masters=MASTERS, nodes=WORKERS))
    assert "etcd has lost its quorum: 2 of 3" in recovered.err
    restored = follow(cli, recovered)
    assert (restored.code, "default is ready: 3 nodes" in restored.err) == (0, True), restored.err
    assert "had not applied are lost" in restored.err
    assert kube.nodes["default-w1"].labels["written"] == "after the last snapshot"
    assert sorted(kube.nodes) == sorted(record(cli).inventory) == [machines[survivor].owner.name, "default-w1", "default-w2"]
    assert "nothing to do" in cli("retry").err
    assert model_violations(model) == []


@pytest.mark.thorough
def test_one_address_brings_back_the_very_records_and_keys(cli):
    cli.machines("a", "b")
    assert cli.run("--env", "colour=blue", nodes="10.0.0.12").code == 0
    assert cli("rotate-encryption-key").code == 0
    assert cli("rotate-authorities", "--retire", "--yes").code == 0
    keys = {file.name: file.read_text() for file in (cli.state / "default/pki").iterdir()}
    before, started = record(cli), set(cli.environment.model.ledger.starts)
    lose_records(cli)
    done = recover(cli)
    assert (done.code, "default is ready: 2 nodes" in done.err) == (0, True), done.err
    assert {file.name: file.read_text() for file in (cli.state / "default/pki").iterdir()} == keys
    after = record(cli)
    assert after.data.revision >= before.data.revision
    after = replace(after, data=replace(after.data, revision=before.data.revision, shown_generation=before.data.shown_generation))
    assert replace(after, **{n: getattr(before, n) for n in ("fence", "holder", "generation", "earlier_generations")}) == before
    assert after.current_generation.manager != before.current_generation.manager
    assert steps_since(cli, started) == {"safeguards"}
    again = recover(cli)
    assert (again.code, "holds the records of this cluster" in again.err) == (2, True)


NOT_RECOVERED = {
    **dict.fromkeys(("fence", "holder", "generation", "earlier_generations"), "the recovery is a new manager"),
    "data": "etcd's revision has risen",
    "guests": "their times are those of the hosts' journals",
    "rootfs": "`images` has the same digests",
    "pod_networks": "the accepted spec names the network until it is applied again, as in a cluster of 0.4.0",
    "derived": "it is not stored",
    "ecdsa_keys": "RSA suits every cluster",
}
"""The fields of the state record that may differ after a recovery without a copy, each with the reason."""


def test_records_that_are_rebuilt_without_a_copy_equal_the_lost_ones(cli):
    machines, hosts = cli.machines(*"abcd"), {"masters": MASTERS, "nodes": "10.0.0.14"}
    assert cli.run(**hosts).code == 0
    before, started = record(cli), set(cli.environment.model.ledger.starts)
    lose_records(cli)
    for name in "abc":
        machines[name].files.remove(RECORDS_COPY)
    assert follow(cli, cli.run(**hosts)).code == 0
    assert machines["d"].hosts_text.count("sealos.hub") == 3
    assert steps_since(cli, started) == {"safeguards"}
    for name in before.inventory:  # this matters only until the cluster exists
        before = before.with_changed_host(name, seen_claimed=False)
    after, compared = record(cli), {field.name for field in fields(before)} - NOT_RECOVERED.keys()
    assert {name: getattr(after, name) for name in compared} == {name: getattr(before, name) for name in compared}


@pytest.mark.thorough
@pytest.mark.parametrize("asked", ["restore", "rotation"])
def test_an_old_request_in_the_manifest_is_not_carried_out_again(cli, asked):
    machine, file = cli.machines("a")["a"], cli.folder / "from-git.yaml"
    assert cli.run().code == 0
    snapshot = f"default-m1/{machine.snapshots[-1].revision}"
    rotation = {ROTATE_AUTHORITIES_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"}
    manifest = yaml.safe_load((cli.state / "default/cluster.yaml").read_text())
    manifest["metadata"]["annotations"] = {RESTORE_ANNOTATION: snapshot} if asked == "restore" else rotation
    file.write_text(yaml.safe_dump(manifest))
    assert cli("apply", "-f", str(file), "--yes").code == 0
    if asked == "restore":  # a host's journal has only its latest one
        assert cli("restore", "--snapshot", snapshot, "--yes").code == 0
    machine.files.remove(RECORDS_COPY)
    started = set(cli.environment.model.ledger.starts)
    lose_records(cli)
    done = recover(cli, "-f", str(file))
    assert (done.code, steps_since(cli, started)) == (0, {"safeguards"}), done.err


@pytest.mark.thorough
@each_release
def test_the_hosts_of_an_earlier_release_are_enough_and_are_left_alone(cli, release):
    started = running_cluster(cli, release)
    cli.environment.model.machine("a").files.remove(RECORDS_COPY)
    before, password = record(cli), (cli.state / "default/pki/registry-password").read_text()
    lose_records(cli)
    alone = recover(cli)
    assert (alone.code, "keeps no copy of them" in alone.err, "-f FILE" in alone.err) == (2, True, True)
    done = follow(cli, cli.run(nodes="10.0.0.12"))
    assert (done.code, "default is ready: 2 nodes" in done.err) == (0, True), done.err
    assert steps_since(cli, started) == {"safeguards"}
    assert (cli.state / "default/pki/registry-password").read_text() == password
    for name in before.inventory:  # this matters only until the cluster exists
        before = before.with_changed_host(name, seen_claimed=False)
    assert (record(cli).inventory, record(cli).hardened) == (before.inventory, before.hardened)
    assert record(cli).protects_hosts == before.protects_hosts


@pytest.mark.thorough
def test_a_manifest_from_memory_changes_nothing_until_it_is_right_and_a_silent_host_may_return(cli):
    machines = cli.machines("a", "b")
    assert cli.run("--pod-subnet", "172.20.0.0/16", nodes="10.0.0.12").code == 0
    manifest = yaml.safe_load((cli.state / "default/cluster.yaml").read_text())
    machines["a"].files.force(RECORDS_COPY, b"{")
    started = set(cli.environment.model.ledger.starts)
    lose_records(cli)
    wrong = follow(
        cli, cli("run", NEWER, CNI, "--masters", "10.0.0.11", "--pod-subnet", "172.21.0.0/16", "--password-file", str(cli.password))
    )
    assert wrong.code == 3
    for text in ("it is damaged", "another spec.network", "other images on default-m1", "Nodes that it lacks (default-w1)"):
        assert text in wrong.err
    assert "sealcluster take-over default" in cli("retry").err
    file = cli.folder / "right.yaml"
    file.write_text(yaml.safe_dump(manifest))
    cli.environment.model.network.cut.add("b")
    assert "default-w1 is recorded although it could not be observed" in recover(cli, "-f", str(file), "--timeout", "2m").err
    cli.environment.model.network.cut.clear()
    assert cli("retry").code == 0
    assert record(cli).inventory["default-w1"].machine_id == machines["b"].machine_id
    assert steps_since(cli, started) == {"safeguards"}


@pytest.mark.thorough
def test_what_cannot_be_a_source_is_refused_and_nothing_is_stored(cli):
    cli.machines("a", "b", "c")
    assert cli.run(nodes="10.0.0.12").code == 0
    lose_records(cli)
    login = ("--password-file", str(cli.password))
    for words, text in (
        ((), "no source is named"),
        (("backup.age",), "--identity is missing"),
        (("backup.age", "--identity", "key", *login), "need --from-host"),
        (("--from-host", "10.0.0.11", "--rebuild"), "cannot be combined with a backup"),
        (("--from-host", "10.0.0.11", "--unverified"), "cannot be combined with a backup"),
        (("--from-host", "10.0.0.11", "-n", "clusters"), "sealcluster pivot"),
        (("--from-host", "10.0.0.11-10.0.0.12", *login), "takes one address"),
        (("--from-host", "10.0.0.12", *login), "name another control-plane host"),
        (("--from-host", "10.0.0.13", *login), "is not a member of a cluster"),
        (("--from-host", "10.0.0.11", *login), "pass --yes"),
    ):
        done = cli("recover", *words)
        assert (done.code, text in done.err) == (2, True), done.err
    assert not (cli.state / "default").exists()


@pytest.mark.thorough
def test_a_deletion_names_the_hosts_that_it_has_not_cleaned(cli):
    machines = cli.machines("a", "b")
    assert cli.run(nodes="10.0.0.12").code == 0
    lose_records(cli)
    assert cli.run(nodes="10.0.0.12").code == 3
    assert "recover --from-host" in cli("plan").out
    assert "this cleans none" in cli("delete", "--reset").err
    untouched = cli("delete", "--reset", "--yes").err
    assert "nothing was changed on default-m1, default-w1, where another SealCluster runs" in untouched
    assert "sealcluster recover --from-host 10.0.0.11" in untouched
    assert "are clean" not in untouched
    assert recover(cli).code == 0
    cli.environment.power_off(machines["b"])
    deleted = cli("delete", "--reset", "--yes", "--acknowledge-lost", f"default-w1={machines['b'].machine_id}")
    assert "default-w1 could not be reached for cleaning; the other hosts are clean" in deleted.err
    assert (machines["a"].leftovers(), machines["a"].units.table, machines["a"].files.exists(RECORDS_COPY)) == ((), {}, False)


@pytest.mark.thorough
@pytest.mark.parametrize("seconds", [70, 170])
def test_a_rotation_of_all_keys_goes_on_after_its_records_were_lost(cli, seconds):
    files = cli.machines("a", "b")["a"].files
    assert cli.run(nodes="10.0.0.12").code == 0
    former = files.text("/etc/kubernetes/pki/sa.pub")
    cli.environment.interrupt_after = seconds
    assert cli("rotate-authorities", "--all-keys").code != 0
    cli.environment.interrupt_after = None
    assert files.text("/etc/kubernetes/pki/sa.pub") != former, "the new key has reached no host"
    lose_records(cli)
    recover(cli)
    cli("take-over", "--yes")
    assert former in files.text("/etc/kubernetes/pki/sa.pub"), "nobody has asked to retire it"
    done = cli("rotate-authorities", "--retire", "--yes")
    assert (done.code, "replace the SSH keys" in done.err) == (0, True), done.err
    assert former not in files.text("/etc/kubernetes/pki/sa.pub")


@pytest.mark.thorough
def test_a_cluster_that_pulls_over_tls_keeps_its_password_and_its_keys(cli):
    machines = cli.machines("a", "b")
    cli.environment.images.recipe = 5
    hosts = ("--masters", "10.0.0.11", "--nodes", "10.0.0.12", "--password-file", str(cli.password))
    assert cli("run", "kubernetes:v1.34.4", CNI, *hosts).code == 0
    password, started = (cli.state / "default/pki/registry-password").read_text(), set(cli.environment.model.ledger.starts)
    machines["a"].files.remove(RECORDS_COPY)
    lose_records(cli)
    done = follow(cli, cli("run", "kubernetes:v1.34.4", CNI, *hosts))
    assert done.code == 0, done.err
    assert (record(cli).registry_tls, (cli.state / "default/pki/registry-password").read_text()) == ("On", password)
    assert steps_since(cli, started) <= {"safeguards"}


@pytest.mark.thorough
def test_two_workstations_take_turns_and_the_other_one_is_refused(cli):
    cli.machines("a", "b")
    assert cli.run(nodes="10.0.0.12").code == 0
    first, second = cli.state, cli.folder / "colleague"
    for present, former in ((second, first), (first, second)):
        shutil.rmtree(present, ignore_errors=True)
        cli.state = present
        assert recover(cli).code == 0
        cli.state = former
        refused = cli("retry", "--timeout", "5m")
        assert (refused.code, "another manager" in refused.err) == (3, True), refused.err
        cli.state = present
        resumed = cli("retry")
        assert resumed.code == 0, resumed.err
