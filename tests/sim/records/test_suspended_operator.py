"""An operator that wakes up after another one has taken over leaves Nodes and pods alone. Kubernetes' API knows no fencing number."""

import asyncio

import pytest

from sealcluster.core.errors import Fenced
from sealcluster.phases.steps import drains
from sim.hosts.test_repair_evidence import with_pod
from sim.hosts.test_repairs import REBUILDING, sicken
from sim.simulate import cluster, job_runs, simulate
from sim.updates.common import images, push
from simulator.model.user_pods import App

HOSTS = ("m1", "w1", "w2")
BUDGET = "pod default/db-0: the PDB db needs 1 healthy pod"


def begin_upgrade(sim):
    push(sim, "v1.35.2")
    sim.submit(cluster(*HOSTS, images=images("v1.35.2"), **REBUILDING))


async def next_eviction(sim):
    """Wait until the operator has tried to evict the pods of w1, and sleeps before it tries again."""
    effects = sim.operators[-1].effects
    for _ in range(12_000):
        await asyncio.sleep(0.1)
        if "workload: evict w1" in effects.names:
            await asyncio.sleep(0.5)
            return
    raise AssertionError("the pods of w1 were never evicted")


async def between_the_steps_of_an_update(sim):
    begin_upgrade(sim)
    await sim.until(lambda _: sim.kube.nodes["m1"].unschedulable)
    await job_runs(sim, "m1", "pull")


async def in_the_drain_of_an_update(sim):
    sim.kube.blocked_evictions["w1"] = BUDGET
    begin_upgrade(sim)
    await next_eviction(sim)


async def in_the_drain_of_a_removal(sim):
    sim.kube.blocked_evictions["w1"] = BUDGET
    sim.submit(cluster("m1", "w2", images=images(), **REBUILDING))
    await next_eviction(sim)


async def in_the_drain_of_a_repair(sim):
    sim.kube.nodes["w1"].pods = 100
    sicken(sim, "wrong-bridge", "w1")
    await next_eviction(sim)


async def in_the_evictions_from_a_node_that_is_not_ready(sim):
    with_pod(sim, App("db"))
    sim.kube.blocked_evictions["w1"] = BUDGET
    sicken(sim, "damaged-checkpoint", "w1")
    await next_eviction(sim)


async def before_the_uncordon_of_a_repaired_host(sim):
    """No write of the state record precedes this uncordon, and no report shows the moment between its plan and its request."""
    uncordon, reached = drains.uncordon, asyncio.Event()

    async def suspended_first(context, host):
        sim.operators[-1].effects.running.clear()
        reached.set()
        await uncordon(context, host)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(drains, "uncordon", suspended_first)
        sicken(sim, "wrong-bridge", "w1")
        await asyncio.wait_for(reached.wait(), 3600)


@pytest.mark.parametrize(
    "moment",
    [
        between_the_steps_of_an_update,
        in_the_drain_of_an_update,
        in_the_drain_of_a_removal,
        in_the_drain_of_a_repair,
        in_the_evictions_from_a_node_that_is_not_ready,
        before_the_uncordon_of_a_repaired_host,
    ],
)
def test_it_neither_cordons_nor_evicts(moment):
    async def scenario(sim):
        await sim.settled()
        await moment(sim)
        suspended = sim.operators[-1]
        suspended.effects.running.clear()
        successor = sim.start()
        await sim.until(lambda _: sim.management.history[-1].holder == successor.name)

        before = len(suspended.effects.names)
        suspended.effects.running.set()
        with pytest.raises(Fenced):
            await asyncio.wait_for(suspended.task, 900)
        assert [name for name in suspended.effects.names[before:] if name.startswith("workload: ")] == []
        sim.kube.blocked_evictions.clear()
        await sim.settled()

    simulate(cluster(*HOSTS, images=images(), **REBUILDING), scenario)
