"""Random upgrades: what is drawn for one seed, a person who does what the status asks for, and a watcher of what must hold in between."""

from __future__ import annotations

import asyncio
import random
import re
from collections import Counter
from typing import Any

from sealcluster.api import APPROVE_ANNOTATION, RESTORE_ANNOTATION, SealClusterSpec
from sealcluster.api.conditions import ConditionType
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.journal_steps import INIT_SCRIPT, ROOTFS_FILES_JOB
from sealcluster.rules.registry.distribute_registry import REGISTRY_JOB
from simulator import invariants, proofs, specs
from simulator.model.applications import Applications
from simulator.model.control_plane import api_server_version, kubelet_version
from simulator.model.images import FAR, NEWER
from simulator.model.kube import ModelKube
from simulator.model.machine import Machine
from simulator.simulation import Simulation

WINDOWS = [{"schedule": "*/30 * * * *", "duration": "20m"}]
CONFIG = {"path": "etc/model.conf.tmpl", "strategy": "append", "data": "changed=true\n"}
DISTURBING = frozenset({"KubeadmUpgrade", "KubeadmConfigure", "RunScript", "Reboot"})
"""Operations that stop etcd or the API server of a joined control-plane host for a while. The script that installs the registry does not."""
NOTICED = 60.0
"""Seconds after which the operator must have noticed that a host is down."""


def drawn(seed: int, before: SealClusterSpec) -> SealClusterSpec:
    """The spec that the cluster is upgraded to: a newer version, and often more in the same edit."""
    newer = random.Random(f"version/{seed}").choice((NEWER, FAR))
    rng = random.Random(f"upgrade/{seed}")
    rollout: dict[str, Any] = {"maxUnavailable": rng.choice((1, 1, 2))}
    if rng.random() < 0.4:
        rollout |= specs.OS_UPDATES
    if rng.random() < 0.25:
        rollout |= {"approval": "Manual"}
    if rng.random() < 0.25:
        rollout |= {"windows": WINDOWS}
    more = {"rollout": rollout} | ({"configs": [CONFIG]} if rng.random() < 0.3 else {})
    return SealClusterSpec.model_validate(specs.upgraded(before, newer).dump() | more)


async def start_workloads(sim: Simulation, seed: int) -> None:
    """In half of the scenarios, the cluster runs workloads with several replicas."""
    rng, kube = random.Random(f"workloads/{seed}"), sim.model.kube_of(sim.state_id())
    if kube is not None and rng.random() < 0.5:
        sim.workloads.applications = Applications(sim.model, kube)
        sim.workloads.applications.add_random(rng)
        await asyncio.sleep(120)


async def change_of_mind(sim: Simulation, seed: int, before: SealClusterSpec) -> None:
    """In some scenarios, the upgrade is taken back in the middle or after its end, and in some of these it is wanted again."""
    rng = random.Random(f"mind/{seed}")
    if sim.desired is None or rng.random() < 0.5:
        return
    after = sim.desired.spec
    await asyncio.sleep(rng.uniform(0, 900))
    old = before.dump() | {"rollout": after.dump()["rollout"]}
    if rng.random() < 0.3:
        old |= {"kubeadm": after.dump()["kubeadm"]}
    sim.submit(SealClusterSpec.model_validate(old))
    if rng.random() < 0.3:
        await asyncio.sleep(rng.uniform(0, 900))
        sim.submit(after)


async def block_drains(sim: Simulation, seed: int) -> None:
    """In some scenarios, a disruption budget blocks the drain of one node for a while."""
    rng = random.Random(f"budget/{seed}")
    kube = sim.model.kube_of(sim.state_id())
    if kube is None or rng.random() < 0.6:
        return
    name = rng.choice(sorted(kube.nodes))
    kube.blocked_evictions[name] = "pod default/db-0: disruption budget db needs 1 healthy pod"
    await asyncio.sleep(rng.uniform(0, 900))
    kube.blocked_evictions.pop(name)


async def refuse_pods(sim: Simulation, seed: int) -> None:
    """In some scenarios, an admission webhook is dead for a while."""
    rng = random.Random(f"webhook/{seed}")
    kube = sim.model.kube_of(sim.state_id())
    if kube is None or rng.random() < 0.7:
        return
    await asyncio.sleep(rng.uniform(0, 300))
    kube.pod_refusal = proofs.DEAD_WEBHOOK
    await asyncio.sleep(rng.uniform(0, 600))
    kube.pod_refusal = ""


def use_removed_api(sim: Simulation, seed: int) -> None:
    """In some scenarios, a client calls an API that the upgrade removes."""
    kube = sim.model.kube_of(sim.state_id())
    if kube is not None and random.Random(f"client/{seed}").random() < 0.25:
        proofs.use_doomed_api(kube)


async def do_as_asked(sim: Simulation) -> None:
    """A person who approves updates and restores etcd as the status asks for it."""
    while True:
        await asyncio.sleep(20)
        report = sim.alive[-1].last if sim.alive else None
        if report is None or sim.desired is None or report.view.generation != sim.desired.generation:
            continue
        command = re.search(rf"({APPROVE_ANNOTATION}|{RESTORE_ANNOTATION})=([^\s;]+)", report.conditions[ConditionType.RECONCILING].message)
        if command:
            sim.submit(sim.desired.spec, annotations={command[1]: command[2]})


class Watcher:
    """Looks at the model every two seconds. Reports alone would miss short moments."""

    def __init__(self, sim: Simulation) -> None:
        self._sim = sim
        self._down: dict[str, float] = {}
        """Since when each etcd member is down, by machine."""
        self._seen: set[tuple[str, str, str, int]] = set()
        self._cordoned: set[str] = set()
        self._emptied: set[str] = set()
        self.drains: Counter[str] = Counter()
        """How often each node was cordoned, without the drains that were given up to make room for the last replica on another one."""
        self._was_short_of_room = False
        self.lowers_max_pods_after_restore = False
        """True if a rollback also takes back `maxPods`. That needs a drain, and settings can change only after the rollback's restore."""
        self._writes = 0
        self._specs: list[SealClusterSpec] = []

    @property
    def edits(self) -> int:
        """Number of edits of the spec since the beginning."""
        return len(self._specs)

    async def run(self) -> None:
        """Never ends."""
        while True:
            kube = self._sim.model.kube_of(self._sim.state_id())
            if self._sim.desired is not None and self._sim.desired.spec not in self._specs[-1:]:
                self._specs.append(self._sim.desired.spec)
            if kube is not None:
                self._look(kube)
            await asyncio.sleep(2.0)

    def _look(self, kube: ModelKube) -> None:
        invariants.check_versions(self._sim.model, kube.owner)
        now = self._sim.model.now()
        restores = any(state.restore.running for state in self._sim.management.history[-1:])
        if restores and "maxPods" not in (self._specs[-1].kubeadm.kubelet or {}):
            self.lowers_max_pods_after_restore = True
        if kube.writes < self._writes and not restores:
            self._sim.model.violate(f"{self._writes - kube.writes} acknowledged writes are lost")
        if any(self._sim.model.control_planes.api_up(machine, kube, now) for machine in self._sim.model.machines.values()):
            kube.writes += 1
        self._writes = kube.writes
        cordoned = {node.name for node in kube.nodes.values() if node.cordoned}
        self.drains.update(cordoned - self._cordoned)
        if self._was_short_of_room:
            self.drains.subtract(self._cordoned - cordoned - self._emptied)
        self._emptied = {name for name in cordoned if kube.nodes[name].is_drained}
        self._was_short_of_room = len(cordoned) > 1 and bool((apps := self._sim.workloads.applications) and apps.is_short_of_room())
        if len(cordoned) > int(self._specs[-1].rollout.max_unavailable):
            self._sim.model.violate(f"drained at the same time: {', '.join(sorted(cordoned))}")
        self._cordoned = cordoned
        voters = kube.etcd.voters()
        for member in voters:
            if kube.etcd.alive(member):
                self._down.pop(member.machine, None)
            else:
                self._down.setdefault(member.machine, now)
        for member in voters:
            machine = self._sim.model.machine(member.machine)
            others = [m for m in voters if m is not member and now - self._down.get(m.machine, now) < NOTICED]
            for job in machine.jobs.running():
                if job.kind in DISTURBING and job.key[0] != REGISTRY_JOB and (key := (machine.name, *job.key)) not in self._seen:
                    self._seen.add(key)
                    if len(voters) > 1 and len(others) <= len(voters) // 2:
                        down = ", ".join(name for name in self._down if name != machine.name)
                        self._sim.model.violate(f"{machine.name}: {job.key[0]} begins while etcd on {down} is down")


def not_running(machines: list[Machine], version: str) -> list[str]:
    """Hosts that do not run this version, or have files that no script has installed."""
    found = []
    for machine in machines:
        steps = list(machine.journal)
        if steps.index(INIT_SCRIPT) < steps.index(ROOTFS_FILES_JOB):
            found.append(f"{machine.name}: Ready with files that are not installed")
        versions = {kubelet_version(machine), api_server_version(machine) or version}
        if any(version_numbers(v) != version_numbers(version) for v in versions):
            found.append(f"{machine.name}: Ready with {', '.join(sorted(versions))} instead of {version}")
    return found
