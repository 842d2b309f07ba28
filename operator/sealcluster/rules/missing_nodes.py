"""Decide whether a host whose Node is gone may join again. Pure.

One missing Node was probably deleted. Several point to a common cause, which joining again would hide.
"""

from sealcluster.api.conditions import Reason
from sealcluster.core.host_view import HostView
from sealcluster.core.objects import short_list
from sealcluster.core.plan import Problem
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.commands import repair_command
from sealcluster.rules.preflight.network import join_ports

NODE_MISSING = 3
"""The number of observations without its Node after which a host leaves and joins again."""
NODE_REGISTERED_WITHIN = 20.0
"""The seconds after which a missing Node counts as deleted.

From v1.34, `kubeadm join` ends before kubelet has registered the Node.
"""


def hosts_with_deleted_node(view: ClusterView) -> list[HostView]:
    """Return the joined hosts that must join again because their Node was deleted."""
    if view.adopted:  # its hosts could not join again
        return []
    return [host for host in view.desired if _node_was_deleted(host) and view.joined(host)]


def _node_was_deleted(host: HostView) -> bool:
    """Return True if the host's Node has been missing for a while, or was registered anew with another pod network."""
    stays_missing = host.node_missing >= NODE_MISSING and host.node_missing_for >= NODE_REGISTERED_WITHIN
    return stays_missing or host.node_replaced


def unexplained(view: ClusterView, hosts: list[HostView]) -> list[str]:
    """Return the names of those hosts in service that have no Node, and whose return no person has allowed."""
    missing = (host.name for host in hosts if host.node_missing and not host.set_aside)
    return [name for name in missing if name not in view.state.allowed_rejoins]


def several_missing_problem(view: ClusterView, names: list[str], phase: str) -> Problem:
    """Return the problem of hosts that wait for a person because their Nodes are missing together."""
    text = f"{len(names)} Nodes are missing ({short_list(names)}), which points to a common cause, so their hosts are left alone"
    to_rejoin = f"if the Nodes were deleted, let all these hosts join again: {repair_command(view, names[0])}"
    return Problem(Reason.NODES_NOT_READY, text, names[0], phase, f"check that etcd has its data; {to_rejoin}")


def with_rejoins_allowed(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record in which each host that lacks its Node now may join again, however many they are."""
    if view.adopted or not view.cluster.reachable:
        return state
    may_have_joined = (host for host in view.desired if host.facts is None or view.joined(host))
    return state.with_allowed_rejoins(host.name for host in may_have_joined if view.node(host) is None)


def settled_rejoins(view: ClusterView) -> set[str]:
    """Return the hosts whose permission to join again has ended, because they have a Node or have left."""
    return {name for name in view.state.allowed_rejoins if name in view.cluster.nodes or name not in view.state.inventory}


def missing_for_rejoin(view: ClusterView, host: HostView) -> Wait | None:
    """Return what the host is not seen to have for its join, or None. Until then, its containers go on running."""
    facts = host.facts
    if facts is None:
        return waits.answer(host.name)
    if not view.desired_images(host):
        return waits.CLUSTER_IMAGES
    if facts.directories_missing:
        return waits.for_person(f"kubeadm's patches in {min(facts.directories_missing)}", host.name)
    is_full = "/var/lib" in facts.disks and not facts.disks["/var/lib"].free
    if is_full or facts.unwritable:
        return waits.for_person(f"a writable disk with free space on {host.name}", host.name)
    if facts.units.get("containerd") != "active" or "containerd" in facts.silent_units:
        return waits.for_health(f"containerd on {host.name}", host.name)
    ports = join_ports(view.spec, control_plane=host.is_control_plane)
    servers = (server for server in view.serving_control_plane if server.name != host.name)
    if not any(facts.answers.issuperset((server.node_ip, port) for port in ports) for server in servers):
        return waits.for_health(f"{host.name} to reach the control plane (TCP {', '.join(map(str, ports))})", host.name)
    return None
