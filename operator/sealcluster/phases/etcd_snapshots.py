"""Take snapshots of etcd. Every control-plane host takes its own, so that a dead machine costs none of the others.

Ready waits for a host's first one. All others are housekeeping: they never change Ready, and begin at their time, not
when an operator starts. Hosts take turns, because a snapshot keeps etcd's disk busy. While no manager runs, a timer on
each host takes them (`rules.etcd.safeguards`).
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from sealcluster.api import RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job, TakeSnapshot
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.requests import with_served, with_served_digests
from sealcluster.core.safety.activities import Activity, running_restore
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.phases.base import Context, Phase
from sealcluster.rules import waits
from sealcluster.rules.etcd.backup_places import reserve_mib
from sealcluster.rules.etcd.data_identity import recorded_data
from sealcluster.rules.etcd.restore import parse_request, snapshot_of
from sealcluster.rules.etcd.safeguards import due_safeguards, hosts_needing_safeguards, safeguards_job
from sealcluster.rules.etcd.snapshots import (
    BEFORE_UPDATE_JOB,
    KEYS_JOB,
    REQUESTED_JOB,
    SCHEDULED_JOB,
    SNAPSHOT_JOBS,
    SNAPSHOTS,
    TAKE,
    TAKE_FIRST,
    has_failed_snapshot,
    has_healthy_member,
    is_before_first_snapshot,
    keys_awaiting_snapshot,
    newest_version,
    open_request,
    ready_waits_for,
    reason_for_snapshot,
    spared_snapshots,
    timer_failed,
    update_awaiting_snapshot,
)
from sealcluster.rules.names import ETCD_SNAPSHOTS, SAFEGUARDS_JOB
from sealcluster.rules.requests import requested
from sealcluster.rules.safety import authorisations

TIMEOUT = 3600.0
SET_SAFEGUARDS = ActionType("safeguards", "set the timer for snapshots and backups", Stops.NOTHING, permit=SNAPSHOTS)
QUEUE = "snapshots"


class EtcdSnapshots(Phase):
    """The phase that takes snapshots by schedule, before a control-plane host is updated, and on request.

    The annotation `sealcluster.io/snapshot` requests them.
    """

    name = ETCD_SNAPSHOTS
    title = "taking snapshots of etcd"
    permit = SNAPSHOTS.not_during(Activity.MAINTENANCE)
    installs = False
    parallel_jobs = SNAPSHOT_JOBS | {SAFEGUARDS_JOB}

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the snapshots that are due, and the changes of safeguards that do not wait for the end of a command.

        Hosts take their snapshots one after another. A host that fails or does not answer keeps no other one waiting.
        """
        actions = []
        housekeeping = {}
        for name, why in _due_snapshots(view).items():
            if ready_waits_for(view, view.hosts[name]):
                actions.append(self._first_snapshot(view, name, why=why))
            else:
                housekeeping[name] = why
        actions.extend(self._snapshots_in_turn(view, housekeeping))

        requested_of = (view.hosts[name] for name in housekeeping if open_request(view, view.hosts[name]))
        problems = [self._unhealthy_member_problem(host.name) for host in requested_of if not has_healthy_member(host)]

        if not view.by_operator:
            problems += [self._timer_problem(view, host) for host in view.joined_control_plane if timer_failed(host)]
        actions += [self._safeguards_action(view, host, why="it must go on without a manager") for host in due_safeguards(view)]
        return PhasePlan(tuple(actions), tuple(problems))

    def closing(self, view: ClusterView) -> tuple[Action, ...]:
        """Plan the safeguards that a command leaves behind, because the hosts must go on by themselves after it."""
        return tuple(self._safeguards_action(view, host, why="nothing runs between commands") for host in hosts_needing_safeguards(view))

    def _first_snapshot(self, view: ClusterView, name: str, *, why: str) -> Action:
        """Return the action that takes a snapshot for which Ready waits. It does not wait for its turn."""
        step = _job(view, view.hosts[name]).step
        return _with_retention(view, Action(self.name, TAKE_FIRST, name, why=why, job=step, parallel=QUEUE))

    def _snapshots_in_turn(self, view: ClusterView, due: Mapping[str, str]) -> Iterator[Action]:
        """Yield an action for each host in `due`, which has the reasons by host. All but one of them wait."""
        turn = self._whose_turn(view, due)
        for name, why in due.items():
            wait = self._reason_to_await_turn(name, turn)
            step = _job(view, view.hosts[name]).step
            action = Action(self.name, TAKE, name, why=why, waiting_for=wait, job=step, parallel=QUEUE, housekeeping=True)
            yield _with_retention(view, action)

    def _whose_turn(self, view: ClusterView, due: Collection[str]) -> str | None:
        """Return the name of the host that takes a snapshot now, else of the first that can, or None if none can."""
        for name in due:
            if self.key(name, TAKE) in view.running_keys:
                return name
        return next((name for name in due if self._can_take_snapshot(view, view.hosts[name])), None)

    def _reason_to_await_turn(self, name: str, turn: str | None) -> Wait | None:
        """Return what the snapshot of this host waits for, or None if it is this host's turn."""
        if turn is None:
            return waits.for_health("etcd to be healthy, or its next attempt", name)
        if name != turn:
            return waits.for_step(f"the snapshot on {turn}", self.name, turn, TAKE.name)
        return None

    def _safeguards_action(self, view: ClusterView, host: HostView, *, why: str) -> Action:
        action = Action(self.name, SET_SAFEGUARDS, host.name, why=why, job=SAFEGUARDS_JOB, parallel=QUEUE, housekeeping=True)
        if host.is_control_plane:
            return _with_retention(view, action)
        return replace(action, authorisation=authorisations.to_prune_copies(view, host))

    def _timer_problem(self, view: ClusterView, host: HostView) -> Problem:
        """Return the problem of a host whose timer has failed to take a snapshot."""
        text = f"taking a snapshot of etcd on {host.name}: the last attempt of its timer has failed"
        remedy = f"try it now, which also shows why: sealcluster snapshots {view.name} --take"
        return Problem(Reason.SNAPSHOT_FAILED, text, host.name, self.name, remedy, terminal=False, housekeeping=True)

    def _can_take_snapshot(self, view: ClusterView, host: HostView) -> bool:
        """Return whether the host's member is healthy, and its snapshot does not wait for a retry."""
        return has_healthy_member(host) and not view.backing_off(self.key(host.name, TAKE))

    def _unhealthy_member_problem(self, name: str) -> Problem:
        """Return the problem of a host that cannot take the requested snapshot."""
        text = f"taking a snapshot of etcd on {name}: its member is not healthy"
        remedy = "SealCluster takes it once the member is healthy"
        return Problem(Reason.SNAPSHOT_FAILED, text, name, self.name, remedy, terminal=False, housekeeping=True)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Take the snapshot and verify it, or change the host's safeguards."""
        if action.job == SAFEGUARDS_JOB:
            await context.executor.run(action.host, safeguards_job(view, view.hosts[action.host]), reason=Reason.SNAPSHOT_FAILED)
            return
        host = view.hosts[action.host]
        if open_request(view, host):
            await context.executor.update_state(lambda state: _with_request(view, state))
        await context.executor.run(action.host, _job(view, host), reason=Reason.SNAPSHOT_FAILED)


def _with_retention(view: ClusterView, action: Action) -> Action:
    """Return the action with the authorisation to delete its host's old snapshots, now or by the timer."""
    return replace(action, authorisation=authorisations.to_prune_snapshots(view, view.hosts[action.host]))


def _due_snapshots(view: ClusterView) -> dict[str, str]:
    """Return why a snapshot is due, by the name of each host that needs one and stays in the cluster."""
    due = {}
    for host in view.joined_control_plane:
        if host.leaving:
            continue
        why = reason_for_snapshot(view, host)
        if why is not None:
            due[host.name] = why
    return due


def _with_request(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the state record in which the annotation's request is the latest one.

    The requests in the hosts' journals are recorded as served too, because an earlier release kept them only there.
    """
    request = view.annotations[SNAPSHOT_ANNOTATION]
    journals = (host.facts.journal for host in view.joined_control_plane if host.facts is not None)
    served = [journal[REQUESTED_JOB].digest for journal in journals if REQUESTED_JOB in journal]
    state = with_served_digests(state, SNAPSHOT_ANNOTATION, *served)
    return replace(with_served(state, SNAPSHOT_ANNOTATION, request), snapshot_request=request)


def request_served(view: ClusterView) -> bool:
    """Return whether every control-plane host that can take the requested snapshot has done so, or has failed."""
    hosts = (host for host in view.joined_control_plane if has_healthy_member(host) and not host.leaving)
    return all(open_request(view, host) is None or has_failed_snapshot(view, host) for host in hosts)


def _needed_for_restore(view: ClusterView, host: HostView) -> tuple[int, ...]:
    """Return the numbers of the host's snapshots that the running restore and a requested one use."""
    numbers = []
    for request in (running_restore(view.state), requested(view, RESTORE_ANNOTATION)):
        source_name, _ = parse_request(request)
        if source_name != host.name:
            continue
        snapshot = snapshot_of(view, request)
        if snapshot is not None:
            numbers.append(snapshot.number)
    return tuple(numbers)


def _job(view: ClusterView, host: HostView) -> Job:
    """Return the job that takes the host's next snapshot. Its journal step and digest record what it was taken for."""
    assert host.facts is not None
    snapshots = host.facts.snapshots
    keep = view.spec.etcd.snapshots.keep
    if view.hold is not None:
        keep = max(keep, len(snapshots))  # newer records may keep more of them
    protected = (*spared_snapshots(view, host), *_needed_for_restore(view, host))
    # A new cluster has no workload to spare, and the start of its pods would starve the snapshot that Ready waits for.
    ends_creation = is_before_first_snapshot(view) and ready_waits_for(view, host)
    data = recorded_data(view.state)
    op = TakeSnapshot(newest_version(view), keep, protected, ends_creation, data.uid, data.revision, reserve_mib(view, host.name))
    if request := open_request(view, host):
        return Job(REQUESTED_JOB, request, op, TIMEOUT)
    if keys := keys_awaiting_snapshot(view, host):
        return Job(KEYS_JOB, keys, op, TIMEOUT)
    if update := update_awaiting_snapshot(view, host):
        return Job(BEFORE_UPDATE_JOB, update, op, TIMEOUT)
    newest = snapshots[0].number if snapshots else 0
    return Job(SCHEDULED_JOB, digest("snapshot after", newest), op, TIMEOUT)
