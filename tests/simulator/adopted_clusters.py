"""Random scenario from a seed: a cluster of another tool, with differences from ours, is adopted, looked after and converted.

It must end converted, or refused with nothing touched. Half of the administrators follow the remedies, and their clusters must end converted.
"""

from __future__ import annotations

import asyncio
import random
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any
from unittest import mock

from sealcluster.api import RESTORE_ANNOTATION, SealClusterSpec
from sealcluster.engine import polling
from sealcluster.host.forecast import CONTAINERD, DROP_INS, MIRRORS
from sealcluster.status.report import Report
from simulator import clock, invariants, specs
from simulator.day_two import DAY, FOREIGN_NAMES, NEW_VERSION, OLD_VERSION, STEP
from simulator.fake_management import FakeManagement
from simulator.model import certificate_texts, foreign
from simulator.model.file_ops import certificate_path
from simulator.model.machine import MANIFESTS, PKI, Machine
from simulator.scenarios import PATIENCE, Outcome, finish, ready, take_snapshots
from simulator.simulation import Simulation, describe

_UNIT = """[Service]
Environment="KUBELET_EXTRA_ARGS={}"
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
ExecStart=
ExecStart=/usr/bin/kubelet --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf \\
  --config=/var/lib/kubelet/config.yaml $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
"""
_CRI = '[plugins."io.containerd.grpc.v1.cri"'
_ROOT = certificate_texts.write("CERTIFICATE", ca="root", serial=0)


@dataclass(frozen=True)
class Trait:
    """One way in which a host differs from ours."""

    make: Callable[[Machine], object]
    kept: Callable[[Machine], bool] = lambda _machine: True
    """False if the host has lost it."""
    said: str = ""
    """Words of the refusal; empty if it must be carried over."""
    remedy: Callable[[Machine], object] = lambda _machine: None


def _in_files(word: str) -> Callable[[Machine], bool]:
    return lambda machine: any(word in text for text in machine.former_files.values())


def _setting(name: str, text: str, copy: str, copied: str = "") -> Trait:
    """A setting in containerd's main file, whose remedy is a copy in another file."""

    def make(machine: Machine) -> None:
        machine.former_files[CONTAINERD] = machine.former_files.get(CONTAINERD, "") + text

    return Trait(make, _in_files(name), name, lambda machine: machine.former_files.update({copy: copied or text}))


def _attribute(name: str, value: object, usual: object, said: str) -> Trait:
    return Trait(lambda machine: setattr(machine, name, value), said=said, remedy=lambda machine: setattr(machine, name, usual))


def _listen(machine: Machine, ports: frozenset[int]) -> None:
    machine.hardware = replace(machine.hardware, busy_ports=ports)


TRAITS = {
    "flags": Trait(
        lambda m: m.former_files.update({foreign.UNIT: _UNIT.format("--root-dir=/data/kubelet")}), _in_files("--root-dir=/data")
    ),
    "mirror": _setting(
        "docker.io",
        f'{_CRI}.registry.mirrors."docker.io"]\nendpoint = ["https://mirror.example"]\n',
        f"{MIRRORS}/docker.io/hosts.toml",
        '[host."https://mirror.example"] # docker.io',
    ),
    "runtime": _setting("runtimes.gpu", f'{_CRI}.containerd.runtimes.gpu]\nruntime_type = "x"\n', f"{DROP_INS}gpu.toml"),
    "docker": _attribute("needs_containerd", "docker-ce", "", "docker-ce depends"),
    "failing-script": _attribute("init_fails", True, False, "init.sh fails"),
}
"""Of any host. They may also appear after the adoption, or in the middle of the conversion."""
BALANCER = Trait(lambda m: _listen(m, frozenset({6443})), said="ports/6443", remedy=lambda m: _listen(m, frozenset()))
EVENTS = ("renewal", "restore", "kubeadm-upgrade", "new-operator")


def run(seed: int) -> tuple[Outcome, Counter[str]]:
    """Run the scenario of this seed. It succeeded if `Outcome.problems` is empty. Also counts what was drawn, and how it has ended."""
    rng, outcome = random.Random(f"adopted/{seed}"), Outcome(seed)
    spec = specs.spec(*rng.choice(((1, 0), (1, 1), (1, 1), (1, 2), (3, 0), (3, 1))))
    counts: Counter[str] = Counter()

    async def scenario() -> None:
        sim = Simulation(seed, spec, approves_removals=True)
        sim.on_report = lambda report: invariants.check(sim, report)
        owner = Owner(sim, rng, counts)
        try:
            await sim.run_until(ready, PATIENCE)
            counts[f"ended {await owner.story()}"] += 1
            outcome.problems += owner.harm()
        except AssertionError as error:
            outcome.problems.append(str(error))
        finish(sim, outcome)
        await sim.end()

    with mock.patch.object(polling, "POLL", STEP):
        clock.run(scenario(), limit=3650 * DAY)
    return outcome, counts


class Owner:
    """The administrator of the cluster."""

    def __init__(self, sim: Simulation, rng: random.Random, counts: Counter[str]) -> None:
        assert sim.desired is not None
        self._sim, self._rng, self._counts = sim, rng, counts
        self._spec: dict[str, Any] = {**sim.desired.spec.dump(), "adopt": True, "images": [], "certificates": {"extraSANs": FOREIGN_NAMES}}
        self._spec["network"] |= specs.NETWORKS
        self._annotations: dict[str, str] = {}
        self._follows_remedies = rng.random() < 0.5
        self._traits: list[tuple[Machine, Trait]] = []
        self._retries = 0

    async def story(self) -> str:
        """Adopt and convert the cluster. Returns how that has ended."""
        sim, rng = self._sim, self._rng
        await self._disown()
        if not await self._apply():
            return "not adopted"
        for event in rng.sample(EVENTS, rng.randrange(3)):
            self._counts[event] += 1
            await self._happen(event)
        self._draw_traits(rng.randrange(2))
        versions = (NEW_VERSION,) if "kubeadm-upgrade" in self._counts else (OLD_VERSION, NEW_VERSION)
        self._spec["images"] = [{"name": "kubernetes", "ref": f"kubernetes:{rng.choice(versions)}"}]
        if not await self._apply(surprise=rng.random() < 0.3):
            return "stopped on the way" if sim.management.history[-1].converted else "not converted"
        assert not any(entry.foreign for entry in sim.management.history[-1].inventory.values()), "Ready, but not converted"
        return "converted"

    def harm(self) -> list[str]:
        """Return what the cluster has lost."""
        model, kube = self._sim.model, self._kube
        model.control_planes.sync_nodes(kube, model.now())
        found = [f"{machine.name} has lost {trait.said or 'its flags'}" for machine, trait in self._traits if not trait.kept(machine)]
        found += [f"the Node {name} is not Ready" for name, node in kube.nodes.items() if not node.ready]
        for member in kube.etcd.voters():
            names = certificate_texts.read(model.machine(member.machine).files.text(certificate_path("etcd/peer")))["sans"]
            found += [] if member.peer_url[8:-5] in names else [f"{member.name} has no certificate for {member.peer_url}"]
        return found

    async def _disown(self) -> None:
        sim, rng = self._sim, self._rng
        await sim.operators[-1].kill()
        kube = sim.model.kube_of(sim.state_id())
        assert kube is not None
        self._kube = kube
        foreign.disown(sim.model, sim.state_id())
        sim.management = FakeManagement(sim.name)
        self._draw_traits(rng.randrange(3))
        workers = [machine for machine in sim.model.machines.values() if machine.name.startswith("w")]
        if workers and rng.random() < 0.15:
            self._give(rng.choice(workers), "balancer", BALANCER)
        if rng.random() < 0.4:
            self._two_networks()
        if rng.random() < 0.1:
            self._chain()
        sim.start()

    def _draw_traits(self, count: int, machines: list[Machine] | None = None) -> None:
        for name in self._rng.sample(tuple(TRAITS), count):
            machine = self._rng.choice(machines or list(self._sim.model.machines.values()))
            if (machine, TRAITS[name]) not in self._traits:
                self._give(machine, name, TRAITS[name])

    def _give(self, machine: Machine, name: str, trait: Trait) -> None:
        self._counts[name] += 1
        trait.make(machine)
        self._traits.append((machine, trait))

    def _two_networks(self) -> None:
        """kubeadm was given the addresses of a private network, and the kubelets report those of the default route."""
        self._counts["two-networks"] += 1
        for number, member in enumerate(self._kube.etcd.voters(), 1):
            machine = self._sim.model.machine(member.machine)
            machine.peer_address = f"192.168.7.{number}"
            self._sim.model.network.put(machine.peer_address, machine)
            member.peer_url = f"https://{machine.peer_address}:2380"
            for name in ("etcd/peer", "etcd/server"):
                issued = {**certificate_texts.read(machine.files.text(certificate_path(name))), "sans": [member.name, machine.peer_address]}
                machine.files.force(certificate_path(name), certificate_texts.write("CERTIFICATE", **issued).encode())

    def _chain(self) -> None:
        machines, planes = list(self._sim.model.machines.values()), self._sim.model.control_planes
        own = machines[0].files.text(f"{PKI}/ca.crt")
        planes.by_ca[own + _ROOT] = planes.by_ca[own]

        def write(text: str) -> None:
            for machine in machines:
                machine.files.force(f"{PKI}/ca.crt", text.encode())

        self._give(machines[0], "chain", Trait(lambda _: write(own + _ROOT), said="with a chain", remedy=lambda _: write(own)))

    async def _happen(self, event: str) -> None:
        sim = self._sim
        if event == "restore":
            self._annotations = {RESTORE_ANNOTATION: await take_snapshots(sim)}
        elif event == "kubeadm-upgrade":
            for machine in sim.model.machines.values():
                for path in (*(f"{MANIFESTS}/{name}" for name in machine.files.names(MANIFESTS)), "/usr/bin/kubelet", "/usr/bin/kubeadm"):
                    machine.files.force(path, machine.files.text(path).replace(OLD_VERSION, NEW_VERSION).encode())
            self._kube.version = NEW_VERSION
            await sim.until(lambda report: report.view.state.version == NEW_VERSION, PATIENCE)
        else:
            await sim.operators[-1].kill()
            if event == "renewal":
                self._age_certificates()
            sim.start()
        assert await self._apply(), f"after the event {event}: {describe(sim.operators[-1].last)}"

    def _age_certificates(self) -> None:
        now = self._sim.model.now()
        for machine in (self._sim.model.machine(member.machine) for member in self._kube.etcd.voters()):
            for path in map(certificate_path, ("apiserver", "etcd/peer", "etcd/server")):
                old = {**certificate_texts.read(machine.files.text(path)), "begins": now - 300 * DAY, "expires": now + 65 * DAY}
                machine.files.force(path, certificate_texts.write("CERTIFICATE", **old).encode())

    async def _apply(self, *, surprise: bool = False) -> bool:
        """Apply the spec, and perhaps follow the remedies. Returns True once it is Ready, and False if it stays refused."""
        sim = self._sim
        for _ in range(len(self._traits) + 2):
            self._retries += 1
            before = self._files()
            sim.submit(SealClusterSpec.model_validate(self._spec), annotations=self._annotations, retry=str(self._retries))
            if surprise:
                surprise = False
                await self._change_a_waiting_host()
            await asyncio.sleep(3 * STEP)
            report = await sim.until(self._has_ended, PATIENCE)
            if report.ready:
                return True
            self._check_refusal(report, before)
            if not self._follows_remedies:
                await asyncio.sleep(120)  # for the Nodes to show any harm
                return False
            for machine, trait in self._traits:
                if trait.said and any(trait.said in problem.message for problem in report.problems):
                    trait.remedy(machine)
        raise AssertionError(f"the remedies do not help; {describe(sim.operators[-1].last)}")

    async def _change_a_waiting_host(self) -> None:
        report = await self._sim.until(lambda report: bool(report.view.updates.updating) or self._has_ended(report), PATIENCE)
        waiting = [self._sim.model.machine(name) for name in sorted(report.view.updates.outdated)]
        if report.view.updates.updating and waiting:
            self._counts["changed on the way"] += 1
            self._draw_traits(1, waiting)

    def _has_ended(self, report: Report) -> bool:
        assert self._sim.desired is not None
        is_current = report.view.generation == self._sim.desired.generation and not report.running
        return is_current and (report.ready or any(problem.terminal for problem in report.problems))

    def _check_refusal(self, report: Report, before: dict[str, object]) -> None:
        said = " ".join(problem.message for problem in report.problems)
        assert any(trait.said and trait.said in said for _, trait in self._traits), f"refused without a cause: {said}"
        if not report.view.state.converted:
            assert self._files() == before, f"a refusal has touched a host: {said}"
        for name in (problem.host for problem in report.problems if "converting the host" in problem.message):
            assert not self._kube.nodes[name].unschedulable, f"{name} was drained before its refusal"

    def _files(self) -> dict[str, object]:
        return {name: (dict(machine.files.entries), dict(machine.former_files)) for name, machine in self._sim.model.machines.items()}
