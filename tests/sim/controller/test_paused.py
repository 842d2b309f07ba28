"""After `spec.paused` nothing new begins anywhere: not the next job of an action, not the next pod that is evicted."""

import asyncio

import pytest

from sim.simulate import cluster, job_runs, simulate
from simulator.model import timing


@pytest.mark.parametrize("step", ["registry-prepare", "certificate-requests"])
def test_an_action_of_several_jobs_stops_after_the_one_that_runs(monkeypatch, step):
    monkeypatch.setitem(timing.RANGES, "PrepareRegistry", (60.0, 61.0))

    async def scenario(sim):
        await job_runs(sim, "m1", step)
        sim.submit(cluster("m1", "w1", paused=True))
        await asyncio.sleep(1)
        sim.work()
        await asyncio.sleep(200)
        assert sim.work() == {}
        assert sim.machine("m1").journal[step].state == "done", "what runs on a machine ends there"
        sim.submit(cluster("m1", "w1"))
        await sim.settled()

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.parametrize("dead", [0, 4])
def test_a_drain_stops_also_while_hosts_do_not_answer(dead):
    """Observing such hosts takes a while, and nothing may be evicted meanwhile."""
    off = [f"w{number}" for number in range(3, 3 + dead)]

    def evictions(sim):
        return sum("evict" in name for name in sim.operators[-1].effects.names)

    async def scenario(sim):
        await sim.settled()
        sim.kube.nodes["w1"].pods = 10**6
        for name in off:
            sim.model.power_off(sim.machine(name))
        if off:
            await asyncio.sleep(400)
        rollout = {"maxUnavailable": len(off) + 1}  # each host that is off takes a slot
        sim.submit(cluster("m1", "w2", *off, rollout=rollout))
        for _ in range(3000):
            await asyncio.sleep(0.1)
            if evictions(sim):
                break
        sim.submit(cluster("m1", "w2", *off, rollout=rollout, paused=True))
        await asyncio.sleep(1)
        before = evictions(sim)
        assert before
        await asyncio.sleep(120)
        assert evictions(sim) == before
        for name in off:
            sim.model.power_on(sim.machine(name))
        sim.submit(cluster("m1", "w2", *off))
        await sim.settled()

    simulate(cluster("m1", "w1", "w2", *off), scenario)
