"""The copy of the records on a machine, and its timer: for snapshots of etcd on a control-plane host, for backups on a worker."""

from __future__ import annotations

import asyncio

from sealcluster.core.facts import JournalEntry
from sealcluster.core.ops import Job, JobResult, SetSafeguards, SnapshotSchedule, TakeSnapshot
from sealcluster.core.paths import RECORDS_COPY, SNAPSHOT_TIMER
from sealcluster.rules.etcd.snapshots import TIMER_JOB
from simulator.model import etcd_ops, timed_copies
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
    if op.offer is None or machine.copy_offer is None or op.offer.passphrase != machine.copy_offer.passphrase:
        machine.offered_copies = {}
    machine.schedule, machine.copy_offer, machine.copy_fetch = op.schedule, op.offer, op.fetch
    if op.schedule is None and op.fetch is None:
        machine.timer_failure = ""
        machine.units.remove(SNAPSHOT_TIMER)
        return
    machine.units.install(SNAPSHOT_TIMER)
    machine.units.start(SNAPSHOT_TIMER, run.now)
    if op.schedule is not None:
        run.model.spawn(_tick(run.model, machine, op.schedule), f"{machine.name}/{SNAPSHOT_TIMER}")
    elif op.fetch is not None:
        run.model.spawn(timed_copies.keep_fetching(run.model, machine, op.fetch), f"{machine.name}/{SNAPSHOT_TIMER}")


async def _tick(model: Model, machine: Machine, schedule: SnapshotSchedule) -> None:
    while True:
        await asyncio.sleep(1 + (schedule.offset - model.now() - machine.skew - 1) % schedule.tick)
        if machine.schedule is not schedule:
            return
        is_due = _is_due(machine, schedule, model.now() + machine.skew)
        if machine.units.active(SNAPSHOT_TIMER) and (is_due or _owes_copy(machine)) and _may_run(machine, schedule):
            last = machine.journal.get(TIMER_JOB)
            run = JobRun((TIMER_JOB, "timer", last.attempt + 1 if last else 1), TakeSnapshot.__name__)
            machine.jobs.runs[run.key] = run
            machine.record(JournalEntry(*run.key, "started", None, model.now() + machine.skew), flushed=False)
            run.task = model.spawn(_take(model, machine, schedule, run, is_due), f"{machine.name}/{TIMER_JOB}")


def _is_due(machine: Machine, schedule: SnapshotSchedule, clock: float) -> bool:
    lead = 0 if next(reversed(machine.journal), "") == TIMER_JOB else schedule.lead
    return not machine.snapshots or not -30 <= clock - machine.snapshots[0].time < schedule.interval + lead - 30


def _owes_copy(machine: Machine) -> bool:
    return machine.copy_offer is not None and bool(machine.snapshots) and machine.unoffered == machine.snapshots[0].number


def _may_run(machine: Machine, schedule: SnapshotSchedule) -> bool:
    ours = machine.generation is None or machine.generation.manager == schedule.manager
    restoring = next((step for step in reversed(machine.journal) if step.startswith("etcd-restore")), "") in RESTORING
    return ours and not (restoring or machine.jobs.running())


async def _take(model: Model, machine: Machine, schedule: SnapshotSchedule, run: JobRun, is_due: bool) -> None:
    expired = 0 < schedule.spared_until <= model.now() + machine.skew
    op = TakeSnapshot(schedule.version, schedule.keep, () if expired else schedule.spared, reserve_mib=schedule.reserve_mib)
    try:
        execution = Execution(model, machine, Job(TIMER_JOB, "timer", op))
        if is_due:
            await etcd_ops.take_snapshot(execution, op)
            machine.unoffered = machine.snapshots[0].number if machine.copy_offer else 0
        if _owes_copy(machine):
            await timed_copies.offer_copy(execution, schedule.reserve_mib)
            machine.unoffered = 0
        result = JobResult(0, "", "", 0.0)
    except Failed as error:
        result = JobResult(error.rc, str(error), "", 0.0)
    run.result, run.task, machine.timer_failure = result, None, result.log
    machine.record(JournalEntry(*run.key, "failed" if result.rc else "done", result.rc, model.now() + machine.skew), flushed=False)
    run.ended.set()
