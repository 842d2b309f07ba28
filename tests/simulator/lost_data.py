"""Control-plane hosts that start without the data of etcd, or with older ones. etcd itself notices neither."""

from __future__ import annotations

import copy
from collections.abc import Callable, Sequence
from dataclasses import replace

from simulator.model.etcd import EtcdCluster
from simulator.model.etcd_ops import CONTENT
from simulator.model.jobs import JobTable
from simulator.model.kube import ModelKube
from simulator.model.machine import ETCD_DATA, STRAY, Machine
from simulator.model.model import Model

Mount = Callable[[], None]
"""Reboots the machines with the data that they had before."""
_NOT_ON_DISK = frozenset({"jobs", "boots", "powered", "era", "address", "is_in_spec", "destroyed"})


def start_empty(model: Model, machine: Machine) -> Mount:
    """Reboot the first host without etcd's disk. Its flags found a healthy cluster of one, with the same cluster ID and member ID.

    The API server creates kube-system anew and the kubelet registers, but nothing of kubeadm is there.
    """
    kube = model.control_planes.of(machine)
    assert kube is not None
    etcd = EtcdCluster(kube.etcd.id, kube.etcd.alive, lost_seconds=model.now())
    empty = ModelKube(kube.owner, kube.ca, kube.domain, kube.port, "", etcd, deleted_addons={"coredns", "kube-proxy"})
    empty.add_node(machine.name, machine.name, control_plane=False, taints=(), arch="amd64").ready = True
    return _start_with(model, kube, empty, [machine])


def save_disks(model: Model, machines: Sequence[Machine]) -> Callable[[], Mount]:
    """Copy the data of all members, as snapshots of VMs do. Return the function that reboots the machines with that copy."""
    kube = model.control_planes.of(machines[0])
    assert kube is not None
    content, saved_at = copy.deepcopy({name: getattr(kube, name) for name in CONTENT}), model.now()

    def revert() -> Mount:
        etcd = EtcdCluster(kube.etcd.id, kube.etcd.alive, uid=kube.etcd.uid, lost_seconds=model.now() - saved_at)
        return _start_with(model, kube, replace(kube, etcd=etcd, **content), machines)

    return revert


def snapshot_vms(model: Model, machines: Sequence[Machine]) -> Callable[[], None]:
    """Copy everything on these machines, with keys and journals. Return the function that boots them from that copy.

    etcd's data go back only if all members do. Otherwise the leader sends what they lack.
    """
    kube = model.control_planes.of(machines[0])
    assert kube is not None
    members = [machine for machine in machines if machine.files.exists(ETCD_DATA)]
    revert_etcd = save_disks(model, members) if len(members) == len(kube.etcd.members) else None
    copies = [copy.deepcopy({key: value for key, value in vars(each).items() if key not in _NOT_ON_DISK}) for each in machines]

    def revert() -> None:
        for machine, saved in zip(machines, copies, strict=True):
            model.reboot(machine)
            vars(machine).update(saved, jobs=JobTable(), era=machine.era + 1)
            machine.units.power_lost(model.now())
            machine.files.remove("/run")
            kube.reverted.add(machine.name)
        if revert_etcd is not None:
            revert_etcd()

    return revert


def refill(model: Model, machines: Sequence[Machine]) -> None:
    """Start all members empty, and create the objects again through the API, as Velero does. kube-system gets a new UID."""
    save_disks(model, machines)()
    model.control_planes.strays[machines[0].name].etcd.uid = "0a1b2c3d-refilled"


def _start_with(model: Model, kube: ModelKube, stray: ModelKube, machines: Sequence[Machine]) -> Mount:
    stray.etcd.content = {name: getattr(stray, name) for name in CONTENT}
    disks = {machine.name: machine.files.text(ETCD_DATA) for machine in machines}
    stray.etcd.members = {key: replace(member, stray=True) for key, member in kube.etcd.members.items() if member.machine in disks}

    def reboot(prefix: str) -> None:
        for machine in machines:
            model.reboot(machine)
            machine.files.write(ETCD_DATA, f"{prefix}{disks[machine.name]}".encode())

    model.control_planes.strays |= dict.fromkeys(disks, stray)
    reboot(STRAY)
    return lambda: reboot("")
