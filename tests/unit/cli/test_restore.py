"""sealcluster restore: asks first, then brings the cluster back to a snapshot."""

import json
import re

import pytest
import yaml

from simulator.model import etcd_ops
from simulator.model.execution import Failed
from simulator.model.machine import ETCD_DATA

pytestmark = pytest.mark.scenarios


@pytest.mark.thorough
def test_a_cluster_is_restored_after_a_confirmation(cli):
    machines = cli.machines("a", "b")
    assert cli.run(masters="10.0.0.11-10.0.0.12").code == 0
    snapshot = cli("snapshots", "--take").out.splitlines()[1].split()[0]
    machines["b" if "m1" in snapshot else "a"].files.remove(ETCD_DATA)
    unknown = cli("restore", "--snapshot", "default-m1/1", "--yes")
    assert (unknown.code, "there is no snapshot default-m1/1" in unknown.err) == (2, True)
    refused = cli("restore", "--snapshot", snapshot)
    assert refused.code == 2
    assert "everything that was written to its API since" in refused.err
    done = cli("restore", "--snapshot", snapshot, "--yes")
    assert done.code == 0, done.err
    assert "default is ready" in done.err
    assert "nothing to do" in cli("retry").err


def test_the_same_command_resumes_an_interrupted_restore(cli):
    """A second one would lose what was written since the first."""
    cli.machines("a")
    assert cli.run().code == 0
    snapshot = json.loads(cli("snapshots", "--take", "-o", "json").out)["snapshots"][0]["name"]
    words = ("restore", "--snapshot", snapshot, "--yes")
    begun = cli(*words, "--timeout", "50s")
    assert begun.code == 1
    assert "begin to restore etcd" in begun.err
    resumed = cli(*words)
    assert resumed.code == 0, resumed.err
    assert "begin to restore etcd" not in resumed.err
    assert "begin to restore etcd" in cli(*words).err  # once it has ended, the same words ask for another one


def test_after_a_lost_quorum_the_printed_command_restores_the_cluster(cli, tmp_path):
    machines = cli.machines("a", "b", "c")
    assert cli.run(masters="10.0.0.11-10.0.0.13").code == 0
    assert cli("snapshots", "--take").code == 0
    for name in "bc":
        cli.environment.power_off(machines[name])
    manifest = yaml.safe_load(cli("status", "-o", "yaml").out)
    manifest["spec"]["hosts"] = manifest["spec"]["hosts"][:1]
    file = tmp_path / "default.yaml"
    file.write_text(yaml.safe_dump(manifest))
    lost = ",".join(f"default-m{number}={machines[name].machine_id}" for number, name in ((2, "b"), (3, "c")))
    stopped = cli("apply", "-f", str(file), "--acknowledge-lost", lost)
    assert (stopped.code, "etcd has lost its quorum: 2 of 3 control-plane hosts do not answer" in stopped.err) == (3, True)
    command = re.search(r"sealcluster (restore default --snapshot default-m1/data --acknowledge-lost \S+)", stopped.err)
    done = cli(*command[1].split(), "--yes")
    assert (done.code, "default is ready: 1 node" in done.err) == (0, True)


@pytest.mark.thorough
def test_a_restore_is_aborted_only_on_request_and_only_before_data_are_replaced(cli, monkeypatch):
    machine = cli.machines("a")["a"]
    assert cli.run().code == 0
    snapshot = json.loads(cli("snapshots", "--take", "-o", "json").out)["snapshots"][0]["name"]
    for words in ((), ("--abort", "--snapshot", snapshot)):
        wrong = cli("restore", *words)
        assert (wrong.code, "pass either --snapshot or --abort" in wrong.err) == (2, True)

    def fail_with(exit_code):
        async def fail(_run, _op):
            raise Failed(exit_code, "the disk is broken")

        with monkeypatch.context() as patch:
            patch.setattr(etcd_ops, "restore_snapshot", fail)
            assert "the disk is broken" in cli("restore", "--snapshot", snapshot, "--yes", "--timeout", "3m").err

    fail_with(1)
    assert cli("restore", "--abort").code == 0
    assert not machine.restores
    fail_with(70)
    assert "it may have replaced etcd's data already" in cli("restore", "--abort").err
    assert cli("retry").code == 0
    assert machine.restores
