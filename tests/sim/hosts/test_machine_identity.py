"""A machine is the same by what it is, not by the row that names it."""

import asyncio
import copy

import pytest

from sealcluster.status.preflight_report import all_checks
from sim.scaling.test_scale_lost import gone
from sim.simulate import cluster, rows, simulate
from simulator import specs
from simulator.model.machine import Machine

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


def clone_of(sim, original):
    clone = sim.model.add(Machine("w2", specs.address(22)))
    for name in ("files", "owner", "journal", "managed", "fence", "generation"):
        setattr(clone, name, copy.deepcopy(getattr(sim.machine(original), name)))
    return clone


@pytest.mark.parametrize(("original", "has_own_id"), [("w1", True), ("w1", False), ("m1", True)])
def test_a_clone_of_a_joined_host_is_left_alone_and_joins_once_it_is_reinstalled(original, has_own_id):
    async def scenario(sim):
        await sim.settled()
        clone = clone_of(sim, original)
        if not has_own_id:
            clone.machine_id = sim.machine(original).machine_id
        journal = dict(clone.journal)
        sim.submit(cluster("m1", "w1", "w2"))
        await asyncio.sleep(120)
        (problem,) = sim.last.problems
        assert (problem.host, "reinstall" in problem.remedy) == ("w2", True)
        assert [(check.host, check.remedy) for check in all_checks(sim.last.view) if check.blocks] == [("w2", problem.remedy)]
        assert problem.remedy.startswith("remove w2 from the spec")
        await sim.apply(cluster("m1", "w1"), 600)
        assert clone.journal == journal
        clone.reinstall()
        await sim.apply(cluster("m1", "w1", "w2"), 1800)
        assert sim.nodes() == ["m1", "w1", "w2"]

    simulate(cluster("m1", "w1"), scenario)


def test_a_clone_that_replaces_its_original_is_named_and_left_alone():
    async def scenario(sim):
        await sim.settled()
        clone = clone_of(sim, "w1")
        journal = dict(clone.journal)
        sim.submit(cluster("m1", "w2"))
        await asyncio.sleep(300)
        (problem,) = sim.last.problems
        assert (problem.host, "reinstall" in problem.remedy, clone.journal) == ("w2", True, journal)
        await sim.apply(cluster("m1"), 600)
        clone.reinstall()
        await sim.apply(cluster("m1", "w2"), 1800)
        assert sim.nodes() == ["m1", "w2"]

    simulate(cluster("m1", "w1"), scenario)
