"""A Node that somebody deleted comes back: its host leaves the cluster and joins it again, without help."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import HostState, SealClusterStatus
from sealcluster.phases.remove_hosts import NODE_MISSING_FOR
from sealcluster.status.builder import status_of
from sim.simulate import cluster, simulate


def delete_nodes(sim, *names):
    """``kubectl delete node``."""
    for name in names:
        del sim.kube.nodes[name]
    sim.work()


def test_a_worker_whose_node_was_deleted_leaves_and_joins_again():
    async def scenario(sim):
        await sim.settled()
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
        assert {"clean", "kubeadm-join"} <= set(work["w1"])
        assert "kubeadm-join" not in work.get("w2", ())

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_control_plane_hosts_whose_nodes_were_deleted_join_again_one_at_a_time():
    async def scenario(sim):
        await sim.settled()
        delete_nodes(sim, "m1", "m2", "m3")
        fewest = []
        sim.each.append(lambda _report: fewest.append(len(sim.voters())))
        await sim.until(lambda r: r.ready and set(sim.nodes()) == {"m1", "m2", "m3", "w1"})
        assert min(fewest) == 2
        assert sim.voters() == ["m1", "m2", "m3"]

    simulate(cluster("m1", "m2", "m3", "w1"), scenario)


def test_the_only_control_plane_host_stays_and_its_owner_learns_what_to_do():
    async def scenario(sim):
        await sim.settled()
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
        node = sim.kube.nodes["w1"]
        delete_nodes(sim, "w1")
        await asyncio.sleep(seconds)
        sim.kube.nodes["w1"] = node
        await sim.settled()
        await asyncio.sleep(2 * NODE_MISSING_FOR)
        assert sim.work() == {}

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.parametrize("case", ["the bridge has old addresses", "the host has booted", "the pod network has its own addresses"])
def test_a_restarted_kubelet_gets_another_pod_network_so_its_host_joins_again_if_its_bridge_is_wrong(case):
    async def scenario(sim):
        await sim.settled()
        sim.work()
        w1, node = sim.machine("w1"), sim.kube.nodes["w1"]
        delete_nodes(sim, "w1")
        await asyncio.sleep(60)
        if case == "the host has booted":
            sim.model.power_off(w1)
            sim.model.power_on(w1)
        if case == "the pod network has its own addresses":
            w1.bridge = (w1.bridge[0], "172.30.0.1")
        sim.kube.nodes["w1"] = replace(node, uid="new", pod_subnet="100.64.250.0/24")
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
        sim.machine("w1").units.stop("kubelet", sim.model.now())
        delete_nodes(sim, "w1")
        await sim.until(lambda r: r.view.hosts["w1"].leaving, 600)
        assert "start-units" not in sim.work().get("w1", ())
        await sim.until(lambda r: r.ready and not r.view.leaving and "w1" in sim.kube.nodes)

    simulate(cluster("m1", "w1"), scenario)
