"""Replace an etcd member whose data are damaged. The other members have every write, so nothing is restored.

The member leaves etcd before its data are set aside, because a voter that returns empty has forgotten its votes.
"""

from collections.abc import Callable, Iterable, Mapping

from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.api.remedies import Remedy
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.digest import digest
from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.etcd.quorum import etcd_state, reason_not_to_add, reason_not_to_remove
from sealcluster.core.facts import ObservedMember
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job, PrepareRestore, StartEtcdMember, StopControlPlane
from sealcluster.core.paths import ETCD_MANIFEST
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import OUT_OF_SERVICE, UPKEEP
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.etcd_lock import add_or_promote, compare_other_members, remove_member
from sealcluster.rules import waits
from sealcluster.rules.commands import repair_command
from sealcluster.rules.etcd.damage import damage_of
from sealcluster.rules.etcd.health import CORRUPT, alarms, answers, in_quorum, members_without_host
from sealcluster.rules.etcd.lock import unreachable_holder, waiting_for_holder
from sealcluster.rules.etcd.restore import STOP_JOB, members
from sealcluster.rules.etcd.restore_checks import lost_quorum_problems, remedy_for_damage
from sealcluster.rules.etcd.snapshots import DAY
from sealcluster.rules.etcd.versions import running_etcd
from sealcluster.rules.hosts.ownership import ours
from sealcluster.rules.names import MOVE_HOSTS, NEW_MEMBER_JOB, REPLACE_MEMBER, running_job
from sealcluster.rules.network.node_addresses import cannot_stay
from sealcluster.rules.removal.host_removal import COMPARE_JOB, ETCD_JOB, ETCD_JOBS
from sealcluster.rules.repair.treatment import is_asked, may_interrupt
from sealcluster.rules.safety import authorisations

BEGIN = ActionType("begin", "begin to replace its etcd member", Stops.MEMBER, permit=UPKEEP.also_during(Activity.DATA_LOSS))
STOP = ActionType("stop", "stop the control plane", Stops.MEMBER)
REMOVE = ActionType("remove", "remove the etcd member of {subject}", Stops.MEMBER, changes_members=True)
ADD = ActionType("add", "add a new etcd member for {subject}", Stops.MEMBER, changes_members=True)
START = ActionType("start", "start etcd as a new member", Stops.NOTHING)
PROMOTE = ActionType("promote", "make {subject} a voting member of etcd", Stops.MEMBER, changes_members=True)
END = ActionType("end", "end the replacement of the etcd member of {subject}", Stops.NOTHING)

_JOBS = {BEGIN: "etcd-replace-check", STOP: "etcd-replace-stop", START: NEW_MEMBER_JOB}
"""The journal steps on the damaged host."""


class ReplaceMember(Phase):
    """The phase that replaces a damaged member. Its steps follow from etcd's list of members and the host's journal."""

    name = REPLACE_MEMBER
    title = "replacing a damaged etcd member"
    # A learner that stays would keep every host from joining.
    permit = UPKEEP.also_during(Activity.DATA_LOSS, Activity.REMOVAL, *OUT_OF_SERVICE)
    installs = False
    stall_reason = Reason.ETCD_UNHEALTHY
    changes_nodes = True
    exclusive_jobs = frozenset(_JOBS.values())
    background_jobs = frozenset({COMPARE_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next step of the running replacement, else begin one, or report why none begins."""
        running = [view.hosts[name] for name, each in view.state.treatments.items() if each.running == self.name]
        actions = [_action(view, host, _next_step(view, host), "the member's data are damaged") for host in running]
        actions += [_action(view, host, BEGIN, "it was interrupted") for host in view.joined_control_plane if _is_forgotten(view, host)]
        problems = []
        for host in view.joined_control_plane:
            evidence = damage_of(view, host)
            if not evidence or host.treatment.running or host.set_aside or host.leaving or alarms(view, CORRUPT):
                continue
            if refusal := _reason_it_is_unsafe(view, host) or _reason_to_ask(view, host):
                text = f"{host.name}: {evidence}; the member is not replaced, because {refusal[0]}"
                problems.append(Problem(Reason.ETCD_CORRUPT, text, host.name, self.name, refusal[1], cluster=True))
            elif not actions:
                actions.append(_action(view, host, BEGIN, evidence))
                text = f"{host.name}: {evidence}"
                remedy = "the member is replaced if the others have equal hashes"
                problems.append(Problem(Reason.ETCD_CORRUPT, text, host.name, self.name, remedy, terminal=False))
        return PhasePlan(tuple(actions), tuple(problems))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Carry out one step. Each is safe to repeat."""
        host = view.hosts[action.subject or action.host]
        if action.type is END:
            await context.executor.update_state(lambda state: state.with_treatment(host.name, running="", member=""))
        elif action.type is REMOVE:
            await remove_member(context, view, host, on=action.host, known=_left_by_move(view, host))
        elif action.type in (ADD, PROMOTE):
            await add_or_promote(context, view, action, host.treatment.member, Reason.ETCD_UNHEALTHY)
        else:
            await context.executor.run(host.name, _job(view, host, action.type), reason=Reason.ETCD_UNHEALTHY)
        if action.type is BEGIN:  # its job has only checked the host
            await compare_other_members(context, view, host)
            steps = {**host.treatment.steps, self.name: view.now}
            old = next((voter.id for voter in etcd_state(view).voters if voter.name == host.name), "removed")
            begun = {"steps": steps, "running": self.name, "cause": "etcd", "member": old}
            await context.executor.update_state(lambda state: state.with_treatment(host.name, **begun))

    def conditions(self, view: ClusterView, plan: PhasePlan) -> Mapping[ConditionType, ConditionValue]:
        """Name the member that is being replaced. The evidence has gone with its container."""
        names = ", ".join(name for name, each in view.state.treatments.items() if each.running == self.name)
        text = f"{names}: its etcd member has damaged data, and is being replaced"
        return {ConditionType.ETCD_HEALTHY: ConditionValue.false(Reason.ETCD_CORRUPT, text)} if names else {}

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return all members, because all of them see the change."""
        return [host.name for host in view().joined_control_plane]


def _reason_it_is_unsafe(view: ClusterView, host: HostView) -> tuple[str, str | Remedy] | None:
    """Return why etcd cannot do without this member, and the remedy. None if it can."""
    etcd = etcd_state(view)
    others = {each.name for each in etcd.voters or members(view)} - {host.name}
    if lost := lost_quorum_problems(view):
        return lost[0].message, lost[0].remedy
    if view.adopted:
        return "the cluster is only adopted", remedy_for_damage(view)
    if etcd.voters and not _member_id(view, host):
        return "etcd does not list it", "remove the host from spec.hosts and add it again"
    if len(others) < 2:
        return "etcd has fewer than three members", remedy_for_damage(view)
    for other in (view.hosts.get(name, HostView(name)) for name in sorted(others)):
        if damage_of(view, other):
            return f"the data on {other.name} are damaged too", remedy_for_damage(view)
        if other.set_aside and drained_for(other.entry) is Purpose.MAINTENANCE:
            return f"{other.name} is in maintenance", f"end the maintenance of {other.name}"
    # Without a quorum, no member is healthy. Those that do not even answer are the cause.
    if unhealthy := ", ".join(sorted(others - answers(view).keys() or others - etcd.healthy)):
        return f"etcd is not healthy on {unhealthy}", "repair that first"
    return None


def _reason_to_ask(view: ClusterView, host: HostView) -> tuple[str, str] | None:
    """Return why a person must ask for the replacement, and how. None if it is allowed."""
    remedy = f"replace it, which keeps its old data: {repair_command(view, host.name)}"
    if not may_interrupt(view, host):
        return "spec.hostRepair.rebuild is not set", remedy
    counted = [host.treatment] if is_asked(view, host) else view.state.treatments.values()
    if any(abs(view.now - each.steps[REPLACE_MEMBER]) < DAY for each in counted if REPLACE_MEMBER in each.steps):
        return "one was replaced less than a day ago", f"check the disk, then {remedy}"
    return None


def _member_id(view: ClusterView, host: HostView) -> str:
    member = etcd_state(view).member(host.name, host.peer_ip)
    return member.id if member else ""


def _left_by_move(view: ClusterView, host: HostView) -> ObservedMember | None:
    """Return the learner that was added at a moving host's former address, and has never started."""
    unstarted = (member for member in members_without_host(view) if member.learner and not member.name)
    return next(unstarted, None) if Activity.MOVE in host.activities else None


def _is_forgotten(view: ClusterView, host: HostView) -> bool:
    """Return whether the host's journal has an unfinished replacement that is newer than the records."""
    if host.treatment.running or host.leaving or host.facts is None or not host.facts.after(_JOBS[STOP], STOP_JOB):
        return False
    member = etcd_state(view).member(host.name, host.peer_ip)
    has_started = host.done(NEW_MEMBER_JOB) and host.facts.after(NEW_MEMBER_JOB, _JOBS[STOP])
    return bool(member and member.learner) or not (has_started or ETCD_MANIFEST in host.facts.manifests)


def _next_step(view: ClusterView, host: HostView) -> ActionType:
    """Return the next step of the host's replacement. A restore or the host's removal may have made it needless."""
    member = etcd_state(view).member(host.name, host.peer_ip)
    if host.entry and host.entry.has_begun_to_leave:
        return REMOVE if member and member.learner else END
    if member and member.id != host.treatment.member and not member.learner:
        return END
    start = host.facts.journal.get(NEW_MEMBER_JOB) if host.facts else None
    if member and member.learner and start and start.digest == digest(member.id):
        return PROMOTE if start.state == "done" else START
    # A restore that is aborted puts the manifests back.
    if host.facts is None or ETCD_MANIFEST in host.facts.manifests or not host.done(_JOBS[STOP], digest(host.treatment.member)):
        return STOP
    if member is None:
        return REMOVE if _left_by_move(view, host) else ADD
    return REMOVE if member.id == host.treatment.member else START


def _others(view: ClusterView, host: HostView) -> list[HostView]:
    """Return the other hosts whose members have the quorum, those in service first."""
    return sorted((view.hosts[name] for name in in_quorum(view) if name != host.name), key=lambda other: not UPKEEP.allows(other))


def _action(view: ClusterView, host: HostView, kind: ActionType, why: str) -> Action:
    """Return the action of this step. Another member changes etcd's list."""
    if kind is END:
        return Action(REPLACE_MEMBER, END, why=why, subject=host.name)
    on, subject = (host, "") if kind in _JOBS else (next(iter(_others(view, host)), host), host.name)
    watch = tuple(member.name for member in view.joined_control_plane)
    wait, job = _wait(view, host, kind), _JOBS.get(kind, ETCD_JOB)
    authorise = {REMOVE: authorisations.to_remove_member, START: authorisations.to_set_data_aside}.get(kind)
    given = authorise(view, host) if authorise else None
    return Action(REPLACE_MEMBER, kind, on.name, why=why, waiting_for=wait, subject=subject, watch=watch, job=job, authorisation=given)


def _wait(view: ClusterView, host: HostView, kind: ActionType) -> Wait | None:
    """Return what this step waits for, or None if it can run."""
    if kind is not REMOVE and not ours(view, host):
        return waits.answer(host.name)
    if cannot_stay(view, host) and not host.leaving:
        return waits.for_step(f"{host.name} to move to its new address", MOVE_HOSTS, host.name, "move")
    if not _others(view, host):
        return waits.ETCD
    if changing := next((other for other in view.hosts.values() if other.was_control_plane and running_job(other, *ETCD_JOBS)), None):
        return waits.etcd_change(changing.name)
    if holder := unreachable_holder(view):
        return waiting_for_holder(holder)
    if refusal := reason_not_to_remove(etcd_state(view), host.name):
        return waits.for_health(f"more healthy etcd members: {refusal}")
    return reason_not_to_add(etcd_state(view)) if kind is ADD else None


def _job(view: ClusterView, host: HostView, kind: ActionType) -> Job:
    """Return the job of a step on the damaged host. A restore uses the same operations."""
    if kind is STOP:
        return Job(_JOBS[STOP], digest(host.treatment.member), StopControlPlane(), 300)
    oldest = min(_others(view, host), key=running_etcd).facts  # etcd refuses a member that is older than all others
    assert oldest is not None and oldest.etcd is not None
    start = StartEtcdMember(etcd_state(view).peer_urls(host.name), oldest.pod_images.get(ETCD_MANIFEST, ""), kept_as="damaged")
    op = start if kind is START else PrepareRestore(size=oldest.etcd.database.size)
    return Job(_JOBS[kind], digest(_member_id(view, host)), op, 300)
