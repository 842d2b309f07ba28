"""Snapshots of etcd. Every control-plane host takes its own, so that a dead machine costs none of the others.

Housekeeping: it never changes Ready, and begins at its time, not when an operator starts. Hosts take turns, because a snapshot keeps etcd's
disk busy.
"""

from __future__ import annotations

from dataclasses import replace

from sealcluster.api import RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.images import version_numbers
from sealcluster.core.journal_steps import UPGRADE_JOB
from sealcluster.core.ops import Job, TakeSnapshot
from sealcluster.core.plan import Action, PhasePlan, Problem, action_key
from sealcluster.core.requests import with_digests, with_served
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.etcd_restore import parse_request, snapshot_of
from sealcluster.rules.etcd_snapshots import (
    BEFORE_UPDATE_JOB,
    DAY,
    KEYS_JOB,
    REQUESTED_JOB,
    SCHEDULED_JOB,
    SNAPSHOT_JOBS,
    TAKE,
    after_new_keys,
    before_update,
    healthy,
    open_request,
    why_due,
)
from sealcluster.rules.names import ETCD_SNAPSHOTS
from sealcluster.rules.requests import requested

TIMEOUT = 3600.0
WAY_BACK = 7 * DAY
"""Seconds after the end of an upgrade for which the snapshots from before it stay."""


class EtcdSnapshots(Phase):
    """By schedule, on request (the annotation `sealcluster.io/snapshot`), and before a control-plane host is updated."""

    name = ETCD_SNAPSHOTS
    title = "taking snapshots of etcd"
    installs = False
    needs_texts = False
    needs_records = False
    parallel_jobs = SNAPSHOT_JOBS

    def plan(self, view: ClusterView) -> PhasePlan:
        """One host after another. A host that fails or does not answer keeps no other one waiting."""
        due = {h.name: why for h in view.joined_control_plane if not h.leaving and (why := why_due(view, h))}
        running = (name for name in due if self.key(name, TAKE) in view.running_keys)
        turn = next(running, None) or next((name for name in due if self._ready(view, view.hosts[name])), "")
        actions = []
        for name, why in due.items():
            waiting_for = "" if name == turn else f"the snapshot on {turn}" if turn else "etcd to be healthy, or its next attempt"
            step = _job(view, view.hosts[name]).step
            actions.append(Action(self.name, TAKE, name, why, waiting_for, job=step, parallel="snapshots", housekeeping=True))
        unhealthy = [name for name in due if open_request(view, view.hosts[name]) and not healthy(view.hosts[name])]
        return PhasePlan(tuple(actions), tuple(self._unhealthy(name) for name in unhealthy))

    def _ready(self, view: ClusterView, host: HostView) -> bool:
        failure = view.failures.get(self.key(host.name, TAKE))
        return healthy(host) and (failure is None or failure.retry_at <= view.monotonic)

    def _unhealthy(self, name: str) -> Problem:
        text = f"taking a snapshot of etcd on {name}: its member is not healthy"
        return Problem(
            Reason.SNAPSHOT_FAILED, text, name, self.name, "SealCluster takes it once the member is healthy", False, housekeeping=True
        )

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Take the snapshot and prove it."""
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


def _version(view: ClusterView) -> str:
    """The newest Kubernetes version that has written to etcd. Only a control plane of this version or a newer one can read everything."""
    hosts = (h for h in view.joined_control_plane if h.facts is not None)
    return max([view.running_version, *map(view.version_of, hosts)], key=version_numbers)


def _spared(view: ClusterView, host: HostView) -> tuple[int, ...]:
    """The newest snapshot from before each upgrade of the last days: the control plane can return to it."""
    assert host.facts is not None
    upgrades = ((h, h.facts.journal.get(UPGRADE_JOB)) for h in view.joined_control_plane if h.facts is not None)
    if not (
        view.updates.outdated or view.updates.ahead or any(entry and view.clock_of(h) - entry.time < WAY_BACK for h, entry in upgrades)
    ):
        return ()
    newest = {s.version: s.number for s in reversed(host.facts.snapshots) if s.version != _version(view)}
    return tuple(sorted(newest.values()))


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
    op = TakeSnapshot(_version(view), keep, (*_spared(view, host), *_wanted(view, host)))
    if request:
        return Job(REQUESTED_JOB, request, op, TIMEOUT)
    if keys := after_new_keys(view, host):
        return Job(KEYS_JOB, keys, op, TIMEOUT)
    return Job(BEFORE_UPDATE_JOB, update, op, TIMEOUT) if update else Job(SCHEDULED_JOB, digest("snapshot after", newest), op, TIMEOUT)
