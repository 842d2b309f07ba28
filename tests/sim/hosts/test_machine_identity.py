"""A machine is the same by what it is, not by the row that names it."""

import asyncio

import pytest

from sim.scaling.test_scale_lost import gone
from sim.simulate import cluster, rows, simulate
from simulator import specs

NAMES = ("m1", "m2", "m3", "w1")


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["w1", "m3"])
def test_one_that_was_given_up_as_lost_comes_back_as_a_new_one(name):
    async def scenario(sim):
        await sim.settled()
        rest = [n for n in NAMES if n != name]
        sim.model.power_off(sim.machine(name))
        sim.submit(cluster(*rest))
        await sim.until(lambda r: r.blocked and r.view.generation == 2)
        sim.submit(cluster(*rest), annotations=gone(sim, name))
        await sim.settled()
        sim.model.power_on(sim.machine(name))
        sim.submit(cluster(*NAMES))
        await sim.settled()
        assert sim.voters() == ["m1", "m2", "m3"]
        assert sim.nodes() == sorted(NAMES)

    simulate(cluster(*NAMES), scenario)


def test_a_second_row_for_a_machine_of_the_cluster_is_told_and_never_ready():
    async def scenario(sim):
        await sim.settled()
        sim.model.network.put("10.0.0.99", sim.machine("w1"))
        sim.submit(specs.spec(hosts=[*rows("m1", "w1"), {"name": "w9", "address": "10.0.0.99", "roles": ["worker"]}]))
        await sim.until(lambda r: any(p.reason == "DuplicateMachineID" and p.host == "w9" for p in r.problems), 300)
        await asyncio.sleep(300)
        assert not sim.last.ready
        assert sim.nodes() == ["m1", "w1"]

    simulate(cluster("m1", "w1"), scenario)
