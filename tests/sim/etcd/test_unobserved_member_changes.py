"""What changes etcd's members goes on where nobody sees it, or was begun by an operator that is gone: nothing else changes them meanwhile."""

import asyncio

import pytest

from sim.simulate import cluster, simulate
from simulator.model import timing


@pytest.fixture
def slow_removals(monkeypatch):
    """They take nearly as long as they may, and newcomers are ready to join long before that."""
    monkeypatch.setitem(timing.RANGES, "EtcdMember", (100.0, 110.0))
    for kind in ("FetchParts", "InstallRootfs", "RunScript", "PullImages"):
        monkeypatch.setitem(timing.RANGES, kind, (1.0, 2.0))


async def removal(sim):
    """Wait until a removal runs; returns the machine on which it does."""
    for _ in range(100_000):
        for machine in sim.model.machines.values():
            if any(run.key[0] == "etcd-member" for run in machine.jobs.running()):
                return machine
        await asyncio.sleep(0.1)
    raise AssertionError("no member was removed")


@pytest.mark.thorough
@pytest.mark.parametrize("replaced", [False, True], ids=["the-same-operator", "an-operator-that-starts-meanwhile"])
@pytest.mark.parametrize("seed", range(3))
def test_a_master_does_not_join_beside_a_removal_that_nobody_sees(slow_removals, seed, replaced):
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "m2"))
        leader = await removal(sim)
        sim.submit(cluster("m1", "m2", "m4"))
        sim.model.network.cut.add(leader.name)
        if replaced:
            await sim.operators[-1].kill()
            sim.start()
        await asyncio.sleep(130)
        sim.model.network.cut.discard(leader.name)
        await sim.settled()
        assert sim.voters() == ["m1", "m2", "m4"]

    simulate(cluster("m1", "m2", "m3"), scenario, seed=seed)


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(3))
def test_a_master_does_not_join_beside_a_removal_that_an_earlier_operator_began(slow_removals, seed):
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "m2"))
        await removal(sim)
        sim.submit(cluster("m1", "m2", "m4"))
        await sim.operators[-1].kill()
        sim.start()
        await sim.settled()
        assert sim.voters() == ["m1", "m2", "m4"]

    simulate(cluster("m1", "m2", "m3"), scenario, seed=seed)


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(3))
def test_a_member_is_not_removed_beside_a_removal_that_nobody_sees(slow_removals, seed):
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "m2", "m3"))
        leader = await removal(sim)
        sim.model.network.cut.add(leader.name)
        await asyncio.sleep(130)
        sim.model.network.cut.discard(leader.name)
        await sim.settled()
        assert sim.voters() == ["m1", "m2", "m3"]

    simulate(cluster("m1", "m2", "m3", "m4", "m5"), scenario, seed=seed)
