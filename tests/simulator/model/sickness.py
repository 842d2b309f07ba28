"""Faults that keep pods from starting on a machine, and the operations that repair them."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass

from sealcluster.core.ops import CreateAddon, HealHost, PullAgain, RebuildRuntime
from simulator.model.content_ops import can_pull, reaches_registry
from simulator.model.execution import Execution, Failed, simulates
from simulator.model.host_tests import balancers_of
from simulator.model.machine import Machine
from simulator.model.restart_ops import leave


@dataclass(frozen=True)
class Sickness:
    """What fails, with which words, and the first step that ends it: ``restart``, ``reboot``, ``rebuild``, or ``person``."""

    part: str
    """A unit, or a key of `Units.refusals`."""
    words: str
    """Empty for a part that hangs."""
    cure: str

    def befall(self, machine: Machine, now: float) -> None:
        """Make the machine sick, if it has that part."""
        if self.part == "balancer" and not balancers_of(machine):
            return
        machine.units.sicken(self.part, self.words, self.cure, now)


SICKNESSES = {
    "hung-runtime": Sickness("containerd", "", "restart"),
    "hung-kubelet": Sickness("kubelet", "", "restart"),
    "hung-sandbox": Sickness("pod", "", "restart"),
    "hung-cni-plugin": Sickness("network", "", "reboot"),
    "hung-balancer": Sickness("balancer", "", "restart"),
    "hung-kube-proxy": Sickness("kube-proxy", "", "restart"),
    "empty-kubeconfig": Sickness("kubelet", "invalid configuration: no configuration has been provided", "restart"),
    "damaged-runc": Sickness("pod", "fork/exec /usr/bin/runc: exec format error", "restart"),
    "leaked-addresses": Sickness("network", "no IP addresses available in range set", "restart"),
    "wrong-bridge": Sickness("network", '"cni0" already has an IP address different from 10.72.1.1/24', "reboot"),
    "damaged-checkpoint": Sickness("kubelet", "could not restore state from checkpoint", "rebuild"),
    "damaged-database": Sickness("containerd", "invalid database", "rebuild"),
    "unknown-flag": Sickness("kubelet", "unknown flag: --typo", "person"),
}
INCURABLE = {
    "swap-on": Sickness("kubelet", "failed to run Kubelet: running with swap on is not supported", "person"),
    "kubelet-panic": Sickness("kubelet", "panic: runtime error: invalid memory address or nil pointer dereference", "person"),
    "mistyped-runtime": Sickness("containerd", "failed to load TOML: /etc/containerd/config.toml: expected character =", "person"),
    "dead-nfs-server": Sickness("kubelet", "", "person"),
    "dead-snapshotter": Sickness("containerd", "", "person"),
    "missing-runtime": Sickness("pod", 'exec: "nvidia-container-runtime": executable file not found in $PATH', "person"),
    "forbidden-overlay": Sickness("pod", "failed to mount rootfs component: no such device", "person"),
    "mistyped-plugin": Sickness("network", 'plugin type="tuning" failed (add): invalid sysctl key', "person"),
}
"""More faults that survive every step."""
OF_REGISTRY = {"hung-registry": Sickness("registry", "", "restart")}
OF_PODS = {
    "pod-hangs-runtime": Sickness("containerd", "", "eviction"),
    "pod-takes-inotify": Sickness("pod", "failed to create shim task: too many open files", "eviction"),
}
"""Faults that a pod causes wherever it runs."""


@simulates(HealHost, seconds=(0.5, 4.0))
async def heal_host(run: Execution, op: HealHost) -> None:
    """Only what the operation names is restarted."""
    await run.spend(1.0)
    helps = {
        "pod": "containerd" in op.units,
        "network": op.addresses if run.machine.units.has_leaked_addresses() else op.network,
        "balancer": any(name in op.containers for name in balancers_of(run.machine)),
    }
    parts = {*op.units, *op.containers, *(part for part in helps if helps[part])}
    run.machine.units.asked.clear()
    run.machine.units.cure("restart", run.now, parts)
    run.machine.units.read_edits(op.units, run.now)


@simulates(RebuildRuntime, seconds=(3.0, 100.0))
async def rebuild_runtime(run: Execution, op: RebuildRuntime) -> None:
    """Stop everything, delete the state, and reboot two seconds later."""
    machine = run.machine
    if machine.boot_id != op.boot_id:
        return
    if machine.installing:
        raise Failed(1, "rebuilding the container runtime: a process blocks the reboot")
    lost = {image for image in machine.images if not can_pull(run, image)}
    if not op.requested and machine.adopted:
        raise Failed(65, "rebuilding the container runtime: /var/lib/containerd was in use before the host was adopted")
    if not op.requested and op.must_list and not machine.units.answers("containerd"):
        raise Failed(65, "rebuilding the container runtime: containerd does not list its images")
    if not op.requested and lost and machine.units.answers("containerd"):
        raise Failed(65, f"rebuilding the container runtime: the image {min(lost)} cannot be pulled again")
    machine.images -= lost  # the kubelet pulls the others again
    kube = run.model.control_planes.of(machine)
    had_quorum = kube is not None and kube.etcd.quorum()
    leave(run, etcd=True)
    if kube is not None and had_quorum and not kube.etcd.quorum() and len(kube.etcd.voters()) > 2:
        run.model.violate(f"{machine.name}: its rebuild costs etcd its quorum")
    machine.units.cure("rebuild", run.now)
    for unit in ("kubelet", "containerd"):
        machine.units.stop(unit, run.now)
    await run.spend(1.0)

    async def reboot_later() -> None:
        await asyncio.sleep(2.0)
        if machine.powered and machine.boot_id == op.boot_id:
            run.model.reboot(machine)

    run.model.spawn(reboot_later(), f"reboot-{machine.name}")


@simulates(PullAgain, seconds=(0.5, 5.0))
async def pull_again(run: Execution, op: PullAgain) -> None:
    """The images of users' pods come from a registry, unless they were put on the machine."""
    await run.spend(1.0)
    machine = run.machine
    for image in sorted(machine.images if op.all_images else op.images):
        is_served = can_pull(run, image) if image in machine.images else reaches_registry(run.model, machine)
        if not is_served or not machine.units.answers("containerd"):
            raise Failed(65, f"preparing the drain: the image {image} cannot be pulled again")


@simulates(CreateAddon, seconds=(0.5, 3.0))
async def create_addon(run: Execution, op: CreateAddon) -> None:
    """Create the Deployment or the DaemonSet."""
    await run.spend(1.0)
    kube = run.model.control_planes.of(run.machine)
    if kube is None or not run.model.control_planes.api_at(run.machine, kube.domain, kube.port, kube, run.now) or kube.etcd.alarms:
        raise Failed(1, "error when creating in/objects: the API server takes no writes")
    kube.deleted_addons.discard(op.addon)
