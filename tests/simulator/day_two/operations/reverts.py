"""Steps back in time that an administrator takes on purpose. Each copy is of a cluster at rest."""

from __future__ import annotations

from collections.abc import Sequence

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_ALL_KEYS_ANNOTATION, SNAPSHOT_ANNOTATION
from simulator import lost_data
from simulator.day_two.administrator import Administrator
from simulator.day_two.lasting import Fault
from simulator.model.machine import Machine

AGE = 300.0
"""Seconds by which a copy is old at least."""


async def revert_vm(admin: Administrator) -> None:
    """Bring a machine back from the hypervisor's snapshot, which may be from before a rotation of all keys."""
    if not await _comes_to_rest(admin, AGE):
        return
    machine = admin.model.machine(admin.any_host())
    revert = lost_data.snapshot_vms(admin.model, [machine])
    if admin.rng.random() < 0.5:
        admin.checks.rotations += 1
        admin.apply(dict.fromkeys((ROTATE_ALL_KEYS_ANNOTATION, RETIRE_AUTHORITIES_ANNOTATION), admin.new_value()))
    await _grow_old(admin)
    if await _comes_to_rest(admin, 3 * AGE):
        revert()
        await _look_at(admin, [machine])


async def restore_by_hand(admin: Administrator) -> None:
    """Give all members older data with etcdutl."""
    if not await _comes_to_rest(admin, AGE):
        return
    revert = lost_data.save_disks(admin.model, admin.control_plane())
    await _grow_old(admin)
    if await _comes_to_rest(admin, AGE):
        revert()
        await _look_at(admin, admin.control_plane())


async def _grow_old(admin: Administrator) -> None:
    """Let time pass, and take snapshots. Without an operator, only such a command records how far etcd has come."""
    await admin.wait(AGE)
    admin.apply({SNAPSHOT_ANNOTATION: admin.new_value()})
    await admin.wait(60)


async def _comes_to_rest(admin: Administrator, seconds: float) -> bool:
    """Wait for Ready, and tell whether all machines run then."""
    is_ready = await admin.until_ready(seconds) and not admin.wiped  # a reinstallation may not be noticed yet
    return is_ready and all(admin.model.machine(host["name"]).powered for host in admin.hosts)


async def _look_at(admin: Administrator, machines: Sequence[Machine]) -> None:
    """Wait for the boot, and let the manager observe it. Older data last until a restore, which the status must offer."""

    def lasts() -> bool:
        return any(admin.model.control_planes.stray_on(machine) is not None for machine in machines)

    admin.faults.append(Fault("etcd has older data", lambda _report: False, lambda: None, lasts, prevents_ready=lasts))
    await admin.wait(90)
    admin.retry()
    await admin.wait(30)
