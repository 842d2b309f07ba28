"""The settings and workloads that a cluster has before its fault. None of them is a fault."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection

from simulator.model import bmcs
from simulator.model.user_pods import App
from simulator.twin.world import World

APPS: dict[str, Callable[[str], App]] = {
    "pdb": lambda _node: App("guarded", has_pdb=True),
    "bare-pod": lambda _node: App("bare", owner=""),
    "empty-dir": lambda _node: App("scratch", has_empty_dir=True),
    "local-volume": lambda node: App("database", "StatefulSet", volume_on=node),
    "pinned-pod": lambda node: App("pinned", selects=node),
    "imported-image": lambda _node: App("homemade", imported_image="homemade:1"),
}
"""Each returns a workload for this Node."""
BYSTANDERS = ("rebuild", "bmcs", "no-curl", "maintenance", *APPS)


async def set_up(world: World, names: Collection[str], host: str, spare: str) -> None:
    """Bring these bystanders about, with the workloads on or near this host. A maintenance powers the spare host off."""
    if "rebuild" in names:
        world.spec["hostRepair"] = {"rebuild": True}
    if "bmcs" in names:
        world.sim.management.set("Secret", "bmc", bmcs.SECRET)
        world.spec["hostRepair"] = {**world.spec.get("hostRepair", {}), "after": "3m"}
    if "empty-dir" in names:
        world.spec["rollout"] = {"drain": {"deleteEmptyDirData": False}}
    for entry in world.spec["hosts"]:
        entry["maintenance"] = "maintenance" in names and entry["name"] == spare
        if "bmcs" in names:
            entry["bmc"] = bmcs.entry(entry["name"])
        if "no-curl" in names:
            world.model.machine(entry["name"]).hardware.tools_missing |= {"curl"}
    await world.apply()
    if "maintenance" in names:
        world.model.power_off(world.model.machine(spare))
    for node in world.pods.schedulable():
        world.pods.add(App(f"web-{node}"), node)
    node = world.place_near(host)
    for name in sorted(APPS.keys() & set(names)):
        world.pods.add(APPS[name](node), node)
    await asyncio.sleep(world.model.timing.generator("twin").uniform(20, 80))  # so the fault meets any moment between two observations
