"""Requests for something that happens once."""

from __future__ import annotations

from sealcluster.api import (
    RESTORE_ANNOTATION,
    RETIRE_AUTHORITIES_ANNOTATION,
    ROTATE_ALL_KEYS_ANNOTATION,
    ROTATE_AUTHORITIES_ANNOTATION,
    ROTATE_ENCRYPTION_KEY_ANNOTATION,
    SNAPSHOT_ANNOTATION,
)
from sealcluster.api.conditions import Reason
from simulator.day_two.administrator import Administrator
from simulator.day_two.lasting import Fault, has_reason


async def take_snapshots(admin: Administrator) -> None:
    """Ask for snapshots. On one host they may be damaged from now on, so that it keeps older ones."""
    first, *others = admin.control_plane()
    if others and first.snapshots and admin.rng.random() < 0.5:
        first.damages_snapshots = True
        sign = has_reason(Reason.SNAPSHOT_FAILED, host=first.name)
        admin.faults.append(Fault(f"the bad disk of {first.name}", sign, lambda: setattr(first, "damages_snapshots", False)))
    admin.apply({SNAPSHOT_ANNOTATION: admin.new_value()})
    await admin.wait(20)


async def restore(admin: Administrator) -> None:
    """Restore any snapshot that a host has."""
    if not any(machine.snapshots for machine in admin.control_plane()):
        await take_snapshots(admin)
    if names := [f"{m.name}/{snapshot.revision}" for m in admin.control_plane() for snapshot in m.snapshots]:
        admin.apply({RESTORE_ANNOTATION: f"{admin.rng.choice(names)}@{admin.new_value()}"})


async def rotate_authorities(admin: Administrator, annotation: str = ROTATE_AUTHORITIES_ANNOTATION) -> None:
    """Ask for new CAs, and perhaps for the end of the former ones."""
    value = admin.new_value()
    admin.checks.rotations += 1
    retire = {RETIRE_AUTHORITIES_ANNOTATION: value} if admin.rng.random() < 0.5 else {}
    admin.apply({annotation: value, **retire})


async def rotate_all_keys(admin: Administrator) -> None:
    """Ask for the same with all other keys."""
    await rotate_authorities(admin, ROTATE_ALL_KEYS_ANNOTATION)


async def change_to_custom_ca(admin: Administrator) -> None:
    """Supply a CA, and rotate to it. Later rotations are refused until the administrator supplies the next one."""
    admin.supply_ca()
    await rotate_authorities(admin)


async def rotate_key(admin: Administrator) -> None:
    """Ask for a new key that encrypts Secrets."""
    admin.apply({ROTATE_ENCRYPTION_KEY_ANNOTATION: admin.new_value()})


async def delete(admin: Administrator) -> None:
    """Delete the cluster with the policy Reset."""
    admin.manager.deleting = True
    admin.apply()
