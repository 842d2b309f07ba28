"""The judge "trouble stays where it is": while an input is missing, each repair that does not read it still happens.

A repair may wait for many good reasons. So the judge gives it its time, and then brings back the inputs and changes nothing else.
What is repaired only then has waited for them.
"""

from __future__ import annotations

from simulator.day_two import SILENCE, STEP
from simulator.day_two.administrator import Administrator
from simulator.day_two.lasting import Fault

TIME_TO_RESUME = 180.0
"""Seconds after the return of an input in which a repair counts as its consequence."""


async def check_containment(admin: Administrator) -> None:
    """Record a violation for each fault that SealCluster repairs only once it has an input that the repair does not read."""
    missing = [fault for fault in admin.faults if fault.withholds and fault.lasts()]
    inputs = {fault.withholds for fault in missing}
    owed = [fault for fault in admin.faults if fault.delay and fault.lasts() and inputs.isdisjoint(fault.repair_reads)]
    if not missing or not owed or admin.manager.deleting:
        return
    left = await _left_after(admin, owed, max(fault.delay for fault in owed))
    if not left:
        return
    for fault in missing:
        admin.model.note(f"FIX {fault.name}")
        admin.faults.remove(fault)
        fault.fix()
    unrelated = await _left_after(admin, left, TIME_TO_RESUME)
    for fault in left:
        if fault not in unrelated:
            admin.model.violate(f"{fault.name}, and its repair has waited for the {' and the '.join(sorted(inputs))}")


async def _left_after(admin: Administrator, faults: list[Fault], seconds: float) -> list[Fault]:
    """Leave these faults to SealCluster for this long, and return those that still last."""
    deadline = admin.model.now() + seconds
    while faults and admin.model.now() < deadline:
        if admin.manager.idle_for >= SILENCE:
            admin.retry()
        await admin.wait(STEP)
        faults = [fault for fault in faults if fault.lasts()]
    return faults
