"""A cluster of the command line has snapshots from its first minute on, and takes more while no command runs."""

import asyncio
import json

import pytest
import yaml

from sealcluster.core.paths import RECORDS_COPY, SNAPSHOT_TIMER
from simulator.invariants import model_violations
from simulator.model import etcd_ops
from simulator.model.execution import Failed
from simulator.model.images import CNI, NEWER

from .test_pivot import is_ready, operate
from .test_releases import GOLDEN, running_cluster

pytestmark = pytest.mark.scenarios

HOUR = 3600.0


def wait(cli, seconds):
    cli.environment.run(asyncio.sleep(seconds))


def apply(cli, **changes):
    manifest = yaml.safe_load((cli.state / "default/cluster.yaml").read_text())
    manifest["spec"] |= changes
    return cli("apply", "-f", "-", stdin=yaml.safe_dump(manifest))


def numbers(machine):
    return [snapshot.number for snapshot in machine.snapshots]


def test_run_ends_with_a_snapshot_and_the_hosts_take_turns_by_the_schedule_of_the_spec(cli):
    machines = cli.machines("a", "b", "c")
    assert cli.run(masters="10.0.0.11-10.0.0.12", nodes="10.0.0.13").code == 0
    assert [numbers(machine) for machine in machines.values()] == [[1], [1], []]
    assert not machines["c"].files.exists(RECORDS_COPY)
    wait(cli, 6.5 * HOUR)
    first, second = (machines[name].snapshots[0] for name in "ab")
    assert (first.number, second.number, round(abs(first.time - second.time))) == (2, 2, 300)
    assert apply(cli, etcd={"snapshots": {"interval": "1h", "keep": 2}}).code == 0
    wait(cli, 3 * HOUR)
    assert numbers(machines["a"]) == [5, 4]
    assert model_violations(cli.environment.model) == []


@pytest.mark.thorough
def test_the_timer_goes_on_in_a_pause_and_a_command_repairs_it(cli):
    machine = cli.machines("a")["a"]
    assert cli.run().code == 0
    assert "the cluster is paused" in apply(cli, paused=True).err
    wait(cli, 7 * HOUR)
    assert numbers(machine) == [2, 1]
    assert apply(cli, paused=False).code == 0
    machine.units.stop(SNAPSHOT_TIMER, 0.0)
    assert cli("retry").code == 0
    wait(cli, 6 * HOUR)
    assert numbers(machine) == [3, 2, 1]


@pytest.mark.thorough
def test_failures_are_reported_and_keep_no_cluster_from_being_ready(cli):
    machine = cli.machines("a")["a"]
    machine.damages_snapshots = True
    made = cli.run()
    assert (made.code, "warning: default-m1 has no snapshot of etcd" in made.err) == (0, True), made.err
    wait(cli, HOUR)
    listed = cli("snapshots")
    assert (listed.code, "the last attempt of its timer has failed" in listed.err) == (3, True)
    machine.damages_snapshots = False
    wait(cli, HOUR)
    assert (cli("snapshots").code, numbers(machine)) == (0, [1])


@pytest.mark.thorough
def test_the_timer_spares_the_way_back_from_an_upgrade_and_rests_in_a_restore(cli, monkeypatch):
    machine = cli.machines("a")["a"]
    assert cli.run().code == 0
    old = machine.snapshots[0].version
    assert apply(cli, etcd={"snapshots": {"interval": "1h", "keep": 1}}).code == 0
    assert cli("run", NEWER, CNI).code == 0
    wait(cli, 3 * HOUR)
    assert [snapshot.version == old for snapshot in machine.snapshots] == [False, True]

    async def hang(_run, _op):
        raise Failed(1, "containerd hangs")

    snapshot, before = json.loads(cli("snapshots", "-o", "json").out)["snapshots"][0]["name"], numbers(machine)
    with monkeypatch.context() as patch:
        patch.setattr(etcd_ops, "stop_control_plane", hang)
        assert "containerd hangs" in cli("restore", "--snapshot", snapshot, "--yes", "--timeout", "3m").err
    wait(cli, 2 * HOUR)
    assert numbers(machine) == before
    assert cli("retry").code == 0
    wait(cli, HOUR)
    assert numbers(machine)[0] > before[0]


@pytest.mark.thorough
def test_an_operator_removes_the_copy_and_keeps_the_timer(cli):
    machine = cli.machines("a")["a"]
    assert cli.run().code == 0
    assert cli("pivot", "-n", "clusters").code == 0
    operate(cli, lambda status: is_ready(status) and not machine.files.exists(RECORDS_COPY))
    assert machine.units.active(SNAPSHOT_TIMER)


@pytest.mark.thorough
def test_a_cluster_of_an_earlier_release_gets_the_timer_with_its_next_command(cli):
    running_cluster(cli, GOLDEN / "0dbad1e2")
    machine = cli.environment.model.machine("a")
    machine.units.remove(SNAPSHOT_TIMER)
    assert cli("snapshots", "--take").code == 0
    taken = numbers(machine)[0]
    wait(cli, 6.5 * HOUR)
    assert (numbers(machine)[0], cli("snapshots").err) == (taken + 1, "")
