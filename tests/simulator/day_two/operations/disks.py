"""What happens to the disks of a host's data: by accident, and on purpose."""

from __future__ import annotations

from collections.abc import Sequence

from sealcluster.core.facts import Disk
from simulator.day_two.administrator import Administrator
from simulator.day_two.lasting import Fault, names_host
from simulator.model import data_disks, data_markers
from simulator.model.data_disks import ETCD, IMAGES, KUBELET, RUNTIME
from simulator.model.machine import LOGS, Machine


def _marked_directory(admin: Administrator, points: Sequence[str]) -> tuple[str, Machine, str] | None:
    """Return the name of a running host that has all its data, its machine, and one of these directories. None if the drawn host is unfit."""
    name = admin.any_host()
    machine = admin.model.machine(name)
    marked = [point for point in points if point in machine.files.text(data_markers.RECORD).splitlines()]
    if not marked or any(machine.mounts.values()) or not machine.units.starts_sandboxes():
        return None
    return name, machine, admin.rng.choice(marked)


def _until_it_is_back(admin: Administrator, name: str, machine: Machine, point: str) -> None:
    admin.faults.append(
        Fault(
            f"{name} lacks a disk",
            names_host(name),
            lambda: data_disks.mount_and_reboot(admin.model, machine, point),
            lasts=lambda: machine.mounts.get(point) is not None and name not in admin.lost,
            prevents_ready=lambda: admin.is_in_service(name),
            delay=300.0,  # a repair would have begun by then
        )
    )


async def lose_disk(admin: Administrator) -> None:
    """Boot a host without containerd's disk."""
    if found := _marked_directory(admin, [RUNTIME]):
        name, machine, point = found
        data_disks.boot_without(admin.model, machine, point, units_wait=admin.rng.random() < 0.5)
        _until_it_is_back(admin, name, machine, point)


async def mount_wrong_disk(admin: Administrator) -> None:
    """Boot a host with an empty disk over its data. That disk is gone after a later boot."""
    if found := _marked_directory(admin, [RUNTIME, ETCD, KUBELET, IMAGES]):
        name, machine, point = found
        would_be_accepted = data_markers.may_be_empty(machine, point)  # `replace_disk` draws that
        data_disks.boot_without(admin.model, machine, point, units_wait=True).has_stand_in = not would_be_accepted
        _until_it_is_back(admin, name, machine, point)


async def replace_disk(admin: Administrator) -> None:
    """Put an empty disk in the place of one that has died. Only the status tells how to go on."""
    if found := _marked_directory(admin, [RUNTIME, IMAGES]):
        name, machine, point = found
        data_disks.replace(admin.model, machine, point)
        await admin.wait(120, until=names_host(name))


async def move_disk(admin: Administrator) -> None:
    """Move data to a new disk, with all their files."""
    if found := _marked_directory(admin, [RUNTIME, ETCD, KUBELET, IMAGES]):
        _, machine, point = found
        data_disks.move(admin.model, machine, point)


def is_lost(admin: Administrator, acknowledgement: str) -> bool:
    """Return False if this value gives up a disk that can be brought back."""
    if not acknowledgement.startswith("disk/"):
        return True
    machine = admin.model.machine(acknowledgement.removeprefix("disk/").partition("@")[0])
    return all(absent is None or absent.is_dead for absent in machine.mounts.values())


async def fill_log_disk(admin: Administrator) -> None:
    """Let logs fill the partition that one host has for them."""
    name = admin.any_host()
    disks = admin.model.machine(name).hardware.disks
    disks[LOGS] = Disk(2000, 0)
    admin.faults.append(
        Fault(
            f"{LOGS} on {name} is full",
            names_host(name),
            lambda: disks.update({LOGS: Disk(2000, 1500)}),
            prevents_ready=lambda: admin.is_in_service(name),
        )
    )
    await admin.wait(admin.rng.choice((0, 90)))
