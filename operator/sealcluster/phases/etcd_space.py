"""Keep etcd below its quota, and let it accept writes again after it was full.

A database never shrinks by itself. While etcd is full, the API servers cannot even compact its history, because they
first write a key.
"""

from collections.abc import Callable, Iterable

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.etcd.quorum import etcd_state
from sealcluster.core.facts import FULL, EtcdDatabase, EtcdFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import DEFRAGMENT_JOB, ETCD_QUOTA_JOB
from sealcluster.core.ops import ClearSpaceAlarm, DefragmentEtcd, Job, RaiseEtcdQuota
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.repair.symptoms import KUBELET
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import OUT_OF_SERVICE, UPKEEP
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.disruption.disruption import reason_not_to_disrupt
from sealcluster.rules.etcd.health import CORRUPT, MIB, NEARLY_FULL, NOSPACE, alarms, exceeds, in_quorum
from sealcluster.rules.etcd.quota import interrupted_raises, quota_with_room
from sealcluster.rules.etcd.snapshots import STARTUP_DELAY
from sealcluster.rules.rollout.approval import closed_window, is_put_off, missing_approval
from sealcluster.rules.rollout.progress import held_back

DEFRAGMENT = ActionType("defragment", "defragment etcd", Stops.ETCD, permit=UPKEEP)
MAKE_ROOM = ActionType("make-room", "compact and defragment etcd", Stops.ETCD)
RAISE_QUOTA = ActionType("raise-quota", "raise the quota of etcd to {subject} bytes", Stops.ETCD, restarts=(KUBELET,))
CLEAR = ActionType("clear", "clear the alarm NOSPACE of etcd", Stops.NOTHING)

CLEAR_JOB = "etcd-clear-alarm"
TIMEOUT = 900.0
COOLDOWN = 3600.0
"""Seconds between two attempts to defragment a member."""
COOLDOWN_WHILE_FULL = 60.0
"""Seconds between two attempts while etcd is full and objects are being deleted."""
WORTHWHILE = 100 * MIB
"""Unused bytes below which a member that is far from its quota is not interrupted."""


class EtcdSpace(Phase):
    """The phase that defragments etcd, one member at a time. Until etcd is full, this is housekeeping."""

    name = "etcd-space"
    title = "making room in etcd"
    permit = UPKEEP.also_during(Activity.REMOVAL, *OUT_OF_SERVICE)  # one full member stops the writes of all
    installs = False
    changes_nodes = True  # the API of the only member does not answer meanwhile, and the next drain must know that it is back

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next step that makes room in etcd. While a member has corrupt data, only report that."""
        if alarms(view, CORRUPT):
            return PhasePlan(problems=(self._corruption_problem(view),))
        if interrupted := interrupted_raises(view):
            name, quota = min(interrupted.items())
            return PhasePlan((Action(self.name, RAISE_QUOTA, name, why="that was interrupted", subject=str(quota), job=ETCD_QUOTA_JOB),))
        if alarms(view, NOSPACE):
            return self._plan_recovery(view)
        return self._plan_prevention(view)

    def _plan_recovery(self, view: ClusterView) -> PhasePlan:
        """Plan a higher quota or a defragmentation for the first full member, or clear the alarm NOSPACE once none is full.

        All members hold the same objects, so the others are not tried if the first one stays full. The rollout cannot
        bring a higher quota now, because it writes to etcd. It follows when the alarm is cleared.
        """
        members = in_quorum(view)
        full = next((name for name, etcd in members.items() if exceeds(etcd.database, FULL)), None)
        if full is None:
            clearings = [Action(self.name, CLEAR, name, why="there is room again", job=CLEAR_JOB) for name in members]
            return self._plan_one_of(view, clearings)
        higher = quota_with_room(view, view.hosts[full], members[full].database)
        if higher is not None and missing_approval(view, self.name) is None:
            return PhasePlan((Action(self.name, RAISE_QUOTA, full, why="it is out of space", subject=str(higher), job=ETCD_QUOTA_JOB),))
        if _may_shrink(view, view.hosts[full], members[full]):
            return PhasePlan((Action(self.name, MAKE_ROOM, full, why="it is out of space", job=DEFRAGMENT_JOB),))
        quota = members[full].database.quota // MIB
        usage = f"{full} still uses {FULL:.0%} or more of its quota of {quota} MiB"
        text = f"etcd refuses writes (alarm NOSPACE): after a defragmentation, {usage}"
        return PhasePlan(problems=(Problem(Reason.ETCD_FULL, text, phase=self.name, cluster=True),))

    def _plan_prevention(self, view: ClusterView) -> PhasePlan:
        """Plan the defragmentation of a member with much unused space.

        A command that ends soon begins none, and neither does a cluster that is unhealthy or being updated.
        """
        is_being_updated = bool(view.updates.outdated - held_back(view)) and not is_put_off(view)
        if not view.healthy or is_being_updated:
            return PhasePlan()
        due = [name for name, etcd in in_quorum(view).items() if self._is_due(view, view.hosts[name], etcd.database)]
        if not due or view.observed_for < STARTUP_DELAY:
            return PhasePlan()
        why = "much of its database is unused"
        actions = [Action(self.name, DEFRAGMENT, name, why=why, job=DEFRAGMENT_JOB, housekeeping=True) for name in due]
        return self._plan_one_of(view, actions)

    def _is_due(self, view: ClusterView, host: HostView, database: EtcdDatabase) -> bool:
        """Return whether this member should be defragmented now, and may be.

        One that is far from its quota waits until clients would not notice: for a redundant etcd and an open window.
        """
        unused = database.size - database.used
        is_urgent = exceeds(database, NEARLY_FULL) and unused >= database.quota / 10
        is_wasteful = unused >= max(database.size / 2, WORTHWHILE)
        if not is_urgent and not is_wasteful:
            return False
        if not UPKEEP.allows(host) or abs(view.seconds_since(host, DEFRAGMENT_JOB)) < COOLDOWN:
            return False
        goes_unnoticed = etcd_state(view).redundant and closed_window(view, self.name) is None
        if not is_urgent and not goes_unnoticed:
            return False
        return reason_not_to_disrupt(view, host, Stops.ETCD, begins=True) is None

    @staticmethod
    def _plan_one_of(view: ClusterView, actions: list[Action]) -> PhasePlan:
        """Plan the action that runs, else the first that can.

        Those that wait for a retry stay planned too, so that their failures are kept.
        """
        retrying = [action for action in actions if view.backing_off(action.key)]
        runnable = [action for action in actions if not view.backing_off(action.key)]
        running = [action for action in runnable if action.key in view.running_keys]
        candidates = running or runnable
        return PhasePlan((*candidates[:1], *retrying))

    def _corruption_problem(self, view: ClusterView) -> Problem:
        """Return the problem that names the members with the alarm CORRUPT."""
        names = {member.id: member.name for member in etcd_state(view).members}
        damaged = {names.get(alarm.member_id) or "a member" for alarm in alarms(view, CORRUPT)}
        listed = ", ".join(sorted(damaged))
        text = f"etcd refuses requests (alarm CORRUPT): the data of {listed} differ from those of the others"
        return Problem(Reason.ETCD_CORRUPT, text, phase=self.name, cluster=True)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Clear the alarm, raise the quota of the host's member, or defragment it. The history of a full one is compacted first."""
        if action.type is RAISE_QUOTA:
            raising = RaiseEtcdQuota(int(action.subject), action.host)
            job = Job(ETCD_QUOTA_JOB, digest(action.subject, _content_digest(in_quorum(view)[action.host])), raising, TIMEOUT)
            await context.executor.run(action.host, job, reason=Reason.SETTINGS_FAILED)
            return
        etcd = in_quorum(view)[action.host]
        if action.type is CLEAR:
            job = Job(CLEAR_JOB, _content_digest(etcd), ClearSpaceAlarm(), timeout=60)
        else:
            compact = etcd.database.revision if action.type is MAKE_ROOM else 0
            job = Job(DEFRAGMENT_JOB, _content_digest(etcd), DefragmentEtcd(etcd.database.used, compact), TIMEOUT)
        await context.executor.run(action.host, job, reason=Reason.DEFRAGMENTATION_FAILED)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return all members, because they share their alarms and their history."""
        return {action.host, *(host.name for host in view().joined_control_plane)}


def _content_digest(etcd: EtcdFacts) -> str:
    """Return the identity of what etcd holds. Each deletion changes it."""
    return digest(etcd.cluster_id, etcd.database.revision)


def _may_shrink(view: ClusterView, host: HostView, etcd: EtcdFacts) -> bool:
    """Return whether another attempt to shrink a full member is due.

    The used size of its database cannot tell, because etcd updates that only when it writes.
    """
    if not host.done(DEFRAGMENT_JOB):
        return True
    is_unchanged = host.done(DEFRAGMENT_JOB, _content_digest(etcd))
    cooldown = COOLDOWN if is_unchanged else COOLDOWN_WHILE_FULL
    # A time in the future comes from a clock that was wrong.
    return abs(view.seconds_since(host, DEFRAGMENT_JOB)) >= cooldown
