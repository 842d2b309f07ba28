"""The entries that a host must have in /etc/hosts."""

from __future__ import annotations

from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import JOIN_JOB
from sealcluster.core.view import ClusterView
from sealcluster.rules.distribute_registry import tree_ready
from sealcluster.rules.distribute_rootfs import registry_serves
from sealcluster.rules.load_balancer import EXTERNAL, HAPROXY, LVSCARE, balancer, balancer_answers, balancer_known

HOSTS_JOB = "hosts"

RESTART_SECONDS = 120.0
"""Seconds that kubelet may take to restart a load balancer before it counts as down."""


def entries_known(view: ClusterView, host: HostView) -> bool:
    """True if the host's entries can be computed. Hosts that joined need no images for that: they must recover without a registry."""
    if view.images_for(host):
        return True
    return view.joined(host) and (host.is_control_plane or balancer_known(view, host))


def hosts_file_written(view: ClusterView, host: HostView) -> bool:
    """True if the host's block has the desired entries, and no other line contradicts them."""
    return host.facts is not None and not host.facts.hosts_overridden and host.facts.hosts_block == hosts_block(hosts_entries(view, host))


def hosts_entries(view: ClusterView, host: HostView) -> tuple[tuple[str, str], ...]:
    """(address, name) pairs of the block, in order."""
    entries: list[tuple[str, str]] = []
    if view.registry is not None:
        # Clients try the addresses in this order. It is the same on all hosts, because pushed images are only on the first.
        copies = (h.node_ip for h in view.registry_copies if h.entry is not None)
        addresses = dict.fromkeys((registry_address(view, host, view.registry), *copies))
        entries += [(address, str(view.spec.registry.domain)) for address in addresses]
    api = api_address(view, host)
    if api:
        entries.append((api, str(view.spec.endpoint.domain)))
    if not host.is_control_plane and balancer(view, host) == LVSCARE:
        entries.append((host.node_ip, "lvscare.node.ip"))
    return tuple(entries)


def registry_address(view: ClusterView, host: HostView, registry: HostView) -> str:
    """Address of `spec.registry.domain` on this host. It stays the old registry's until the new registry holds all images."""
    previous = _previous(host, str(view.spec.registry.domain))
    if previous not in ("", registry.node_ip) and not (registry_serves(view, registry) and tree_ready(view, registry)):
        return previous
    return registry.node_ip


def api_address(view: ClusterView, host: HostView) -> str:
    """Address of `spec.endpoint.domain` on this host; empty while no control-plane host is known."""
    if host.is_control_plane:
        if view.joined(host):
            return host.node_ip
        if not view.initialized:
            return (view.init_host or host).node_ip
        return view.leader.node_ip if view.leader else _previous(host, str(view.spec.endpoint.domain))
    kind = balancer(view, host)
    if kind in (LVSCARE, HAPROXY):
        own = str(view.spec.endpoint.vip) if kind == LVSCARE else "127.0.0.1"
        in_use = _previous(host, str(view.spec.endpoint.domain)) == own
        if balancer_answers(view, host) or (in_use and _balancer_restarts(view, host)):
            return own
    if kind == EXTERNAL:
        return str(view.spec.endpoint.vip)
    if view.leader is not None:
        return view.leader.node_ip
    return _previous(host, str(view.spec.endpoint.domain)) or (view.control_plane[0].node_ip if view.control_plane else "")


def _balancer_restarts(view: ClusterView, host: HostView) -> bool:
    """True while a silent load balancer may only be restarting with a new list of API servers, or the node is Ready all the same.

    Nodes are not Ready before the pod network runs, so the time at which the files were written counts too, by the host's own clock.
    """
    node = view.node(host)
    if node is not None and node.ready:
        return True
    if host.facts is None or not view.joined(host):
        return False
    written = host.facts.journal.get("load-balancer") or host.facts.journal.get(JOIN_JOB)  # the join writes them first
    return written is not None and abs(view.clock_of(host) - written.time) < RESTART_SECONDS


def _previous(host: HostView, name: str) -> str:
    """The address that the file has now. An API that is down for a moment is no reason to rewrite it."""
    for line in (host.facts.hosts_block or "").splitlines() if host.facts else ():
        fields = line.split()
        if len(fields) == 2 and fields[1] == name:
            return fields[0]
    return ""


def hosts_block(entries: tuple[tuple[str, str], ...]) -> str:
    """The block's text, as `HostFacts.hosts_block` reports it."""
    return "".join(f"{address} {name}\n" for address, name in entries)
