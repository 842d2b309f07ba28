"""What removing one host and deleting the cluster share: is the host ours, is it lost, what is left on it."""

from __future__ import annotations

from collections.abc import Mapping

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.facts import ObservedMember
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.core.plan import ActionType, Problem, Stops
from sealcluster.core.quorum import etcd_state
from sealcluster.core.requests import is_served, unused_value, with_served
from sealcluster.core.state import InventoryEntry, StateRecord
from sealcluster.core.view import ClusterView

REMOVE_MEMBER = ActionType("remove-member", "remove the etcd member of {subject}", Stops.MEMBER)

CLEAN_JOB = "clean"
ETCD_JOB = "etcd-member"
ETCD_JOBS = (INIT_JOB, JOIN_JOB, ETCD_JOB)
"""Jobs that change the members of etcd. They must not be interrupted on a control-plane host."""
PATIENCE = 3
"""Failed observations in a row after which a host that must be removed counts as lost, not as rebooting."""

NOT_CLEANED = "network interfaces and rules"
"""Last line of what `ReleaseHost` leaves."""
SHOWN = 10
"""Differences of a cleaned host that a message lists. The log has more."""


def _acknowledgements(view: ClusterView) -> list[tuple[str, str]]:
    """Host names and machine IDs in the annotation."""
    pairs = (text.partition("@")[0].partition("=") for text in _open_acknowledgements(view))
    return [(name, machine) for name, _, machine in pairs]


def _open_acknowledgements(view: ClusterView) -> list[str]:
    """Parts of the annotation that have not released a host yet. A machine that has joined again is not lost."""
    texts = (text.strip() for text in view.annotations.get(ACKNOWLEDGE_LOST_ANNOTATION, "").split(","))
    return [text for text in texts if text and not is_served(view.state, ACKNOWLEDGE_LOST_ANNOTATION, text)]


def released(view: ClusterView, state: StateRecord, name: str) -> StateRecord:
    """The record without this host, in which the acknowledgements of its loss are served."""
    for text in _open_acknowledgements(view):
        if text.partition("=")[0] == name:
            state = with_served(state, ACKNOWLEDGE_LOST_ANNOTATION, text)
    return state.without_host(name).with_released(name)


def acknowledged(view: ClusterView, host: HostView) -> bool:
    """True if a person acknowledged this machine as lost."""
    return host.entry is not None and (host.name, host.entry.machine_id) in _acknowledgements(view)


def ineffective_acknowledgement(name: str, machine: str, recorded: str, *, stays: bool) -> tuple[str, str] | None:
    """Why acknowledging this machine as lost has no effect, and what to do; None if it has.

    `recorded`: machine ID on record; empty: unknown. `stays`: the host does not have to leave the cluster.
    """
    if recorded and machine.partition("@")[0] != recorded:
        return (
            f"the machine ID of {name} is {recorded}, not {machine or 'empty'}",
            f"if that machine is lost for good, use {name}={recorded}",
        )
    if stays:
        return f"{name} is still in spec.hosts", "remove it from spec.hosts first, or bring it back"
    return None


def ineffective_acknowledgements(view: ClusterView) -> dict[str, str]:
    """Messages about parts of the annotation that have no effect, by host.

    Only of hosts that are out of reach: the annotation may stay on the object for ever, also when a new machine has the same name.
    """
    found = {}
    for name, machine in _acknowledgements(view):
        host = view.hosts.get(name)
        if host is None or host.entry is None or not out_of_reach(host):
            continue
        ineffective = ineffective_acknowledgement(name, machine, host.entry.machine_id, stays=not (host.leaving or view.deleting))
        if ineffective is not None:
            found[name] = f"annotation {ACKNOWLEDGE_LOST_ANNOTATION} has no effect: {'; '.join(ineffective)}"
    return found


def replaced(host: HostView) -> bool:
    """True if another machine answers at the host's address than the one that was installed."""
    return host.facts is not None and host.entry is not None and host.facts.machine_id != host.entry.machine_id


def out_of_reach(host: HostView) -> bool:
    """True if the machine that was installed cannot be changed: it does not answer, or another one does."""
    return host.error is not None or replaced(host)


def ours(view: ClusterView, host: HostView) -> bool:
    """True while the host has our owner file."""
    if host.facts is None or host.facts.owner is None or replaced(host):
        return False
    return host.facts.owner.cluster_id == view.state.cluster_id


def member_of(view: ClusterView, host: HostView) -> ObservedMember | None:
    """The etcd member of this host, if there is one."""
    return etcd_state(view).member(host.name, host.node_ip) if host.was_control_plane else None


def dead_members(view: ClusterView) -> tuple[HostView, ...]:
    """Leaving control-plane hosts that are lost or cleaned and still have an etcd member. It is removed before anybody joins."""
    return tuple(
        h
        for h in view.leaving
        if (acknowledged(view, h) if out_of_reach(h) else h.facts is not None and not ours(view, h)) and member_of(view, h) is not None
    )


def differences(view: ClusterView) -> dict[str, str]:
    """Messages about cleaned hosts that are not as they were before the claim, by host."""
    found = {}
    for name, lines in view.differences.items():
        more = f" and {len(lines) - SHOWN} more" if len(lines) > SHOWN else ""
        state = (
            "was reset, but not cleaned. These stay"
            if lines[-1:] == (NOT_CLEANED,)
            else "is clean. These differ from before it was claimed and were left alone"
        )
        found[name] = f"{name} {state}: {', '.join(lines[:SHOWN])}{more}"
    return found


def what_is_left(view: ClusterView, inventory: Mapping[str, InventoryEntry]) -> str:
    """Says what a finished deletion has left on the hosts, by their last observation. `inventory`: that from before it."""
    if view.adopted:
        return "the cluster runs on without SealCluster"
    hosts = {name: HostView(name) for name in inventory} | dict(view.hosts)
    given_up = {name for name, _ in _acknowledgements(view)}
    groups: dict[str, list[str]] = {}
    for name, host in hosts.items():
        groups.setdefault(_remains(host, inventory.get(name), given_up=name in given_up), []).append(name)
    clean = groups.pop("", [])
    if not groups:
        return "its hosts are clean"
    others = ["the other hosts are clean"] if clean else []
    return "; ".join([*(text.format(", ".join(names)) for text, names in groups.items()), *others])


def _remains(host: HostView, entry: InventoryEntry | None, *, given_up: bool) -> str:
    """What is to be said of a host after the deletion, with a place for its name; empty if it is clean."""
    other_machine = host.facts is not None and entry is not None and host.facts.machine_id != entry.machine_id
    if (host.facts is None and (entry is None or given_up)) or other_machine:
        return "{} could not be reached for cleaning"
    if host.claimed:
        return "nothing was changed on {}, where another SealCluster runs"
    if entry is not None and entry.foreign:
        return "the former tool's files stay on {} after the reset"
    if host.facts is not None and host.facts.leftovers:
        return "nothing was changed on {}, where files of Kubernetes remain"
    return ""


def lost(view: ClusterView, host: HostView, phase: str) -> Problem:
    """The problem of a host that must be removed and does not answer."""
    why = host.error.message if host.error else f"another machine (machine-id {host.facts.machine_id if host.facts else '?'}) answers there"
    moved = "if it has another address now, put it into spec.hosts with that address until it answers; else " if host.spec is None else ""
    return Problem(
        Reason.LOST_HOST_NEEDS_ACKNOWLEDGEMENT,
        f"{host.name} ({host.address}) must be removed and cannot be reached: {why}",
        host.name,
        phase,
        f"{moved}bring it back to have it cleaned or, if it is lost for good: {acknowledge(view, host)}",
        terminal=host.error is None or host.error.terminal or host.failures >= PATIENCE,
    )


def acknowledge(view: ClusterView, *hosts: HostView) -> str:
    """The command that acknowledges the loss of hosts. It keeps earlier acknowledgements of hosts that are not released yet."""
    named = [h for h in view.hosts.values() if h in hosts or acknowledged(view, h)]
    pairs = (f"{h.name}={h.entry.machine_id if h.entry else '?'}" for h in named)
    value = ",".join(unused_value(view.state, ACKNOWLEDGE_LOST_ANNOTATION, pair) for pair in pairs)
    return f"kubectl annotate sealcluster {view.name} {ACKNOWLEDGE_LOST_ANNOTATION}={value} -n {view.namespace} --overwrite"


def give_up(view: ClusterView, host: HostView) -> str:
    """What to do about a host of the spec that is down: bring it back, or these commands."""
    number = next(n for n, h in enumerate(view.spec.hosts) if h.name == host.name)
    path = f"/spec/hosts/{number}"
    patch = f'[{{"op":"test","path":"{path}/name","value":"{host.name}"}},{{"op":"remove","path":"{path}"}}]'
    remove = f"kubectl patch sealcluster {view.name} -n {view.namespace} --type=json -p '{patch}'"
    return f"bring {host.name} back or, if it is lost for good, remove it from spec.hosts: {remove} && {acknowledge(view, host)}"


def not_clean(view: ClusterView, host: HostView, phase: str) -> Problem | None:
    """The problem of a cleaned host on which something is left; None if nothing is, or if it belongs to another cluster now."""
    if view.adopted or host.foreign or host.facts is None or host.facts.owner is not None or replaced(host) or not host.facts.leftovers:
        return None
    left = ", ".join(host.facts.leftovers[:5])
    return Problem(
        Reason.HOST_NOT_CLEAN, f"{host.name} is not clean: {left}", host.name, phase, "remove what is named; the host is then released"
    )
