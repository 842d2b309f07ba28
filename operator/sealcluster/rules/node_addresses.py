"""Which joined hosts move to another node address, which cannot, and how etcd finds its members meanwhile."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from sealcluster.api.conditions import Reason
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import MOVE_JOB
from sealcluster.core.plan import Problem
from sealcluster.core.view import ClusterView
from sealcluster.rules.host_removal import ours


def at_rest(view: ClusterView, host: HostView) -> bool:
    """True if the host runs with the addresses of the spec and has them, or does not answer."""
    if host.facts is None:
        return True
    return not moved_from(host) and not _differs(view, host) and host.facts.addresses.issuperset(view.ips(host))


def must_move(view: ClusterView, host: HostView) -> bool:
    """True if the host has joined with other addresses than the spec's, or its move was interrupted, and it has the new ones."""
    facts = host.facts
    if facts is None or not _differs(view, host) or host.foreign or not _is_itself(view, host):
        return False
    return facts.addresses.issuperset(view.wanted_ips(host))


def cut_off(view: ClusterView, host: HostView) -> bool:
    """True if the host has lost an address with which it runs."""
    return host.facts is not None and not host.facts.addresses.issuperset(view.ips(host))


def cannot_stay(view: ClusterView, host: HostView) -> bool:
    """True if the host does not work until it has moved. Others can wait for their turn at their former address."""
    return must_move(view, host) and (cut_off(view, host) or bool(moved_from(host)))


def _differs(view: ClusterView, host: HostView) -> bool:
    interrupted = host.facts is not None and MOVE_JOB in host.facts.journal and not host.done(MOVE_JOB)
    return (interrupted or view.ips(host) != view.wanted_ips(host)) and view.joined(host) and not host.leaving


def _is_itself(view: ClusterView, host: HostView) -> bool:
    """False if another machine answers at the host's address."""
    return ours(view, host) and host.entry is not None


def moved_from(host: HostView) -> str:
    """See `InventoryEntry.moved_from`."""
    return host.entry.moved_from if host.entry is not None else ""


def addresses_of_move(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Addresses that the certificates of a moving host need besides its present one. Other members of etcd use the former one for a while."""
    return tuple(filter(None, (moved_from(host), host.wanted_ip if must_move(view, host) else "")))


def redirects(view: ClusterView) -> tuple[tuple[str, str], ...]:
    """Former and new address of each member that has moved without etcd knowing it."""
    return tuple((former, h.node_ip) for h in view.joined_control_plane if (former := moved_from(h)) not in ("", h.node_ip))


def address_problems(view: ClusterView, hosts: Iterable[HostView], phase: str) -> Iterator[Problem]:
    """Joined hosts that lack their address, with the edit to make, and those that must keep it."""
    for host in hosts:
        facts, wanted = host.facts, view.wanted_ips(host)
        if facts is None or not view.joined(host) or not _is_itself(view, host):
            continue
        if host.foreign and host.wanted_ip != host.node_ip:
            text = f"spec.hosts[{host.name}]: an adopted host cannot move from {host.node_ip} to {host.wanted_ip} before it is converted"
            yield Problem(Reason.IMMUTABLE_FIELD, text, host.name, phase, f"set nodeIP: {host.node_ip} for {host.name}")
        elif host.wanted_ip not in facts.addresses:
            own = next((a for a in (host.address, facts.ssh_address, host.node_ip) if a in facts.addresses), "")
            yield _missing(host, phase, "nodeIP", host.wanted_ip, own)
        elif not facts.addresses.issuperset(wanted):
            yield _missing(host, phase, "nodeIPv6", host.wanted_ipv6, facts.ipv6_beside.get(host.wanted_ip, ""))


def _missing(host: HostView, phase: str, field: str, address: str, own: str) -> Problem:
    text = f"{host.name} answers at {host.address}, but does not have the node address {address or 'for IPv6'}"
    remedy = f"give it that address or, to move it, set {field}{f': {own}' if own else ''} for {host.name}"
    return Problem(Reason.NODE_ADDRESS_MISSING, text, host.name, phase, remedy, excludes=True)
