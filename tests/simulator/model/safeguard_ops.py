"""The copy of the records on a machine, and its timer for snapshots of etcd."""

from __future__ import annotations

import asyncio

from sealcluster.core.facts import JournalEntry
from sealcluster.core.ops import Job, JobResult, SetSafeguards, SnapshotSchedule, TakeSnapshot
from sealcluster.core.paths import RECORDS_COPY, SNAPSHOT_TIMER
from sealcluster.rules.etcd.snapshots import TIMER_JOB
from simulator.model import etcd_ops
from simulator.model.execution import Execution, Failed, simulates
from simulator.model.jobs import JobRun
from simulator.model.machine import Machine
from simulator.model.model import Model

RESTORING = ("etcd-restore-prepare", "etcd-restore-stop", "etcd-restore-return")


@simulates(SetSafeguards, seconds=(0.2, 1.0))
async def set_safeguards(run: Execution, op: SetSafeguards) -> None:
    """Write or remove the copy and the timer."""
    machine = run.machine
    await run.spend(1.0)
    if op.records:
        machine.files.write(RECORDS_COPY, op.records.encode(), 0o600)
    else:
        machine.files.remove(RECORDS_COPY)
    machine.schedule = op.schedule
    if op.schedule is None:
        machine.units.remove(SNAPSHOT_TIMER)
        return
    machine.units.install(SNAPSHOT_TIMER)
    machine.units.start(SNAPSHOT_TIMER, run.now)
    run.model.spawn(_tick(run.model, machine, op.schedule), f"{machine.name}/{SNAPSHOT_TIMER}")


async def _tick(model: Model, machine: Machine, schedule: SnapshotSchedule) -> None:
    while True:
        await asyncio.sleep(1 + (schedule.offset - model.now() - machine.skew - 1) % schedule.tick)
        if machine.schedule is not schedule:
            return
        if machine.units.active(SNAPSHOT_TIMER) and _may_take(machine, schedule, model.now() + machine.skew):
            last = machine.journal.get(TIMER_JOB)
            run = JobRun((TIMER_JOB, "timer", last.attempt + 1 if last else 1), TakeSnapshot.__name__)
            machine.jobs.runs[run.key] = run
            machine.record(JournalEntry(*run.key, "started", None, model.now() + machine.skew), flushed=False)
            run.task = model.spawn(_take(model, machine, schedule, run), f"{machine.name}/{TIMER_JOB}")


def _may_take(machine: Machine, schedule: SnapshotSchedule, clock: float) -> bool:
    ours = machine.generation is None or machine.generation.manager == schedule.manager
    restoring = next((step for step in reversed(machine.journal) if step.startswith("etcd-restore")), "") in RESTORING
    recent = bool(machine.snapshots) and -30 <= clock - machine.snapshots[0].time < schedule.interval - 30
    return ours and not (restoring or recent or machine.jobs.running())


async def _take(model: Model, machine: Machine, schedule: SnapshotSchedule, run: JobRun) -> None:
    expired = 0 < schedule.spared_until <= model.now() + machine.skew
    op = TakeSnapshot(schedule.version, schedule.keep, () if expired else schedule.spared, reserve_mib=schedule.reserve_mib)
    try:
        await etcd_ops.take_snapshot(Execution(model, machine, Job(TIMER_JOB, "timer", op)), op)
        result = JobResult(0, "", "", 0.0)
    except Failed as error:
        result = JobResult(error.rc, str(error), "", 0.0)
    run.result, run.task = result, None
    machine.record(JournalEntry(*run.key, "failed" if result.rc else "done", result.rc, model.now() + machine.skew), flushed=False)
    run.ended.set()
