"""An address that is edited while the engine looks: what was seen at the old place says nothing about the new one."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.engine.observer import Observer
from sim.simulate import cluster, rows, simulate
from simulator import specs

WRONG = specs.spec(hosts=[{**row, "address": "10.9.9.9"} if row["name"] == "w1" else row for row in rows("m1", "w1", "w2")])


@pytest.mark.parametrize("after", [0.0, 0.5])
def test_a_wrong_address_loses_no_machine(monkeypatch, after):
    observe_all = Observer.observe_all
    typed = []

    async def scenario(sim):
        await sim.settled()

        async def slow(self, *given, **more):
            looking = asyncio.ensure_future(observe_all(self, *given, **more))
            await asyncio.sleep(after)
            if not typed:
                typed.append("w1")
                sim.desired = replace(sim.desired, generation=sim.desired.generation + 1, spec=WRONG)
                sim.operators[-1].engine.update(sim.desired)
            await looking

        monkeypatch.setattr(Observer, "observe_all", slow)
        await sim.until(lambda r: bool(typed) and r.view.hosts["w1"].error is not None, 300)
        assert sim.management.history[-1].inventory["w1"].address == sim.machine("w1").address
        sim.submit(cluster("m1", "w2"))
        await sim.settled(3600)
        assert sim.clean("w1") == []

    simulate(cluster("m1", "w1", "w2"), scenario)
