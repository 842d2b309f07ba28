"""Remove hosts: cordon, drain, release (load balancers, registry, etcd), clean, verify, forget.

A lost host is released only when a person acknowledges the loss; its pods and volumes are then freed, and its etcd member and its Node removed.
Until the first of these steps begins, the host can be put back into the spec at no cost. From then on it is removed even if it comes back
into the spec.

A host whose Node was deleted, such as with kubectl, leaves in the same way and joins again. A running kubelet does not register its Node again. A
restarted one does, but the Node then gets another pod network than the host's bridge has, and its new pods fail. So that host joins again too,
unless it has booted since.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_JOB
from sealcluster.core.ops import Job, LeaveControlPlane
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.ports.workload import OUT_OF_SERVICE
from sealcluster.core.quorum import etcd_state, reason_not_to_remove
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.drain import drain
from sealcluster.phases.steps.clean import clean
from sealcluster.phases.steps.etcd_lock import ensure_no_etcd_job, remove_member
from sealcluster.phases.steps.lost_host import await_freed
from sealcluster.rules import waits
from sealcluster.rules.disruption import cordoned, max_unavailable, reason_not_to_drain, set_aside, unavailable_hosts
from sealcluster.rules.etcd.lock import unreachable_holder, waiting_for_holder
from sealcluster.rules.host_removal import (
    CLEAN_JOB,
    ETCD_JOBS,
    PATIENCE,
    REMOVE_MEMBER,
    acknowledged,
    lost,
    member_of,
    not_clean,
    ours,
    out_of_reach,
    released,
)
from sealcluster.rules.init_control_plane import init_digest
from sealcluster.rules.local_volumes import data_in_the_way, missing_acknowledgement, with_acknowledgement_served
from sealcluster.rules.lost_claims import with_lost_claims, without_settled_claims
from sealcluster.rules.names import JOIN_CONTROL_PLANE, REACHABLE_API_SERVER, running_job
from sealcluster.rules.removal_guards import Guard, no_longer_used, reason_to_stay, replacement_joined

BEGIN = ActionType("begin", "begin the removal", Stops.PODS)
REJOIN = ActionType("rejoin", "leave the cluster and join it again", Stops.PODS)
CORDON = ActionType("cordon", "cordon", Stops.PODS)
DRAIN = ActionType("drain", "drain", Stops.PODS)
CLEAN = ActionType("clean", "clean the host", Stops.MEMBER)
FREE = ActionType("free", "free its pods and volumes", Stops.PODS)
FORGET_CLAIMS = ActionType("forget-claims", "forget claims of lost hosts", Stops.NOTHING)
DELETE_NODE = ActionType("delete-node", "delete its Node", Stops.PODS)
RELEASE = ActionType("release", "release the host", Stops.PODS)

NODE_MISSING = 3
"""Observations without its Node after which a host leaves and joins again."""
NODE_MISSING_FOR = 180.0
"""Seconds that must pass too. A kubelet that is just starting registers its Node earlier."""
NODE_REGISTERED_WITHIN = 20.0
"""Seconds after which a missing Node counts as deleted. From v1.34, `kubeadm join` ends before kubelet has registered the Node."""


@dataclass(frozen=True, slots=True)
class Step:
    """The next action for one leaving host and what it waits for, or the problem that prevents it."""

    kind: ActionType = BEGIN
    waiting_for: str = ""
    waiting_on: str = ""
    on: str = ""
    """Host on which it runs; empty: the leaving host itself."""
    problem: Problem | None = None


class RemoveHosts(Phase):
    """Hosts that were removed from the spec, whose role changed, or whose Node was deleted."""

    name = "remove-hosts"
    title = "removing hosts"
    installs = False
    milestone = True
    changes_nodes = True
    acts_on_leaving_hosts = True
    exclusive_jobs = frozenset({CLEAN_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """The next step of each leaving host. etcd members are removed one at a time."""
        actions: list[Action] = []
        problems: list[Problem] = []
        busy = unavailable_hosts(view, *set_aside(view))
        for host in view.leaving:
            gone = out_of_reach(host) and acknowledged(view, host)
            if out_of_reach(host) and not gone:
                problems.append(lost(view, host, self.name))
                continue
            if host.facts is None and not gone:
                continue
            step = self._next(view, host, gone=gone)
            if step.problem is not None:
                problems.append(step.problem)
                continue
            waiting_for = step.waiting_for
            if step.kind in (BEGIN, CORDON, DRAIN) and not waiting_for and view.node(host) is not None and not gone:
                waiting_for = reason_not_to_drain(view, host, busy)
                busy |= {} if waiting_for else {host.name: None}
            if step.kind is REMOVE_MEMBER and not waiting_for:
                waiting_for = self._etcd_busy(view, host, actions, step.on)
            actions.append(
                Action(
                    self.name,
                    step.kind,
                    step.on or host.name,
                    why=self._why(view, host),
                    waiting_for=waiting_for,
                    waiting_on=step.waiting_on,
                    subject=host.name if step.kind is REMOVE_MEMBER else "",
                    gated=step.kind in (CORDON, DRAIN),
                    watch=(host.name,),
                    job=CLEAN_JOB if step.kind is CLEAN else "",
                )
            )
        deleted = _deleted_nodes(view)
        if deleted:
            self._rejoin(view, deleted, actions, problems)
        actions += self._forget_claims(view)
        return PhasePlan(tuple(actions), tuple(problems), done=0, total=len(view.leaving) + len(deleted))

    def _forget_claims(self, view: ClusterView) -> list[Action]:
        is_settled = without_settled_claims(view, view.state).lost_claims != view.state.lost_claims
        return [Action(self.name, FORGET_CLAIMS, why="they were deleted, or their host is back", housekeeping=True)] if is_settled else []

    @staticmethod
    def _why(view: ClusterView, host: HostView) -> str:
        if host.spec is None:
            return "it was removed from the spec"
        if host.is_control_plane != host.was_control_plane:
            return "its role changed"
        deleted = (host.node_missing or host.node_replaced) and view.joined(host)
        return "its Node was deleted" if deleted else "its removal has begun"

    def _rejoin(self, view: ClusterView, deleted: list[HostView], actions: list[Action], problems: list[Problem]) -> None:
        """Hosts whose Node was deleted: control-plane hosts one at a time, workers as many as may be unavailable."""
        not_joined = [h for h in view.hosts.values() if h.spec is not None and (h.leaving or not view.joined(h))]
        control_plane = [h.name for h in not_joined if h.is_control_plane]
        workers = [h.name for h in not_joined if not h.is_control_plane and not view.failing(h)]
        for host in deleted:
            refusal = reason_not_to_remove(etcd_state(view), host.name) if host.is_control_plane else ""
            if refusal:
                problems.append(self._cannot_rejoin(view, host, refusal))
                continue
            text = f"the Node of {host.name} was deleted; the host leaves the cluster and joins it again"
            problems.append(Problem(Reason.NODES_NOT_READY, text, host.name, self.name, "no action needed", terminal=False))
            if not host.node_replaced and host.node_missing_for < NODE_MISSING_FOR:
                continue
            busy, limit = (control_plane, 1) if host.is_control_plane else (workers, max(1, max_unavailable(view)))
            waiting_for = self._blind(view, host) or (waits.join(view.hosts[busy[0]]) if len(busy) >= limit else "")
            busy.append(host.name)
            actions.append(Action(self.name, REJOIN, host.name, why="its Node was deleted", waiting_for=waiting_for))

    def _cannot_rejoin(self, view: ClusterView, host: HostView, refusal: str) -> Problem:
        problem = self._quorum_at_risk(view, host, refusal)
        remedy = f"{problem.remedy}: {host.name} then leaves the cluster and joins it again by itself"
        if len(view.control_plane) == 1:
            remedy = (
                f"reboot {host.name}, so that its kubelet registers a new Node, or add a control-plane host: {host.name} then joins again"
            )
        return replace(problem, message=f"the Node of {host.name} was deleted, and the host cannot join again: {refusal}", remedy=remedy)

    def _etcd_busy(self, view: ClusterView, host: HostView, planned: list[Action], on: str) -> str:
        """etcd's members change one at a time: by a removal here, a join of ours, or a join that an earlier operator began."""
        if any(a.type is REMOVE_MEMBER and not a.waiting_for for a in planned):
            return waits.for_time("the removal of another etcd member")
        mine = self.key(on, REMOVE_MEMBER, host.name)
        if any(a.key != mine and (a.phase == JOIN_CONTROL_PLANE or a.type is REMOVE_MEMBER) for a in view.running.values()):
            return waits.for_time("another etcd change")
        busy = next((h.name for h in view.hosts.values() if h.is_control_plane and running_job(h, *ETCD_JOBS)), "")
        if busy:
            return waits.etcd_change(busy)
        holder = unreachable_holder(view)
        return waiting_for_holder(holder) if holder and holder != host.name else ""

    def _next(self, view: ClusterView, host: HostView, *, gone: bool) -> Step:
        assert host.entry is not None
        if refusal := "" if gone else reason_to_stay(view, host):
            remedy = "put its entry in spec.hosts back as it was"
            return Step(problem=Problem(Reason.ADOPTION_REFUSED, f"{host.name} is not reset: {refusal}", host.name, self.name, remedy))
        blind = self._blind(view, host)
        if blind:
            return Step(CLEAN if host.entry.leaving else BEGIN, blind)
        member = member_of(view, host)
        if member is not None and view.initialized:
            refusal = reason_not_to_remove(etcd_state(view), member.name)
            if refusal:
                return Step(problem=self._quorum_at_risk(view, host, refusal))
        if not gone and ours(view, host):
            return self._held_by_data(view, host) or self._next_reachable(view, host, has_member=member is not None)
        if not host.entry.leaving:
            return Step(BEGIN)
        if gone:
            return self._next_lost(view, host, has_member=member is not None)
        if member is not None and view.initialized:
            return self._remove_member(view)
        if view.node(host) is not None:
            return Step(DELETE_NODE)
        job = running_job(host)
        return Step(RELEASE, waits.for_time(f"its job {job} to end") if job else "", problem=not_clean(view, host, self.name))

    def _next_lost(self, view: ClusterView, host: HostView, *, has_member: bool) -> Step:
        """The host's loss is acknowledged. Its workloads come first, because a change of etcd's members may have to wait for minutes."""
        node = view.node(host)
        if node is not None and all(key != OUT_OF_SERVICE for key, _, _ in node.taints):
            return Step(FREE)
        if has_member and view.initialized:
            return self._remove_member(view)
        is_known = not view.initialized or host.name in view.cluster.local_volumes
        return Step(RELEASE if node is None else DELETE_NODE, "" if is_known else waits.for_time("a look at its volumes"))

    def _held_by_data(self, view: ClusterView, host: HostView) -> Step | None:
        """Return the step of a host whose volumes keep it from going on; None if they do not."""
        assert host.entry is not None
        if view.initialized and host.name not in view.cluster.local_volumes:
            return Step(CLEAN if host.entry.leaving else BEGIN, waits.for_time("a look at its PersistentVolumes"))
        problem = data_in_the_way(view, host, self.name)
        if problem is None and not host.entry.leaving:
            problem = missing_acknowledgement(view, host, self.name)
        return None if problem is None else Step(problem=problem)

    def _next_reachable(self, view: ClusterView, host: HostView, *, has_member: bool) -> Step:
        """The host answers and is ours."""
        assert host.entry is not None
        initialising = self._initialising(view, host)
        guard = Guard(initialising)
        if not initialising and not (host.entry.leaving and cordoned(view, host)):  # updates wait for a drain, and new hosts for updates
            guard = replacement_joined(view, host)
        if guard.text:
            return Step(CLEAN if host.entry.leaving else BEGIN, *guard)
        if not host.entry.leaving:
            return Step(BEGIN)
        node = view.node(host)
        if node is not None and not node.unschedulable:
            return Step(CORDON)
        if node is not None and host.name not in view.drained:
            return Step(DRAIN)
        guard = no_longer_used(view, host)
        if guard.text:
            return Step(CLEAN, *guard)
        job = running_job(host, *ETCD_JOBS) if host.was_control_plane else ""
        if job and view.initialized:
            return Step(CLEAN, waits.for_time(f"its job {job} to end"))
        return self._remove_member(view) if has_member and view.initialized else Step(CLEAN)

    @staticmethod
    def _initialising(view: ClusterView, host: HostView) -> str:
        """A cluster that is just being created is not undone: it is recorded, then others join, then this host leaves."""
        record = view.state.init
        if view.initialized or record.host != host.name:
            return ""
        if running_job(host, INIT_JOB):
            return waits.for_time("kubeadm init to end")
        succeeded = host.done(INIT_JOB, init_digest(view.state.cluster_id, record.attempt))
        return waits.for_step("the new cluster to be recorded", "init-control-plane") if succeeded else ""

    @staticmethod
    def _remove_member(view: ClusterView) -> Step:
        assert view.leader is not None
        return Step(REMOVE_MEMBER, on=view.leader.name)

    @staticmethod
    def _blind(view: ClusterView, host: HostView) -> str:
        """No host leaves a cluster whose state cannot be observed: its pods, Node and etcd member would stay behind."""
        if not view.initialized:
            return ""
        if view.leader is None or not view.cluster.reachable:
            return REACHABLE_API_SERVER
        return waits.ETCD if host.was_control_plane and not etcd_state(view).voters else ""

    def _quorum_at_risk(self, view: ClusterView, host: HostView, refusal: str) -> Problem:
        """A member whose host is only rebooting is no matter for a person."""
        etcd = etcd_state(view)
        unhealthy = [view.hosts.get(m.name) for m in etcd.voters if m.name not in etcd.healthy]
        rebooting = bool(unhealthy) and all(h is not None and h.failures < PATIENCE for h in unhealthy)
        remedy = "add or repair a control-plane host first"
        return Problem(Reason.QUORUM_AT_RISK, refusal, host.name, self.name, remedy, terminal=not rebooting)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """One step."""
        if action.type is FORGET_CLAIMS:
            await context.executor.update_state(lambda state: without_settled_claims(view, state))
        else:
            await self._remove(context, view, view.hosts[action.subject or action.host], action)

    async def _remove(self, context: Context, view: ClusterView, host: HostView, action: Action) -> None:
        executor, node = context.executor, view.node(host)
        gone = out_of_reach(host) and acknowledged(view, host)
        if gone and with_lost_claims(view, view.state) != view.state:
            await executor.update_state(lambda state: with_lost_claims(view, state))
        if action.type in (BEGIN, REJOIN):
            await executor.update_state(lambda s: _mark_leaving(with_acknowledgement_served(view, s, host.name), host.name))
        elif action.type is CORDON:
            await executor.workload.set_unschedulable(host.name, value=True)
        elif action.type is DRAIN:
            await drain(context, view, host, action)
            context.remember_drained(host.name)
        elif action.type is REMOVE_MEMBER:
            if ours(view, host):
                await ensure_no_etcd_job(context, host)
                if host.name in view.cluster.ready_control_plane:  # without its etcd, the API server would hang
                    leave = Job("leave", digest(view.state.cluster_id, host.name), LeaveControlPlane(), timeout=180)
                    await executor.run(host.name, leave, reason=Reason.HOST_CHANGE_FAILED)
            await remove_member(context, view, host, on=action.host)
        elif action.type is CLEAN:
            await clean(context, view, host)
        elif action.type is FREE:
            assert node is not None
            await executor.workload.free_node(node.name, node.uid)
        elif action.type is DELETE_NODE:
            assert node is not None
            if gone:
                await await_freed(context, node)
            await executor.workload.delete_node(node.name, node.uid)
        else:
            await executor.update_state(lambda state: released(view, state, host.name))

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """All members of etcd see the removal of one."""
        others = view().joined_control_plane if action.type is REMOVE_MEMBER else ()
        return {action.host, action.subject or action.host, *(h.name for h in others)} - {""}


def _deleted_nodes(view: ClusterView) -> list[HostView]:
    """Joined hosts that must join again because their Node was deleted. Those of an adopted cluster could not."""
    if view.adopted:
        return []
    return [h for h in view.desired if (_without_node(h) or h.node_replaced) and view.joined(h)]


def _without_node(host: HostView) -> bool:
    return host.node_missing >= NODE_MISSING and host.node_missing_for >= NODE_REGISTERED_WITHIN


def _mark_leaving(state: StateRecord, name: str) -> StateRecord:
    entry = state.inventory.get(name)
    return state.with_host(replace(entry, leaving=True)) if entry is not None else state
