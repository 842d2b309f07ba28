"""The user's scripts, and their judge: none runs on a machine that is not claimed, was not free at its claim, or has its pods."""

from __future__ import annotations

from collections.abc import Iterator

from sealcluster.core.ops import RunHostScript
from sealcluster.readers import user_script
from simulator.model.execution import Execution, Failed, simulates
from simulator.model.machine import REBOOT_REQUEST, SHUTDOWN_SCHEDULE, SHUTTING_DOWN, Machine
from simulator.model.shell import bash
from simulator.model.shutdowns import has_pods_that_could_leave, reboots_in_the_way


@simulates(RunHostScript, seconds=(1.0, 15.0))
async def run_host_script(run: Execution, op: RunHostScript) -> None:
    """Run the script, unless the machine has another ID."""
    machine = run.machine
    if defect := user_script.defect(op.text):
        raise Failed(1, f"error: the script {defect}")
    if machine.machine_id != op.machine_id:
        raise Failed(77, f"the script has not run: this machine has the ID {machine.machine_id}")
    for objection in _objections(run):
        run.model.violate(f"{machine.name}: {run.job.step} runs although {objection}")
    machine.scripts.pop(run.job.step, None)
    await run.spend(0.9)
    schedule = machine.files.text(SHUTDOWN_SCHEDULE)
    try:
        await bash(run, "/root", op.text, op.env)
    except Failed:  # a job that is killed gets no further
        _adopt_reboot(machine, schedule)
        raise
    _adopt_reboot(machine, schedule)
    machine.scripts[run.job.step] = op.text


def _adopt_reboot(machine: Machine, former_schedule: str) -> None:
    """Turn a reboot that was ordered during the script into a request, and cancel it unless it has begun."""
    is_new = machine.files.text(SHUTDOWN_SCHEDULE) not in ("", former_schedule)
    if is_new:
        machine.files.remove(SHUTDOWN_SCHEDULE)
    if is_new or machine.files.exists(SHUTTING_DOWN):
        machine.files.write(REBOOT_REQUEST, b"")


def _objections(run: Execution) -> Iterator[str]:
    machine = run.machine
    if machine.owner is None:
        yield "the machine is not claimed"
    if machine.uses_at_claim:
        yield f"the machine was not free: {', '.join(machine.uses_at_claim)}"
    waits_for_data = any(machine.mounts.values()) and not machine.units.starts_sandboxes()
    if has_pods_that_could_leave(run) and not waits_for_data:
        yield "the machine is not drained"
    for name in reboots_in_the_way(run):
        yield f"{name} is about to reboot"
