"""`spec.rollout.topologyKey`: workers go down rack by rack, and the gates are checked between these batches."""

import asyncio

import pytest

from sealcluster.api.conditions import ConditionType as C
from sealcluster.rules.disruption.topology import ZONE_LABEL
from sim.simulate import rows, simulate
from simulator import specs
from simulator.model.volumes import GATE, ReplicatedStorage
from simulator.specs import OS_UPDATES

RACKS = {"w1": "a", "w2": "b", "w3": "a", "w4": "b"}
BY_RACK = {"topologyKey": "rack", "gates": [GATE]}


def racked(key="rack", **rollout):
    workers = [{**row, "labels": {key: RACKS[row["name"]]}} for row in rows(*RACKS)]
    return specs.spec(hosts=[*rows("m1"), *workers], rollout={"maxUnavailable": 4, **rollout})


def watch_batches(sim):
    """Return a list that gets a set of workers each time that some are cordoned after none was."""
    batches, before = [], set()

    def look(_report):
        nonlocal before
        now = {name for name in RACKS if sim.kube.nodes[name].unschedulable}
        assert len({RACKS[name] for name in now}) <= 1, f"{sorted(now)} are cordoned together"
        if now and not (before & now):
            batches.append(set())
        if now:
            batches[-1] |= now
        before = now

    sim.each.append(look)
    return batches


def install_storage(sim):
    storage = ReplicatedStorage(sim, copy_seconds=120, lag=40, racks=RACKS)
    sim.each.append(lambda _report: storage.tick())


@pytest.mark.parametrize("restarts", [False, True], ids=["one operator", "a new one in the first batch"])
def test_each_rack_is_one_batch_and_no_volume_loses_its_last_replica(restarts):
    async def scenario(sim):
        await sim.settled()
        install_storage(sim)
        batches = watch_batches(sim)
        sim.submit(racked(**OS_UPDATES, **BY_RACK))
        await sim.until(lambda _report: batches == [{"w1", "w3"}], 3600)
        if restarts:
            await sim.operators[-1].kill()
            sim.start()
        await sim.settled()
        assert batches == [{"w1", "w3"}, {"w2", "w4"}]
        assert [sim.machine(name).boots for name in RACKS] == [2, 2, 2, 2]

    simulate(racked(), scenario)


def test_a_host_that_breaks_in_a_finished_rack_holds_the_next_one():
    async def scenario(sim):
        await sim.settled()
        install_storage(sim)
        batches = watch_batches(sim)
        sim.submit(racked(**OS_UPDATES, **BY_RACK))
        await sim.until(lambda _report: batches and not any(node.unschedulable for node in sim.kube.nodes.values()), 3600)
        sim.model.power_off(sim.machine("w1"))
        await asyncio.sleep(1800)
        assert batches == [{"w1", "w3"}]
        assert "w1" in sim.operators[-1].last.conditions[C.READY].message
        sim.model.power_on(sim.machine("w1"))
        await sim.settled()
        assert batches == [{"w1", "w3"}, {"w2", "w4"}]

    simulate(racked(), scenario)


def test_zones_are_drained_in_turn_with_no_setting():
    async def scenario(sim):
        await sim.settled()
        batches = watch_batches(sim)
        await sim.apply(racked(ZONE_LABEL, **OS_UPDATES))
        assert batches == [{"w1", "w3"}, {"w2", "w4"}]

    simulate(racked(ZONE_LABEL), scenario)


def test_workers_get_new_names_zone_by_zone():
    def zoned(prefix):
        workers = [{**row, "name": prefix + row["name"], "labels": {ZONE_LABEL: RACKS[row["name"]]}} for row in rows("w1", "w2")]
        return specs.spec(hosts=[*rows("m1"), *workers], rollout={"maxUnavailable": 2})

    async def scenario(sim):
        def look(_report):
            assert any(node.ready and not node.unschedulable for name, node in sim.kube.nodes.items() if name != "m1")

        await sim.settled()
        sim.each.append(look)
        await sim.apply(zoned("new-"))
        assert sorted(sim.kube.nodes) == ["m1", "new-w1", "new-w2"]

    simulate(zoned(""), scenario)
