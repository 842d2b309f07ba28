"""Join the other control-plane hosts: one new etcd member at a time, and only while etcd stays healthy with one more member."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.api.status import HostState
from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.disruption.drains import drain_of
from sealcluster.core.etcd.quorum import etcd_state, reason_not_to_add, reason_not_to_remove
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import CLAIM_JOB, JOIN_JOB, RESET_JOB
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import HOST_WORK, Input
from sealcluster.core.unknown import UNKNOWN
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait, WaitCause, cause_of
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.etcd_lock import ensure_no_etcd_job, etcd_lock, remove_member
from sealcluster.phases.steps.join import RESET, join, reset
from sealcluster.rules import waits
from sealcluster.rules.etcd.lock import unreachable_holder, waiting_for_holder
from sealcluster.rules.hosts.bootstrap import bootstrapped
from sealcluster.rules.joins.join import has_its_vote, has_passed_the_lock, joins_overlap, must_reset, waiting_for_cluster
from sealcluster.rules.keys.certificates import certificates_ready
from sealcluster.rules.keys.encryption import key_file_to_copy
from sealcluster.rules.names import CLOSED_PORTS, JOIN_CONTROL_PLANE, JOIN_JOBS, REACHABLE_API_SERVER, running_job
from sealcluster.rules.power.messages import how_to_end_maintenance
from sealcluster.rules.preflight.again import wait_before_join
from sealcluster.rules.preflight.network import closed_ports
from sealcluster.rules.registry.pull_container_images import pulled_or_failed
from sealcluster.rules.removal.host_removal import (
    ETCD_JOB,
    LOST_AFTER_FAILURES,
    REMOVE_MEMBER,
    down_host_remedy,
    hosts_with_dead_members,
    member_of,
)
from sealcluster.rules.safety import authorisations

_JOINING = HOST_WORK.also_during(Activity.REMOVAL).needing(Input.API_SERVER_FILES, Input.REGISTRY_FILES)
JOIN = ActionType(
    "join", "join the control plane", Stops.NOTHING, changes_members=True, overlaps=True, permit=_JOINING.needing(Input.KUBEADM_CONFIG)
)
DROP = ActionType("drop", "remove the stale etcd member of {subject}", Stops.MEMBER, changes_members=True)
WHY = "it is not part of the control plane"


class JoinControlPlane(Phase):
    """The phase that joins control-plane hosts. Every join adds an etcd member: first a learner, then a voter."""

    name = JOIN_CONTROL_PLANE
    title = "joining the control plane"
    permit = _JOINING
    milestone = True
    host_state = HostState.JOINING
    stall_reason = Reason.CONTROL_PLANE_UNHEALTHY
    changes_nodes = True
    exclusive_jobs = JOIN_JOBS

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next action of each claimed host that has not joined. One of them goes first, the others wait."""
        total = len(view.control_plane)
        done = sum(view.joined(host) for host in view.control_plane)
        missing = [host for host in view.control_plane if not view.joined(host)]
        claimed = [host for host in missing if host.done(CLAIM_JOB)]
        if not view.initialized:
            init = waits.for_step("kubeadm init", "init-control-plane")
            others = [host for host in claimed if host is not view.init_host]
            actions = tuple(Action(self.name, JOIN, host.name, why=WHY, waiting_for=init) for host in others)
            return PhasePlan(actions, done=done, total=total)
        candidates = [host for host in claimed if self.permit.allows(host)]
        joining = [host.name for host in missing if self._is_joining(view, host)]
        actions = tuple(self._one_at_a_time(view, candidates, joining))
        problems = (self._problem(view, host) for host in candidates if host.name not in joining)
        return PhasePlan(actions, tuple(filter(None, problems)), done=done, total=total)

    def _one_at_a_time(self, view: ClusterView, hosts: Sequence[HostView], joining: Sequence[str]) -> Iterator[Action]:
        """Yield each host's next action, so that only one of them changes etcd's membership at a time.

        Of the hosts that are `joining`, one whose member does not vote yet has the turn. Otherwise the first host that
        can join gets it. A removal waits until all joins have ended.
        """
        voting = [name for name in joining if has_its_vote(view, view.hosts[name])]
        first = next((name for name in joining if name not in voting), None)
        finishing = tuple(joining) if joins_overlap(view) else ()
        lock_holder = unreachable_holder(view)
        removing = next((host.name for host in view.hosts.values() if _is_removing_member(view, host)), None)
        # The join of a host that has left the spec goes on, and may still add its member.
        left_while_joining = (host.name for host in view.leaving if host.was_control_plane and self._is_joining(view, host))
        changing = removing or next(left_while_joining, None)
        for host in hosts:
            kind, waiting_for = self._next_step(view, host)
            watch = (host.name, *(member.name for member in view.joined_control_plane), *finishing)
            needs_a_turn = not waiting_for and kind is not RESET and host.name not in voting
            if needs_a_turn:
                if first is not None and first != host.name:
                    waiting_for = waits.for_step(f"{first} to join", self.name, first)
                    watch = finishing  # the end of a join is observed anyway, but its vote is not
                elif kind is DROP and voting:
                    waiting_for = waits.for_step(f"{voting[0]} to join", self.name, voting[0])
                    watch = finishing
                elif lock_holder:
                    waiting_for = waiting_for_holder(lock_holder)
                    watch = ()
                elif changing is not None:
                    waiting_for = waits.etcd_change(changing)
                    watch = (changing,)
                elif not view.backing_off(self.key(host.name, JOIN)):
                    first = host.name
            elif kind is JOIN and first in finishing:
                watch = finishing  # whatever else it waits for, it cannot begin before that vote
            yield self._action(view, host, kind, waiting_for, watch)

    def _problem(self, view: ClusterView, host: HostView) -> Problem | None:
        """Return why the host cannot join without a person, or None.

        It may lack the encryption keys of an adopted cluster, or etcd cannot grow because another host is down or in maintenance.
        """
        if path := key_file_to_copy(view, host):
            text = f"{host.name} cannot join the control plane: it lacks the keys that encrypt the cluster's Secrets"
            remedy = f"copy {path} from a control-plane host"
            return Problem(Reason.PREFLIGHT_FAILED, text, host.name, self.name, remedy)
        learner = _learner_in_maintenance(view)
        if learner is not None and (remedy := how_to_end_maintenance(view, learner)):
            text = f"{host.name} cannot join the control plane while {learner.name} is in maintenance and has etcd's only learner"
            return Problem(Reason.HOST_IN_MAINTENANCE, text, host.name, self.name, remedy)
        etcd = etcd_state(view)
        refusal = reason_not_to_add(etcd)
        if not refusal:
            return None
        for other in view.control_plane:
            stays_down = other.failures >= LOST_AFTER_FAILURES and view.down(other)
            if not stays_down:
                continue
            member = member_of(view, other)
            no_other_learner = etcd.learners in ((), (member,))
            if member not in (None, UNKNOWN) and no_other_learner:
                text = f"{host.name} cannot join the control plane while {other.name} is down: waiting for {refusal}"
                return Problem(Reason.QUORUM_AT_RISK, text, host.name, self.name, down_host_remedy(view, other))
        return None

    def _action(
        self,
        view: ClusterView,
        host: HostView,
        kind: ActionType,
        waiting_for: Wait | None,
        watch: tuple[str, ...],
    ) -> Action:
        """Return the action of this kind for a host that is to join."""
        is_being_prepared = cause_of(waiting_for) is WaitCause.HOST_SETUP
        action = Action(self.name, kind, host.name, why=WHY, waiting_for=waiting_for, watch=watch, watch_slowly=is_being_prepared)
        if kind is JOIN:
            return replace(action, job=JOIN_JOB)
        failed_join = self.key(host.name, JOIN)
        if kind is RESET:
            return replace(action, job=RESET_JOB, undoes=failed_join, authorisation=authorisations.to_undo_attempt(view, host))
        runs_on = view.leader or host  # a working member removes the stale one
        given = authorisations.to_remove_member(view, host)
        return replace(action, host=runs_on.name, subject=host.name, undoes=failed_join, authorisation=given)

    def _is_joining(self, view: ClusterView, host: HostView) -> bool:
        """Return whether this host is joining, by an action of ours or by a job that an earlier operator began."""
        return self.key(host.name, JOIN) in view.running_keys or bool(running_job(host, JOIN_JOB))

    def _next_step(self, view: ClusterView, host: HostView) -> tuple[ActionType, Wait | None]:
        """Return the kind of this host's next action, and what that waits for apart from its turn."""
        if self.key(host.name, JOIN) in view.running_keys:
            return JOIN, None
        if must_reset(host):
            return self._clean_up_step(view, host)
        if running_job(host, JOIN_JOB):
            return JOIN, None
        if unfit := wait_before_join(view, host):  # such as one without its journal, whose member is not stale
            return JOIN, unfit
        if dead := hosts_with_dead_members(view):
            name = dead[0].name
            return JOIN, waits.for_step(f"the removal of the etcd member of {name}", "remove-hosts", name)
        if member_of(view, host) not in (None, UNKNOWN):
            return DROP, _api_server_wait(view)
        if any(action.type is REMOVE_MEMBER for action in view.running.values()):
            return JOIN, waits.for_time("another etcd change")
        if change := waiting_for_cluster(view, host):
            return JOIN, change
        return JOIN, self._missing_for_join(view, host)

    @staticmethod
    def _missing_for_join(view: ClusterView, host: HostView) -> Wait | None:
        """Return what the host or the cluster still lacks for the join, or None if the join can start."""
        if not bootstrapped(view, host):
            return waits.ITS_BOOTSTRAP
        if not certificates_ready(view, host):
            return waits.ITS_CERTIFICATES
        if not pulled_or_failed(view, host):
            return waits.ITS_CONTAINER_IMAGES
        if view.leader is None:
            return REACHABLE_API_SERVER
        if key_file_to_copy(view, host):
            return waits.for_person("the keys that encrypt Secrets", host.name)
        if closed_ports(view, host):
            return CLOSED_PORTS
        if other := _learner_in_maintenance(view):
            return waits.maintenance(other.name)
        return reason_not_to_add(etcd_state(view))

    @staticmethod
    def _clean_up_step(view: ClusterView, host: HostView) -> tuple[ActionType, Wait | None]:
        """Return the kind of the next action after a failed join, and what that waits for.

        An interrupted join may have made the host a voter. Its etcd member is then removed before its data are wiped.
        """
        member = member_of(view, host)
        if member is UNKNOWN:
            return RESET, waits.ETCD
        if member is None or member.learner:
            return RESET, None
        if refusal := reason_not_to_remove(etcd_state(view), member.name):
            return DROP, waits.for_health(f"more healthy etcd members: {refusal}")
        return DROP, _api_server_wait(view)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Reset the host after a failed join, remove its stale etcd member, or join it."""
        host = view.hosts[action.subject or action.host]
        if action.type is RESET:
            await reset(context, view, host)
        elif action.type is DROP:
            await ensure_no_etcd_job(context, host)
            await remove_member(context, view, host, on=action.host)
        else:
            async with etcd_lock(context, host.name, take=not has_passed_the_lock(view, host)):
                await join(context, view, host)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return the hosts to observe again: the action's, and all members of etcd, which all see the change."""
        now = view()
        members = (host.name for host in now.joined_control_plane)
        joining = (host.name for host in now.control_plane if running_job(host, JOIN_JOB))
        return {action.host, action.subject or action.host, *members, *joining}


def _api_server_wait(view: ClusterView) -> Wait | None:
    """Return the wait for an API server, or None if one answers."""
    return REACHABLE_API_SERVER if view.leader is None else None


def _learner_in_maintenance(view: ClusterView) -> HostView | None:
    """Return a host in maintenance that has the only learner that etcd allows, and no running join that would promote it."""
    learners = etcd_state(view).learners
    idle = (host for host in view.control_plane if host.set_aside and not running_job(host, JOIN_JOB))
    return next((host for host in idle if member_of(view, host) in learners), None)


def _is_removing_member(view: ClusterView, host: HostView) -> bool:
    """Return whether the removal of an etcd member runs on this host, or that of its own member is about to start.

    Once a leaving host is drained, the removal of its member waits for nobody any more.
    """
    if running_job(host, ETCD_JOB):
        return True
    if not host.leaving or not host.was_control_plane or host.facts is None:
        return False
    removal_began = host.entry is not None and host.entry.has_begun_to_leave
    return removal_began and drain_of(view, host).is_for(Purpose.REMOVAL) and member_of(view, host) not in (None, UNKNOWN)
