"""Snapshots of etcd. Every control-plane host takes its own, so that a dead machine costs none of the others.

Ready waits for a host's first one. All others are housekeeping: they never change Ready, and begin at their time, not when an operator starts.
Hosts take turns, because a snapshot keeps etcd's disk busy. Between commands, a timer on each host takes them (`rules.etcd.safeguards`).
"""

from __future__ import annotations

from dataclasses import replace

from sealcluster.api import RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job, TakeSnapshot
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops, action_key
from sealcluster.core.requests import with_digests, with_served
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules import waits
from sealcluster.rules.etcd.restore import parse_request, snapshot_of
from sealcluster.rules.etcd.safeguards import REMOVAL, SAFEGUARDS_JOB, lacking, must_remove, safeguards_job
from sealcluster.rules.etcd.snapshots import (
    BEFORE_UPDATE_JOB,
    KEYS_JOB,
    REQUESTED_JOB,
    SCHEDULED_JOB,
    SNAPSHOT_JOBS,
    TAKE,
    TAKE_FIRST,
    after_new_keys,
    before_update,
    healthy,
    newest_version,
    open_request,
    ready_waits_for,
    spared,
    timer_failed,
    why_due,
)
from sealcluster.rules.names import ETCD_SNAPSHOTS
from sealcluster.rules.requests import requested

TIMEOUT = 3600.0
SET_SAFEGUARDS = ActionType("safeguards", "set the timer for snapshots and copy the records", Stops.NOTHING)
REMOVE_SAFEGUARDS = ActionType("remove-safeguards", "remove the timer for snapshots and the copy of the records", Stops.NOTHING)
COPY_RECORDS = ActionType("copy-records", "copy the records", Stops.NOTHING)
QUEUE = "snapshots"


class EtcdSnapshots(Phase):
    """By schedule, on request (the annotation `sealcluster.io/snapshot`), and before a control-plane host is updated."""

    name = ETCD_SNAPSHOTS
    title = "taking snapshots of etcd"
    installs = False
    needs_referenced_configs = False
    needs_records = False
    parallel_jobs = SNAPSHOT_JOBS | {SAFEGUARDS_JOB}

    def plan(self, view: ClusterView) -> PhasePlan:
        """One host after another. A host that fails or does not answer keeps no other one waiting."""
        due = {h.name: why for h in view.joined_control_plane if not h.leaving and (why := why_due(view, h))}
        first = [name for name in due if ready_waits_for(view, view.hosts[name])]
        actions = [
            Action(self.name, TAKE_FIRST, name, why=due.pop(name), job=_job(view, view.hosts[name]).step, parallel=QUEUE) for name in first
        ]
        running = (name for name in due if self.key(name, TAKE) in view.running_keys)
        turn = next(running, None) or next((name for name in due if self._ready(view, view.hosts[name])), "")
        for name, why in due.items():
            waiting_for = self._wait(name, turn)
            step = _job(view, view.hosts[name]).step
            actions.append(Action(self.name, TAKE, name, why=why, waiting_for=waiting_for, job=step, parallel=QUEUE, housekeeping=True))
        unhealthy = [name for name in due if open_request(view, view.hosts[name]) and not healthy(view.hosts[name])]
        problems = [self._unhealthy(name) for name in unhealthy]
        for host in view.joined_control_plane:
            if must_remove(view, host):
                actions.append(self._safeguards(REMOVE_SAFEGUARDS, host, why="an operator manages the cluster"))
            elif timer_failed(host) and not view.by_operator:
                problems.append(self._timer_failed(view, host))
        if view.inside:
            actions += [self._safeguards(COPY_RECORDS, host, why="they have changed") for host in lacking(view)]
        return PhasePlan(tuple(actions), tuple(problems))

    def closing(self, view: ClusterView) -> tuple[Action, ...]:
        """The hosts must go on by themselves."""
        return tuple(self._safeguards(SET_SAFEGUARDS, host, why="nothing runs between commands") for host in lacking(view))

    def _wait(self, name: str, turn: str) -> str:
        """Return what the snapshot of this host waits for. `turn` is the host whose snapshot is next; empty if none can take one."""
        if name == turn:
            return ""
        if turn:
            return waits.for_step(f"the snapshot on {turn}", self.name, turn, TAKE.name)
        return waits.for_health("etcd to be healthy, or its next attempt", name)

    def _safeguards(self, kind: ActionType, host: HostView, *, why: str) -> Action:
        return Action(self.name, kind, host.name, why=why, job=SAFEGUARDS_JOB, parallel=QUEUE, housekeeping=True)

    def _timer_failed(self, view: ClusterView, host: HostView) -> Problem:
        text = f"taking a snapshot of etcd on {host.name}: the last attempt of its timer has failed"
        remedy = f"try it now, which also shows why: sealcluster snapshots {view.name} --take"
        return Problem(Reason.SNAPSHOT_FAILED, text, host.name, self.name, remedy, terminal=False, housekeeping=True)

    def _ready(self, view: ClusterView, host: HostView) -> bool:
        failure = view.failures.get(self.key(host.name, TAKE))
        return healthy(host) and (failure is None or failure.retry_at <= view.monotonic)

    def _unhealthy(self, name: str) -> Problem:
        text = f"taking a snapshot of etcd on {name}: its member is not healthy"
        return Problem(
            Reason.SNAPSHOT_FAILED, text, name, self.name, "SealCluster takes it once the member is healthy", False, housekeeping=True
        )

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Take the snapshot and prove it, or change the host's safeguards."""
        if action.job == SAFEGUARDS_JOB:
            job = REMOVAL if action.type is REMOVE_SAFEGUARDS else safeguards_job(view, view.hosts[action.host])
            await context.executor.run(action.host, job, reason=Reason.SNAPSHOT_FAILED)
            return
        if open_request(view, view.hosts[action.host]):
            await context.executor.update_state(lambda state: _with_request(view, state))
        await context.executor.run(action.host, _job(view, view.hosts[action.host]), reason=Reason.SNAPSHOT_FAILED)


def _with_request(view: ClusterView, state: StateRecord) -> StateRecord:
    """The record in which the request is the latest one. Of the one before, an earlier release kept only the journals."""
    request = view.annotations[SNAPSHOT_ANNOTATION]
    entries = (h.facts.journal.get(REQUESTED_JOB) for h in view.joined_control_plane if h.facts is not None)
    state = with_digests(state, SNAPSHOT_ANNOTATION, *(entry.digest for entry in entries if entry is not None))
    return replace(with_served(state, SNAPSHOT_ANNOTATION, request), snapshot_request=request)


def request_served(view: ClusterView) -> bool:
    """True once every control-plane host that can has taken the requested snapshot, or has failed."""
    hosts = (h for h in view.joined_control_plane if healthy(h) and not h.leaving)
    return all(not open_request(view, h) or action_key(ETCD_SNAPSHOTS, h.name, TAKE) in view.failures for h in hosts)


def _wanted(view: ClusterView, host: HostView) -> tuple[int, ...]:
    """The snapshot that a restore is about to use, if this host has it."""
    running = view.state.restore.request if view.state.restore.running else ""
    requests = [r for r in (running, requested(view, RESTORE_ANNOTATION)) if parse_request(r)[0] == host.name]
    return tuple(snapshot.number for request in requests if (snapshot := snapshot_of(view, request)) is not None)


def _job(view: ClusterView, host: HostView) -> Job:
    assert host.facts is not None
    request, update = open_request(view, host), before_update(view, host)
    newest = host.facts.snapshots[0].number if host.facts.snapshots else 0
    # Newer records may keep more of them.
    keep = max(view.spec.etcd.snapshots.keep, len(host.facts.snapshots) if view.hold is not None else 0)
    op = TakeSnapshot(newest_version(view), keep, (*spared(view, host), *_wanted(view, host)))
    if request:
        return Job(REQUESTED_JOB, request, op, TIMEOUT)
    if keys := after_new_keys(view, host):
        return Job(KEYS_JOB, keys, op, TIMEOUT)
    return Job(BEFORE_UPDATE_JOB, update, op, TIMEOUT) if update else Job(SCHEDULED_JOB, digest("snapshot after", newest), op, TIMEOUT)
