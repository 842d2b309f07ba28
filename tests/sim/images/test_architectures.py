"""Hosts of two architectures in one cluster: each gets its own programs and its own container images."""

import asyncio

from sealcluster.engine import Engine
from sim.simulate import cluster, simulate

PROXY = "kube-proxy:v1.34.4"


def mixed(scenario):
    """A cluster in which w1 is an arm64 machine."""

    async def tell(sim):
        sim.machine("w1").hardware.arch = "arm64"
        await sim.settled()
        sim.work()
        await scenario(sim)

    simulate(cluster("m1", "w1", "w2"), tell)


def served(sim):
    """Architectures whose hosts get their own kube-proxy from the cluster's registry."""
    tree = sim.machine("m1").registry.served()
    return {arch for arch in ("amd64", "arm64") if tree.runs_on(arch, PROXY)}


def test_a_worker_of_another_architecture_gets_its_own_programs_and_container_images():
    async def scenario(sim):
        assert b"arm64" in sim.machine("w1").files.read("/usr/bin/kubelet")
        assert PROXY in sim.machine("w1").images & sim.machine("w2").images
        await sim.operators[-1].kill()
        sim.start()
        await sim.settled()
        assert sim.work() == {}

    mixed(scenario)


def test_the_registry_serves_an_unreachable_worker_after_a_restart():
    async def scenario(sim):
        await sim.operators[-1].kill()
        sim.model.power_off(sim.machine("w1"))
        sim.start()
        await sim.until(lambda r: r.view.images.keys() == {"amd64", "arm64"})
        await asyncio.sleep(600)
        assert served(sim) == {"amd64", "arm64"}
        assert sim.work() == {}
        operator = sim.operators[-1]
        await operator.kill()
        operator.effects.dead = False  # the plan uses the ports of the operator that has ended
        report = await Engine(sim.desired, operator.engine._ports, holder="plan", listener=lambda _: None).plan()
        assert not report.plans["pull-images"].actions + report.plans["distribute-registry"].actions

    mixed(scenario)


def test_the_registry_follows_when_the_last_worker_of_an_architecture_leaves_and_returns():
    async def scenario(sim):
        await sim.apply(cluster("m1", "w2"))
        assert served(sim) == {"amd64"}
        await sim.apply(cluster("m1", "w1", "w2"))
        assert served(sim) == {"amd64", "arm64"}
        assert PROXY in sim.machine("w1").images

    mixed(scenario)
