"""A Node that somebody deleted comes back: its host leaves the cluster and joins it again, without help."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import HostState, SealClusterStatus
from sealcluster.core.state import StateRecord
from sealcluster.phases.remove_hosts import NODE_MISSING_FOR
from sealcluster.status.builder import status_of
from sim.etcd.common import annotate, command_in, restore, snapshot, stalled
from sim.simulate import PATIENCE, cluster, job_runs, simulate
from simulator import add_ons, scenarios, specs
from simulator.etcd_damage import diverge
from simulator.model.machine import BEFORE_REJOIN, ETCD_DATA
from simulator.model.volumes import add_local_volume


def delete_nodes(sim, *names):
    """``kubectl delete node``."""
    for name in names:
        del sim.kube.nodes[name]
    sim.work()


def test_a_worker_whose_node_was_deleted_leaves_and_joins_again():
    async def scenario(sim):
        await sim.settled()
        await sim.backed_up()
        delete_nodes(sim, "w1")
        began = sim.model.now()
        told = await sim.until(lambda r: any("the Node of w1 was deleted" in p.message for p in r.problems), 120)
        assert not told.ready
        assert told.view.hosts["w1"].entry.leaving is False, "its kubelet may only be starting"
        await sim.until(lambda r: r.view.hosts["w1"].leaving, 600)
        assert sim.model.now() - began >= NODE_MISSING_FOR
        whys = {a.why for p in sim.last.plans.values() for a in p.actions if a.host == "w1"}
        assert "its Node was deleted" in whys
        await sim.settled(1200)
        assert sim.nodes() == ["m1", "w1", "w2"]
        work = sim.work()
        assert {"undo-join", "kubeadm-join"} <= set(work["w1"])
        assert "kubeadm-join" not in work.get("w2", ())

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_control_plane_hosts_whose_nodes_were_deleted_join_again_one_at_a_time():
    async def scenario(sim):
        await sim.settled()
        await sim.backed_up()
        delete_nodes(sim, "m1", "m2", "m3")
        annotate(sim, command_in(await stalled(sim, "3 Nodes are missing")))
        fewest = []
        sim.each.append(lambda _report: fewest.append(len(sim.voters())))
        await sim.until(lambda r: r.ready and set(sim.nodes()) == {"m1", "m2", "m3", "w1"})
        assert min(fewest) == 2
        assert sim.voters() == ["m1", "m2", "m3"]

    simulate(cluster("m1", "m2", "m3", "w1"), scenario)


@pytest.mark.sampled
def test_the_only_control_plane_host_stays_and_its_owner_learns_what_to_do():
    async def scenario(sim):
        await sim.settled()
        await sim.backed_up()
        delete_nodes(sim, "m1")
        blocked = await sim.until(lambda r: r.blocked, 600)
        message = blocked.assessment.blocked.message
        assert "the Node of m1 was deleted" in message
        assert "reboot m1" in message
        await asyncio.sleep(2 * NODE_MISSING_FOR)
        assert sim.work() == {}

    simulate(cluster("m1", "w1"), scenario)


def test_a_node_that_registers_some_seconds_after_its_host_joined_is_not_called_deleted():
    async def scenario(sim):
        told = []
        sim.each.append(lambda report: told.extend(p.message for p in report.problems if "was deleted" in p.message))
        await sim.until(lambda r: r.view.joined(r.view.hosts["w1"]) and "w1" in sim.kube.nodes)
        node = sim.kube.nodes.pop("w1")
        report = await sim.until(lambda r: r.view.hosts["w1"].node_missing > 0)
        assert {host.name: host.state for host in status_of(report, SealClusterStatus()).hosts}["w1"] == HostState.NOT_READY
        await asyncio.sleep(10)
        sim.kube.nodes["w1"] = node
        await sim.settled()
        assert told == []

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.parametrize("seconds", [60, 150])
def test_a_node_that_comes_back_soon_costs_nothing(seconds):
    async def scenario(sim):
        await sim.settled()
        await sim.backed_up()
        node = sim.kube.nodes["w1"]
        delete_nodes(sim, "w1")
        await asyncio.sleep(seconds)
        sim.kube.nodes["w1"] = node
        await sim.settled()
        await asyncio.sleep(2 * NODE_MISSING_FOR)
        assert sim.work() == {}

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.parametrize("case", ["the bridge has old addresses", "the host has booted", "the pod network has its own addresses"])
@pytest.mark.sampled
def test_a_restarted_kubelet_gets_another_pod_network_so_its_host_joins_again_if_its_bridge_is_wrong(case):
    async def scenario(sim):
        await sim.settled()
        await sim.backed_up()
        sim.work()
        w1, node = sim.machine("w1"), sim.kube.nodes["w1"]
        delete_nodes(sim, "w1")
        await asyncio.sleep(60)
        if case == "the host has booted":
            sim.model.power_off(w1)
            sim.model.power_on(w1)
        if case == "the pod network has its own addresses":
            w1.bridge = (w1.bridge[0], "172.30.0.1")
        sim.kube.nodes["w1"] = replace(node, uid="new", pod_subnet="10.72.250.0/24")
        if case == "the bridge has old addresses":
            await sim.until(lambda r: r.view.hosts["w1"].leaving, 120)
        await sim.settled(1200)
        await asyncio.sleep(2 * NODE_MISSING_FOR)
        assert ("kubeadm-join" in sim.work().get("w1", ())) == (case == "the bridge has old addresses")
        assert sim.nodes() == ["m1", "w1"]

    simulate(cluster("m1", "w1"), scenario)


def test_a_stopped_kubelet_is_not_started_while_its_node_is_deleted():
    async def scenario(sim):
        await sim.settled()
        await sim.backed_up()
        sim.machine("w1").units.stop("kubelet", sim.model.now())
        delete_nodes(sim, "w1")
        await sim.until(lambda r: r.view.hosts["w1"].leaving, 600)
        assert "start-units" not in sim.work().get("w1", ())
        await sim.until(lambda r: r.ready and not r.view.leaving and "w1" in sim.kube.nodes)

    simulate(cluster("m1", "w1"), scenario)


HOSTS = ("m1", "m2", "m3", "w1", "w2")


async def rejoined(sim, name):
    await sim.until(lambda r: r.view.hosts[name].leaving, 900)
    await sim.settled(1800)


@pytest.mark.parametrize("name", ["m1", "m2", "w1"])
@pytest.mark.parametrize("is_join_cut", [False, True])
def test_a_host_that_joins_again_keeps_its_data(name, is_join_cut):
    async def scenario(sim):
        await sim.settled()
        await sim.backed_up()
        machine = sim.machine(name)
        machine.leave_file("/var/lib/kubelet/config.json")
        snapshots, images, data = set(machine.snapshots), set(machine.images), machine.files.read(ETCD_DATA)
        delete_nodes(sim, name)
        await job_runs(sim, name, "kubeadm-join")
        if is_join_cut:
            await asyncio.sleep(2)
            sim.model.reboot(machine)
        await sim.settled(1800)
        assert snapshots <= set(machine.snapshots)
        assert images <= machine.images
        assert machine.files.exists("/var/lib/kubelet/config.json")
        kept = [machine.files.read(path) for path in machine.files.below(BEFORE_REJOIN) if path.endswith(ETCD_DATA)]
        assert kept == ([] if name == "w1" else [data])
        await sim.assert_new_operator_is_idle()

    simulate(cluster(*HOSTS), scenario)


def test_several_missing_nodes_wait_for_a_person_each_time():
    async def scenario(sim):
        await sim.settled()
        await sim.backed_up()
        for _ in range(2):
            delete_nodes(sim, "w1", "w2")
            message = await stalled(sim, "2 Nodes are missing (w1, w2)")
            await asyncio.sleep(2 * NODE_MISSING_FOR)
            assert not any("undo-join" in steps for steps in sim.work().values())
            annotate(sim, command_in(message))
            await sim.settled(1800)

    simulate(cluster("m1", "w1", "w2"), scenario)


@pytest.mark.parametrize(("obstacle", "words"), [("port", "w1 to reach the control plane"), ("configuration", "kubeadm-config")])
def test_a_host_is_left_alone_until_its_join_is_possible(obstacle, words):
    async def scenario(sim):
        await sim.settled()
        await sim.backed_up()
        if obstacle == "port":
            sim.model.network.closed_ports.add(6443)
        sim.kube.configured = obstacle != "configuration"
        delete_nodes(sim, "w1")
        await asyncio.sleep(2 * NODE_MISSING_FOR)
        assert words in sim.why()
        assert not sim.last.view.leaving
        sim.model.network.closed_ports.clear()
        sim.kube.configured = True
        await rejoined(sim, "w1")

    simulate(cluster("m1", "w1"), scenario)


def test_a_stopped_containerd_is_started_for_the_join():
    async def scenario(sim):
        await sim.settled()
        await sim.backed_up()
        delete_nodes(sim, "w1")
        await sim.until(lambda r: r.view.hosts["w1"].node_missing)
        sim.machine("w1").units.stop("containerd", sim.model.now())
        await rejoined(sim, "w1")

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.sampled
def test_a_host_keeps_its_member_while_the_others_differ():
    async def scenario(sim):
        await sim.settled()
        await sim.backed_up()
        diverge(sim.kube, sim.machine("m3"))
        delete_nodes(sim, "m1")
        await sim.until(lambda r: any("has other data than" in p.message for p in r.problems), 600)
        assert not sim.last.view.leaving

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.parametrize(("is_put_back", "is_half_cleaned"), [(False, False), (True, False), (True, True)])
def test_a_removal_whose_cause_an_earlier_release_has_not_recorded_is_finished(is_put_back, is_half_cleaned):
    async def scenario(sim):
        await sim.settled()
        sim.kube.nodes["w2"].unschedulable = True
        if is_half_cleaned:
            sim.submit(cluster("m1", "w1"))
            await job_runs(sim, "w2", "clean")
            sim.model.reboot(sim.machine("w2"))
        await sim.operators[-1].kill()
        record = StateRecord.loads(sim.management.state)
        sim.management.state = record.with_changed_host("w2", leaving=True, removal_requested=False).dumps()
        sim.work()
        sim.submit(cluster("m1", "w1", "w2") if is_put_back else cluster("m1", "w1"))
        sim.start()
        await sim.settled()
        assert ("clean" in sim.work()["w2"]) == (is_half_cleaned or not is_put_back)
        assert ("w2" in sim.nodes()) == is_put_back

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_hosts_that_a_restored_snapshot_lacks_need_no_second_request():
    async def scenario(sim):
        await sim.settled()
        request = await snapshot(sim)
        await sim.apply(cluster("m1", "m2", "w1", "w2"))
        await restore(sim, request)
        await sim.settled(1800)
        assert sim.nodes() == ["m1", "m2", "w1", "w2"]

    simulate(cluster("m1"), scenario)


@pytest.mark.parametrize("has_rejoin_begun", [False, True])
def test_a_dropped_host_needs_the_acknowledgement_of_its_data(has_rejoin_begun):
    async def scenario(sim):
        await sim.settled()
        await sim.backed_up()
        add_local_volume(add_ons.api(sim), "w1", "data")
        delete_nodes(sim, "w1")
        await (job_runs(sim, "w1", "undo-join") if has_rejoin_begun else asyncio.sleep(60))
        sim.submit(cluster("m1", "w2"))
        await asyncio.sleep(100)
        assert "clean" not in sim.work().get("w1", ())
        annotate(sim, command_in(await stalled(sim, "only it has the data")))
        await sim.settled(300)
        assert "clean" in sim.work()["w1"]

    simulate(cluster("m1", "w1", "w2"), scenario)


@pytest.mark.parametrize("gone", ["m2 m3", "m1 m2 m3 w1"])
def test_no_host_leaves_for_a_join_that_a_pending_upgrade_would_block(gone):
    spec = cluster("m1", "m2", "m3", "w1")

    async def scenario(sim):
        await sim.settled()
        await sim.backed_up()
        delete_nodes(sim, *gone.split())
        sim.submit(specs.upgraded(spec), annotations=command_in(await stalled(sim, "Nodes are missing")))
        await asyncio.sleep(NODE_MISSING_FOR + 30)
        assert "put spec.images back" in sim.last.conditions["Stalled"].message, sim.why()
        assert not any("undo-join" in steps for steps in sim.work().values())
        await sim.apply(spec, 600)
        assert sim.nodes() == ["m1", "m2", "m3", "w1"]

    simulate(spec, scenario)


def test_two_of_three_members_join_again_once_the_first_is_upgraded():
    spec = cluster("m1", "m2", "m3")

    async def scenario(sim):
        await sim.settled()
        sim.submit(specs.upgraded(spec))
        await job_runs(sim, "m1", "kubeadm-upgrade")
        delete_nodes(sim, "m2", "m3")
        annotate(sim, command_in(await stalled(sim, "Nodes are missing")))
        await sim.settled(900)
        assert len({node.version for node in sim.kube.nodes.values()}) == 1

    simulate(spec, scenario)


@pytest.mark.thorough
def test_a_rejoin_survives_the_operators_death_at_any_effect():
    def outcome(crash_at):
        async def scenario(sim):
            await sim.run_until(scenarios.ready, PATIENCE)
            await sim.operators[-1].kill()
            del sim.model.kube_of(sim.state_id()).nodes["m2"]
            await sim.run_until(scenarios.ready, 1800, crash_at)

        return scenarios.outcome_of(3, cluster("m1", "m2"), scenario, tested=1)

    smooth, crashes = scenarios.crashes(outcome, scenarios.all_sides())
    assert len(smooth.effects) > 10
    assert [str(crashed) for crashed in crashes if crashed.outcome.problems] == []
