"""The copy of the records on a machine, and its timer: for snapshots of etcd on a control-plane host, for backups on a worker."""

from __future__ import annotations

import asyncio

from sealcluster.core.facts import JournalEntry
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.core.ops import Job, JobResult, SetSafeguards, SnapshotSchedule, TakeSnapshot
from sealcluster.core.paths import RECORDS_COPY, SNAPSHOT_TIMER
from sealcluster.rules.etcd.restore import RESTORE_JOB, START_JOB
from sealcluster.rules.etcd.snapshots import SNAPSHOT_JOBS, TIMER_JOB
from sealcluster.rules.names import NEW_MEMBER_JOB
from simulator.model import etcd_ops, timed_copies
from simulator.model.execution import Execution, Failed, simulates
from simulator.model.jobs import JobRun
from simulator.model.machine import Machine
from simulator.model.model import Model

RESTORING = ("etcd-restore-prepare", "etcd-restore-stop", "etcd-restore-return")
REPLACING_DATA = (RESTORE_JOB, START_JOB, NEW_MEMBER_JOB, INIT_JOB, JOIN_JOB)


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
        left = _seconds_left(machine, schedule, model.now() + machine.skew)
        if _lead(machine, schedule) and 0 < left <= schedule.tick:
            await asyncio.sleep(left)
        if machine.schedule is not None and machine.units.active(SNAPSHOT_TIMER):
            _begin(model, machine, machine.schedule)


def _begin(model: Model, machine: Machine, schedule: SnapshotSchedule) -> None:
    is_due = not _seconds_left(machine, schedule, model.now() + machine.skew)
    if not (is_due or _owes_copy(machine, schedule)) or not _may_run(machine, schedule):
        return
    last, is_job = machine.journal.get(TIMER_JOB), is_due or _taker(machine) == TIMER_JOB
    run = JobRun((TIMER_JOB, "timer", last.attempt + 1 if last else 1), TakeSnapshot.__name__, is_listed=is_job)
    machine.jobs.runs[run.key] = run
    if is_job:
        machine.record(JournalEntry(*run.key, "started", None, model.now() + machine.skew), flushed=False)
    run.task = model.spawn(_take(model, machine, schedule, run, is_due), f"{machine.name}/{TIMER_JOB}")


def _lead(machine: Machine, schedule: SnapshotSchedule) -> int:
    return 0 if next(reversed(machine.journal), "") == TIMER_JOB else schedule.lead


def _seconds_left(machine: Machine, schedule: SnapshotSchedule, clock: float) -> float:
    """Return the seconds until the next snapshot; 0 if it is due."""
    if not machine.snapshots:
        return 0
    age, lead = clock - machine.snapshots[0].time, _lead(machine, schedule)
    left = schedule.interval + lead - age
    return 0 if age < -30 or left <= (30 if lead else schedule.tick - 30) else left


def _taker(machine: Machine) -> str:
    """Return the step that has taken the newest snapshot; empty if the member has got other data since."""
    for step, entry in reversed(machine.journal.items()):
        if step in REPLACING_DATA:
            break
        if step == TIMER_JOB or (step in SNAPSHOT_JOBS and entry.state == "done"):
            return step
    return ""


def _owes_copy(machine: Machine, schedule: SnapshotSchedule) -> bool:
    taker, newest = _taker(machine), machine.snapshots[0]
    if machine.copy_offer is None or not (taker == TIMER_JOB or (taker and schedule.offers_all)):
        return False
    is_offered = any(f"-{round(newest.time)}-{newest.revision}-" in file for file in machine.offered_copies)
    return newest.number != machine.copy_offer.settled and not is_offered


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
        if machine.copy_offer is not None:
            await timed_copies.offer_copy(execution, schedule.reserve_mib)
        result = JobResult(0, "", "", 0.0)
    except Failed as error:
        result = JobResult(error.rc, str(error), "", 0.0)
    run.result, run.task, machine.timer_failure = result, None, result.log
    if run.is_listed:
        machine.record(JournalEntry(*run.key, "failed" if result.rc else "done", result.rc, model.now() + machine.skew), flushed=False)
    run.ended.set()
