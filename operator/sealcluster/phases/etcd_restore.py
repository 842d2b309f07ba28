"""Restore etcd from a snapshot on a control-plane host, if a person asks for it (the annotation `sealcluster.io/restore`).

A restore is a transaction:

1. Prepare. Every host checks what it needs, and the host with the snapshot builds the new data beside the old ones.
2. Stop all API servers and etcd members. Up to here, a restore is aborted if the request is removed.
3. Replace the data. They become a new etcd cluster with one member, and the other hosts join it one at a time.
4. Write again what SealCluster keeps in etcd (`rules.etcd.after_restore`). Other phases work again meanwhile.

The state record names the restore, and hosts keep what was done in their journals. So it survives a crash.

This is also how a control plane returns to an earlier Kubernetes version, because kubeadm cannot downgrade it: the
snapshot from before the upgrade is restored together with the static pods of that version.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.errors import StateConflict
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import HOST_PODS_JOB, RETURN_JOB
from sealcluster.core.ops import (
    EtcdMember,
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
from sealcluster.core.quorum import etcd_state
from sealcluster.core.requests import with_refusal, with_served
from sealcluster.core.state import Pending, Refusal, RestoreRecord, StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.after_restore import (
    REFRESH_JOB,
    delete_former_nodes,
    encrypt_secrets,
    record_present_addresses,
    refresh_configuration,
    restart_host_pods,
)
from sealcluster.phases.steps.etcd_lock import etcd_lock
from sealcluster.phases.steps.requests import record_refusal
from sealcluster.rules import waits
from sealcluster.rules.etcd.after_restore import hosts_with_former_addresses, next_refresh, pending_after_restore
from sealcluster.rules.etcd.restore import (
    ETCD_RESTORE,
    PREPARE_JOB,
    RESTORE_JOB,
    RESUME_JOB,
    START_JOB,
    STOP_JOB,
    can_abort,
    control_plane_on_record,
    entry_of,
    has_done,
    members,
    must_resume,
    parse_request,
    restore_digest,
    snapshot_of,
    source_of,
    taken_back,
)
from sealcluster.rules.etcd.restore_checks import (
    earlier_version,
    lost_in_restore,
    lost_quorum,
    newer_kubelet,
    obstacle,
    restore_from_outside,
    second_cluster,
    source_given_up,
)
from sealcluster.rules.host_removal import ETCD_JOB, ETCD_JOBS, out_of_reach
from sealcluster.rules.names import PULL_IMAGES, REACHABLE_API_SERVER, running_job
from sealcluster.rules.node_addresses import at_rest, cannot_stay
from sealcluster.rules.requests import REFUSE, ask_again, refuse, refused_for_good, requested

BEGIN = ActionType("begin", "begin to restore etcd", Stops.CLUSTER)
PREPARE = ActionType("prepare", "prepare the restore", Stops.NOTHING)
STOP = ActionType("stop", "stop the control plane", Stops.CLUSTER)
RETURN = ActionType("return", "return to the earlier static pods", Stops.CLUSTER)
RESTORE = ActionType("restore", "restore the snapshot", Stops.CLUSTER)
RECORD = ActionType("record", "record the restored etcd", Stops.NOTHING)
ADD = ActionType("add", "add {subject} to the restored etcd", Stops.CLUSTER)
START = ActionType("start", "start etcd as a new member", Stops.CLUSTER)
PROMOTE = ActionType("promote", "make {subject} a voting member of etcd", Stops.CLUSTER)
END = ActionType("end", "end the restore", Stops.NOTHING)
ABORT = ActionType("abort", "abort the restore", Stops.NOTHING)
RESUME = ActionType("resume", "start the control plane as it was", Stops.NOTHING)
REFRESH = ActionType("refresh", "bring kubeadm's configuration up to date", Stops.NOTHING)
DELETE_NODES = ActionType("delete-nodes", "delete the Nodes of hosts that have left", Stops.NOTHING)
RESTART_PODS = ActionType("restart-host-pods", "restart the pods in the host's network", Stops.PODS)
RECORD_ADDRESSES = ActionType("record-addresses", "record that the API has the hosts' present addresses", Stops.NOTHING)
ENCRYPT = ActionType("encrypt", "encrypt all Secrets again", Stops.NOTHING)

_JOBS = {
    PREPARE: PREPARE_JOB,
    STOP: STOP_JOB,
    RETURN: RETURN_JOB,
    RESTORE: RESTORE_JOB,
    ADD: ETCD_JOB,
    START: START_JOB,
    PROMOTE: ETCD_JOB,
    RESUME: RESUME_JOB,
    REFRESH: REFRESH_JOB,
    RESTART_PODS: HOST_PODS_JOB,
}
TAKEN_BACK = "the request was removed"


class EtcdRestore(Phase):
    """One restore. Its steps follow from the state record and the hosts' journals."""

    name = ETCD_RESTORE
    title = "restoring etcd"
    installs = False
    milestone = True
    stall_reason = Reason.RESTORE_FAILED
    changes_nodes = True
    during_restore = True
    needs_referenced_configs = False
    acts_in_maintenance = True
    acts_on_leaving_hosts = True
    exclusive_jobs = frozenset({PREPARE_JOB, STOP_JOB, RETURN_JOB, RESTORE_JOB, START_JOB, RESUME_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Another request takes the place of a running restore once it can begin: the first snapshot may be lost."""
        if not view.initialized:
            return PhasePlan()
        plan = _running(view) if view.state.restore.running else _idle(view)
        request = _request(view)
        if not request:
            why = refused_for_good(view, RESTORE_ANNOTATION)
            problems = (_refused(view, f"refused: {why}", _after_refusal(view)),) if why else ()
            return replace(plan, problems=(*plan.problems, *problems))
        found = obstacle(view, request)
        if found is not None:
            actions = (*refuse(view, self.name, RESTORE_ANNOTATION, found.why), *plan.actions)
            return replace(plan, actions=actions, problems=(_refused(view, *found), *plan.problems))
        begin = Action(self.name, BEGIN, why=f"{request} was requested", waiting_for=_before_begin(view, request))
        if begin.waiting_for:
            begin = replace(begin, repairs=not etcd_state(view).healthy)
            return replace(plan, actions=(*plan.actions, begin))
        return PhasePlan((begin,), total=1)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """One step. Each is safe to repeat after a crash at any point."""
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
            await record_present_addresses(context, view)
        elif action.type is ENCRYPT:
            await encrypt_secrets(context, view)
        elif action.type in (ADD, PROMOTE):
            await _change_members(context, view, action)
        else:
            if action.type in (RETURN, RESTORE):
                await _change_record(context, view, lambda state: _replacing(view, state))
            key = restore_digest(view, view.state.restore.request)
            job = Job(action.job, key, _operation(view, action), 3600 if action.type in (PREPARE, RESTORE) else 300)
            await context.executor.run(action.host, job, reason=Reason.RESTORE_FAILED)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """All members of etcd see the change."""
        return {*((action.host,) if action.host else ()), *(h.name for h in members(view()))}


# --- plans ------------------------------------------------------------------------------------------------------------
def _request(view: ClusterView) -> str:
    """The request that is still to be carried out. The state record may be older than a restore in a host's journal."""
    request = requested(view, RESTORE_ANNOTATION)
    source = source_of(view, request)
    return "" if source is not None and source.done(RESTORE_JOB, restore_digest(view, request)) else request


def _after_refusal(view: ClusterView) -> str:
    if view.inside:
        return f"remove the annotation {RESTORE_ANNOTATION}, or {restore_from_outside(view.name, view.annotations[RESTORE_ANNOTATION])}"
    return ask_again(view, RESTORE_ANNOTATION)


def _refused(view: ClusterView, why: str, remedy: str) -> Problem:
    text = f"restoring etcd from {view.annotations[RESTORE_ANNOTATION]}: {why}"
    return Problem(Reason.RESTORE_FAILED, text, phase=ETCD_RESTORE, remedy=remedy, cluster=True)


def _before_begin(view: ClusterView, request: str) -> str:
    no_images = view.problems or any(failure.problem.phase == PULL_IMAGES for failure in view.failures.values())
    if not (view.state.restore.running or view.images or not view.spec.images or no_images):
        return waits.CLUSTER_IMAGES  # they tell whether the control plane returns to an earlier version
    if moving := next((h.name for h in view.control_plane if cannot_stay(view, h) and not h.maintenance), ""):
        return waits.for_step(f"{moving} to move to its new address", "move-hosts", moving, "move")
    if any(action.phase == ETCD_RESTORE and action.type in (RETURN, RESTORE) for action in view.running.values()):
        return waits.for_time("the data of the running restore to be in place")
    return newer_kubelet(view) if earlier_version(view, request) else ""


def _action(view: ClusterView, kind: ActionType, host: str, why: str, waiting_for: str = "", subject: str = "") -> Action:
    watch = tuple(h.name for h in members(view))
    return Action(ETCD_RESTORE, kind, host, why=why, waiting_for=waiting_for, subject=subject, watch=watch, job=_JOBS.get(kind, ""))


def _idle(view: ClusterView) -> PhasePlan:
    """While no restore runs: what the last one has left to do, and what would need one."""
    actions = tuple(_left_to_do(view))
    problems = () if any(a.type is RESUME for a in actions) else (*lost_quorum(view), *second_cluster(view))
    return PhasePlan(actions, problems, total=len(actions))


def _left_to_do(view: ClusterView) -> Iterator[Action]:
    for host in control_plane_on_record(view) if view.state.restore.aborted else ():
        if must_resume(view, host):
            yield _action(view, RESUME, host.name, "the restore was aborted")
    why = "etcd was restored"
    if (refresh := next_refresh(view)) is not None:
        yield _action(view, REFRESH, refresh.host.name, why)
    for part, kind in ((Pending.NODES, DELETE_NODES), (Pending.SECRETS, ENCRYPT)):
        if part in view.state.restore.pending and view.cluster.reachable:
            yield _action(view, kind, "", why)
    yield from _address_updates(view)


def _address_updates(view: ClusterView) -> Iterator[Action]:
    """Yield the restarts that bring the present addresses of moved hosts into the restored etcd. A move under way ends first."""
    hosts = hosts_with_former_addresses(view)
    if not hosts and Pending.ADDRESSES in view.state.restore.pending and view.cluster.reachable:
        yield _action(view, RECORD_ADDRESSES, "", "etcd was restored")
    for host in hosts:
        if host.facts is None or host.maintenance or not at_rest(view, host):
            continue
        node = view.node(host)
        has_address = node is not None and node.addresses.issuperset(view.ips(host))
        waiting_for = "" if has_address else waits.for_health("its Node to have the present address", waits.OWN_HOST)
        yield _action(view, RESTART_PODS, host.name, "the snapshot may have a former address of it", waiting_for)


def _running(view: ClusterView) -> PhasePlan:
    if can_abort(view) and (why := _reason_to_abort(view)):
        return PhasePlan((_action(view, ABORT, "", why),), total=1)
    source = source_of(view, view.state.restore.request)
    if source is not None and has_done(view, source, RESTORE_JOB):
        return replace(_join(view, source), problems=(*lost_in_restore(view), *source_given_up(view, source)))
    return replace(_replace(view, source), problems=lost_in_restore(view))


def _reason_to_abort(view: ClusterView) -> str:
    if taken_back(view):
        return TAKEN_BACK
    for host in members(view):
        entry = entry_of(view, host, PREPARE_JOB)
        key = EtcdRestore.key(host.name, PREPARE)
        if entry is not None and entry.state == "failed" and key not in view.running_keys:
            failure = view.failures.get(key)
            return failure.problem.message if failure else f"{PREPARE_JOB} failed on {host.name}: see `sealcluster logs`"
    return ""


def _replace(view: ClusterView, source: HostView | None) -> PhasePlan:
    """The steps up to the new data. Each begins when all hosts have done the one before."""
    record, hosts = view.state.restore, members(view)
    staying = [h for h in hosts if not h.leaving]  # a host that leaves only stops
    silent = next((h.name for h in hosts if h.facts is None or out_of_reach(h)), "")
    changing = next((h.name for h in hosts if running_job(h, *ETCD_JOBS)), "")
    waiting_for = ""
    if silent or source is None or source.facts is None:
        waiting_for = waits.answer(silent or parse_request(record.request)[0])
    elif changing:
        waiting_for = waits.etcd_change(changing)
    actions = []
    for kind, where in ((PREPARE, staying), (STOP, hosts), (RETURN, staying if record.version else [])):
        left = [h.name for h in where if h.facts is not None and not has_done(view, h, _JOBS[kind])]
        actions += [_action(view, kind, name, f"{record.request} is restored", waiting_for) for name in left]
        if left and not waiting_for:
            waiting_for = waits.for_step(f"{left[0]} to {kind.title}", ETCD_RESTORE, left[0], kind.name)
    actions.append(_action(view, RESTORE, parse_request(record.request)[0], "it was requested", waiting_for))
    stopped = sum(has_done(view, h, STOP_JOB) for h in hosts)
    return PhasePlan(tuple(actions), done=stopped, total=2 * len(hosts))


def _join(view: ClusterView, source: HostView) -> PhasePlan:
    """The steps from the new data to the end."""
    assert source.facts is not None
    hosts, etcd = members(view), source.facts.etcd
    total = 2 * len(hosts)
    if etcd is None or etcd.cluster_id != view.state.init.etcd_cluster_id:
        waiting_for = waits.for_health(f"etcd on {source.name}", source.name) if etcd is None else ""
        return PhasePlan((_action(view, RECORD, "", "it has a new cluster ID", waiting_for),), done=len(hosts), total=total)
    back = [h for h in hosts if h.leaving and h is not source and not out_of_reach(h) and _runs_old_etcd(view, h)]
    actions = [_action(view, STOP, h.name, "it was lost, and is back with the old data") for h in back]
    steps = [(h, step) for h in hosts if h is not source and not h.leaving and (step := _join_step(view, h))]
    for host, kind in steps:
        waiting_for = "" if etcd_state(view).voters else waits.for_health(f"etcd on {source.name}", source.name)
        if host is not steps[0][0]:
            waiting_for = waits.for_step(f"{steps[0][0].name} to join", ETCD_RESTORE, steps[0][0].name)
        elif host.facts is None:
            waiting_for = waits.answer(host.name)
        where, subject = (host.name, "") if kind is START else (source.name, host.name)
        actions.append(_action(view, kind, where, "it is no member of the restored etcd", waiting_for, subject))
    if not actions:
        actions.append(_action(view, END, "", "all members have joined", "" if view.cluster.reachable else REACHABLE_API_SERVER))
    return PhasePlan(tuple(actions), done=total - len(steps), total=total)


def _runs_old_etcd(view: ClusterView, host: HostView) -> bool:
    running = host.facts is not None and ETCD_MANIFEST in host.facts.manifests
    return running and not has_done(view, host, START_JOB)


def _join_step(view: ClusterView, host: HostView) -> ActionType | None:
    """What this host needs next to be a member of the restored etcd; None: nothing."""
    member = etcd_state(view).member(host.name, host.peer_ip)
    if member is None:
        return ADD
    if not has_done(view, host, START_JOB):
        return START
    return PROMOTE if member.learner else None


# --- jobs -------------------------------------------------------------------------------------------------------------
def _operation(view: ClusterView, action: Action) -> Op:
    record = view.state.restore
    name, revision = parse_request(record.request)
    if action.type is PREPARE:
        snapshot = snapshot_of(view, record.request)
        known = max((s.revision for h in members(view) if h.facts is not None for s in h.facts.snapshots), default=0)
        own = revision if action.host == name else None
        return PrepareRestore(own, above=known, size=snapshot.size if snapshot else 0, version=record.version)
    if action.type is START:
        source = view.hosts[name].facts
        # A member that never started has no name yet.
        urls = tuple((member.name or action.host, url) for member in etcd_state(view).members for url in member.peer_urls)
        return StartEtcdMember(urls, source.pod_images.get(ETCD_MANIFEST, "") if source is not None else "")
    simple: dict[ActionType, Op] = {
        STOP: StopControlPlane(),
        RETURN: StopControlPlane(record.version),
        RESTORE: RestoreSnapshot(revision),
        RESUME: ResumeControlPlane(),
    }
    return simple[action.type]


async def _change_members(context: Context, view: ClusterView, action: Action) -> None:
    host = view.hosts[action.subject]
    member = etcd_state(view).member(host.name, host.peer_ip)
    op = EtcdMember("promote", member.id) if member is not None else EtcdMember("add", f"https://{host.peer_ip}:2380")
    key = digest(op.action, op.member_id, restore_digest(view, view.state.restore.request))
    async with etcd_lock(context, action.host):
        await context.executor.run(action.host, Job(ETCD_JOB, key, op, 180), reason=Reason.RESTORE_FAILED)


# --- changes of the state record --------------------------------------------------------------------------------------
async def _change_record(context: Context, view: ClusterView, change: Callable[[StateRecord], StateRecord]) -> None:
    """Change the record, unless the restore was aborted or replaced since the plan."""
    planned = view.state.restore

    def checked(state: StateRecord) -> StateRecord:
        if (state.restore.request, state.restore.running) != (planned.request, planned.running):
            raise StateConflict("recording a step of the restore: the restore has changed meanwhile")
        return change(state)

    await context.executor.update_state(checked)


def _begun(view: ClusterView, _action: Action, state: StateRecord) -> StateRecord:
    request = view.annotations[RESTORE_ANNOTATION]
    source, snapshot = source_of(view, request), snapshot_of(view, request)
    assert source is not None and source.facts is not None and snapshot is not None
    record = RestoreRecord(
        request,
        running=True,
        version=earlier_version(view, request),
        snapshot_time=snapshot.time - source.facts.skew,
        reversible=not state.restore.running or can_abort(view),
        pending=state.restore.pending,  # this one may be aborted
    )
    return replace(with_served(state, RESTORE_ANNOTATION, request), restore=record)


def _replacing(view: ClusterView, state: StateRecord) -> StateRecord:
    """Hosts that were removed keep the old data. If they return to the spec, they have to be cleaned first."""
    source = parse_request(state.restore.request)[0]
    for host in control_plane_on_record(view):
        if host.leaving and host.name != source and host.name in state.inventory:
            state = state.with_host(replace(state.inventory[host.name], leaving=True))
    return replace(state, restore=replace(state.restore, replacing=True))


def _recorded(view: ClusterView, _action: Action, state: StateRecord) -> StateRecord:
    facts = view.hosts[parse_request(state.restore.request)[0]].facts
    assert facts is not None and facts.etcd is not None
    return replace(state, init=replace(state.init, etcd_cluster_id=facts.etcd.cluster_id))


def _ended(view: ClusterView, _action: Action, state: StateRecord) -> StateRecord:
    """Applications whose commands ran after the snapshot have to run again."""
    record = replace(state.restore, running=False, pending=pending_after_restore(view))
    guests = {name: guest for name, guest in state.guests.items() if not 0 < record.snapshot_time < guest.time}
    return replace(state, restore=record, version=record.version or state.version, guests=guests)


def _aborted(_view: ClusterView, action: Action, state: StateRecord) -> StateRecord:
    if action.why != TAKEN_BACK:
        state = with_refusal(state, RESTORE_ANNOTATION, Refusal(state.restore.request, action.why))
    return replace(state, restore=replace(state.restore, running=False, version="", aborted=True))


_CHANGES = {BEGIN: _begun, RECORD: _recorded, END: _ended, ABORT: _aborted}
"""Actions that change nothing but the state record."""
