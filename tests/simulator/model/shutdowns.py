"""Reboots that a script or a person orders from systemd, and their judge: until it is over, such a host counts as out of service."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import TYPE_CHECKING

from simulator.model.kube import CONTROL_PLANE_TAINT
from simulator.model.machine import SHUTDOWN_SCHEDULE, SHUTTING_DOWN, Machine

if TYPE_CHECKING:
    from simulator.model.execution import Execution
    from simulator.model.model import Model

GRACE = 30.0
"""Seconds for which the kubelet delays a shutdown. The machine answers meanwhile."""
SOON = 1800.0
"""Seconds before a reboot in which no script may begin that could still run then."""


def order_reboot(model: Model, machine: Machine, seconds: float, script: Execution | None = None) -> None:
    """Do what `shutdown -r` does. Removing the schedule's file cancels it."""
    mark = SHUTDOWN_SCHEDULE if seconds else SHUTTING_DOWN
    time = str(model.now() + machine.skew + seconds)
    machine.files.write(mark, time.encode())

    async def go_down() -> None:
        await asyncio.sleep(seconds)
        if machine.files.text(mark) != time:
            return
        machine.files.write(SHUTTING_DOWN, time.encode())
        await asyncio.sleep(GRACE)
        if not machine.files.exists(SHUTTING_DOWN):  # it has lost its power meanwhile
            return
        if script is not None and has_pods_that_could_leave(script):
            model.violate(f"{machine.name}: it takes pods again before the reboot that its script has ordered")
        model.reboot(machine)

    model.spawn(go_down(), f"shutdown-{machine.name}")


def reboots_in_the_way(run: Execution) -> Iterator[str]:
    """Yield the machines whose reboot this job must not meet: its own and, on a member of etcd, the other members."""
    kube = run.model.control_planes.of(run.machine)
    voters = [member.machine for member in kube.etcd.voters()] if kube is not None else []
    for name in voters if run.machine.name in voters else [run.machine.name]:
        machine = run.model.machine(name)
        time = machine.files.text(SHUTTING_DOWN) or machine.files.text(SHUTDOWN_SCHEDULE)
        if time and float(time) - machine.skew - run.now < SOON:
            yield name


def has_pods_that_could_leave(run: Execution) -> bool:
    """Return True if the machine has a Node that is not cordoned, while another one takes ordinary pods."""
    kube = run.model.control_planes.of(run.machine)
    node = kube.nodes.get(run.machine.name) if kube else None
    if kube is None or node is None or node.unschedulable or run.machine.is_updated_alone:
        return False
    if node.reopened_at is not None:  # `cordons.judge_job` knows whether that came in time
        return False
    others = (other for other in kube.nodes.values() if other is not node and other.ready and not other.unschedulable)
    return any(CONTROL_PLANE_TAINT not in other.taints for other in others)
