"""Disks for data directories, which a machine may boot without."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from sealcluster.core.facts import MountFacts
from sealcluster.core.paths import IGNORED_MOUNTS
from simulator.model.files import Entry

if TYPE_CHECKING:
    from simulator.model.machine import Machine
    from simulator.model.model import Model

OURS, ETCD, KUBELET, RUNTIME = "/var/lib/sealcluster", "/var/lib/etcd", "/var/lib/kubelet", "/var/lib/containerd"
HARMLESS = frozenset({"OpenFirewall", "TakeSnapshot", "SetSafeguards"})
"""The operations that may run on a machine that lacks a disk."""


@dataclass
class AbsentDisk:
    """What is on a disk that is not mounted."""

    files: dict[str, Entry]
    attributes: dict[str, Any] = field(default_factory=dict)
    """Those of the machine that stand for files there."""
    was_observed: bool = False


def boot_without(model: Model, machine: Machine, point: str, *, units_wait: bool = False) -> None:
    """Boot the machine with an empty directory in the place of this disk. Its units wait from recipe 5 on."""
    model.power_off(machine)
    disk = AbsentDisk({path: machine.files.entries[path] for path in machine.files.below(point)})
    machine.files.remove(point)
    empty: dict[str, dict[str, Any]] = {
        OURS: {"owner": None, "journal": {}, "fence": 0, "generation": None, "snapshots": (), "managed": {}, "manifest_copies": {}},
        RUNTIME: {"images": set()},
    }
    for name, value in empty.get(point, {}).items():
        disk.attributes[name] = getattr(machine, name)
        setattr(machine, name, value)
    machine.mounts[point] = disk
    if units_wait or point == KUBELET:
        unit = "containerd" if point == RUNTIME else "kubelet"
        words = f"{unit} waits for the disk at {point}" if units_wait else "failed to load kubelet config file"
        machine.units.sicken(unit, words, f"mount {point}", model.now())
    model.power_on(machine)


def mount_and_reboot(model: Model, machine: Machine, point: str) -> None:
    """Bring the disk back. It hides what was written to the empty directory."""
    disk = machine.mounts[point]
    assert disk is not None
    model.power_off(machine)
    machine.files.remove(point)
    for path, entry in disk.files.items():
        machine.files.force(path, entry.content, entry.mode)
    vars(machine).update(disk.attributes)
    machine.mounts[point] = None
    machine.units.cure(f"mount {point}", model.now())
    model.power_on(machine)


def ignore(model: Model, machine: Machine, point: str) -> None:
    """Say on the machine that it has to do without this mount."""
    machine.files.force(IGNORED_MOUNTS, f"{machine.files.text(IGNORED_MOUNTS)}{point}\n".encode())
    machine.mounts.pop(point, None)
    machine.units.cure(f"mount {point}", model.now())
    model.pods.sync(machine, model.now())


def observe(machine: Machine, registry: str) -> MountFacts:
    """Return what the script finds."""
    if not registry:
        return MountFacts()
    has_etcd = "etcd.yaml" in machine.manifest_copies or machine.files.exists("/etc/kubernetes/manifests/etcd.yaml")
    has_etcd = has_etcd or any(path.endswith("/etc/kubernetes/manifests/etcd.yaml") for path in machine.files.below(OURS))
    directories = (registry, f"{OURS}/snapshots", KUBELET, RUNTIME, *([ETCD] if has_etcd else []))
    mounted = {}
    for point, absent in machine.mounts.items():
        if absent is not None:
            absent.was_observed = True
        elif any(f"{directory}/".startswith(f"{point}/") for directory in directories):
            mounted[point] = "/"
    return MountFacts(directories, mounted, tuple(machine.files.text(IGNORED_MOUNTS).splitlines()))


def judge_job(model: Model, machine: Machine, operation: str) -> None:
    """Record a violation if a job changes a machine that has shown to lack a disk, and that the spec still has."""
    if operation in HARMLESS or not machine.is_in_spec:
        return
    for point, absent in machine.mounts.items():
        if absent is not None and absent.was_observed:
            model.violate(f"{machine.name}: {operation} runs although {point} is not mounted")
