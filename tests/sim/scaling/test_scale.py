"""Machines come and go by edits of the host list: exactly that change happens, and the cluster stays alive."""

import pytest

from sim.simulate import cluster, simulate

JOINED = ["claim", "rootfs-parts", "rootfs", "hosts", "check", "init", "pull", "kubeadm-join"]
"""Steps that every machine goes through on its way into the cluster."""


def test_masters_one_to_three_to_one_under_two_workers():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1", "m2", "m3", "w1", "w2"))
        assert sim.voters() == ["m1", "m2", "m3"]
        work = sim.work()
        assert set(work["m1"]) == {"hosts"}, "the first master only learns of the registry's copies"
        assert set(work["w1"]) == set(work["w2"]) == {"hosts", "load-balancer"}
        for name in ("m2", "m3"):
            assert set(JOINED) <= set(work[name])
        await sim.apply(cluster("m1", "w1", "w2"))
        assert sim.voters() == ["m1"]
        assert sim.nodes() == sim.inventory() == ["m1", "w1", "w2"]
        assert sim.clean("m2", "m3") == []
        work = sim.work()
        assert work["m1"] == ["hosts", "etcd-member", "etcd-member"]
        assert sorted(work["w1"]) == sorted(work["w2"]) == ["hosts", "load-balancer"]
        assert work["m2"] == work["m3"] == ["hosts", "fence", "leave", "clean"]

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_workers_two_to_four_to_two_touch_nobody_else():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1", "w1", "w2", "w3", "w4"))
        work = sim.work()
        assert set(work) == {"w3", "w4"}
        sent = dict(sim.model.ledger.bytes_sent)
        await sim.apply(cluster("m1", "w1", "w3"))
        assert sim.work() == {"w2": ["clean"], "w4": ["clean"]}
        assert sim.nodes() == ["m1", "w1", "w3"]
        assert sim.clean("w2", "w4") == []
        assert dict(sim.model.ledger.bytes_sent) == sent

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_a_released_machine_serves_again_at_once():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1"))
        assert sim.clean("w1") == []
        await sim.apply(cluster("m1", "w1"))
        assert sim.nodes() == ["m1", "w1"]

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_every_master_is_replaced_in_one_edit(seed):
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m4", "m5", "m6", "w1"))
        assert sim.voters() == ["m4", "m5", "m6"]
        assert sim.nodes() == ["m4", "m5", "m6", "w1"]
        assert sim.clean("m1", "m2", "m3") == []

    simulate(cluster("m1", "m2", "m3", "w1"), scenario, seed=seed)


def test_a_single_master_is_replaced_by_another():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m2", "w1"))
        assert sim.voters() == ["m2"]
        assert sim.clean("m1") == []

    simulate(cluster("m1", "w1"), scenario)


def test_a_role_changes_by_leaving_and_joining():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1", "m2", "m3", "w1", roles={"m3": ["worker"]}))
        assert sim.voters() == ["m1", "m2"]
        assert not sim.kube.nodes["m3"].control_plane
        await sim.apply(cluster("m1", "m2", "m3", "w1", roles={"m3": ["worker"], "w1": ["control-plane"]}))
        assert sim.voters() == ["m1", "m2", "w1"]
        work = sim.work()
        assert work["w1"].index("clean") < work["w1"].index("kubeadm-join")

    simulate(cluster("m1", "m2", "m3", "w1"), scenario)


def test_two_roles_swap():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1", "w1", roles={"m1": ["worker"], "w1": ["control-plane"]}))
        assert sim.voters() == ["w1"]
        assert not sim.kube.nodes["m1"].control_plane

    simulate(cluster("m1", "w1"), scenario)
