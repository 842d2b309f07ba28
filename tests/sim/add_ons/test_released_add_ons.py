"""Add-ons that an earlier release has installed are left alone, and can be changed and removed."""

import asyncio
import json
from pathlib import Path

from sealcluster.core.objects import ObjectId
from sim.add_ons.common import MINUTE, SOON, having, mark, simulate_with, writes
from simulator.add_ons import NAMES, entry, greeting
from simulator.model.objects import StoredObject

STORED = Path(__file__).parents[2] / "golden/formats/576c959d/add-ons.json"
ENTRIES = [entry(name, values={"greeting": "grüß Gott"}) for name in NAMES]


async def take_up_released_add_ons(sim):
    """Replace the objects and the add-ons' records by those that the release wrote, and start a new operator."""
    stored = json.loads(STORED.read_text())
    await sim.operators[-1].kill()
    sim.kube.objects.clear()
    for number, each in enumerate(stored["objects"]):
        sim.kube.objects[ObjectId(*each["id"])] = StoredObject(f"released-{number}", each["fields"], generation=1)
    sim.management.state = json.dumps({**json.loads(sim.management.state), "guests": stored["guests"]})
    sim.management.version += 1
    sim.start()


def test_released_add_ons_are_left_alone_until_their_entries_change():
    async def scenario(sim):
        since = mark(sim)
        await take_up_released_add_ons(sim)
        await sim.settled(SOON)
        await asyncio.sleep(6 * MINUTE)
        assert writes(sim, since) == []
        await sim.apply(having(*(entry(name, "v2") for name in NAMES)), SOON)
        assert [greeting(sim, name) for name in NAMES] == ["hello", "hello"]

    simulate_with(ENTRIES, scenario)


def test_released_add_ons_can_be_removed():
    async def scenario(sim):
        await take_up_released_add_ons(sim)
        await sim.apply(having(*(entry(name, mode="Remove") for name in NAMES)), SOON)
        assert [greeting(sim, name) for name in NAMES] == [None, None]

    simulate_with(ENTRIES, scenario)
