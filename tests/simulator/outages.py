"""Inputs that vanish in random scenarios, and whether a cluster has on its hosts all that it needs."""

from __future__ import annotations

import random
from collections.abc import Collection, Mapping
from typing import Any

from sealcluster.core.state import StateRecord
from simulator import add_ons
from simulator.model.machine import Machine
from simulator.simulation import Simulation

_SECRET = "blog-values"
_TYPO = "-typo"


def entries(sim: Simulation) -> list[dict[str, Any]]:
    """Return the entries of both add-ons. `blog` takes values from a Secret, which this creates."""
    sim.management.set("Secret", _SECRET, {"yaml": "unused: value"})
    return [add_ons.entry("blog", valuesFrom=[{"secretKeyRef": {"name": _SECRET, "key": "yaml"}}]), add_ons.entry("shop")]


def break_entry(sim: Simulation, rng: random.Random, images: list[dict[str, Any]]) -> None:
    """Delete the Secret of `blog`, or mistype its version."""
    mend_entries(sim, images)
    if rng.random() < 0.5:
        sim.management.drop("Secret", _SECRET)
    else:
        next(entry for entry in images if entry["name"] == "blog")["ref"] += _TYPO


def mend_entries(sim: Simulation, images: list[dict[str, Any]]) -> None:
    """Undo `break_entry`."""
    entries(sim)
    for entry in images:
        entry["ref"] = entry["ref"].removesuffix(_TYPO)


def damage_description(sim: Simulation, rng: random.Random) -> None:
    """Damage one of the descriptions that a machine keeps."""
    kept = [(machine, description) for machine in sim.model.machines.values() for description in machine.kept]
    if kept:
        machine, description = rng.choice(kept)
        machine.damage(description)


def hosts_have_everything(sim: Simulation, spec: Mapping[str, Any], lost: Collection[str]) -> bool:
    """Return True if one machine that stays has a good copy of every image of the spec. Then nothing may need a source."""
    assert sim.management.state is not None
    state = StateRecord.loads(sim.management.state)
    needed: set[str] = set()
    for entry in spec["images"]:
        record = state.images.get(entry["name"])
        if record is None or record.ref != entry["ref"]:
            return False
        needed |= {record.descriptions["amd64"], *sim.images.images[record.ref, "amd64"].content}
    machines = (sim.model.machine(host["name"]) for host in spec["hosts"] if host["name"] not in lost)
    return any(needed <= _good_content(machine) for machine in machines)


def _good_content(machine: Machine) -> set[str]:
    blobs = {blob for tree in machine.registry.trees.values() for blob in tree.blobs}
    return {*filter(machine.keeps, machine.store), *blobs} - machine.damaged_parts - machine.damaged_blobs
