"""Creates, changes, interrupts and deletes clusters with the command line, on simulated hosts."""

import json

import pytest
import yaml

from sealcluster.cli.state import cluster_lock
from simulator.model.images import CNI, ROOTFS

pytestmark = pytest.mark.scenarios


def test_run_creates_a_cluster_and_prints_how_to_use_it(cli):
    cli.machines("a", "b", "c", "d")
    done = cli.run(masters="10.0.0.11-10.0.0.13", nodes="10.0.0.14")
    assert done.code == 0
    assert "default is ready: 4 nodes, Kubernetes v1.34.4" in done.err
    assert f"--kubeconfig {cli.state}/default/kubeconfig" in done.err
    assert cli("kubeconfig").out == (cli.state / "default" / "kubeconfig").read_text()
    assert cli.environment.opened == cli.environment.closed


def test_only_run_ends_with_the_production_checklist(cli):
    cli.machines("a")
    assert cli.run().err.endswith('follow the page "Production checklist" of the manual\n')
    assert "checklist" not in cli("retry").err


def test_fingerprints_of_keys_accepted_on_first_use_are_printed_once(cli):
    machines = cli.machines("a")
    first, second = cli.run(), cli.run()
    line = "default-m1: accepted the host key of 10.0.0.11 on first use: SHA256:"
    assert line in first.err
    assert "first use" not in second.err
    assert json.loads((cli.state / "default/state.json").read_text())["inventory"]["default-m1"]["host_key"] == machines["a"].host_key


def test_the_same_run_again_has_nothing_to_do(cli):
    cli.machines("a")
    cli.run()
    starts = dict(cli.environment.model.ledger.init_starts)
    done = cli.run()
    assert done.code == 0
    assert "default is ready: 1 node, Kubernetes v1.34.4 (nothing to do)" in done.err
    assert dict(cli.environment.model.ledger.init_starts) == starts


def test_run_fails_while_etcd_is_out_of_space(cli):
    cli.machines("a")
    cli.run()
    (kube,) = cli.environment.model.control_planes.by_ca.values()
    kube.etcd.alarm = True
    done = cli.run()
    assert done.code == 3
    assert "etcd refuses writes (alarm NOSPACE)" in done.err


def test_an_interrupted_run_resumes(cli):
    cli.machines("a", "b")
    cli.environment.interrupt_after = 40.0
    stopped = cli.run(nodes="10.0.0.12")
    assert stopped.code == 130
    assert "run the same command again to resume" in stopped.err
    done = cli.run(nodes="10.0.0.12")
    assert done.code == 0, done.err
    assert "claim" not in done.err
    assert set(cli.environment.model.ledger.init_successes.values()) == {1}
    assert cli.environment.opened == cli.environment.closed


def test_a_timeout_reports_what_the_command_waited_for(cli):
    cli.machines("a")
    done = cli.run("--timeout", "30s")
    assert done.code == 1
    assert "waiting for default: not done within 30 s (" in done.err
    assert cli.run().code == 0


def test_status_is_what_the_operator_would_write(cli, golden):
    cli.machines("a", "b")
    cli.run(nodes="10.0.0.12")
    golden("status-ready.txt", cli("status").out)
    document = json.loads(cli("status", "-o", "json").out)
    assert (document["kind"], document["metadata"]["name"], document["metadata"]["generation"]) == ("SealCluster", "default", 1)
    assert document["status"]["phase"] == "Ready"
    assert document["status"]["nodes"] == {"controlPlane": "1/1", "workers": "1/1", "ready": 2, "desired": 2}
    assert [h["hostKeyFingerprint"][:7] for h in document["status"]["hosts"]] == ["SHA256:", "SHA256:"]
    assert yaml.safe_load(cli("status", "-o", "yaml").out)["status"]["hosts"] == document["status"]["hosts"]


def test_transition_times_are_kept_between_commands(cli):
    cli.machines("a")
    cli.run()

    def ready_since():
        found = json.loads(cli("status", "-o", "json").out)["status"]["conditions"]
        return next(c["lastTransitionTime"] for c in found if c["type"] == "Ready")

    assert ready_since() == ready_since()
    stored = json.loads((cli.state / "default/status.json").read_text())["conditions"]
    assert next(c["lastTransitionTime"] for c in stored if c["type"] == "Ready") == ready_since()


def test_the_output_of_status_can_be_edited_and_applied(cli):
    cli.machines("a", "b")
    cli.run(nodes="10.0.0.12")
    document = yaml.safe_load(cli("status", "-o", "yaml").out)
    del document["spec"]["hosts"][1]
    file = cli.folder / "edited.yaml"
    file.write_text(yaml.safe_dump(document))
    before = cli("plan", "-f", str(file))
    assert "default-w1" in before.out
    assert "it was removed from the spec" in before.out
    assert cli("apply", "-f", str(file), "--yes").code == 0
    status = json.loads(cli("status", "-o", "json").out)
    assert (status["metadata"]["generation"], status["status"]["nodes"]["desired"]) == (2, 1)
    assert cli.environment.model.machine("b").leftovers() == ()


def test_apply_replaces_a_stored_manifest_that_cannot_be_read(cli):
    cli.machines("a")
    cli.run()
    stored, file = cli.state / "default/cluster.yaml", cli.folder / "mine.yaml"
    file.write_text(stored.read_text())
    stored.write_text(stored.read_text().replace("spec:\n", "spec:\n  fieldOfANewerRelease: true\n", 1))
    refused = cli("status")
    assert (refused.code, "remedy: apply the manifest of the cluster again: sealcluster apply -f FILE" in refused.err) == (3, True)
    (cli.state / "other").mkdir()
    (cli.state / "other/state.json").write_text('{"cluster_id": "c"}')
    assert cli("status").out.splitlines()[1].split()[:3] == ["default", "1", "v1.34.4"]  # the list of clusters
    changed = cli.folder / "changed.yaml"
    changed.write_text(file.read_text().replace("podSubnet: 10.72.0.0/13", "podSubnet: 100.65.0.0/16"))
    immutable = cli("apply", "-f", str(changed))
    assert (immutable.code, "spec.network.podSubnet: cannot be changed" in immutable.err) == (2, True)
    assert cli("plan", "-f", str(file), "--exit-code").code == 0
    done = cli("apply", "-f", str(file))
    assert (done.code, "nothing to do" in done.err) == (0, True)
    assert cli("status", "default").code == 0


def test_run_adds_images_and_hosts_and_removes_nothing(cli):
    cli.machines("a", "b")
    cli.run()
    done = cli("run", CNI, "--nodes", "10.0.0.12")
    assert done.code == 0, done.err
    spec = json.loads(cli("status", "-o", "json").out)["spec"]
    assert [i["ref"] for i in spec["images"]] == [ROOTFS, CNI]
    assert [h["name"] for h in spec["hosts"]] == ["default-m1", "default-w1"]


def test_delete_reset_cleans_hosts_and_removes_all_records(cli):
    cli.machines("a", "b")
    cli.run(nodes="10.0.0.12")
    done = cli("delete", "default", "--reset", "--yes")
    assert done.code == 0, done.err
    assert not (cli.state / "default").exists()
    assert [m.leftovers() for m in cli.environment.model.machines.values()] == [(), ()]
    assert cli("status").code == 2


def test_an_interrupted_deletion_must_be_finished_first(cli):
    cli.machines("a", "b")
    cli.run(nodes="10.0.0.12")
    cli.environment.interrupt_after = 3.0
    assert cli("delete", "--reset", "--yes").code == 130
    assert "Deleting" in cli("status").out
    refused = cli.run(nodes="10.0.0.12")
    assert refused.code == 2
    assert "it is being deleted" in refused.err
    assert cli("retry").code == 0
    assert not (cli.state / "default").exists()


def test_delete_retain_changes_no_host_and_apply_manages_the_cluster_again(cli):
    cli.machines("a")
    cli.run()
    file = cli.folder / "kept.yaml"
    file.write_text(cli("status", "-o", "yaml").out)
    calls = dict(cli.environment.model.ledger.calls)
    done = cli("delete", "--yes")
    assert done.code == 0
    assert "keeps running" in done.err
    assert dict(cli.environment.model.ledger.calls) == calls
    assert (cli.state / "default/pki/ca.key").is_file()
    unmanaged = cli("status")
    assert (unmanaged.code, "remedy: to manage it again, apply its manifest" in unmanaged.err) == (2, True)
    again = cli("apply", "-f", str(file))
    assert again.code == 0
    assert "(nothing to do)" in again.err


def test_delete_needs_a_confirmation(cli):
    cli.machines("a")
    cli.run()
    done = cli("delete", "--reset", stdin="default\n")
    assert done.code == 2
    assert "pass --yes" in done.err
    assert (cli.state / "default/cluster.yaml").is_file()


@pytest.mark.sampled
def test_a_lost_host_can_be_acknowledged(cli):
    machines = cli.machines("a", "b")
    cli.run(nodes="10.0.0.12")
    cli.environment.power_off(machines["b"])
    stuck = cli("delete", "--reset", "--yes")
    assert stuck.code == 3
    remedy = f"sealcluster retry default --acknowledge-lost default-w1={machines['b'].machine_id}"
    assert remedy in stuck.err
    assert cli(*remedy.split()[1:]).code == 0
    assert not (cli.state / "default").exists()


def test_an_acknowledgement_without_effect_is_refused_and_says_what_is_right(cli):
    machines = cli.machines("a", "b")
    cli.run(nodes="10.0.0.12")
    cli.environment.power_off(machines["b"])
    right = machines["b"].machine_id
    kept = cli("retry", "--acknowledge-lost", f"default-w1={right}")
    assert (kept.code, "default-w1 is still in spec.hosts" in kept.err) == (2, True)
    wrong = cli("delete", "--reset", "--yes", "--acknowledge-lost", "default-w1=abc")
    assert (wrong.code, f"use default-w1={right}" in wrong.err) == (2, True)
    assert "deletionTimestamp" not in (cli.state / "default/cluster.yaml").read_text()
    assert cli("delete", "--reset", "--yes", "--acknowledge-lost", f"default-w1={right}").code == 0


@pytest.mark.thorough
@pytest.mark.parametrize("words", [("run",), ("retry",)])
def test_a_command_based_on_an_old_manifest_is_refused(cli, monkeypatch, words):
    """It was made of what was applied before: another command added a machine between that and the lock."""
    machines = cli.machines("m1", "w1")
    assert cli.run().code == 0
    real = cluster_lock.hold

    def overtaken(directory, command):
        monkeypatch.setattr(cluster_lock, "hold", real)
        assert cli.run(nodes="10.0.0.12").code == 0
        return real(directory, command)

    monkeypatch.setattr(cluster_lock, "hold", overtaken)
    done = cli.run() if words == ("run",) else cli(*words)
    assert (done.code, "another command has just changed it\n  remedy: run the same command again" in done.err) == (1, True)
    assert cli.run().code == 0
    assert machines["w1"].owner is not None


@pytest.mark.parametrize("command", ["restore", "rotate-authorities"])
def test_a_host_that_was_added_while_a_command_asked_stays(cli, monkeypatch, command):
    machines = cli.machines("m1", "w1")
    assert cli.run().code == 0
    snapshot = json.loads(cli("snapshots", "--take", "-o", "json").out)["snapshots"][0]["name"]
    question = f"sealcluster.cli.commands.{command.replace('-', '_')}.confirm"
    monkeypatch.setattr(question, lambda *_words, **_named: cli.run(nodes="10.0.0.12"))
    done = cli(command, *(["--snapshot", snapshot] if command == "restore" else ["--retire"]))
    assert done.code == 0, done.err
    assert machines["w1"].owner is not None


def test_a_deletion_records_what_was_applied_while_it_asked(cli, monkeypatch):
    cli.machines("m1", "w1")
    assert cli.run().code == 0

    def overtaken(*_words, **_named):
        assert cli.run(nodes="10.0.0.12").code == 0
        cli.environment.interrupt_after = 3.0

    monkeypatch.setattr("sealcluster.cli.commands.delete.confirm", overtaken)
    assert cli("delete", "--reset").code == 130
    assert "default-w1" in (cli.state / "default/cluster.yaml").read_text()


def test_an_unfinished_deletion_is_not_continued_by_a_command_that_asks_for_something_else(cli):
    cli.machines("a")
    cli.run()
    cli.environment.interrupt_after = 1.0
    assert cli("delete", "--reset", "--yes").code == 130
    refused = cli("rotate-encryption-key")
    assert (refused.code, "it is being deleted" in refused.err) == (2, True)
