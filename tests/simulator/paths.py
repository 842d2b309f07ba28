"""``python -m simulator.paths --seed N --runs M``: checks that a cluster depends on its spec, and not on the edits that led there.

A scenario draws two specs. A and then B must end like a new B, and B and then A like a new A. An edit that meets an obstacle
and is reverted must leave the cluster as it was. `EXCEPTIONS` lists what may differ.
"""

from __future__ import annotations

import argparse
import asyncio
import logging
import os
import random
import re
import sys
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, NamedTuple

from sealcluster.api import SealClusterSpec
from sealcluster.status.report import Report
from simulator import add_ons, clock, echoes, invariants, logins, spec_edits, specs
from simulator.cluster_state import state_of
from simulator.model import bmcs, catalog
from simulator.model.images import CNI, ROOTFS
from simulator.model.kubelet import UNKNOWN_GATE
from simulator.model.machine import Machine
from simulator.remedy_checks import refused_remedies
from simulator.scenarios import tends_registry
from simulator.simulation import Simulation
from simulator.spec_edits import PATCH, Change, edited

PATIENCE = 3600.0
CHANGES = 12
"""Fields in which a spec differs from the plain one. Many at once save time, and meet each other."""


class Allowed(NamedTuple):
    """A difference that is intended."""

    keys: str
    """Regular expression for whole keys of `state_of`."""
    fields: tuple[str, ...]
    """It is allowed only if one of these fields was edited. Without any, it is always allowed."""
    reason: str


_NAMES = ("certificates.extraSANs", "endpoint.address", "endpoint.host", "kubeadm.cluster")
_STORED = "api/kubeadm/ClusterConfiguration"

EXCEPTIONS = (
    Allowed(r"status/(.*/)?observedGeneration", (), "it counts the edits"),
    Allowed(r"status/(snapshots|backups|backupCopies)/.*", (), "they are the cluster's history"),
    Allowed(r"status/certificates/host", (), "it depends on which certificate was issued first"),
    Allowed(r"\w+/(file|mode)/.*/etc/kubeadm-init\.yaml(/.*)?", (), "it shows how the cluster was created, and nothing reads it again"),
    Allowed(r"\w+/(file|mode)/.*/rootfs/etc/registry_htpasswd", (), "it is written anew for each run of the script that reads it"),
    Allowed(r"\w+/file/var/lib/etcd/member", (), "a member gets a new ID each time that it joins"),
    Allowed(r"api/object/(CustomResourceDefinition|PersistentVolumeClaim) .*", ("images[].ref",), "an update deletes no CRD and no PVC"),
    Allowed(r"\w+/registry/.*/tags/v1\.34\.4/.*", ("images[].ref",), "a rollback and the snapshots need the former images"),
    Allowed(r"\w+/image/.*", (), "the kubelet's garbage collection deletes unused container images"),
    Allowed(r"\w+/file/.*\.(crt|conf|pem)", ("certificates.validity",), "a lifetime applies to certificates issued from then on"),
    Allowed(r"\w+/file/.*/pki/(apiserver|etcd/server)\.crt", _NAMES, "removed names stay until the next renewal"),
    Allowed(
        rf"{_STORED}/(apiServer/certSANs|certificateValidityPeriod|controllerManager/extraArgs/cluster-signing-duration/value)",
        ("certificates.validity", *_NAMES[:3]),
        "SealCluster issues these certificates without a rollout, so kubeadm's configuration follows with the next one",
    ),
    Allowed(r"api/application/hello|\w+/\w+/.*/(applications|repositories)/hello/.*", ("images[]",), "deleting an entry removes nothing"),
    Allowed(r"api/object/ConfigMap kube-system/sealcluster-add-on-\w+/data/details", ("images[].takeOver",), "it records past takeovers"),
    Allowed(r"\w+/(registry/.*|unit/registry)", ("hosts[].roles",), "a registry is uninstalled only when its host is cleaned"),
    Allowed(r"\w+/file/var/lib/sealcluster/restarting", ("hostScripts[].script",), "a reboot outlasts its job, so a later one clears this"),
)

OBSTACLES: Mapping[str, tuple[Change, ...]] = {
    "missing image": (Change("images[].ref", "registry.example/kubernetes:v1.35.99", "kubernetes"),),
    "missing add-on": (Change("images[].ref", "registry.example/shop:v9", "shop"),),
    "missing Secret": (Change("configs[]", {"path": "etc/missing.conf", "dataFrom": {"secretKeyRef": {"name": "none", "key": "text"}}}),),
    "missing approval": (Change("rollout.approval", "Manual"), Change("kubeadm.kubelet", {"maxPods": 99})),
    "refused file": (Change("apiServer.authenticationFrom", {"secretKeyRef": {"name": "logins", "key": "oidc"}}),),
    "refused kubelet setting": (Change("kubeadm.kubelet", {"featureGates": {UNKNOWN_GATE: True}}),),
    "failing task": (Change("rollout.task.configMapKeyRef", {"name": "task", "key": "failing"}),),
    "wrong password": (Change("hosts[]", specs.host("w3", 23, "worker", ssh={"credentialsSecretRef": {"name": "bastion"}})),),
}
"""Changes that valid specs may have, and that keep a cluster from becoming Ready."""


@dataclass(frozen=True)
class Scenario:
    """Two specs, as changes of the plain one."""

    a: Sequence[Change] = ()
    b: Sequence[Change] = ()
    obstacle: str = ""
    """A key of `OBSTACLES`. B with this obstacle is applied to A, and reverted."""
    control_planes: int = 1
    seed: int = 1


def plain(control_planes: int) -> SealClusterSpec:
    """Return the spec of a cluster with one worker and two add-ons."""
    hosts = [*specs.hosts(control_planes, 0), specs.host("w1", 21, "worker")]
    images = [{"name": "kubernetes", "ref": ROOTFS}, {"name": "cni", "ref": CNI}, *map(add_ons.entry, add_ons.NAMES)]
    return specs.spec(hosts=hosts, images=images)


def draw(seed: int) -> Scenario:
    """Return the scenario of this seed. Half of A's fields get another value in B, and the others are removed."""
    rng = random.Random(f"paths/{seed}")
    control_planes = rng.choice((1, 1, 1, 3))
    spec, immutable = plain(control_planes), spec_edits.immutable_paths()
    paths = [path for path in spec_edits.choices() if path not in immutable]
    shared = spec_edits.draw(rng, spec, [path for path in spec_edits.choices() if path in immutable and rng.random() < 0.2])
    chosen = rng.sample(paths, CHANGES * 3 // 2)
    a, b = (spec_edits.draw(rng, edited(spec, shared), part) for part in (chosen[:CHANGES], chosen[-CHANGES:]))
    return Scenario([*shared, *a], [*shared, *b], rng.choice(list(OBSTACLES)), control_planes, seed)


def differences(scenario: Scenario) -> list[str]:
    """Run the scenario, and return every difference that is not intended, and every broken invariant."""
    spec = plain(scenario.control_planes)
    a, b = edited(spec, scenario.a), edited(spec, scenario.b)
    edits = [*(change for change in scenario.a if change not in scenario.b), *(change for change in scenario.b if change not in scenario.a)]
    obstacle = OBSTACLES[scenario.obstacle] if scenario.obstacle else ()
    blocked = edited(spec, [*scenario.b, *obstacle]) if obstacle else None
    is_upgrade = a.images[0].ref != b.images[0].ref  # only a restore of etcd goes back
    if is_upgrade and a.images[0].ref != ROOTFS:
        return differences(replace(scenario, a=scenario.b, b=scenario.a))
    if is_upgrade and obstacle:
        blocked = edited(a, obstacle)
    found: list[str] = []
    from_a = clock.run(_states(scenario.seed, a, blocked, b, found))
    from_b = clock.run(_states(scenario.seed, b, None, None if is_upgrade else a, found))
    for title, state, expected, changes in (
        (f"A after a reverted edit ({scenario.obstacle})", from_a.get("reverted"), from_a.get("new"), [*edits, *obstacle]),
        ("B after A", from_a.get("edited"), from_b.get("new"), [*edits, *obstacle]),
        ("A after B", from_b.get("edited"), from_a.get("new"), edits),
    ):
        if state is not None and expected is not None:
            found += [f"{title}: {text}" for text in _compare(state, expected, changes)]
    return found


def _compare(state: Mapping[str, Any], expected: Mapping[str, Any], edits: Sequence[Change]) -> Iterator[str]:
    paths = {change.path for change in edits}
    patterns = [each.keys for each in EXCEPTIONS if not each.fields or not paths.isdisjoint(each.fields)]
    for key in sorted(state.keys() | expected.keys()):
        if state.get(key) != expected.get(key) and not any(re.fullmatch(pattern, key) for pattern in patterns):
            found, wanted = repr(state.get(key)), repr(expected.get(key))
            same = next((index for index, (one, other) in enumerate(zip(found, wanted, strict=False)) if one != other), 0)
            start = max(0, same - 30)
            yield f"{key} is {found[start:]:.120} instead of {wanted[start:]:.120}"


async def _states(
    seed: int, first: SealClusterSpec, blocked: SealClusterSpec | None, second: SealClusterSpec | None, problems: list[str]
) -> dict[str, Mapping[str, Any]]:
    """Create a cluster, try and revert the blocked spec, and apply the second one. Return the state after each step that ended."""
    sim = Simulation(seed, approves_removals=True)
    sim.model.add(Machine("w1", specs.address(21)))  # it is the same machine under any name in the spec
    sim.submit(first)
    sim.on_report = partial(_check, sim)
    provide(sim)
    sim.start()
    states: dict[str, Mapping[str, Any]] = {}
    step = "new"
    try:
        states[step] = state_of(sim, await settled(sim))
        if blocked is not None:
            step = "reverted"
            sim.submit(blocked)
            await _stuck(sim)
            sim.submit(first)
            states[step] = state_of(sim, await settled(sim))
        if second is not None:
            step = "edited"
            sim.submit(second)
            states[step] = state_of(sim, await settled(sim))
    except AssertionError as error:
        problems.append(f"the {step} cluster: {error}")
    finally:
        problems += invariants.violations(sim)
        await sim.end()
    return states


def _check(sim: Simulation, report: Report) -> None:
    invariants.check(sim, report)
    for text in refused_remedies(report):
        sim.model.violate(text)


def provide(sim: Simulation) -> None:
    """Create the images, Secrets and ConfigMaps that edits name."""
    add_ons.push(sim)
    patch = catalog.patch(PATCH, "motd", files={"etc/motd": b"welcome"})
    sim.images.add(replace(patch, info=replace(patch.info, templates={"etc/greeting.tmpl": "{{ .GREETING }}\n"})))
    for name, data in echoes.SECRETS.items():
        if name != "ssh":
            sim.management.set("Secret", name, data)
    sim.management.set("Secret", "bmc", bmcs.SECRET)
    sim.management.set("Secret", "greeting", {"text": "greeting: secret"})
    sim.management.set("ConfigMap", "task", {"text": "true", "failing": "false"})
    logins.set_issuer(sim, logins.REFUSED)


def _is_current(sim: Simulation, report: Report) -> bool:
    return sim.desired is not None and report.view.generation == sim.desired.generation


async def settled(sim: Simulation) -> Report:
    """Wait until the cluster is Ready, and its housekeeping has ended."""

    def is_at_rest(report: Report) -> bool:
        return _is_current(sim, report) and report.ready and not report.view.leaving and not tends_registry(report)

    await sim.until(is_at_rest, PATIENCE)
    await asyncio.sleep(60)
    return await sim.until(is_at_rest, PATIENCE)


async def _stuck(sim: Simulation) -> None:
    """Wait until the cluster reports a problem while nothing runs."""
    report = await sim.until(lambda r: _is_current(sim, r) and (r.ready or bool(r.problems)) and not r.running, PATIENCE)
    assert not report.ready, "the obstacle has held nothing up"


def main(arguments: list[str] | None = None) -> int:
    """Run the scenarios of some seeds, and print their differences. Return 1 if there are any."""
    parser = argparse.ArgumentParser(prog="simulator.paths", description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="first seed")
    parser.add_argument("--runs", type=int, default=1, help="number of scenarios, one per seed")
    options = parser.parse_args(arguments)
    logging.disable(logging.CRITICAL)
    results: Counter[bool] = Counter()
    for seed in range(options.seed, options.seed + options.runs):
        scenario = draw(seed)
        found = differences(scenario)
        results[not found] += 1
        if found:
            sys.stdout.write("\n  ".join([f"BAD {scenario}", *found]) + "\n")
            sys.stdout.flush()
    sys.stdout.write(f"{options.runs} scenarios, {results[False]} of them bad\n")
    return 1 if results[False] else 0


if __name__ == "__main__":
    if os.environ.get("PYTHONHASHSEED") != "0":  # the result of a seed depends on the order of sets
        os.execve(sys.executable, [sys.executable, "-m", "simulator.paths", *sys.argv[1:]], {**os.environ, "PYTHONHASHSEED": "0"})
    sys.exit(main())
