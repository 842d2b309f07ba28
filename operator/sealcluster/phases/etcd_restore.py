"""Restore etcd from a snapshot on a control-plane host, when the annotation `sealcluster.io/restore` requests it.

A restore is a transaction:

1. Prepare. Every host checks what it needs, and the host with the snapshot builds the new data beside the old ones.
2. Stop all API servers and etcd members. Up to here, a restore is aborted if the request is removed.
3. Replace the data. They become a new etcd cluster with one member, and the other hosts join it one at a time.
4. Write again what SealCluster keeps in etcd (`rules.etcd.after_restore`). Other phases work again meanwhile.

The state record names the restore, and hosts keep what was done in their journals. So it survives a crash.

This is also how a control plane returns to an earlier Kubernetes version, because kubeadm cannot downgrade it: the
snapshot from before the upgrade is restored together with the static pods of that version.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import Remedy
from sealcluster.core.errors import StateConflict
from sealcluster.core.etcd.quorum import etcd_state
from sealcluster.core.facts import FULL
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import HOST_PODS_JOB, RETURN_JOB
from sealcluster.core.ops import (
    AdmitWrites,
    Job,
    Op,
    PrepareRestore,
    RestoreSnapshot,
    ResumeControlPlane,
    StartEtcdMember,
    StopControlPlane,
)
from sealcluster.core.paths import ETCD_MANIFEST
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.requests import with_refusal, with_served
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import OUT_OF_SERVICE, UPKEEP, WITHOUT_ETCD
from sealcluster.core.state import StateRecord
from sealcluster.core.state.etcd import Pending, RestoreRecord
from sealcluster.core.state.hosts import Departure
from sealcluster.core.state.requests import Refusal
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.after_restore import (
    REFRESH_JOB,
    delete_former_nodes,
    encrypt_secrets,
    record_done,
    refresh_configuration,
    restart_host_pods,
)
from sealcluster.phases.steps.etcd_lock import add_or_promote
from sealcluster.phases.steps.requests import record_refusal
from sealcluster.rules import waits
from sealcluster.rules.etcd.after_restore import hosts_with_former_addresses, next_refresh, pending_after_restore
from sealcluster.rules.etcd.health import exceeds
from sealcluster.rules.etcd.restore import (
    ADMIT_JOB,
    PREPARE_JOB,
    RESTORE_JOB,
    RESUME_JOB,
    START_JOB,
    STOP_JOB,
    can_abort,
    control_plane_on_record,
    entry_of,
    has_done,
    is_withdrawn,
    members,
    must_resume,
    parse_request,
    restore_digest,
    snapshot_of,
    source_of,
)
from sealcluster.rules.etcd.restore_checks import (
    earlier_version,
    leaving_source_problems,
    lost_host_problems,
    lost_quorum_problems,
    obstacle,
    reason_to_await_join,
    reason_to_await_kubelets,
    restore_from_outside,
    second_cluster_problems,
)
from sealcluster.rules.names import ETCD_RESTORE, REACHABLE_API_SERVER, REPLACE_AUTHORITIES, awaits_images, running_job
from sealcluster.rules.network.node_addresses import at_rest, cannot_stay
from sealcluster.rules.removal.host_removal import ETCD_JOB, ETCD_JOBS, out_of_reach, request_to_remove
from sealcluster.rules.requests import REFUSE, reason_for_final_refusal, refuse, remedy_after_refusal, requested
from sealcluster.rules.rotation.retired_keys import hosts_with_retired_keys
from sealcluster.rules.safety import authorisations

BEGIN = ActionType("begin", "begin to restore etcd", Stops.CLUSTER)
PREPARE = ActionType("prepare", "prepare the restore", Stops.NOTHING)
STOP = ActionType("stop", "stop the control plane", Stops.CLUSTER)
RETURN = ActionType("return", "return to the earlier static pods", Stops.CLUSTER)
RESTORE = ActionType("restore", "restore the snapshot", Stops.CLUSTER)
RECORD = ActionType("record", "record the restored etcd", Stops.NOTHING)
ADMIT = ActionType("admit-writes", "make the restored etcd writable", Stops.CLUSTER)
ADD = ActionType("add", "add {subject} to the restored etcd", Stops.CLUSTER)
START = ActionType("start", "start etcd as a new member", Stops.CLUSTER)
PROMOTE = ActionType("promote", "make {subject} a voting member of etcd", Stops.CLUSTER)
END = ActionType("end", "end the restore", Stops.NOTHING)
ABORT = ActionType("abort", "abort the restore", Stops.NOTHING)
RESUME = ActionType("resume", "start the control plane as it was", Stops.NOTHING)
REFRESH = ActionType("refresh", "bring kubeadm's configuration up to date", Stops.NOTHING)
DELETE_NODES = ActionType("delete-nodes", "delete the Nodes of hosts that have left", Stops.NOTHING)
RESTART_PODS = ActionType("restart-host-pods", "restart the pods in the host's network", Stops.PODS, permit=UPKEEP)
RECORD_ADDRESSES = ActionType("record-addresses", "record that the API has the hosts' present addresses", Stops.NOTHING)
ENCRYPT = ActionType("encrypt", "encrypt all Secrets again", Stops.NOTHING)

_JOBS = {
    PREPARE: PREPARE_JOB,
    STOP: STOP_JOB,
    RETURN: RETURN_JOB,
    RESTORE: RESTORE_JOB,
    ADMIT: ADMIT_JOB,
    ADD: ETCD_JOB,
    START: START_JOB,
    PROMOTE: ETCD_JOB,
    RESUME: RESUME_JOB,
    REFRESH: REFRESH_JOB,
    RESTART_PODS: HOST_PODS_JOB,
}
"""The journal step of each action that runs a job on a host."""


class EtcdRestore(Phase):
    """The phase that restores etcd. Its steps follow from the state record and the hosts' journals."""

    name = ETCD_RESTORE
    title = "restoring etcd"
    permit = UPKEEP.also_during(*WITHOUT_ETCD, Activity.REMOVAL, *OUT_OF_SERVICE)
    installs = False
    milestone = True
    serves_requests = True
    stall_reason = Reason.RESTORE_FAILED
    changes_nodes = True
    exclusive_jobs = frozenset({PREPARE_JOB, STOP_JOB, RETURN_JOB, RESTORE_JOB, START_JOB, RESUME_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next steps of the latest restore, and begin or refuse a new request.

        A new request replaces a running restore once it can begin, because the first snapshot may be lost.
        """
        if not view.initialized:
            return PhasePlan()
        plan = _plan_running(view) if view.restoring else _plan_idle(view)
        request = _open_request(view)
        if request is None:
            return replace(plan, problems=(*plan.problems, *_final_refusal(view)))
        found = obstacle(view, request)
        if found is not None:
            refusal = refuse(view, self.name, RESTORE_ANNOTATION, found.why)
            problem = _request_problem(view, found.why, found.remedy)
            return replace(plan, actions=(*refusal, *plan.actions), problems=(problem, *plan.problems))
        wait = _reason_not_to_begin(view, request)
        begin = Action(self.name, BEGIN, why=f"{request} was requested", waiting_for=wait)
        if wait is None:
            return PhasePlan((begin,), total=1)
        begin = replace(begin, repairs=not etcd_state(view).healthy)
        return replace(plan, actions=(*plan.actions, begin))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Carry out one step. Each is safe to repeat after a crash at any point."""
        if action.type in _CHANGES:
            await _change_record(context, view, lambda state: _CHANGES[action.type](view, action, state))
        elif action.type is REFUSE:
            await record_refusal(context, view, RESTORE_ANNOTATION, action.why)
        elif action.type is REFRESH:
            refresh = next_refresh(view)
            assert refresh is not None
            await refresh_configuration(context, view, refresh)
        elif action.type is DELETE_NODES:
            await delete_former_nodes(context, view)
        elif action.type is RESTART_PODS:
            await restart_host_pods(context, view, view.hosts[action.host])
        elif action.type is RECORD_ADDRESSES:
            await record_done(context, view, {Pending.ADDRESSES})
        elif action.type is ENCRYPT:
            await encrypt_secrets(context, view)
        elif action.type in (ADD, PROMOTE):
            await add_or_promote(context, view, action, restore_digest(view, view.state.restore.request), Reason.RESTORE_FAILED)
        else:
            await _run_job(context, view, action)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return the action's host and all members of etcd, because all of them see the change."""
        own = [action.host] if action.host else []
        return {*own, *(host.name for host in members(view()))}


# --- plans ------------------------------------------------------------------------------------------------------------
def _open_request(view: ClusterView) -> str | None:
    """Return the request that is still to be carried out, if there is one."""
    request = requested(view, RESTORE_ANNOTATION)
    if not request:
        return None
    source = source_of(view, request)
    if source is not None and source.done(RESTORE_JOB, restore_digest(view, request)):
        return None  # the state record is older than this restore
    return request


def _final_refusal(view: ClusterView) -> tuple[Problem, ...]:
    """Return a problem if the annotation has a request that was refused and will not be carried out any more."""
    why = reason_for_final_refusal(view, RESTORE_ANNOTATION)
    if not why:
        return ()
    request = view.annotations[RESTORE_ANNOTATION]
    remedy = restore_from_outside(view, request) if view.inside else remedy_after_refusal(view, RESTORE_ANNOTATION)
    return (_request_problem(view, f"refused: {why}", remedy),)


def _request_problem(view: ClusterView, why: str, remedy: str | Remedy) -> Problem:
    """Return the problem that tells why the requested restore does not begin."""
    text = f"restoring etcd from {view.annotations[RESTORE_ANNOTATION]}: {why}"
    return Problem(Reason.RESTORE_FAILED, text, phase=ETCD_RESTORE, remedy=remedy, cluster=True)


def _reason_not_to_begin(view: ClusterView, request: str) -> Wait | None:
    """Return what the requested restore waits for, or None if it can begin now."""
    if not view.restoring and _images_are_being_pulled(view):
        return waits.CLUSTER_IMAGES  # they tell whether the control plane returns to an earlier version
    for host in view.control_plane:
        if host.missing_data and not view.restoring:  # it would stop all members, and could not end
            return waits.for_person(f"the missing data of {host.name}", host.name)
        if cannot_stay(view, host) and not host.set_aside:
            return waits.for_step(f"{host.name} to move to its new address", "move-hosts", host.name, "move")
    for host in hosts_with_retired_keys(view):
        if not view.restoring and not view.failing(host):  # its member may refuse the others' certificates, and ours
            return waits.for_step(f"{host.name} to get the present keys", REPLACE_AUTHORITIES, host.name)
    if any(action.phase == ETCD_RESTORE and action.type in (RETURN, RESTORE) for action in view.running.values()):
        return waits.for_time("the data of the running restore to be in place")
    if wait := reason_to_await_join(view):
        return wait
    return reason_to_await_kubelets(view) if earlier_version(view, request) else None


def _images_are_being_pulled(view: ClusterView) -> bool:
    """Return whether the spec's cluster images are not there yet, and nothing is known to prevent their pull."""
    return awaits_images(view) and not any(problem.cluster for problem in view.problems)


def _action(
    view: ClusterView,
    kind: ActionType,
    host: str = "",
    *,
    why: str,
    waiting_for: Wait | None = None,
    subject: str = "",
) -> Action:
    """Return an action of this phase. All members of etcd are observed while it waits."""
    watch = tuple(member.name for member in members(view))
    job = _JOBS.get(kind, "")
    action = Action(ETCD_RESTORE, kind, host, why=why, waiting_for=waiting_for, subject=subject, watch=watch, job=job)
    if kind not in (RESTORE, START) or host not in view.hosts:
        return action
    authorise = authorisations.to_restore if kind is RESTORE else authorisations.to_set_data_aside
    return replace(action, authorisation=authorise(view, view.hosts[host]))


def _plan_idle(view: ClusterView) -> PhasePlan:
    """Plan what the last restore has left to do, and report the problems that call for a new one."""
    actions = tuple(_follow_up_actions(view))
    if any(action.type is RESUME for action in actions):
        return PhasePlan(actions, total=len(actions))
    problems = (*lost_quorum_problems(view), *second_cluster_problems(view))
    return PhasePlan(actions, problems, total=len(actions))


def _follow_up_actions(view: ClusterView) -> Iterator[Action]:
    """Yield the actions that undo an aborted restore, or write again what a finished one has rolled back."""
    record = view.state.restore
    if record.aborted:
        for host in control_plane_on_record(view):
            if must_resume(view, host):
                yield _action(view, RESUME, host.name, why="the restore was aborted")
    why = "etcd was restored"
    refresh = next_refresh(view)
    if refresh is not None:
        yield _action(view, REFRESH, refresh.host.name, why=why)
    if Pending.NODES in record.pending and view.cluster.reachable:
        yield _action(view, DELETE_NODES, why=why)
    if Pending.SECRETS in record.pending and view.cluster.reachable:
        yield _action(view, ENCRYPT, why=why)
    yield from _address_updates(view)


def _address_updates(view: ClusterView) -> Iterator[Action]:
    """Yield the restarts that bring the present addresses of moved hosts into the restored etcd.

    A move that is under way ends first. When no host is left, one action records that.
    """
    hosts = hosts_with_former_addresses(view)
    if not hosts and Pending.ADDRESSES in view.state.restore.pending and view.cluster.reachable:
        yield _action(view, RECORD_ADDRESSES, why="etcd was restored")
    for host in hosts:
        if host.facts is None or not at_rest(view, host):
            continue
        node = view.node(host)
        has_address = node is not None and node.addresses.issuperset(view.ips(host))
        wait = None if has_address else waits.for_health("its Node to have the present address", waits.OWN_HOST)
        why = "the snapshot may have a former address of it"
        yield _action(view, RESTART_PODS, host.name, why=why, waiting_for=wait)


def _plan_running(view: ClusterView) -> PhasePlan:
    """Plan the abort of the running restore, or else its next steps."""
    if can_abort(view):
        why = _reason_to_abort(view)
        if why:
            return PhasePlan((_action(view, ABORT, why=why),), total=1)
    source = source_of(view, view.state.restore.request)
    if source is None or not has_done(view, source, RESTORE_JOB):
        plan = _plan_data_replacement(view, source)
        return replace(plan, problems=lost_host_problems(view))
    plan = _plan_joins(view, source)
    return replace(plan, problems=(*lost_host_problems(view), *leaving_source_problems(view, source)))


def _reason_to_abort(view: ClusterView) -> str | None:
    """Return why the running restore must be aborted: its request was removed, or a host has failed to prepare it."""
    if is_withdrawn(view):
        return "the request was removed"
    for host in members(view):
        entry = entry_of(view, host, PREPARE_JOB)
        if entry is None or entry.state != "failed":
            continue
        key = EtcdRestore.key(host.name, PREPARE)
        if key in view.running_keys:
            continue
        if key in view.failures:
            return view.failures[key].problem.message
        return f"{PREPARE_JOB} failed on {host.name}: see `sealcluster logs`"
    return None


def _plan_data_replacement(view: ClusterView, source: HostView | None) -> PhasePlan:
    """Plan the steps up to the restored data on `source`. Each begins when all hosts have done the one before."""
    record = view.state.restore
    source_name, _ = parse_request(record.request)
    hosts = members(view)
    staying = [host for host in hosts if not host.leaving]  # a host that leaves only stops
    steps = [(PREPARE, staying), (STOP, hosts)]
    if record.version:
        steps.append((RETURN, staying))

    wait = _reason_not_to_replace_data(view, hosts, source)
    actions = []
    for kind, where in steps:
        left = [host.name for host in where if host.facts is not None and not has_done(view, host, _JOBS[kind])]
        actions += [_action(view, kind, name, why=f"{record.request} is restored", waiting_for=wait) for name in left]
        if left and wait is None:
            wait = waits.for_step(f"{left[0]} to {kind.title}", ETCD_RESTORE, left[0], kind.name)
    actions.append(_action(view, RESTORE, source_name, why="it was requested", waiting_for=wait))
    stopped = sum(has_done(view, host, STOP_JOB) for host in hosts)
    return PhasePlan(tuple(actions), done=stopped, total=2 * len(hosts))


def _reason_not_to_replace_data(view: ClusterView, hosts: list[HostView], source: HostView | None) -> Wait | None:
    """Return the wait for a host that is unreachable or is changing etcd's members, if there is one."""
    for host in hosts:
        if host.facts is None or out_of_reach(host):
            return waits.answer(host.name)
    if source is None or source.facts is None:
        source_name, _ = parse_request(view.state.restore.request)
        return waits.answer(source_name)
    for host in hosts:
        if running_job(host, *ETCD_JOBS):
            return waits.etcd_change(host.name)
    return None


def _plan_joins(view: ClusterView, source: HostView) -> PhasePlan:
    """Plan the steps from the restored data on `source` to the end: record the new etcd, then join the other hosts."""
    assert source.facts is not None
    hosts = members(view)
    total = 2 * len(hosts)
    etcd = source.facts.etcd
    if etcd is None or etcd.cluster_id != view.state.init.etcd_cluster_id:
        wait = _wait_for_etcd(source) if etcd is None else None
        record = _action(view, RECORD, why="it has a new cluster ID", waiting_for=wait)
        return PhasePlan((record,), done=len(hosts), total=total)

    # Once is enough: if live objects fill the quota, the phase `etcd-space` tells what helps.
    if (etcd.alarms or exceeds(etcd.database, FULL)) and len(etcd.members) == 1 and not has_done(view, source, ADMIT_JOB):
        admit = _action(view, ADMIT, source.name, why="its data are from an etcd that was full or had an alarm")
        return PhasePlan((admit,), done=len(hosts), total=total)

    others = [host for host in hosts if host is not source]
    back = [host for host in others if host.leaving and _runs_old_etcd(view, host)]
    stops = [_action(view, STOP, host.name, why="it was lost, and is back with the old data") for host in back]
    joins = list(_join_actions(view, source, [host for host in others if not host.leaving]))
    if stops or joins:
        return PhasePlan((*stops, *joins), done=total - len(joins), total=total)
    wait = None if view.cluster.reachable else REACHABLE_API_SERVER
    end = _action(view, END, why="all members have joined", waiting_for=wait)
    return PhasePlan((end,), done=total, total=total)


def _join_actions(view: ClusterView, source: HostView, hosts: list[HostView]) -> Iterator[Action]:
    """Yield the next action of each host that has yet to join the restored etcd. They join one at a time."""
    why = "it is no member of the restored etcd"
    first = None
    for host in hosts:
        kind = _next_join_step(view, host)
        if kind is None:
            continue
        if first is None:
            first = host
            wait = _reason_not_to_join(view, source, host)
        else:
            wait = waits.for_step(f"{first.name} to join", ETCD_RESTORE, first.name)
        if kind is START:
            yield _action(view, kind, host.name, why=why, waiting_for=wait)
        else:
            yield _action(view, kind, source.name, why=why, waiting_for=wait, subject=host.name)


def _reason_not_to_join(view: ClusterView, source: HostView, host: HostView) -> Wait | None:
    """Return what the host whose turn it is to join waits for, or None if it can go on."""
    if host.facts is None:
        return waits.answer(host.name)
    if not etcd_state(view).voters:
        return _wait_for_etcd(source)
    return None


def _wait_for_etcd(source: HostView) -> Wait:
    return waits.for_health(f"etcd on {source.name}", source.name)


def _runs_old_etcd(view: ClusterView, host: HostView) -> bool:
    """Return whether the host is reachable and runs an etcd that this restore has not started."""
    if host.facts is None or out_of_reach(host):
        return False
    return ETCD_MANIFEST in host.facts.manifests and not has_done(view, host, START_JOB)


def _next_join_step(view: ClusterView, host: HostView) -> ActionType | None:
    """Return the host's next step towards a voting member of the restored etcd, or None if it is one."""
    member = etcd_state(view).member(host.name, host.peer_ip)
    if member is None:
        return ADD
    if not has_done(view, host, START_JOB):
        return START
    return PROMOTE if member.learner else None


# --- jobs -------------------------------------------------------------------------------------------------------------
async def _run_job(context: Context, view: ClusterView, action: Action) -> None:
    """Run the action's job on its host. If it replaces data or static pods, the state record says so first."""
    if action.type is STOP:  # the outage begins here, and the preparation may have taken an hour
        await context.executor.confirm_spec()
    if action.type in (RETURN, RESTORE):
        await _change_record(context, view, lambda state: _record_replacement(view, state))
    identity = restore_digest(view, view.state.restore.request)
    timeout = 3600 if action.type in (PREPARE, RESTORE, ADMIT) else 300
    job = Job(action.job, identity, _operation(view, action), timeout)
    await context.executor.run(action.host, job, reason=Reason.RESTORE_FAILED)


def _operation(view: ClusterView, action: Action) -> Op:
    """Return the operation that the action runs on its host."""
    record = view.state.restore
    source_name, revision = parse_request(record.request)
    if action.type is PREPARE:
        snapshot = snapshot_of(view, record.request)
        size = snapshot.size if snapshot else 0
        own_revision = revision if action.host == source_name else None
        return PrepareRestore(own_revision, above=_highest_revision(view), size=size, version=record.version)
    if action.type is START:
        source = view.hosts[source_name].facts
        image = source.pod_images.get(ETCD_MANIFEST, "") if source is not None else ""
        return StartEtcdMember(etcd_state(view).peer_urls(action.host), image)
    simple: dict[ActionType, Op] = {
        STOP: StopControlPlane(),
        RETURN: StopControlPlane(record.version),
        RESTORE: RestoreSnapshot(revision),
        ADMIT: AdmitWrites(),
        RESUME: ResumeControlPlane(),
    }
    return simple[action.type]


def _highest_revision(view: ClusterView) -> int:
    """Return the highest revision among the snapshots of all reachable members."""
    revisions: list[int] = []
    for host in members(view):
        if host.facts is not None:
            revisions += [snapshot.revision for snapshot in host.facts.snapshots]
    return max(revisions, default=0)


# --- changes of the state record --------------------------------------------------------------------------------------
async def _change_record(context: Context, view: ClusterView, change: Callable[[StateRecord], StateRecord]) -> None:
    """Change the state record. Raises StateConflict if the restore was aborted or replaced since the plan."""
    planned = view.state.restore

    def checked(state: StateRecord) -> StateRecord:
        if (state.restore.request, state.restore.running) != (planned.request, planned.running):
            raise StateConflict("recording a step of the restore: the restore has changed meanwhile")
        return change(state)

    await context.executor.update_state(checked)


def _record_begin(view: ClusterView, _action: Action, state: StateRecord) -> StateRecord:
    """Return the state record in which the requested restore runs."""
    request = view.annotations[RESTORE_ANNOTATION]
    source = source_of(view, request)
    snapshot = snapshot_of(view, request)
    assert source is not None and source.facts is not None and snapshot is not None
    record = RestoreRecord(
        request,
        running=True,
        version=earlier_version(view, request) or "",
        snapshot_time=snapshot.time - source.facts.skew,
        reversible=not state.restore.running or can_abort(view),
        pending=state.restore.pending,  # what the last restore has left to do stays due if this one is aborted
    )
    return replace(with_served(state, RESTORE_ANNOTATION, request), restore=record)


def _record_replacement(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the state record in which the restore has begun to replace data or static pods.

    Hosts that have left the spec keep the old data. They are marked as leaving, so that they are cleaned first if they
    return to the spec.
    """
    source_name, _ = parse_request(state.restore.request)
    for host in control_plane_on_record(view):
        keeps_old_data = host.leaving and host.name != source_name
        rejoins = host.entry is not None and host.entry.departure is Departure.REJOIN  # that sets the old data aside too
        if keeps_old_data and request_to_remove(view, host) and not rejoins:
            state = state.with_departure(host.name, Departure.REQUESTED)
    return replace(state, restore=replace(state.restore, replacing=True))


def _record_cluster_id(view: ClusterView, _action: Action, state: StateRecord) -> StateRecord:
    """Return the state record with the cluster ID of the restored etcd."""
    source_name, _ = parse_request(state.restore.request)
    facts = view.hosts[source_name].facts
    assert facts is not None and facts.etcd is not None
    return replace(state.with_step_back(view.now), init=replace(state.init, etcd_cluster_id=facts.etcd.cluster_id))


def _record_end(view: ClusterView, _action: Action, state: StateRecord) -> StateRecord:
    """Return the state record in which the restore has ended.

    It forgets the commands of applications that ran after the snapshot, so that they run again.
    """
    record = replace(state.restore, running=False, pending=pending_after_restore(view))
    guests = {name: guest for name, guest in state.guests.items() if not 0 < record.snapshot_time < guest.time}
    return replace(state, restore=record, version=record.version or state.version, guests=guests)


def _record_abort(view: ClusterView, action: Action, state: StateRecord) -> StateRecord:
    """Return the state record in which the restore is aborted. Unless a person withdrew it, its request is refused."""
    if not is_withdrawn(view):
        state = with_refusal(state, RESTORE_ANNOTATION, Refusal(state.restore.request, action.why))
    return replace(state, restore=replace(state.restore, running=False, version="", aborted=True))


_CHANGES = {BEGIN: _record_begin, RECORD: _record_cluster_id, END: _record_end, ABORT: _record_abort}
"""The actions that change nothing but the state record, each with its change."""
