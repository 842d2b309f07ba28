"""Remove hosts: cordon, drain, detach from load balancers, registry and etcd, clean, verify, and unclaim.

A lost host is removed only when a person acknowledges the loss. Its pods and volumes are then freed, and its etcd
member and its Node deleted. Until the first of these steps begins, the host can be put back into the spec at no cost.
From then on it is removed even if it comes back into the spec. A reinstalled host takes the same way while it stays in the spec.

A host whose Node was deleted, such as with kubectl, leaves in the same way and joins again. Nobody has asked for that,
so it is neither cleaned nor released: only its join is undone, and it keeps its data. A running kubelet does not
register its Node again. A restarted one does, but the Node then gets another pod network than the host's bridge has,
and its new pods fail. So that host joins again too, unless it has booted since.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import Remedy, joined
from sealcluster.core.digest import digest
from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.disruption.drains import drain_of
from sealcluster.core.etcd.quorum import etcd_state, reason_not_to_remove
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_JOB, UNDO_JOIN_JOB
from sealcluster.core.ops import Job, LeaveControlPlane
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.ports.workload import OFF_FOR_GOOD, OUT_OF_SERVICE
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import HOST_WORK, Input, Permit
from sealcluster.core.state import StateRecord
from sealcluster.core.state.hosts import Departure
from sealcluster.core.unknown import UNKNOWN, Answer
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.clean import clean
from sealcluster.phases.steps.drains import cordon, take_out, uncordon
from sealcluster.phases.steps.etcd_lock import compare_other_members, ensure_no_etcd_job, remove_member
from sealcluster.phases.steps.join import check_cluster_takes_joins, undo_join
from sealcluster.phases.steps.lost_host import await_freed
from sealcluster.rules import waits
from sealcluster.rules.disruption.drains import has_abandoned_drain, is_out_of_service
from sealcluster.rules.etcd.lock import unreachable_holder, waiting_for_holder
from sealcluster.rules.etcd.rebuild import only_copy_problem
from sealcluster.rules.hosts.ownership import ours, ownership
from sealcluster.rules.joins.init_control_plane import init_digest
from sealcluster.rules.joins.missing_nodes import (
    hosts_with_deleted_node,
    missing_for_rejoin,
    pending_update_problem,
    settled_rejoins,
    several_missing_problem,
    unexplained,
)
from sealcluster.rules.names import JOIN_CONTROL_PLANE, REACHABLE_API_SERVER, running_job
from sealcluster.rules.network.node_addresses import stranded_member_problem
from sealcluster.rules.registry.kept_images import has_only_copy
from sealcluster.rules.removal.host_removal import (
    CLEAN_JOB,
    ETCD_JOBS,
    LOST_AFTER_FAILURES,
    REMOVE_MEMBER,
    acknowledged_lost,
    leftovers_problem,
    lost_host_problem,
    member_of,
    missing_disk_problem,
    new_host_key,
    out_of_reach,
    request_to_remove,
    with_host_removed,
    with_losses_served,
)
from sealcluster.rules.removal.local_volumes import data_in_the_way, missing_acknowledgement, volumes_of, with_acknowledgement_served
from sealcluster.rules.removal.lost_claims import with_claims_left_behind, with_lost_claims, without_settled_claims
from sealcluster.rules.removal.reinstallation import confirmed_hosts, refuted_hosts, sign_of_life, with_confirmation
from sealcluster.rules.removal.removal_guards import clients_guard, quorum_guard, reason_to_stay, replacement_guard
from sealcluster.rules.repair.treatment import is_asked_to_rejoin
from sealcluster.rules.rollout.last_replicas import update_before_drain
from sealcluster.rules.safety import authorisations

_REMOVING = HOST_WORK.also_during(Activity.REMOVAL, Activity.OUTAGE)
_REJOINING = _REMOVING.needing(Input.KUBEADM_CONFIG, Input.REGISTRY_FILES)

BEGIN = ActionType("begin", "begin the removal", Stops.PODS)
REJOIN = ActionType("rejoin", "leave the cluster and join it again", Stops.PODS, permit=_REJOINING)
UNDO_JOIN = ActionType("undo-join", "undo its join", Stops.MEMBER, needs_drain=True)
RETURN = ActionType("return", "let it join again", Stops.NOTHING)
FORGET_REJOINS = ActionType("forget-rejoins", "forget which hosts may join again", Stops.NOTHING)
DISMISS = ActionType("dismiss", "dismiss the confirmation that {subject} was reinstalled", Stops.NOTHING)
CORDON = ActionType("cordon", "cordon", Stops.PODS)
UNCORDON = ActionType("uncordon", "uncordon", Stops.NOTHING)
DRAIN = ActionType("drain", "drain", Stops.PODS)
CLEAN = ActionType("clean", "clean the host", Stops.MEMBER, needs_drain=True)
FREE = ActionType("free", "fail over its pods and volumes", Stops.PODS)
FORGET_CLAIMS = ActionType("forget-claims", "forget the PVCs of lost hosts", Stops.NOTHING)
DELETE_NODE = ActionType("delete-node", "delete its Node", Stops.PODS)
UNCLAIM = ActionType("release", "release the host", Stops.PODS)

_AUTHORISATIONS = {
    CLEAN: authorisations.to_clean,
    REMOVE_MEMBER: authorisations.to_remove_member,
    UNDO_JOIN: authorisations.to_set_data_aside,
}

NODE_MISSING_FOR = 180.0
"""The seconds for which a Node must be missing before its host joins again. A kubelet that is just starting registers it earlier."""


@dataclass(frozen=True, slots=True)
class RemovalStep:
    """The next action for one leaving host, and what it waits for."""

    kind: ActionType
    waiting_for: Wait | None = None
    on: str = ""
    """The host on which it runs. If it is empty, that is the leaving host itself."""


class RemoveHosts(Phase):
    """The phase that removes hosts that have left the spec, whose role changed, or whose Node was deleted."""

    name = "remove-hosts"
    title = "removing hosts"
    permit = _REMOVING
    installs = False
    milestone = True
    changes_nodes = True
    exclusive_jobs = frozenset({CLEAN_JOB, UNDO_JOIN_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next step of each leaving host, and the rejoin of each host whose Node was deleted."""
        actions, problems = self._plan_removals(view)
        without_node = hosts_with_deleted_node(view)
        returning = without_node
        if len(names := unexplained(view, without_node)) > 1:
            problems.append(several_missing_problem(view, names, self.name))
            returning = [host for host in without_node if host.name not in names]
        if returning:
            rejoins, rejoin_problems = self._plan_rejoins(view, returning)
            actions += rejoins
            problems += rejoin_problems
        actions += [Action(self.name, DISMISS, subject=host.name, why="the former machine still works") for host in refuted_hosts(view)[:1]]
        if settled_rejoins(view):
            actions.append(Action(self.name, FORGET_REJOINS, why="they have their Nodes", housekeeping=True))
        has_settled_claims = without_settled_claims(view, view.state).lost_claims != view.state.lost_claims
        if has_settled_claims:
            why = "they were deleted, or their host is back"
            actions.append(Action(self.name, FORGET_CLAIMS, why=why, housekeeping=True))
        return PhasePlan(tuple(actions), tuple(problems), done=0, total=len(view.leaving) + len(without_node))

    def permit_of(self, view: ClusterView, action: Action) -> Permit:
        """Return the action's permit. A host leaves for another join only while the inputs of that join can be read."""
        if action.type is REJOIN and view.hosts[action.host].is_control_plane:
            return _REJOINING.needing(Input.API_SERVER_FILES)
        if action.type is BEGIN and new_host_key(view.hosts[action.host]):  # it may have been powered off for its reinstallation
            return _REMOVING.also_during(Activity.MAINTENANCE)
        return super().permit_of(view, action)

    def _plan_removals(self, view: ClusterView) -> tuple[list[Action], list[Problem]]:
        """Plan the next step of each leaving host.

        Drains count against maxUnavailable, and etcd members are removed one at a time.
        """
        actions: list[Action] = []
        problems: list[Problem] = []
        # Workers get the slots first: one that leaves is not told of a new registry host.
        for host in sorted((*view.leaving, *confirmed_hosts(view)), key=lambda each: each.was_control_plane):
            is_lost = acknowledged_lost(view, host) or not host.leaving
            if out_of_reach(host) and not is_lost:
                problems.append(lost_host_problem(view, host, self.name))
                continue
            if host.facts is None and not is_lost:  # it was not observed yet
                continue
            step = self._next_step(view, host, is_lost=is_lost)
            is_held = isinstance(step, Problem) or step.waiting_for is not None
            gives_way = update_before_drain(view, host) is not None and drain_of(view, host).has_planned_cordon
            if is_held and (gives_way or has_abandoned_drain(view, host)):
                actions.append(Action(self.name, UNCORDON, host.name, why="its removal begins later"))
            if isinstance(step, Problem):
                problems.append(step)
                continue
            other_change = self._wait_for_etcd_changes(view, host, actions, step.on) if step.kind is REMOVE_MEMBER else None
            actions.append(self._action(view, host, step).after(other_change))
        return actions, problems

    def _action(self, view: ClusterView, host: HostView, step: RemovalStep) -> Action:
        """Return the action that takes this step of the host's removal."""
        if step.kind is CLEAN and not request_to_remove(view, host):
            step = replace(step, kind=UNDO_JOIN)
        leads_to_drain = step.kind in (BEGIN, CORDON, DRAIN) and ours(view, host) and view.node(host) is not None
        authorise = _AUTHORISATIONS.get(step.kind)
        return Action(
            self.name,
            step.kind,
            step.on or host.name,
            why=self._why_it_leaves(view, host),
            waiting_for=step.waiting_for,
            subject=host.name if step.kind is REMOVE_MEMBER else "",
            gated=step.kind in (CORDON, DRAIN),
            takes_slot=Purpose.REMOVAL if leads_to_drain else None,
            watch=(host.name,),
            watch_slowly=step.kind is BEGIN and bool(step.waiting_for and step.waiting_for.first_host),
            job={CLEAN: CLEAN_JOB, UNDO_JOIN: UNDO_JOIN_JOB}.get(step.kind, ""),
            authorisation=authorise(view, host) if authorise else None,
        )

    @staticmethod
    def _why_it_leaves(view: ClusterView, host: HostView) -> str:
        """Return the reason for the host's removal, for people who read the plan."""
        if host.spec is None:
            return "it was removed from the spec"
        if host.is_control_plane != host.was_control_plane:
            return "its role changed"
        if new_host_key(host):
            return "it was reinstalled"
        lacks_its_node = host.node_missing or host.node_replaced
        if lacks_its_node and view.joined(host):
            return "its Node was deleted"
        return "its removal has begun"

    def _plan_rejoins(self, view: ClusterView, hosts: list[HostView]) -> tuple[list[Action], list[Problem]]:
        """Plan that these hosts, whose Nodes were deleted, leave the cluster and join it again.

        Control-plane hosts do so one at a time, and workers within the budget.
        """
        actions: list[Action] = []
        problems: list[Problem] = []
        in_spec = (host for host in view.hosts.values() if host.spec is not None)
        ahead = [host for host in in_spec if host.is_control_plane and (host.leaving or not view.joined(host))]
        for host in hosts:
            if problem := self._cannot_rejoin(view, host) or pending_update_problem(view, host, self.name):
                problems.append(problem)
                continue
            text = f"the Node of {host.name} was deleted; the host leaves the cluster and joins it again"
            remedy = "no action needed"
            problems.append(Problem(Reason.NODES_NOT_READY, text, host.name, self.name, remedy, terminal=False))
            may_still_register = not host.node_replaced and host.node_missing_for < NODE_MISSING_FOR
            if may_still_register and not is_asked_to_rejoin(view, host):
                continue
            action = Action(self.name, REJOIN, host.name, why="its Node was deleted")
            if wait := self._wait_until_observable(view, host) or missing_for_rejoin(view, host):  # it keeps no other host waiting
                actions.append(replace(action, watch=(host.name,)).after(wait))
            elif host.is_control_plane:
                actions.append(action.after(waits.join(ahead[0]) if ahead else None))
                ahead.append(host)
            else:
                actions.append(replace(action, takes_slot=Purpose.REJOIN))
        return actions, problems

    def _cannot_rejoin(self, view: ClusterView, host: HostView) -> Problem | None:
        """Return the problem of a host without its Node that is not converted yet, or whose member etcd cannot spare. Else None."""
        reboot = f"reboot {host.name}, so that its kubelet registers a new Node"
        if host.foreign:
            message = f"the Node of {host.name} was deleted, and the host cannot join again before it is converted"
            return Problem(Reason.NODES_NOT_READY, message, host.name, self.name, reboot)
        refusal = reason_not_to_remove(etcd_state(view), host.name) if host.is_control_plane else None
        if not refusal:
            return None
        problem = self._quorum_at_risk(view, host, refusal)
        if len(view.control_plane) == 1:
            remedy: str | Remedy = f"{reboot}, or add a control-plane host: {host.name} then joins again"
        else:
            remedy = joined(problem.remedy, f"{host.name} then leaves the cluster and joins it again by itself", by=": ")
        message = f"the Node of {host.name} was deleted, and the host cannot join again: {refusal}"
        return replace(problem, message=message, remedy=remedy)

    def _wait_for_etcd_changes(self, view: ClusterView, host: HostView, planned: list[Action], on: str) -> Wait | None:
        """Return the wait for another change of etcd's members, or None if the host's member can be removed now.

        The members change one at a time: by a removal here, a join of ours, or a join that an earlier operator began.
        """
        if any(action.type is REMOVE_MEMBER and not action.waiting_for for action in planned):
            return waits.for_time("the removal of another etcd member")
        own_key = self.key(on, REMOVE_MEMBER, host.name)
        for action in view.running.values():
            changes_members = action.phase == JOIN_CONTROL_PLANE or action.type is REMOVE_MEMBER
            if changes_members and action.key != own_key:
                return waits.for_time("another etcd change")
        for other in view.hosts.values():
            if other.is_control_plane and running_job(other, *ETCD_JOBS):
                return waits.etcd_change(other.name)
        holder = unreachable_holder(view)
        if holder and holder != host.name:
            return waiting_for_holder(holder)
        return None

    def _next_step(self, view: ClusterView, host: HostView, *, is_lost: bool) -> RemovalStep | Problem:
        """Return the next step of the host's removal, or the problem that prevents it."""
        assert host.entry is not None
        problem = None if is_lost else self._cannot_leave(view, host)
        if problem is not None:
            return problem
        wait = self._wait_until_observable(view, host)
        member = member_of(view, host) if view.initialized else None
        if wait is not None or member is UNKNOWN:
            return stranded_member_problem(view, host, self.name) or _waiting_step(host, wait or waits.ETCD)
        has_member = member is not None
        if member is not None:
            refusal = reason_not_to_remove(etcd_state(view), member.name)
            if refusal:
                return self._quorum_at_risk(view, host, refusal)
        if not is_lost and ownership(view, host) is not Answer.NO:
            if not request_to_remove(view, host):
                return self._next_step_of_rejoin(view, host, has_member=has_member)
            held = self._held_by_data(view, host)
            if held is not None:
                return held
            return self._next_step_of_live_host(view, host, has_member=has_member)
        if not host.entry.has_begun_to_leave:
            return _first_step(view, host)
        if is_lost:
            return self._next_step_of_lost_host(view, host, has_member=has_member)
        return self._next_step_of_cleaned_host(view, host, has_member=has_member)

    def _cannot_leave(self, view: ClusterView, host: HostView) -> Problem | None:
        """Return the problem of a host that an adopted cluster or a rebuild needs, or that lacks the disk with our directory. Else None."""
        if refusal := reason_to_stay(view, host):
            remedy = "put its entry in spec.hosts back as it was"
            return Problem(Reason.ADOPTION_REFUSED, f"{host.name} is not reset: {refusal}", host.name, self.name, remedy)
        return only_copy_problem(view, host, self.name) or missing_disk_problem(view, host, self.name)

    def _next_step_of_rejoin(self, view: ClusterView, host: HostView, *, has_member: bool) -> RemovalStep | Problem:
        """Return the next step for a host that nobody has asked to remove. `_action` puts `UNDO_JOIN` in the place of its cleaning."""
        if view.joined(host):
            return self._next_step_of_live_host(view, host, has_member=has_member)
        if job := running_job(host):
            return RemovalStep(RETURN, waits.for_time(f"its job {job} to end"))
        return RemovalStep(RETURN if view.node(host) is None else DELETE_NODE)

    def _next_step_of_cleaned_host(self, view: ClusterView, host: HostView, *, has_member: bool) -> RemovalStep | Problem:
        """Return the next step for a host that answers and no longer has our owner file."""
        if has_member:
            return self._remove_member(view, host)
        if view.node(host) is not None:
            return RemovalStep(DELETE_NODE)
        problem = leftovers_problem(view, host, self.name)
        if problem is not None:
            return problem
        if job := running_job(host):
            return RemovalStep(UNCLAIM, waits.for_time(f"its job {job} to end"))
        return RemovalStep(UNCLAIM)

    def _next_step_of_lost_host(self, view: ClusterView, host: HostView, *, has_member: bool) -> RemovalStep:
        """Return the next step for a host whose loss is acknowledged.

        Its workloads come first, because a change of etcd's members may have to wait for minutes.
        """
        node = view.node(host)
        if node is not None and all(key != OUT_OF_SERVICE for key, _, _ in node.taints):
            return RemovalStep(FREE)
        if has_member:
            return self._remove_member(view, host)
        kind = UNCLAIM if node is None else DELETE_NODE
        if volumes_of(view, host) is UNKNOWN:
            return RemovalStep(kind, waits.for_time("a check of its volumes"))
        return RemovalStep(kind)

    def _held_by_data(self, view: ClusterView, host: HostView) -> RemovalStep | Problem | None:
        """Return the waiting step or the problem of a host whose volumes hold its removal up. None if they do not."""
        assert host.entry is not None
        problem = data_in_the_way(view, host, self.name)
        if problem is UNKNOWN:
            return _waiting_step(host, waits.for_time("a check of its PersistentVolumes"))
        if problem is None and not host.entry.is_being_removed:
            return missing_acknowledgement(view, host, self.name)
        return problem

    def _next_step_of_live_host(self, view: ClusterView, host: HostView, *, has_member: bool) -> RemovalStep | Problem:
        """Return the next step for a host that answers and still belongs to this cluster."""
        assert host.entry is not None
        wait = self._wait_for_init(view, host)
        if wait is not None:
            return _waiting_step(host, wait)
        # A drain that has begun must not wait for new hosts: they wait for updates, and updates wait for the drain.
        drain_has_begun = host.entry.has_begun_to_leave and is_out_of_service(view, host)
        guard = None if drain_has_begun else replacement_guard(view, host)
        guard = guard or quorum_guard(view, host)
        if guard is not None:
            return _waiting_step(host, guard.wait.behind(guard.host))
        if _has_yet_to_begin(host):
            return RemovalStep(BEGIN)
        node = view.node(host)
        if node is not None and (update := update_before_drain(view, host)):
            return RemovalStep(DRAIN, update)
        if node is not None and not node.unschedulable:
            return RemovalStep(CORDON)
        if node is not None and not drain_of(view, host).is_for(Purpose.REMOVAL):
            return RemovalStep(DRAIN)
        guard = clients_guard(view, host)
        if guard is not None:
            return RemovalStep(CLEAN, guard.wait.behind(guard.host))
        if view.registry is not None and has_only_copy(view, host):
            text = f"{host.name} is not reset: it has the only copy of the cluster images, and {view.registry.name} cannot get one"
            remedy = f"end the maintenance of {view.registry.name}, or fix what status.warnings says about its copy"
            return Problem(Reason.DISTRIBUTION_FAILED, text, host.name, self.name, remedy)
        job = running_job(host, *ETCD_JOBS) if host.was_control_plane else None
        if job and view.initialized:
            return RemovalStep(CLEAN, waits.for_time(f"its job {job} to end"))
        if has_member:
            return self._remove_member(view, host)
        return RemovalStep(CLEAN)

    @staticmethod
    def _wait_for_init(view: ClusterView, host: HostView) -> Wait | None:
        """Return the wait for the cluster's creation, if this host is creating it. Else return None.

        A cluster that is just being created is not undone: it is recorded, then others join, then this host leaves.
        """
        record = view.state.init
        if view.initialized or record.host != host.name:
            return None
        if running_job(host, INIT_JOB):
            return waits.for_time("kubeadm init to end")
        if host.done(INIT_JOB, init_digest(view.state.cluster_id, record.attempt)):
            return waits.for_step("the new cluster to be recorded", "init-control-plane")
        return None

    @staticmethod
    def _remove_member(view: ClusterView, host: HostView) -> RemovalStep:
        """Return the step that removes the host's etcd member. It runs on another host, because a removed member no longer answers."""
        for other in (*view.serving_control_plane, *view.joined_control_plane):
            is_healthy = other.facts is not None and other.name in view.cluster.ready_control_plane
            if is_healthy and other.name != host.name and not other.set_aside:
                return RemovalStep(REMOVE_MEMBER, on=other.name)
        return RemovalStep(REMOVE_MEMBER, waits.for_health("the API server of another control-plane host"))

    @staticmethod
    def _wait_until_observable(view: ClusterView, host: HostView) -> Wait | None:
        """Return the wait for the API or for etcd to answer, or None if the cluster's state is known.

        No host leaves a cluster whose state cannot be observed: its pods, Node and etcd member would stay behind.
        """
        if not view.initialized:
            return None
        if view.leader is None or not view.cluster.reachable:
            return REACHABLE_API_SERVER
        return waits.ETCD if member_of(view, host) is UNKNOWN else None

    def _quorum_at_risk(self, view: ClusterView, host: HostView, refusal: str) -> Problem:
        """Return the problem of a host whose removal would cost etcd its quorum.

        It needs no person as long as the hosts of the unhealthy members may only be rebooting.
        """
        etcd = etcd_state(view)
        unhealthy = [view.hosts.get(member.name) for member in etcd.voters if member.name not in etcd.healthy]
        rebooting = bool(unhealthy) and all(other is not None and other.failures < LOST_AFTER_FAILURES for other in unhealthy)
        remedy = "add or repair a control-plane host first"
        return Problem(Reason.QUORUM_AT_RISK, refusal, host.name, self.name, remedy, terminal=not rebooting)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Run one step of a removal, or forget the claims of lost hosts that are settled."""
        if action.type is FORGET_CLAIMS:
            await context.executor.update_state(lambda state: without_settled_claims(view, state))
        elif action.type is DISMISS:
            await context.executor.update_state(lambda state: with_losses_served(view, state, action.subject))
        elif action.type is FORGET_REJOINS:
            settled = settled_rejoins(view)
            await context.executor.update_state(lambda state: state.with_allowed_rejoins(set(state.allowed_rejoins) - settled))
        elif action.type in (REJOIN, UNDO_JOIN, RETURN):
            await _run_step_of_rejoin(context, view, view.hosts[action.host], action.type)
        else:
            await self._run_step(context, view, view.hosts[action.subject or action.host], action)

    async def _run_step(self, context: Context, view: ClusterView, host: HostView, action: Action) -> None:
        """Run one step of this host's removal. The claims that only a lost host could use are recorded first."""
        executor = context.executor
        node = view.node(host)
        is_lost = acknowledged_lost(view, host)
        if is_lost and with_lost_claims(view, view.state) != view.state:
            await executor.update_state(lambda state: with_lost_claims(view, state))
        if action.type is BEGIN:
            await executor.update_state(lambda state: _with_removal_begun(view, state, host.name))
        elif action.type is CORDON:
            await cordon(context, host)
        elif action.type is UNCORDON:
            await uncordon(context, host)
        elif action.type is DRAIN:
            await take_out(context, view, action, Purpose.REMOVAL)
        elif action.type is REMOVE_MEMBER:
            await executor.confirm_spec()
            if ours(view, host):
                await _prepare_member_removal(context, view, host)
            await remove_member(context, view, host, on=action.host)
        elif action.type is CLEAN:
            await clean(context, view, host)
        elif action.type is FREE:
            assert node is not None
            await executor.workload.free_node(node.name, node.uid)
        elif action.type is DELETE_NODE:
            assert node is not None
            if is_lost:
                await await_freed(context, node, OFF_FOR_GOOD)
            await executor.workload.delete_node(node.name, node.uid)
        else:
            await executor.update_state(lambda state: with_host_removed(view, with_claims_left_behind(view, state, host), host.name))

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return the hosts that the action concerns. All members of etcd see the removal of one."""
        names = {action.host, action.subject or action.host}
        if action.type is REMOVE_MEMBER:
            names.update(member.name for member in view().joined_control_plane)
        return names - {""}


def _first_step(view: ClusterView, host: HostView) -> RemovalStep:
    """Return the step that begins the removal of a host that is not ours any more. One that has not left the spec was reinstalled."""
    return RemovalStep(BEGIN, None if host.leaving else sign_of_life(view, host))


def _has_yet_to_begin(host: HostView) -> bool:
    """Return True if the record does not say yet that this host leaves. A rejoin does not count for one that was dropped meanwhile."""
    assert host.entry is not None
    return not (host.entry.is_being_removed if host.departs else host.entry.has_begun_to_leave)


def _waiting_step(host: HostView, wait: Wait) -> RemovalStep:
    """Return the step that the plan shows while a removal is held up: its begin or, after that, the cleaning."""
    return RemovalStep(BEGIN if _has_yet_to_begin(host) else CLEAN, wait)


async def _run_step_of_rejoin(context: Context, view: ClusterView, host: HostView, kind: ActionType) -> None:
    """Run one of the steps in which a rejoin differs from a removal."""
    if kind is REJOIN:
        await check_cluster_takes_joins(context, host)
        await compare_other_members(context, view, host)
        await context.executor.update_state(lambda state: state.with_departure(host.name, Departure.REJOIN))
    elif kind is UNDO_JOIN:
        await undo_join(context, view, host)
    else:
        await context.executor.update_state(lambda state: state.with_rejoin_ended(host.name))


async def _prepare_member_removal(context: Context, view: ClusterView, host: HostView) -> None:
    """Make sure that no etcd job runs on the host, and stop its API server, which would hang without etcd."""
    await ensure_no_etcd_job(context, host)
    if host.name in view.cluster.ready_control_plane:
        leave = Job("leave", digest(view.state.cluster_id, host.name), LeaveControlPlane(), timeout=180)
        await context.executor.run(host.name, leave, reason=Reason.HOST_CHANGE_FAILED)


def _with_removal_begun(view: ClusterView, state: StateRecord, name: str) -> StateRecord:
    """Return the state record in which the host is marked as leaving, and the acknowledgement of its data is served."""
    if not view.hosts[name].leaving:
        state = with_confirmation(view, state, view.hosts[name])
    state = with_acknowledgement_served(view, state, name)
    return state.with_departure(name, Departure.REQUESTED)
