"""Keep etcd below its quota, and let it accept writes again after it was full.

A database never shrinks by itself. While etcd is full, the API servers cannot even drop its history, because they first write a key.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.facts import EtcdDatabase, EtcdFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import DEFRAGMENT_JOB
from sealcluster.core.ops import ClearSpaceAlarm, DefragmentEtcd, Job
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.quorum import etcd_state
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.disruption import backing_off, reason_not_to_disrupt
from sealcluster.rules.etcd.health import CORRUPT, FULL, MIB, NEARLY_FULL, NOSPACE, alarms, exceeds, in_quorum
from sealcluster.rules.etcd.snapshots import QUIET
from sealcluster.rules.rollout.approval import closed_window

DEFRAGMENT = ActionType("defragment", "defragment etcd", Stops.ETCD)
MAKE_ROOM = ActionType("make-room", "compact and defragment etcd", Stops.ETCD)
CLEAR = ActionType("clear", "clear the alarm NOSPACE of etcd", Stops.NOTHING)

CLEAR_JOB = "etcd-clear-alarm"
TIMEOUT = 900.0
REST = 3600.0
"""Seconds between two attempts to defragment a member."""
REST_WHILE_FULL = 60.0
"""The same while etcd is full and objects are being deleted."""
WORTHWHILE = 100 * MIB
"""Unused bytes below which a member that is far from its quota is not interrupted."""


class EtcdSpace(Phase):
    """One member at a time. Before etcd is full, this is housekeeping."""

    name = "etcd-space"
    title = "making room in etcd"
    installs = False
    needs_referenced_configs = False
    acts_in_maintenance = True  # one full member stops the writes of all
    acts_on_leaving_hosts = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plans the next step. A member with damaged data is left as it is."""
        if alarms(view, CORRUPT):
            return PhasePlan(problems=(self._corrupt(view),))
        return self._recovery(view) if alarms(view, NOSPACE) else self._prevention(view)

    def _recovery(self, view: ClusterView) -> PhasePlan:
        """All members hold the same objects: if the first one stays full, the others are not tried."""
        members = in_quorum(view)
        full = next((name for name, etcd in members.items() if exceeds(etcd.database, FULL)), "")
        if not full:
            clearings = [Action(self.name, CLEAR, name, why="there is room again", job=CLEAR_JOB) for name in members]
            return self._one_of(view, clearings)
        if _may_shrink(view, view.hosts[full], members[full]):
            return PhasePlan((Action(self.name, MAKE_ROOM, full, why="it is out of space", job=DEFRAGMENT_JOB),))
        quota = members[full].database.quota // MIB
        text = f"etcd refuses writes (alarm NOSPACE): after a defragmentation, {full} still uses {FULL:.0%} or more of its quota of {quota} MiB"
        return PhasePlan(problems=(Problem(Reason.ETCD_FULL, text, phase=self.name, cluster=True),))

    def _prevention(self, view: ClusterView) -> PhasePlan:
        """A command that ends soon begins no defragmentation, and neither does a cluster that is unwell or being updated."""
        if view.observed_for < QUIET or not view.healthy or view.updates.outdated:
            return PhasePlan()
        due = [name for name, etcd in in_quorum(view).items() if self._is_due(view, view.hosts[name], etcd.database)]
        why = "much of its database is unused"
        return self._one_of(view, [Action(self.name, DEFRAGMENT, name, why=why, job=DEFRAGMENT_JOB, housekeeping=True) for name in due])

    def _is_due(self, view: ClusterView, host: HostView, database: EtcdDatabase) -> bool:
        unused = database.size - database.used
        pressing = exceeds(database, NEARLY_FULL) and unused >= database.quota / 10
        wasteful = unused >= max(database.size / 2, WORTHWHILE)
        if not (pressing or wasteful) or host.maintenance or host.leaving or _rested_for(view, host) < REST:
            return False
        unnoticed = etcd_state(view).redundant and closed_window(view, self.name) is None
        return (pressing or unnoticed) and not reason_not_to_disrupt(view, host, Stops.ETCD, begins=True)

    @staticmethod
    def _one_of(view: ClusterView, actions: list[Action]) -> PhasePlan:
        """Plans the action that runs, else the first that can. Those that wait for a retry stay planned, so that their failures are kept."""
        able = sorted((a for a in actions if not backing_off(view, a)), key=lambda a: a.key not in view.running_keys)
        return PhasePlan((*able[:1], *(a for a in actions if backing_off(view, a))))

    def _corrupt(self, view: ClusterView) -> Problem:
        names = {member.id: member.name for member in etcd_state(view).members}
        damaged = sorted({names.get(alarm.member_id) or "a member" for alarm in alarms(view, CORRUPT)})
        text = f"etcd refuses requests (alarm CORRUPT): the data of {', '.join(damaged)} differ from those of the others"
        return Problem(Reason.ETCD_CORRUPT, text, phase=self.name, cluster=True)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Runs the job of the action."""
        etcd = in_quorum(view)[action.host]
        if action.type is CLEAR:
            job = Job(CLEAR_JOB, _content(etcd), ClearSpaceAlarm(), timeout=60)
        else:
            compact = etcd.database.revision if action.type is MAKE_ROOM else 0
            job = Job(DEFRAGMENT_JOB, _content(etcd), DefragmentEtcd(etcd.database.used, compact), TIMEOUT)
        await context.executor.run(action.host, job, reason=Reason.DEFRAGMENTATION_FAILED)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Names all members, because alarms and history are common to them."""
        return {action.host, *(h.name for h in view().joined_control_plane)}


def _content(etcd: EtcdFacts) -> str:
    """Returns the identity of what etcd holds. Each deletion changes it."""
    return digest(etcd.cluster_id, etcd.database.revision)


def _may_shrink(view: ClusterView, host: HostView, etcd: EtcdFacts) -> bool:
    """Tells whether another attempt at a full member is due. Its `used` cannot tell: etcd updates that only when it writes."""
    if not host.done(DEFRAGMENT_JOB):
        return True
    unchanged = host.done(DEFRAGMENT_JOB, _content(etcd))
    return _rested_for(view, host) >= (REST if unchanged else REST_WHILE_FULL)


def _rested_for(view: ClusterView, host: HostView) -> float:
    """Returns the seconds since the last attempt at this member. A time in the future comes from a clock that was wrong."""
    if host.facts is None or DEFRAGMENT_JOB not in host.facts.journal:
        return math.inf
    return abs(view.clock_of(host) - host.facts.journal[DEFRAGMENT_JOB].time)
