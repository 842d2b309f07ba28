"""A SealCluster moves from one working operator to another, as when operators share the SealClusters."""

import asyncio

import pytest

from sealcluster.controller.sharing import ALL_SHARDS
from sim.planes import simulate_operator
from simulator import specs

NOTHING = frozenset[int]()


async def move(giver, taker):
    """Hand everything over by the rules of the Lease: the taker begins after the giver has ended."""
    ended = giver.manager.assign(NOTHING)
    while not ended:
        await asyncio.sleep(0.1)
        ended = giver.manager.assign(NOTHING)
    assert giver.manager.reports() == []
    taker.manager.assign(ALL_SHARDS)


@pytest.mark.thorough
def test_a_cluster_that_moves_all_the_time_is_created_without_a_conflict(caplog):
    async def tell(plane):
        giver, taker = plane.processes[-1], plane.start()
        taker.manager.assign(NOTHING)
        moves = 0
        while not plane.ready():
            await asyncio.sleep(20)
            await move(giver, taker)
            giver, taker = taker, giver
            moves += 1
        assert moves > 3
        await asyncio.sleep(100)
        assert plane.record().fence == moves + 1, "an operator took the cluster over that had not been assigned"
        assert [len(process.manager.reports()) for process in (giver, taker)] == [1, 0]
        assert "now manages this cluster" not in caplog.text, "an operator relied on fencing"

    simulate_operator(tell, specs.spec(1, 1), limit=2000)


def test_a_cluster_that_was_deleted_without_our_notice_is_not_created_again():
    """The next operator learns of the deletion only from the API server, because its watch was broken."""

    async def tell(plane):
        giver, taker = plane.processes[-1], plane.start()
        taker.manager.assign(NOTHING)
        await asyncio.sleep(5)
        taker.break_watch()
        plane.submit(specs.spec(1, 1), deletionPolicy="Reset")
        plane.delete()
        await plane.until(lambda: plane.object() is None, 3600)
        await move(giver, taker)
        await asyncio.sleep(100)
        assert plane.secrets() == []
        assert [m.name for m in plane.model.machines.values() if m.leftovers() or m.owner] == []

    simulate_operator(tell, specs.spec(1, 1), ready=True)


def test_a_cluster_that_is_deleted_during_a_move_is_released():
    async def tell(plane):
        giver, taker = plane.processes[-1], plane.start()
        taker.manager.assign(NOTHING)
        await asyncio.sleep(5)
        plane.submit(specs.spec(1, 1), deletionPolicy="Reset")
        plane.delete()
        await move(giver, taker)
        await plane.until(lambda: plane.object() is None, 3600)
        await asyncio.sleep(5)
        assert taker.manager.reports() == []

    simulate_operator(tell, specs.spec(1, 1), ready=True)
