"""Random edits of two add-ons with data: the chart `vault` and the manifests `ledger`. The model notices what gets lost."""

from __future__ import annotations

import random
import re
from typing import Any

from sealcluster.core.objects import Object
from sealcluster.core.plan import Problem
from simulator import add_ons
from simulator.add_ons import definition, hook, manifest, stateful_set, with_metadata
from simulator.model.objects import PRECIOUS
from simulator.simulation import Simulation

CHART, MANIFESTS = "chart:https://charts.example/vault", "registry.example/ledger"
VERSIONS = ("1", "2", "3")


def prepare(sim: Simulation) -> list[dict[str, Any]]:
    """Push all versions, make a person's objects that some of them have too, and return the first entries."""
    theirs = manifest("v1", "ConfigMap", "default", "theirs", data={"of": "a person"})
    for each in (theirs, definition("shared", "Route", by="a person")):
        add_ons.api(sim).apply(with_metadata(each, labels={PRECIOUS: "true"}))
    old_copy = definition("shared", "Route", by="an add-on")
    hooks = [hook("pre-install,pre-upgrade", "migrate"), hook("pre-delete", "tidy")]
    for version in VERSIONS:
        add_ons.push_chart(sim, f"{CHART}:{version}", [*_objects("", version), *hooks], {"crds/route.yaml": old_copy})
        overlap = [{**theirs, "data": {"of": "an add-on"}}] if version == "2" else []
        add_ons.push_manifests(sim, f"{MANIFESTS}:{version}", [*_objects("default", version), old_copy, *overlap])
    return [{"name": "vault", "ref": f"{CHART}:1"}, {"name": "ledger", "ref": f"{MANIFESTS}:1"}]


def _objects(namespace: str, version: str) -> list[Object]:
    """The second version has fewer pods, and the third another StatefulSet."""
    name, replicas = {"1": ("db", 2), "2": ("db", 1), "3": ("store", 1)}[version]
    return [stateful_set(namespace, name, replicas), manifest("v1", "Secret", namespace, "key")]


def edit(rng: random.Random, images: list[dict[str, Any]], new: str) -> str:
    """Edit one of the entries, and return a line for the trace. `new` is a word that was not used before."""
    entry = rng.choice([each for each in images if each["ref"].startswith((CHART, MANIFESTS))])
    entry.pop("takeOver", None)
    kind = rng.choice(("rename", "reorder", "move", "version", "version", "mode", "mode"))
    if kind == "rename":
        entry["name"] = f"{entry['name'].partition('-')[0]}-{new}"
    elif kind == "reorder":
        images.remove(entry)
        images.append(entry)
    elif kind == "mode":
        entry["mode"] = "Manage" if entry.get("mode") == "Remove" else "Remove"
    elif kind == "move" and entry["ref"].startswith(CHART):
        entry["chart"] = {"namespace": rng.choice(("vault", "other"))}
    else:
        entry["ref"] = f"{entry['ref'].rpartition(':')[0]}:{rng.choice(VERSIONS)}"
    return f"{kind}: {entry}"


def consent(sim: Simulation, rng: random.Random, images: list[dict[str, Any]], problem: Problem) -> None:
    """Give up what the problem names, and set the field that its remedy asks for."""
    add_ons.give_up(sim, problem.message)
    if asked := re.search(r"set spec\.images\[(\d+)\]\.(\w+) to (.+)", problem.written_remedy):
        images[int(asked[1])][asked[2]] = rng.choice(asked[3].split(" or "))
