"""Decide how a host returns whose operating system was reinstalled. Pure.

A person confirms it with ``NAME=MACHINE-ID/FINGERPRINT``: the former machine is lost, and this host key is its successor's. The host is
then removed like any lost one, and joins like any new one. The new key is trusted only once the former machine is released.
"""

from collections.abc import Collection
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import joined, worded
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Problem
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.render.fingerprint import fingerprint
from sealcluster.rules import waits
from sealcluster.rules.commands import loss_command, removal_commands
from sealcluster.rules.etcd.rebuild import confirmed_backup, former_hosts, has_backup, is_control_plane_lost, successor_key, way_to_rebuild
from sealcluster.rules.removal.host_removal import (
    acknowledged,
    acknowledgement,
    acknowledgements,
    confirmation,
    new_host_key,
    with_losses_served,
)
from sealcluster.rules.removal.lost_claims import describe_volumes

REFUTED_AFTER = 180.0
"""The seconds after which a kubelet that still reports refutes a confirmation. Kubernetes notices its end within a minute."""
_REPLACED_KEY = "that key is from before a reinstallation and no longer counts: put the expected key back, or make a new one and list it"
_OF_ANOTHER_MACHINE = (Reason.HOST_KEY_MISMATCH, Reason.HOST_IDENTITY_CHANGED)


def confirmed_hosts(view: ClusterView) -> list[HostView]:
    """Return the hosts whose reinstallation a person has confirmed, and whose removal has not begun."""
    named = ((view.hosts.get(name), value) for name, value in dict.fromkeys(acknowledgements(view.state, view.annotations)))
    return [host for host, value in named if host is not None and _may_return(view, host) and value == confirmation(host)]


def _may_return(view: ClusterView, host: HostView) -> bool:
    """Return True if another machine answers in the place of a host that is to stay, and the cluster could take it in."""
    return _is_in_question(view, host) and not _other_way(view, host)


def _is_in_question(view: ClusterView, host: HostView) -> bool:
    return bool(new_host_key(host)) and not host.leaving and not view.deleting


def _other_way(view: ClusterView, host: HostView) -> str:
    """Return what a person must do if this host was reinstalled and a confirmation would not help; empty if one would."""
    if not view.initialized:
        return ""
    if host.was_control_plane and (former_hosts(view) == [host] or is_control_plane_lost(view)):
        return way_to_rebuild(view)
    if not view.cluster.reachable:
        return "it can join again once an API server answers"
    if view.adopted:
        return f"remove it, because no host joins an adopted cluster: {removal_commands(view, host.name, acknowledgement(view, host))}"
    return ""


def sign_of_life(view: ClusterView, host: HostView) -> Wait | None:
    """Return the wait for the former machine to fall silent. While it works, only its key has changed, or somebody poses as it."""
    node = view.node(host)
    if node is None or node.stale:
        return None
    return waits.for_time(f"the kubelet of the former {host.name} to stop, which shows that it was reinstalled", host.name)


def _is_refuted(view: ClusterView, host: HostView) -> bool:
    return sign_of_life(view, host) is not None and host.unreachable_for >= REFUTED_AFTER


def refuted_hosts(view: ClusterView) -> list[HostView]:
    """Return the hosts whose confirmation was a mistake. If it stayed open, their kubelet's next outage would get them cleaned."""
    reporting = [host for host in confirmed_hosts(view) if _is_refuted(view, host)]
    named = ((view.hosts.get(name), value) for name, value in acknowledgements(view.state, view.annotations))
    return reporting + [host for host, value in named if host is not None and _answers_itself(view, host, value)]


def _answers_itself(view: ClusterView, host: HostView, value: str) -> bool:
    """Return True if this is a confirmation, and the machine that it gives up answers with a trusted key and is to stay."""
    if host.facts is None or host.leaving or view.deleting:
        return False
    if view.rebuilding and confirmed_backup(view) is not None:  # it chooses another backup
        return False
    if is_control_plane_lost(view) and successor_key(host):  # it was reverted, and has the same ID as before
        return False
    return value.startswith(f"{host.facts.machine_id}/")


def with_confirmation(view: ClusterView, state: StateRecord, host: HostView) -> StateRecord:
    """Return the record with the successor's key. A later command or operator goes on without the annotation."""
    assert host.entry is not None
    key = successor_key(host)
    # Nothing is refused if known_hosts lists the new key beside the recorded one.
    former = (*host.entry.replaced_keys, *(host.refused_key.expected if host.refused_key else ()), fingerprint(host.entry.host_key))
    replaced = tuple(each for each in dict.fromkeys(former) if each not in ("", fingerprint(key)))
    return with_losses_served(view, state, host.name).with_changed_host(host.name, next_host_key=key, replaced_keys=replaced)


def with_ways_back(view: ClusterView, problems: list[Problem]) -> list[Problem]:
    """Return the problems with the way back for each host that may be reinstalled, and without those that a person has answered."""
    if confirmed_backup(view) is not None and not view.rebuilding:
        lost = {host.name for host in former_hosts(view)}
        return [problem for problem in problems if not _follows_from_loss(problem, lost)]
    found = []
    for problem in problems:
        host = view.hosts.get(problem.host)
        if view.hold is not None and problem == view.hold.problem and is_control_plane_lost(view):
            found.append(_with_rebuild(view, problem, is_outdated=bool(view.hold.take_over)))
        elif host is None or problem.reason not in _OF_ANOTHER_MACHINE:
            found.append(problem)
        elif not _is_answered(view, host):
            found.append(_with_way_back(view, host, problem) if _is_in_question(view, host) else problem)
    return found


def _follows_from_loss(problem: Problem, lost: Collection[str]) -> bool:
    """Return True for a problem that the confirmed rebuild of these control-plane hosts ends."""
    return problem.reason is Reason.ETCD_UNHEALTHY or (problem.host in lost and problem.reason in _OF_ANOTHER_MACHINE)


def _with_rebuild(view: ClusterView, problem: Problem, *, is_outdated: bool) -> Problem:
    """Return the problem of held records with the way to a new control plane. Outdated ones cannot be taken over before that."""
    if is_outdated:
        return replace(problem, remedy=f"unless another manager is the right one, {way_to_rebuild(view)}")
    way = way_to_rebuild(view) if has_backup(view) else "you need a backup of your own (docs/disaster-recovery.md)"
    return replace(problem, remedy=joined(problem.remedy, f"to keep the cluster instead, {way}"))


def _is_answered(view: ClusterView, host: HostView) -> bool:
    if host.leaving or view.deleting:
        return acknowledged(view, host)
    # A person who was wrong must see the problem again, because its other remedy is the one that helps.
    return not _is_refuted(view, host) and host in confirmed_hosts(view)


def _way_past_former_machine(view: ClusterView, host: HostView) -> str:
    """Return what a person must do while the former machine works, because a confirmation would be dismissed; empty once it is silent."""
    if sign_of_life(view, host) is None:
        return ""
    return (
        f"it cannot join while the kubelet of the former {host.name} still reports: "
        "power that machine off and look again in a minute, or list the new machine under another name"
    )


def _with_way_back(view: ClusterView, host: HostView, problem: Problem) -> Problem:
    command = loss_command(view, acknowledgement(view, reinstalled=host))
    confirm = f"give up the data that it had, {describe_volumes(view, host)} included, and let it join again: {command}"
    way = _other_way(view, host) or _way_past_former_machine(view, host) or confirm
    assert host.entry is not None
    has_replaced_key = host.refused_key is not None and fingerprint(host.refused_key.key) in host.entry.replaced_keys
    first = _REPLACED_KEY if has_replaced_key else problem.remedy
    return replace(problem, remedy=worded("{}; if it was reinstalled, {}", first, way))
