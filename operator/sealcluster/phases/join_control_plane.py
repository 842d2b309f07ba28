"""Join the other control-plane hosts: one at a time, and only while etcd stays healthy with one more member."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence

from sealcluster.api.conditions import Reason
from sealcluster.api.status import HostState
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import CLAIM_JOB, JOIN_JOB, RESET_JOB
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.quorum import etcd_state, reason_not_to_add, reason_not_to_remove
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.etcd_lock import ensure_no_etcd_job, etcd_lock, remove_member
from sealcluster.phases.steps.join import RESET, join, reset
from sealcluster.rules import waits
from sealcluster.rules.bootstrap import bootstrapped
from sealcluster.rules.certificates import certificates_ready
from sealcluster.rules.encryption import lacks_foreign_keys
from sealcluster.rules.etcd.lock import unreachable_holder, waiting_for_holder
from sealcluster.rules.host_removal import ETCD_JOB, PATIENCE, REMOVE_MEMBER, dead_members, give_up, member_of
from sealcluster.rules.join import must_reset, waiting_for_cluster
from sealcluster.rules.names import CLOSED_PORTS, JOIN_CONTROL_PLANE, JOIN_JOBS, REACHABLE_API_SERVER, running_job
from sealcluster.rules.preflight.checks import closed_ports
from sealcluster.rules.pull_container_images import pulled_or_failed

JOIN = ActionType("join", "join the control plane", Stops.NOTHING, changes_members=True)
DROP = ActionType("drop", "remove the stale etcd member of {subject}", Stops.MEMBER)
WHY = "it is not part of the control plane"


class JoinControlPlane(Phase):
    """Every join adds an etcd member: first a learner, then a voter."""

    name = JOIN_CONTROL_PLANE
    title = "joining the control plane"
    milestone = True
    host_state = HostState.JOINING
    stall_reason = Reason.CONTROL_PLANE_UNHEALTHY
    changes_nodes = True
    acts_on_leaving_hosts = True
    exclusive_jobs = JOIN_JOBS

    def plan(self, view: ClusterView) -> PhasePlan:
        """The first host that can join; the others wait for it."""
        total = len(view.control_plane)
        joined = [h for h in view.control_plane if view.joined(h)]
        missing = [h for h in view.control_plane if not view.joined(h) and h.name != (view.state.init.host if not view.initialized else "")]
        claimed = [h for h in missing if h.done(CLAIM_JOB)]
        if not view.initialized:
            init = waits.for_step("kubeadm init", "init-control-plane")
            return PhasePlan(
                tuple(Action(self.name, JOIN, h.name, why=WHY, waiting_for=init) for h in claimed), done=len(joined), total=total
            )
        candidates = [h for h in claimed if not h.maintenance]
        joining = [h for h in missing if self._joining(view, h)]
        problems = (problem for host in candidates if host not in joining for problem in self._refused(view, host))
        actions = self._in_turn(view, candidates, joining[0].name if joining else "")
        return PhasePlan(tuple(actions), tuple(problems), done=len(joined), total=total)

    def _in_turn(self, view: ClusterView, hosts: Sequence[HostView], first: str) -> Iterator[Action]:
        """Yield each host's next action. etcd takes one change of its members at a time. `first`: the host that is joining."""
        holder = unreachable_holder(view)
        removing = next((h.name for h in view.hosts.values() if running_job(h, ETCD_JOB) or self._is_removed(view, h)), "")
        for host in hosts:
            kind, waiting_for = self._next(view, host)
            watch = (host.name, *(h.name for h in view.joined_control_plane))
            if not waiting_for and kind is not RESET:
                if first not in ("", host.name):
                    waiting_for, watch = waits.for_step(f"{first} to join", self.name, first), ()  # the end of that join is observed anyway
                elif holder:
                    waiting_for, watch = waiting_for_holder(holder), ()
                elif removing:
                    waiting_for, watch = waits.etcd_change(removing), (removing,)
                elif not self._backing_off(view, host):
                    first = host.name
            yield self._action(view, host, kind, WHY, waiting_for, watch)

    @staticmethod
    def _is_removed(view: ClusterView, host: HostView) -> bool:
        """True from the end of a leaving host's drain until its etcd member is gone: the removal waits for nobody any more."""
        begun = host.leaving and host.was_control_plane and host.entry is not None and host.entry.leaving
        return begun and host.facts is not None and host.name in view.drained and member_of(view, host) is not None

    def _refused(self, view: ClusterView, host: HostView) -> tuple[Problem, ...]:
        """The problem of a host that cannot join without a person: it lacks an adopted cluster's keys, or another host is down."""
        if path := lacks_foreign_keys(view, host):
            text = f"{host.name} cannot join the control plane: it lacks the keys that encrypt the cluster's Secrets"
            return (Problem(Reason.PREFLIGHT_FAILED, text, host.name, self.name, f"copy {path} from a control-plane host"),)
        etcd = etcd_state(view)
        refusal = reason_not_to_add(etcd)
        for other in view.control_plane:
            member = member_of(view, other) if other.failures >= PATIENCE and view.down(other) else None
            if refusal and member is not None and etcd.learners in ((), (member,)):
                text = f"{host.name} cannot join the control plane while {other.name} is down: waiting for {refusal}"
                return (Problem(Reason.QUORUM_AT_RISK, text, host.name, self.name, give_up(view, other)),)
        return ()

    def _action(self, view: ClusterView, host: HostView, kind: ActionType, why: str, waiting_for: str, watch: tuple[str, ...]) -> Action:
        undoes = "" if kind is JOIN else self.key(host.name, JOIN)
        if kind is DROP:
            on = view.leader.name if view.leader is not None else host.name
            return Action(self.name, DROP, on, why=why, waiting_for=waiting_for, subject=host.name, watch=watch, undoes=undoes)
        job = JOIN_JOB if kind is JOIN else RESET_JOB
        return Action(self.name, kind, host.name, why=why, waiting_for=waiting_for, watch=watch, job=job, undoes=undoes)

    def _backing_off(self, view: ClusterView, host: HostView) -> bool:
        """True while a failed join of this host waits for its retry. The next host may then go first."""
        failed = view.failures.get(self.key(host.name, JOIN))
        return failed is not None and view.monotonic < failed.retry_at

    def _joining(self, view: ClusterView, host: HostView) -> bool:
        """True while this host joins: by an action of ours, or by a job that an earlier operator began."""
        return self.key(host.name, JOIN) in view.running_keys or bool(running_job(host, JOIN_JOB))

    def _next(self, view: ClusterView, host: HostView) -> tuple[ActionType, str]:
        """The next action of this host, and what it waits for."""
        if self.key(host.name, JOIN) in view.running_keys:
            return JOIN, ""
        if must_reset(host):
            return self._clean_up(view, host)
        if running_job(host, JOIN_JOB):
            return JOIN, ""
        dead = dead_members(view)
        if dead:
            return JOIN, waits.for_step(f"the removal of the etcd member of {dead[0].name}", "remove-hosts", dead[0].name)
        if member_of(view, host) is not None:
            return DROP, "" if view.leader else REACHABLE_API_SERVER
        if any(a.type is REMOVE_MEMBER for a in view.running.values()):
            return JOIN, waits.for_time("another etcd change")
        if change := waiting_for_cluster(view, host):
            return JOIN, change
        return JOIN, self._missing_for_join(view, host)

    @staticmethod
    def _missing_for_join(view: ClusterView, host: HostView) -> str:
        """What the host or the cluster still lacks for the join; empty if nothing."""
        if not bootstrapped(view, host):
            return waits.ITS_BOOTSTRAP
        if not certificates_ready(view, host):
            return waits.ITS_CERTIFICATES
        if not pulled_or_failed(view, host):
            return waits.ITS_CONTAINER_IMAGES
        if view.leader is None:
            return REACHABLE_API_SERVER
        if lacks_foreign_keys(view, host):
            return waits.for_person("the keys that encrypt Secrets", host.name)
        if closed_ports(view, host):
            return CLOSED_PORTS
        return reason_not_to_add(etcd_state(view))

    @staticmethod
    def _clean_up(view: ClusterView, host: HostView) -> tuple[ActionType, str]:
        """An interrupted join may have made the host a voter. Then its member is removed in order before its data are wiped."""
        etcd = etcd_state(view)
        if not etcd.voters:
            return RESET, waits.ETCD
        member = member_of(view, host)
        if member is None or member.learner:
            return RESET, ""
        return DROP, reason_not_to_remove(etcd, member.name) or ("" if view.leader else REACHABLE_API_SERVER)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Clean up, remove a stale member, or join."""
        host = view.hosts[action.subject or action.host]
        if action.type is RESET:
            await reset(context, view, host)
        elif action.type is DROP:
            await ensure_no_etcd_job(context, host)
            await remove_member(context, view, host, on=action.host)
        else:
            async with etcd_lock(context, host.name):
                await join(context, view, host)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """All members of etcd see the change."""
        return {action.host, action.subject or action.host, *(h.name for h in view().joined_control_plane)}
