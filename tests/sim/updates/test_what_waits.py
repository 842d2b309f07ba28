"""The manual's table "What waits for what" says what the engine does: each change is made under each thing that can hold it."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from sealcluster.core.observed_cluster import NETWORK
from sim.simulate import rows, simulate
from sim.updates.common import MINUTE, images, push
from simulator import add_ons, specs
from simulator.model.applications import Application, Applications
from simulator.model.catalog import application
from simulator.model.machine import REBOOT_REQUIRED

PAGE = Path(__file__).parents[3] / "docs" / "upgrades.md"
HOSTS = ("m1", "w1", "w2")
NEXT_NETWORK, SHOP = "registry.example/cni:v2", "registry.example/shop:v1"
HEALTH = {"apiVersion": "v1", "kind": "ConfigMap", "name": "health", "field": "data.state", "values": ["good"]}
LATER = {"stage": "later"}
DRAINS = "Drains hosts"
APPLICATIONS = "Stops when an application fails"
BRAKES = {
    "Waits for approval": {"approval": "Manual"},
    "Waits for a window": {"windows": [{"schedule": "0 22 * * sat", "duration": "1h"}]},
    "Waits for gates on objects": {"gates": [HEALTH]},
    APPLICATIONS: {},
    "Spares held workers": {"hold": LATER},
}
"""By column: the fields of spec.rollout that hold back whatever they can."""


def disturbs_worker(action):
    return action.host == "w2" and (action.disruptive or action.drains)


def runs(name):
    return lambda action: action.subject == name and action.phase == "application-images"


@dataclass
class Change:
    """The fields of the spec that make a change, and the test for the action with which it reaches the last worker or the cluster."""

    fields: dict = field(default_factory=dict)
    rollout: dict = field(default_factory=dict)
    begins: Callable = disturbs_worker


CHANGES = {
    "the Kubernetes image": Change({"images": images("v1.34.5")}),
    "[settings]": Change({"kubeadm": {"kubelet": {"maxPods": 200}}}),
    "settings that leave pods less room": Change({"kubeadm": {"kubelet": {"maxPods": 50}}}),
    "[host scripts]": Change({"hostScripts": [{"name": "tuning", "script": "true"}]}),
    "a reboot": Change(rollout={"reboot": "IfRequired"}),
    "the pod network": Change({"images": [images()[0], {"name": "cni", "ref": NEXT_NETWORK}]}, begins=runs("cni")),
    "any other add-on": Change({"images": [*images(), {"name": "shop", "ref": SHOP}]}, begins=runs("shop")),
    "a new host": Change({"hosts": rows(*HOSTS, "w3")}, begins=lambda action: (action.host, action.phase) == ("w3", "join-workers")),
    "maintenance": Change({"hosts": [*rows("m1", "w1"), rows("w2")[0] | {"maintenance": True}]}),
    "removal": Change({"hosts": rows("m1", "w1")}, begins=lambda action: action.gated),
}
"""By the first words of their row."""


def documented():
    """Return the rows of the table by their first cell. Each says yes or no by column."""
    section = PAGE.read_text().partition("### What waits for what\n\n")[2].partition("\n\n")[0]
    header, _, *lines = ([cell.strip() for cell in line.strip("|").split("|")] for line in section.splitlines())
    return {first: dict(zip(header[1:], ({"yes": True, "no": False}[cell] for cell in cells), strict=True)) for first, *cells in lines}


def spec_with(change, *brakes):
    """Return the spec with this change, in which all workers but the first have the label that a hold selects."""
    rollout = change.rollout | {key: value for brake in brakes for key, value in BRAKES[brake].items()}
    rollout["gates"] = [gate for brake in brakes for gate in BRAKES[brake].get("gates", ())]
    if APPLICATIONS not in brakes:
        rollout["gates"].append({"builtIn": "Applications", "enabled": False})
    fields = {"hosts": rows(*HOSTS), "images": images(), "rollout": rollout} | change.fields
    hosts = [host | {"labels": LATER} if host["name"] in ("w2", "w3") else host for host in fields["hosts"]]
    return specs.spec(**fields | {"hosts": hosts})


async def prepare(sim):
    await sim.settled()
    push(sim, "v1.34.5")
    sim.images.add(application(NEXT_NETWORK, "cni", script="model apply cni\n\n", labels={NETWORK: "true"}))
    sim.images.add(application(SHOP, "shop"))
    add_ons.api(sim).apply(add_ons.manifest("v1", "ConfigMap", "default", "health", data={"state": "bad"}))
    for name in ("w1", "w2"):
        sim.machine(name).files.write(REBOOT_REQUIRED, b"")


def start_fragile_applications(sim):
    """Give each worker an application that only runs there, and that fails once its first pod was evicted."""
    applications = sim.workloads.applications = Applications(sim.model, sim.kube)
    for name in ("w1", "w2"):
        fragile = Application(f"on-{name}", 1, pinned_to=name)
        applications.add(fragile, name)
        first_pod = applications.pods[-1]
        fragile.fails_on = lambda _machine, pod=first_pod: pod not in applications.pods
    sim.each.append(lambda _: applications.catch_up())


async def standstill(seen):
    """Wait until no further step has begun for two minutes."""
    while True:
        before = {action.key for action in seen}
        await asyncio.sleep(2 * MINUTE)
        if before == {action.key for action in seen}:
            return


@pytest.mark.parametrize("words", CHANGES)
def test_a_change_waits_for_what_the_manual_says_and_for_nothing_else(words):
    (row,) = (row for first, row in documented().items() if first.startswith(words))
    change = CHANGES[words]

    async def scenario(sim):
        start_fragile_applications(sim)
        await asyncio.sleep(MINUTE)
        seen = []
        sim.each.append(lambda report: seen.extend(report.running.values()))
        for brake in (brake for brake in BRAKES if row[brake]):
            sim.submit(spec_with(change, brake))
            await standstill(seen)
            assert not any(map(change.begins, seen)), brake
        sim.submit(spec_with(change, *(brake for brake in BRAKES if not row[brake])))
        await sim.until(lambda _: any(map(change.begins, seen)), 20 * MINUTE)
        await sim.settled()
        assert any(action.type.name == "drain" for action in seen) is row[DRAINS]

    simulate(spec_with(Change()), scenario, prepare=prepare)


@pytest.mark.cheap
def test_each_row_and_each_column_is_tried():
    table = documented()
    assert [next(words for words in CHANGES if first.startswith(words)) for first in table] == list(CHANGES)
    assert all(list(row) == [DRAINS, *BRAKES] for row in table.values())
