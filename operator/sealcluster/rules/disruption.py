"""May this host be stopped now? The one gate for every disruption.

Each `ActionType` declares what it stops, and the planner passes every plan through `admit`. Phases that choose which
host goes first ask `reason_not_to_disrupt` beforehand, so that the turn never goes to a host that the gate holds back.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TypeVar

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import DEFRAGMENT_JOB, ETCD_PATCH_JOB, INIT_SCRIPT, JOIN_JOB, MOVE_JOB, SETTINGS_JOB, UPGRADE_JOB
from sealcluster.core.plan import Action, PhasePlan, Stops
from sealcluster.core.quorum import etcd_state
from sealcluster.core.state import MAINTENANCE
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.bootstrap import INIT_CRI
from sealcluster.rules.certificates import API_SERVER_JOB, RESTART_CONTROLLERS_JOB, TRUST_JOB, hosts_with_old_authorities
from sealcluster.rules.gates import reason_to_await_gates
from sealcluster.rules.host_removal import ETCD_JOB
from sealcluster.rules.names import running_job
from sealcluster.rules.rollout.operating_system import REBOOT_JOB, TASK_JOB, rebooting

_STOPPING_JOBS = (
    *(ETCD_PATCH_JOB, UPGRADE_JOB, SETTINGS_JOB, INIT_CRI, INIT_SCRIPT, TASK_JOB, REBOOT_JOB),
    *(RESTART_CONTROLLERS_JOB, API_SERVER_JOB, TRUST_JOB, MOVE_JOB, DEFRAGMENT_JOB),
)
"""Journal steps that stop a part of a joined host's control plane. An earlier operator may have left one running."""
_STOPS_AT_ONCE = frozenset({Stops.CONTROLLERS, Stops.API_SERVER, Stops.ETCD, Stops.MEMBER})

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class _Request:
    """The arguments of `reason_not_to_disrupt`."""

    view: ClusterView
    host: HostView
    starting: Sequence[Action]

    @property
    def others(self) -> list[HostView]:
        """The other control-plane hosts that are part of the cluster and stay."""
        return [h for h in self.view.serving_control_plane if h.name != self.host.name]


def first_obstacle(checks: Iterable[Callable[[T], str]], subject: T) -> str:
    """What the first check that objects waits for; empty if none does."""
    return next((text for check in checks if (text := check(subject))), "")


def admit(view: ClusterView, plans: Mapping[str, PhasePlan], acts: Callable[[str], bool]) -> dict[str, PhasePlan]:
    """The plans in which every action waits that may not stop its host now. Earlier phases go first.

    `acts` tells by its name whether the actions of a phase can start at all. Those that cannot take nobody's turn.
    """
    starting: list[Action] = []
    through_gates: list[Action] = []
    admitted = {}
    for name, plan in plans.items():
        actions = []
        for planned in plan.actions:
            action = _held_back(view, planned, starting)
            if action.gated and not action.waiting_for and action.key not in view.running_keys:
                action = replace(action, waiting_for=reason_to_await_gates(view, action, through_gates))
                through_gates += [action] if acts(name) and not action.waiting_for else []
            if _takes_the_turn(view, action) and acts(name) and not action.waiting_for and not backing_off(view, action):
                starting.append(action)
            actions.append(action)
        admitted[name] = replace(plan, actions=tuple(actions))
    return admitted


def _held_back(view: ClusterView, action: Action, starting: Sequence[Action]) -> Action:
    if action.waiting_for or action.type.stops not in _CHECKS or action.key in view.running_keys:
        return action
    host = view.hosts.get(_target(action))
    if host is None or (action.job and running_job(host, action.job)):  # the action only waits for its job to end
        return action
    reason = reason_not_to_disrupt(view, host, action.type.stops, urgent=action.urgent, starting=starting)
    return replace(action, waiting_for=reason) if reason else action


def reason_not_to_disrupt(
    view: ClusterView,
    host: HostView,
    stops: Stops,
    *,
    begins: bool = False,
    urgent: bool = False,
    starting: Sequence[Action] = (),
) -> str:
    """What must happen before an action may stop this part of the host; empty: it may now.

    `begins`: the action begins an update, which can wait until the whole control plane is healthy.
    `urgent`: a certificate would expire otherwise, which is worse than a short outage.
    `starting`: actions that start in this pass.
    """
    if not host.was_control_plane or not view.initialized or stops not in _CHECKS:
        return ""
    checks = _CHECKS[stops]
    if begins:
        checks = (*_BEFORE_AN_UPDATE, *checks)
    elif urgent and stops is Stops.CONTROLLERS:
        checks = ()
    elif urgent or _is_down(view, host, stops):
        checks = (_no_other_host_stops,)
    return first_obstacle(checks, _Request(view, host, starting))


def _is_down(view: ClusterView, host: HostView, stops: Stops) -> bool:
    """True if what the action stops does not work anyway. The action then costs nothing, and may be the repair."""
    if stops is Stops.ETCD:
        return host.name not in etcd_state(view).healthy
    return stops in (Stops.CONTROLLERS, Stops.API_SERVER) and host.name not in view.cluster.ready_control_plane


# --- the checks -------------------------------------------------------------------------------------------------------
def _no_other_host_stops(request: _Request) -> str:
    """One control-plane host at a time. A host that is about to stop still looks healthy."""
    view = request.view
    for action in (*view.running.values(), *request.starting):
        if _takes_the_turn(view, action) and _target(action) != request.host.name:
            return waits.for_step(f"{_target(action)} to finish its step: {action.title}", action.phase, action.host, action.type.name)
    for other in view.joined_control_plane:
        if other.name != request.host.name and is_stopping(view, other):
            return waits.for_time(f"the control plane on {other.name} to be back", other.name)
    return ""


def _others_serve(request: _Request) -> str:
    """What broke one host must not reach the next. Hosts that are unreachable, failing or set aside hold up nobody."""
    healthy = etcd_state(request.view).healthy
    for other in request.others:
        if request.view.failing(other):
            continue
        if other.name not in request.view.cluster.ready_control_plane:
            return waits.api_server(other.name)
        if other.name not in healthy:
            return waits.for_health(f"the etcd member on {other.name}", other.name)
    return ""


def _an_api_server_stays(request: _Request) -> str:
    """The last API server that answers keeps running, unless it is the only one that the cluster has."""
    others = request.others
    if not others or any(_serves(request.view, other) for other in others):
        return ""
    return waits.api_server(others[0].name)


def _quorum_stays(request: _Request) -> str:
    """The other members have the quorum, unless they are too few even if all of them are healthy."""
    view, etcd = request.view, etcd_state(request.view)
    serving = {name for name in etcd.healthy if _serves(view, view.hosts[name])}
    down = [m.name or m.id for m in etcd.voters if m.name != request.host.name and m.name not in serving]
    if not down or len(etcd.voters) - 1 - len(down) >= etcd.quorum:
        return ""
    if down[0] in view.hosts and view.hosts[down[0]].maintenance:
        return waits.maintenance(down[0])
    return waits.etcd_member(down[0])


def _third_member_has_joined(request: _Request) -> str:
    """Two members have no quorum without either of them, so a third one joins first."""
    joining = third_member(request.view)
    return waits.join(joining) if joining is not None else ""


def _quorum_outlasts_maintenance(request: _Request) -> str:
    """A person may switch off every host in maintenance, for as long as they like."""
    view, etcd = request.view, etcd_state(request.view)
    left = [m for m in etcd.voters if m.name in etcd.healthy and m.name != request.host.name]
    left = [m for m in left if not view.hosts[m.name].maintenance]
    if len(left) >= etcd.quorum:
        return ""
    return waits.for_health(f"more healthy etcd members: {len(left)} of {len(etcd.voters)} would be left, {etcd.quorum} are needed")


def _no_update_has_begun(request: _Request) -> str:
    updating = request.view.updates.updating_control_plane
    return waits.update(updating) if updating else ""


def _all_members_are_healthy(request: _Request) -> str:
    etcd = etcd_state(request.view)
    others = (m for m in etcd.members if m.name != request.host.name)
    sick = next((m.name or m.id for m in others if m.learner or m.name not in etcd.healthy), "")
    return waits.etcd_member(sick) if sick else ""


def _all_api_servers_answer(request: _Request) -> str:
    ready = request.view.cluster.ready_control_plane
    silent = next((h.name for h in request.others if h.name not in ready and not h.leaving), "")
    return waits.api_server(silent) if silent else ""


def _new_members_have_joined(request: _Request) -> str:
    """Hosts that can join now make etcd redundant first. They wait for outdated hosts, so those do not wait for them."""
    view = request.view
    if etcd_state(view).redundant or request.host.leaving or view.updates.outdated_control_plane:
        return ""
    joining = _joining(view)
    return waits.join(joining) if joining is not None else ""


_Checks = tuple[Callable[[_Request], str], ...]
_CHECKS: Mapping[Stops, _Checks] = {
    Stops.CONTROLLERS: (_no_other_host_stops, _others_serve),
    Stops.API_SERVER: (_no_other_host_stops, _others_serve, _an_api_server_stays),
    Stops.ETCD: (_no_other_host_stops, _quorum_stays, _others_serve, _third_member_has_joined),
    Stops.MEMBER: (_no_other_host_stops,),
    Stops.HOST: (_quorum_outlasts_maintenance, _no_update_has_begun, _no_other_host_stops),
}
"""For control-plane hosts. `reason_not_to_drain` limits the drains of all hosts, and `core.quorum` the changes of members."""
_BEFORE_AN_UPDATE: _Checks = (_all_members_are_healthy, _all_api_servers_answer, _new_members_have_joined)


# --- what the checks observe ------------------------------------------------------------------------------------------
def _target(action: Action) -> str:
    """The host that the action disrupts. A member is removed by a job on another host."""
    return action.subject or action.host if action.type.stops is Stops.MEMBER else action.host


def _takes_the_turn(view: ClusterView, action: Action) -> bool:
    """True if no other control-plane host may be stopped beside this action."""
    if action.type.stops not in _STOPS_AT_ONCE and action.job not in (JOIN_JOB, ETCD_JOB):
        return False
    host = view.hosts.get(_target(action))
    return host is not None and host.was_control_plane


def is_stopping(view: ClusterView, host: HostView) -> bool:
    """True while a job of ours stops the host's control plane, or has ended and the stop follows by itself."""
    if running_job(host, *_STOPPING_JOBS):
        return True
    if host.leaving or host.entry is None or not host.entry.drained_for_update:
        return False
    return host.booting or rebooting(view, host)


def _serves(view: ClusterView, host: HostView) -> bool:
    """True if the host's API server answers, and nobody was told that they may switch the host off."""
    set_aside = host.maintenance and host.entry is not None and host.entry.drained == MAINTENANCE
    return host.name in view.cluster.ready_control_plane and not set_aside


def _joining(view: ClusterView) -> HostView | None:
    """A control-plane host that is to join. One whose join keeps failing does not count: an update may repair that."""
    waiting = (h for h in view.control_plane if not h.maintenance and not view.joined(h))
    return next((h for h in waiting if h.error is not None or not view.failing(h)), None)


def third_member(view: ClusterView) -> HostView | None:
    """The host that must join before either of etcd's two members may stop; None if there is no such host.

    No host joins while the control plane changes its certificate authorities, so that change goes first. Nor can one
    join before the first host is upgraded. A cluster that has lost a member then waits for a person; one that had two
    all along pauses for that upgrade, as for any other.
    """
    voters = {member.name for member in etcd_state(view).voters}
    if len(voters) != 2 or not voters <= {h.name for h in view.control_plane} or hosts_with_old_authorities(view):
        return None
    joining = _joining(view)
    if joining is None or not view.updates.outdated_control_plane:
        return joining
    can_join = view.cluster.kubeadm_version in ("", view.version)  # empty until it is observed
    lost_one = bool(view.annotations.get(ACKNOWLEDGE_LOST_ANNOTATION))
    return joining if (can_join or lost_one) and not view.updates.ahead else None


def backing_off(view: ClusterView, action: Action) -> bool:
    """True while the action failed and waits for its retry. Another host may then go first."""
    failed = view.failures.get(action.key)
    return failed is not None and view.monotonic < failed.retry_at


# --- drains: spec.rollout.maxUnavailable ------------------------------------------------------------------------------
def max_unavailable(view: ClusterView) -> int:
    """Number of hosts that may be drained at the same time."""
    value = view.spec.rollout.max_unavailable
    if isinstance(value, int):
        return value
    return max(1, len(view.workers) * int(str(value).rstrip("%")) // 100)


def set_aside(view: ClusterView) -> tuple[str, ...]:
    """Hosts of the cluster that are in maintenance. They count as drained, also while their drain waits."""
    return tuple(h.name for h in view.desired if h.maintenance and view.joined(h))


def cordoned(view: ClusterView, host: HostView) -> bool:
    """True if we cordoned the Node."""
    node = view.node(host)
    return node is not None and node.cordoned


def unavailable_hosts(view: ClusterView, *more: str) -> dict[str, None]:
    """Hosts that we have drained or are draining, for whatever reason, after `more` of them. One that leaves counts until its pods have gone.

    A dict without values, because its order tells which one people read.
    """
    return dict.fromkeys((*more, *(h.name for h in view.hosts.values() if cordoned(view, h) and not _waits_for_others(view, h))))


def _waits_for_others(view: ClusterView, host: HostView) -> bool:
    """True if a cordoned host needs nothing but the progress of others, so that they must not wait for it: it is lost or only has to be cleaned, its
    replacement has to join first, or it is back from maintenance and other hosts are updated first."""
    if not host.leaving:
        return host.entry is not None and host.entry.drained == MAINTENANCE and not host.maintenance
    begun = host.entry is not None and host.entry.leaving
    return host.facts is None or host.name in view.drained or (host.was_control_plane and not begun)


def reason_not_to_drain(view: ClusterView, host: HostView, busy: Mapping[str, None]) -> str:
    """What the drain of a host waits for while these hosts are away or come first; empty: nothing. One that is cordoned already always goes on, else
    two hosts could wait for each other."""
    if cordoned(view, host) or len(busy) - (host.name in busy) < max_unavailable(view):
        return ""
    other = next(view.hosts[name] for name in busy if name != host.name)
    wait = waits.removal(other.name) if other.leaving else waits.update(other.name)
    if other.maintenance:
        wait = waits.maintenance(other.name)
    return Wait(f"{wait}: spec.rollout.maxUnavailable is {view.spec.rollout.max_unavailable}", wait.awaited)
