"""The model: machines, network, clusters, and a record of all events."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
from collections.abc import Coroutine, Iterator, Mapping
from typing import Any

from sealcluster.api import SealClusterSpec
from sealcluster.core.images.resolved import version_numbers
from simulator.clock import true_time
from simulator.model import etcd_tuning
from simulator.model.control_plane import ControlPlanes
from simulator.model.etcd import EtcdCluster, Member
from simulator.model.expiry import rotate_kubelet_certificate
from simulator.model.kube import ModelKube
from simulator.model.ledger import Ledger
from simulator.model.machine import Machine
from simulator.model.network import Network
from simulator.model.pods import StaticPods
from simulator.model.removals import Removals
from simulator.model.timing import Timing

RENAMED = "renamed-"
"""A host whose name has this prefix is the machine without it."""


class Model:
    """Everything outside the operator. Create it inside a running `VirtualLoop`.

    Jobs on machines run as tasks of the model, not of the operator that started them. They continue when that operator dies.
    """

    def __init__(self, seed: int = 0, scale: float = 1.0) -> None:
        self.seed = seed
        self.timing = Timing(seed, scale)
        self.ledger = Ledger()
        self.network = Network()
        self.pods = StaticPods(lambda machine: self.timing.sample("static-pods", machine.name) * machine.slow)
        self.control_planes = ControlPlanes(self.network, self.pods, self.timing)
        self.content: dict[str, bytes] = {}
        """Content of every part that was ever stored on a machine, by sha256."""
        self.snapshots: dict[str, dict[str, Any]] = {}
        """What is in every snapshot of etcd that was ever taken, by sha256."""
        self.deleting: set[str] = set()
        """Cluster IDs that are being deleted with policy Reset."""
        self.removals = Removals(self)
        self._roles: dict[str, bool | None] = {}
        """By host: whether the specs have it in the control plane. None once one has dropped it or changed that."""
        self._changing: dict[str, list[str]] = {}
        self._tasks: set[asyncio.Task[Any]] = set()

    # --- machines ----------------------------------------------------------------------------------------------
    def add(self, machine: Machine, *aliases: str) -> Machine:
        """Add a machine to the network, at its address and at aliases."""
        for address in (machine.address, *aliases):
            self.network.put(address, machine)
        return machine

    @property
    def machines(self) -> Mapping[str, Machine]:
        """Every machine by its name."""
        return self.network.named

    def machine(self, name: str) -> Machine:
        """The machine with this name, or the one that a spec has renamed to it."""
        return self.machines[name.removeprefix(RENAMED)]

    def holder(self, address: str) -> Machine | None:
        """The machine that has this address of a control plane."""
        return next((m for m in self.machines.values() if self.control_planes.held_address(m, self.now()) == address), None)

    def now(self) -> float:
        """Correct Unix time in seconds."""
        return true_time()

    def note(self, text: str) -> None:
        """Add an event to the trace."""
        self.ledger.note(self.now(), text)

    def violate(self, text: str) -> None:
        """Record a violation."""
        self.ledger.violate(self.now(), text)

    # --- clusters ----------------------------------------------------------------------------------------------
    def new_kube(self, owner: str, ca: str, domain: str, port: int, version: str) -> ModelKube:
        """Create a cluster, as `kubeadm init` does."""
        number = len(self.control_planes.by_ca) + self.ledger.init_starts[owner]
        kube = ModelKube(owner, ca, domain, port, version, EtcdCluster(f"{self.seed & 0xFFFF:08x}{number:08x}", self._member_alive))
        kube.etcd.own_quota = lambda member: int(etcd_tuning.of(self.machine(member.machine)).get(etcd_tuning.QUOTA, 0))
        kube.etcd.uid = f"uid-of-{owner}"
        kube.admins_bound = version_numbers(version) >= (1, 29)
        if (before := self.control_planes.by_ca.get(ca)) is not None:
            kube.former_etcd = [*before.former_etcd, before.etcd]
            # Workers may have a later CA than the backup.
            self.control_planes.by_ca |= {other: kube for other, each in self.control_planes.by_ca.items() if each is before}
        self.control_planes.by_ca[ca] = kube
        return kube

    def _member_alive(self, member: Member) -> bool:
        machine = self.machines.get(member.machine)
        if machine is None or machine.name in self.network.isolated:
            return False
        return self.control_planes.etcd_runs(machine, member, self.now())

    def kube_of(self, cluster_id: str) -> ModelKube | None:
        """The newest cluster that was initialized on machines of this cluster ID."""
        found = [kube for kube in self.control_planes.by_ca.values() if kube.owner == cluster_id]
        return found[-1] if found else None

    def note_spec(self, spec: SealClusterSpec) -> None:
        """Note which hosts a person wants now."""
        self.removals.note_spec(spec)
        wanted = {str(host.name): host.is_control_plane for host in spec.hosts}
        self._roles = {**wanted, **{name: None for name, role in self._roles.items() if role is None or wanted.get(name) != role}}

    def is_to_stay(self, name: str) -> bool:
        """True for a host of the spec whose removal nobody has ever asked for."""
        return self._roles.get(name) is not None

    def may_lose_quorum(self, kube: ModelKube) -> bool:
        """True if this cluster may lose its quorum: it is being deleted, or has only one node."""
        return kube.owner in self.deleting or len(kube.nodes) <= 1

    @contextlib.contextmanager
    def changing_members(self, kube: ModelKube, machine_name: str) -> Iterator[None]:
        """Record a violation if two control-plane hosts change their etcd membership at the same time."""
        busy = self._changing.setdefault(kube.etcd.id, [])
        if busy and kube.owner not in self.deleting:
            self.violate(f"{machine_name}: changes the control plane while {busy[0]} does")
        busy.append(machine_name)
        try:
            yield
        finally:
            busy.remove(machine_name)

    # --- tasks of the model ------------------------------------------------------------------------------------
    def spawn(self, work: Coroutine[Any, Any, None], name: str) -> asyncio.Task[None]:
        """Run a task that belongs to the model."""
        task: asyncio.Task[None] = asyncio.get_running_loop().create_task(work, name=name, context=contextvars.Context())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def end(self) -> None:
        """Stop everything that still runs on machines."""
        for task in list(self._tasks):
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    # --- power -------------------------------------------------------------------------------------------------
    def power_off(self, machine: Machine) -> None:
        """Cut the power."""
        if not machine.powered:
            return
        self.note(f"{machine.name}: power off")
        rotate_kubelet_certificate(machine, self.machines.values(), self.now())
        machine.powered = False
        machine.units.power_lost(self.now())
        machine.files.remove("/run")
        self.pods.sync(machine, self.now())
        for run in machine.jobs.interrupt():
            self.note(f"{machine.name}: interrupted {run.key[0]} #{run.key[2]}")
        for entry in machine.lose_power(self.now()):
            self.note(f"{machine.name}: lost from the journal: {entry.state} {entry.step} #{entry.attempt}")
            if entry.state == "started":
                self.ledger.starts.pop((f"{machine.name}/{machine.era}", entry.step, entry.digest, entry.attempt), None)

    def power_on(self, machine: Machine) -> None:
        """Boot the machine."""
        if machine.powered:
            return
        machine.powered = True
        machine.boots += 1
        if machine.rewrites_hosts:
            machine.reset_hosts()
        if not machine.broken_reboots:
            machine.units.booted(self.now())
        if machine.units.active("kubelet"):
            machine.restore_hosts()
            machine.forwarding = 1
        self.pods.sync(machine, self.now())
        self.note(f"{machine.name}: booted")

    def reboot(self, machine: Machine) -> None:
        """Power off now, and boot after a random time."""
        self.power_off(machine)
        seconds = self.timing.sample("boot", machine.name)
        self.spawn(self._boot_later(machine, seconds), f"boot-{machine.name}")

    def reinstall(self, machine: Machine) -> None:
        """Power off, install a new system, and boot."""
        self.power_off(machine)
        machine.reinstall()
        self.power_on(machine)

    async def _boot_later(self, machine: Machine, seconds: float) -> None:
        await asyncio.sleep(seconds)
        if not machine.destroyed:
            self.power_on(machine)
