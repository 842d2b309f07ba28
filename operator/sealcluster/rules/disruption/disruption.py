"""Decide whether an action may stop its host, or a part of it, now.

Upgrades, reboots, renewals of certificates and repairs all restart parts of the control plane, and their phases know nothing of each
other. Each restart is harmless alone. Two at once, or one while another host is broken, can cost etcd its quorum and take the
Kubernetes API down. So this is decided here, for all phases together.

Each `ActionType` declares what it stops: pods, the controllers, the API server, etcd, or the whole host. `rules.admission` asks here whether
the control plane can spare that, and `_CHECKS` lists the conditions. Above all, only one control-plane host is stopped at a time.

A part that is down already may be stopped with fewer checks. Otherwise a broken cluster could never be repaired.

A phase that chooses which host goes first asks `reason_not_to_disrupt` beforehand. Otherwise it might keep choosing a host that has to
wait, while another one could go.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TypeVar

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.etcd.quorum import etcd_state, may_vote
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import (
    DEFRAGMENT_JOB,
    ETCD_PATCH_JOB,
    ETCD_QUOTA_JOB,
    HOST_SCRIPT_JOBS,
    INIT_SCRIPT,
    JOIN_JOB,
    MOVE_JOB,
    SETTINGS_JOB,
    TASK_JOB,
    UPGRADE_JOB,
)
from sealcluster.core.paths import ETCD_MANIFEST
from sealcluster.core.plan import Action, Stops
from sealcluster.core.repair.symptoms import KUBELET, RUNTIME, Part
from sealcluster.core.safety.activities import Activity
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.hosts.bootstrap import INIT_CRI
from sealcluster.rules.hosts.operating_system import REBOOT_JOB, is_going_down, rebooting
from sealcluster.rules.keys.certificates import hosts_with_old_authorities
from sealcluster.rules.names import API_SERVER_JOB, REPLACE_MEMBER, RESTART_CONTROLLERS_JOB, SERVICE_ACCOUNT_JOB, TRUST_JOB, running_job
from sealcluster.rules.removal.host_removal import ETCD_JOB

_STOPPING_JOBS = (
    ETCD_PATCH_JOB,
    ETCD_QUOTA_JOB,
    UPGRADE_JOB,
    SETTINGS_JOB,
    INIT_CRI,
    INIT_SCRIPT,
    HOST_SCRIPT_JOBS,
    TASK_JOB,
    REBOOT_JOB,
    RESTART_CONTROLLERS_JOB,
    API_SERVER_JOB,
    TRUST_JOB,
    SERVICE_ACCOUNT_JOB,
    MOVE_JOB,
    DEFRAGMENT_JOB,
)
"""Journal steps that stop a part of a joined host's control plane. An earlier operator may have left one running."""
_EXCLUSIVE_STOPS = frozenset({Stops.CONTROLLERS, Stops.API_SERVER, Stops.ETCD, Stops.POWER, Stops.MEMBER})
"""The disruptions that only one control-plane host may have at a time."""
_NEEDED_FOR_A_START = frozenset({Part.DISK, Part.UNIT, Part.RESOLVER, Part.DIRECTORY, Part.POD, Part.UNANSWERED})
"""With a symptom of these parts, the container of a static pod might not start again."""

T = TypeVar("T")
Found = TypeVar("Found")


@dataclass(frozen=True, slots=True)
class _Request:
    """The question whether a control-plane host may be disrupted, as each check receives it."""

    view: ClusterView
    host: HostView
    starting: Sequence[Action]

    @property
    def others(self) -> list[HostView]:
        """The other control-plane hosts that are part of the cluster and stay."""
        return [h for h in self.view.serving_control_plane if h.name != self.host.name]


def first_obstacle(checks: Iterable[Callable[[T], Found | None]], subject: T) -> Found | None:
    """Run the checks in order, and return the wait of the first one that objects."""
    for check in checks:
        if wait := check(subject):
            return wait
    return None


def reason_to_spare_host(view: ClusterView, action: Action, starting: Sequence[Action]) -> Wait | None:
    """Return what the action waits for if the control plane cannot spare what it stops. `starting` has those that start in this pass."""
    host = view.hosts.get(action.disrupted_host)
    if host is None or action.type.stops not in _CHECKS:
        return None
    if action.job and running_job(host, action.job):
        return None  # it only attaches to its job, which runs already
    wait = reason_not_to_disrupt(view, host, action.type.stops, urgent=action.urgent, starting=starting)
    if wait is None and _would_lose_static_pods(view, host, action):
        return _containers_to_start(host)
    return wait


def _would_lose_static_pods(view: ClusterView, host: HostView, action: Action) -> bool:
    """Return whether the action would replace the working static pods of a control plane on a host that cannot start pods.

    The old pods would stop, and the new ones would never start. A script or a reboot is allowed there, because it may fix the container
    runtime.
    """
    replaces_them = action.job in (UPGRADE_JOB, ETCD_PATCH_JOB, SETTINGS_JOB)
    return replaces_them and has_failing_runtime(host) and host.name in view.cluster.ready_control_plane


def has_failing_runtime(host: HostView) -> bool:
    """Return True if the host keeps failing to start a pod, even one that needs no pod network."""
    return any(symptom.part is Part.POD for symptom in host.symptoms)


def _containers_to_start(host: HostView) -> Wait:
    return waits.for_health(f"{host.name} to start containers again", host.name)


def reason_not_to_disrupt(
    view: ClusterView,
    host: HostView,
    stops: Stops,
    *,
    begins: bool = False,
    urgent: bool = False,
    starting: Sequence[Action] = (),
) -> Wait | None:
    """Return what an action waits for before it may stop this part of the host, or None if it may do so now.

    `begins`: the action begins an update, which can wait until the whole control plane is healthy.
    `urgent`: a certificate would expire otherwise, which is worse than a short outage.
    `starting`: actions that start in this pass.
    """
    if stops is Stops.ETCD and is_going_down(view, host):  # on a worker too, the reboot would interrupt an upgrade or a script
        return waits.shutdown(host.name)
    if not host.was_control_plane or not view.initialized or stops not in _CHECKS:
        return None
    # While a host's etcd member is being replaced, its static pod is set aside. Other work waits for the new member, except for a cut of
    # the power and a move to another address.
    has_pods_aside = host.treatment.member and host.facts is not None and ETCD_MANIFEST not in host.facts.manifests
    if has_pods_aside and stops not in (Stops.MEMBER, Stops.POWER) and Activity.MOVE not in host.activities:
        return waits.for_step(f"the new etcd member on {host.name}", REPLACE_MEMBER)
    if _might_stay_down(view, host, stops):
        return _containers_to_start(host)
    checks = (*_CHECKS[stops], _no_other_host_goes_down)
    if begins:
        checks = (*_BEFORE_AN_UPDATE, *checks)
    elif urgent and stops is Stops.CONTROLLERS:
        checks = ()
    elif urgent or _is_down(view, host, stops):
        checks = (_no_other_host_stops,)
    return first_obstacle(checks, _Request(view, host, starting))


def reason_to_keep_quorum(view: ClusterView, host: HostView) -> Wait | None:
    """Return what to wait for before the host may be off for an unlimited time, or None if etcd keeps its quorum without it.

    This also applies to a host that we cannot reach, because its member may still vote.
    """
    return _quorum_outlasts_maintenance(_Request(view, host, ())) if host.was_control_plane else None


def _might_stay_down(view: ClusterView, host: HostView, stops: Stops) -> bool:
    """Return whether the action would stop working containers on a host that may be unable to start them again.

    This holds even for an urgent action: a certificate that is about to expire is better than an API server that does not come back.
    """
    if stops not in (Stops.CONTROLLERS, Stops.API_SERVER) or _is_down(view, host, stops):
        return False
    is_recovering = host.treatment.cause in (RUNTIME, KUBELET)
    return is_recovering or any(symptom.part in _NEEDED_FOR_A_START for symptom in host.symptoms)


def _is_down(view: ClusterView, host: HostView, stops: Stops) -> bool:
    """Return whether what the action stops is down already. The action then costs nothing, and may be the repair."""
    if stops is Stops.ETCD:
        return host.name not in etcd_state(view).healthy and not _has_unseen_recovery(view) and not _may_vote_unseen(view, host)
    if stops in (Stops.CONTROLLERS, Stops.API_SERVER):
        return host.name not in view.cluster.ready_control_plane
    return False


def _may_vote_unseen(view: ClusterView, host: HostView) -> bool:
    """Return whether etcd has its quorum, perhaps thanks to a member on this host that runs but cannot be asked."""
    is_unasked = host.facts is not None and host.facts.etcd is None
    return is_unasked and may_vote(host) and bool(etcd_state(view).healthy)


def _has_unseen_recovery(view: ClusterView) -> bool:
    """Return whether our observations of etcd contradict each other.

    A healthy member proves that there is a quorum. If too many members were last seen down for that, one of them has recovered since.
    We cannot tell which, so none of them may be stopped on the grounds that it is down anyway.
    """
    etcd = etcd_state(view)
    seen_down = {host.name for host in view.joined_control_plane if host.facts is not None} - etcd.healthy
    return bool(etcd.healthy) and sum(member.name not in seen_down for member in etcd.voters) < etcd.quorum


# --- the checks -------------------------------------------------------------------------------------------------------
def _no_other_host_stops(request: _Request) -> Wait | None:
    """Require that no other control-plane host is being stopped.

    Actions and jobs tell this, because a host that is about to stop still looks healthy.
    """
    view = request.view
    for action in (*view.running.values(), *request.starting):
        disrupted = action.disrupted_host
        if takes_the_turn(view, action) and disrupted != request.host.name:
            text = f"{disrupted} to finish its step: {action.title}"
            return waits.for_step(text, action.phase, action.host, action.type.name)
    for other in view.joined_control_plane:
        if other.name != request.host.name and is_stopping(view, other):
            return waits.for_time(f"the control plane on {other.name} to be back", other.name)
    return None


def _no_other_host_goes_down(request: _Request) -> Wait | None:
    """Require that no other control-plane host is about to reboot or shut down.

    A host whose etcd member is down already need not wait: it had better be repaired before the other one goes too.
    """
    view = request.view
    going = [other.name for other in view.joined_control_plane if other.name != request.host.name and is_going_down(view, other)]
    if going and not _is_down(view, request.host, Stops.ETCD):
        return waits.shutdown(going[0])
    return None


def _others_serve(request: _Request) -> Wait | None:
    """Require a healthy API server and etcd member on the other hosts, so that what broke one does not reach the next.

    Hosts that are unreachable, failing or in maintenance are not waited for.
    """
    healthy = etcd_state(request.view).healthy
    for other in request.others:
        if request.view.failing(other):
            continue
        if other.name not in request.view.cluster.ready_control_plane:
            return waits.api_server(other.name)
        if other.name not in healthy:
            return waits.for_health(f"the etcd member on {other.name}", other.name)
    return None


def _an_api_server_stays(request: _Request) -> Wait | None:
    """Require that another API server answers, unless the cluster has only this one."""
    others = request.others
    if not others or any(_serves(request.view, other) for other in others):
        return None
    return waits.api_server(others[0].name)


def _quorum_stays(request: _Request) -> Wait | None:
    """Require that the other members of etcd have the quorum without this one.

    With one or two members they never have. Such a cluster could never be updated, so there it is enough that no other member is down.
    """
    view = request.view
    etcd = etcd_state(view)
    serving = {name for name in etcd.healthy if _serves(view, view.hosts[name])}
    other_voters = [member for member in etcd.voters if member.name != request.host.name]
    down = [member.name or member.id for member in other_voters if member.name not in serving]
    remaining = len(etcd.voters) - 1 - len(down)
    if not down or remaining >= etcd.quorum:
        return None
    awaited = down[0]
    if awaited in view.hosts and view.hosts[awaited].set_aside:
        return waits.maintenance(awaited)
    return waits.etcd_member(awaited)


def _no_member_is_replaced(request: _Request) -> Wait | None:
    """Require that no healthy member of etcd is stopped while another one is being replaced.

    The state record is asked, because between the removal of the old member and the addition of the new one, etcd's own list looks
    complete.
    """
    replaced = [name for name, each in request.view.state.treatments.items() if each.member and name != request.host.name]
    if replaced and request.host.name in etcd_state(request.view).healthy:
        return waits.for_step(f"the new etcd member on {replaced[0]}", REPLACE_MEMBER)
    return None


def _third_member_has_joined(request: _Request) -> Wait | None:
    """Require that a third member joins first, because two members lose their quorum when either of them stops."""
    joining = third_member(request.view)
    return None if joining is None else waits.join(joining)


def _quorum_outlasts_maintenance(request: _Request) -> Wait | None:
    """Require that the healthy members outside maintenance have the quorum.

    A person may switch off every host in maintenance, for as long as they like.
    """
    view = request.view
    etcd = etcd_state(view)
    other_voters = [member.name for member in etcd.voters if member.name != request.host.name]
    remaining = [name for name in other_voters if name in etcd.healthy and not view.hosts[name].set_aside]
    if len(remaining) >= etcd.quorum:
        return None
    shortage = f"{len(remaining)} of {len(etcd.voters)} would be left, {etcd.quorum} are needed"
    if set_aside := [name for name in other_voters if name in etcd.healthy and name not in remaining]:
        shortage += f"; end the maintenance of {', '.join(set_aside)} first"
    return waits.for_health(f"more healthy etcd members: {shortage}")


def _no_update_has_begun(request: _Request) -> Wait | None:
    """Require that no control-plane host is in the middle of its update."""
    updating = request.view.updates.updating_control_plane
    return waits.update(updating) if updating else None


def _all_members_are_healthy(request: _Request) -> Wait | None:
    """Require that every other member of etcd is a healthy voter."""
    etcd = etcd_state(request.view)
    for member in etcd.members:
        if member.name == request.host.name:
            continue
        if member.learner or member.name not in etcd.healthy:
            return waits.etcd_member(member.name or member.id)
    return None


def _all_api_servers_answer(request: _Request) -> Wait | None:
    """Require that the API server answers on every other control-plane host that stays."""
    ready = request.view.cluster.ready_control_plane
    for other in request.others:
        if other.name not in ready and not other.leaving:
            return waits.api_server(other.name)
    return None


def _new_members_have_joined(request: _Request) -> Wait | None:
    """Require that new control-plane hosts join before an update begins, if etcd cannot yet spare a member. The API then stays up."""
    view = request.view
    if etcd_state(view).redundant or request.host.leaving:
        return None
    if view.updates.outdated_control_plane:
        return None  # new hosts wait for the outdated ones, so those must not wait for them
    joining = _next_to_join(view)
    return None if joining is None else waits.join(joining)


_Checks = tuple[Callable[[_Request], Wait | None], ...]
_CHECKS: Mapping[Stops, _Checks] = {
    Stops.CONTROLLERS: (_no_other_host_stops, _others_serve),
    Stops.API_SERVER: (_no_other_host_stops, _others_serve, _an_api_server_stays),
    Stops.ETCD: (_no_other_host_stops, _quorum_stays, _others_serve, _third_member_has_joined, _no_member_is_replaced),
    Stops.POWER: (_quorum_outlasts_maintenance, _no_other_host_stops),
    Stops.MEMBER: (_no_other_host_stops, _no_member_is_replaced),
    Stops.HOST: (_quorum_outlasts_maintenance, _no_update_has_begun, _no_other_host_stops),
}
"""The checks that a control-plane host must pass, by what the action stops.

`rules.disruption.drains` limits the drains of all hosts, and `core.etcd.quorum` the changes of members.
"""
_BEFORE_AN_UPDATE: _Checks = (_all_members_are_healthy, _all_api_servers_answer, _new_members_have_joined)
"""The further checks before an update begins. It is not urgent, so it can wait until the whole control plane is healthy."""


# --- what the checks observe ------------------------------------------------------------------------------------------
def takes_the_turn(view: ClusterView, action: Action) -> bool:
    """Return whether no other control-plane host may be stopped while this action runs. A join counts too, because it changes the
    quorum."""
    is_exclusive = action.type.stops in _EXCLUSIVE_STOPS or action.job in (JOIN_JOB, ETCD_JOB)
    if not is_exclusive:
        return False
    host = view.hosts.get(action.disrupted_host)
    return host is not None and host.was_control_plane


def is_stopping(view: ClusterView, host: HostView) -> bool:
    """Return whether a job of ours stops the host's control plane, or has ended and left the host to reboot."""
    if running_job(host, *_STOPPING_JOBS) or host.treatment.boot_id:  # a repair records the boot ID when it reboots the host
        return True
    if Activity.OUTAGE in host.activities and host.facts is not None:
        return True  # these facts may be older than the cut of its power
    if host.leaving or Activity.UPDATE not in host.activities:
        return False
    return host.booting or rebooting(view, host) or (host.facts is not None and host.facts.shutting_down)


def _serves(view: ClusterView, host: HostView) -> bool:
    """Return whether the host's API server answers, and can be counted on. A person may power off a host that is drained for
    maintenance."""
    if host.set_aside and drained_for(host.entry) is Purpose.MAINTENANCE:
        return False
    return host.name in view.cluster.ready_control_plane


def _next_to_join(view: ClusterView) -> HostView | None:
    """Return the first control-plane host that has yet to join.

    A host that answers but keeps failing does not count, because an update may be what repairs its join.
    """
    for host in view.control_plane:
        if host.set_aside or view.joined(host):
            continue
        if host.error is not None or not view.failing(host):
            return host
    return None


def third_member(view: ClusterView) -> HostView | None:
    """Return the host that must join before either of etcd's two members may stop, if there is such a host.

    Two members lose their quorum when one stops, so it is better to wait for a third that the spec has. But the wait must be able to
    end:

    - No host joins during a rotation of the CAs, so the rotation goes first.
    - A new host cannot join with a newer Kubernetes version before the first host is upgraded. A cluster that always had two members
      then goes ahead, and its API pauses as in any of its updates. One that has lost its third member keeps waiting, and a person
      decides.
    """
    voters = {member.name for member in etcd_state(view).voters}
    has_two_that_stay = len(voters) == 2 and voters <= {host.name for host in view.control_plane}
    if not has_two_that_stay or hosts_with_old_authorities(view):
        return None
    joining = _next_to_join(view)
    if joining is None or not view.updates.outdated_control_plane:
        return joining
    can_join = view.cluster.kubeadm_version in ("", view.version)  # empty until it is observed
    has_lost_member = bool(view.annotations.get(ACKNOWLEDGE_LOST_ANNOTATION))
    joins_first = can_join or has_lost_member
    if joins_first and not view.updates.ahead:
        return joining
    return None
