"""Decide whether a host whose Node is gone may join again. Pure.

One missing Node was probably deleted. Several point to a common cause, which joining again would hide.
"""

from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.hosts.data_markers import holds_our_directory
from sealcluster.core.objects import short_list
from sealcluster.core.plan import Problem
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.commands import repair_command
from sealcluster.rules.preflight.again import wait_before_join
from sealcluster.rules.preflight.port_numbers import join_ports

NODE_MISSING = 3
"""The number of observations without its Node after which a host leaves and joins again."""
NODE_REGISTERED_WITHIN = 20.0
"""The seconds after which a missing Node counts as deleted.

From v1.34, `kubeadm join` ends before kubelet has registered the Node.
"""
ETCD_LOG_MIB = 512
"""The room for etcd's write-ahead log, which usually has up to seven files of 64 MB."""


def hosts_with_deleted_node(view: ClusterView) -> list[HostView]:
    """Return the joined hosts that must join again because their Node was deleted."""
    if view.adopted:  # its hosts could not join again
        return []
    return [host for host in view.desired_hosts if _node_was_deleted(host) and view.joined(host)]


def is_node_undecided(view: ClusterView) -> bool:
    """Return True while a joined host's Node has been missing too briefly to count as deleted."""
    return not view.adopted and any(host.node_missing and not _node_was_deleted(host) and view.joined(host) for host in view.desired_hosts)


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
    to_repair = next((name for name in names if _takes_repairs(view.hosts[name])), "")
    first = "" if to_repair else f"fix what else is reported about {names[0]}, then "
    to_rejoin = f"if the Nodes were deleted, {first}let all these hosts join again: {repair_command(view, to_repair or names[0])}"
    return Problem(Reason.NODES_NOT_READY, text, names[0], phase, f"check that etcd has its data; {to_rejoin}")


def _takes_repairs(host: HostView) -> bool:
    """Return True if a request to repair this joined host in service is accepted."""
    return host.facts is not None and not host.foreign and not host.missing_data


def pending_update_problem(view: ClusterView, host: HostView, phase: str) -> Problem | None:
    """Return the problem of a host whose join would wait for ever for an update of the control plane, or None.

    That update waits for each joined host without a Node, and a control-plane host leaves only once the others have joined.
    """
    if not view.updates.outdated_control_plane:
        return None
    without_node = [other for other in view.control_plane if view.node(other) is None and not other.set_aside]
    in_the_way = [other.name for other in without_node if view.joined(other)]
    if len(without_node) < 2 or not in_the_way or not view.cluster.reachable:
        return None
    has_new_version = any(view.version_of(other) == view.version for other in view.joined_control_plane)
    if has_new_version and len(view.control_plane) == 3:  # a third member joins before the rest of the update
        return None
    names = ", ".join(in_the_way)
    text = f"{host.name} cannot join again before the control plane is updated, and that update waits for the missing Nodes of {names}"
    remedy = f"reboot {names}, one at a time, so that each kubelet registers a new Node"
    if all(view.version_of(other) == view.running_version for other in view.joined_control_plane):
        remedy = f"put spec.images back until all hosts have their Nodes, or {remedy}"
    return Problem(Reason.NODES_NOT_READY, text, host.name, phase, remedy)


def with_rejoins_allowed(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record in which each host that lacks its Node now may join again, however many they are."""
    if view.adopted or not view.cluster.reachable:
        return state
    may_have_joined = (host for host in view.desired_hosts if host.facts is None or view.joined(host))
    return state.with_allowed_rejoins(host.name for host in may_have_joined if view.node(host) is None)


def settled_rejoins(view: ClusterView) -> set[str]:
    """Return the hosts whose permission to join again has ended, because they have a Node or have left."""
    return {name for name in view.state.allowed_rejoins if name in view.cluster.nodes or name not in view.state.inventory}


def missing_for_rejoin(view: ClusterView, host: HostView) -> Wait | None:
    """Return what the host is not seen to have for its join, or None. Until then, its containers go on running."""
    facts = host.facts
    if facts is None:
        return waits.answer(host.name)
    if host.missing_data:
        return waits.data(host.name)
    if not view.desired_images(host):
        return waits.CLUSTER_IMAGES
    if patches := facts.directories_missing - {paths.rootfs_binaries(view.name)}:
        return waits.for_person(f"kubeadm's patches in {min(patches)}", host.name)
    is_full = "/var/lib" in facts.disks and not facts.disks["/var/lib"].free
    if is_full or facts.unwritable:
        return waits.for_person(f"a writable disk with free space on {host.name}", host.name)
    if shortage := _mib_missing_for_etcd(host, facts):
        return waits.for_person(f"{shortage} MiB more in /var/lib on {host.name}, for a copy of etcd's data", host.name)
    if unfit := wait_before_join(view, host):
        return unfit
    if facts.units.get("containerd") != "active" or "containerd" in (*facts.silent_units, *facts.pending_tests):
        return waits.for_health(f"containerd on {host.name}", host.name)
    ports = join_ports(view.spec, control_plane=host.is_control_plane)
    servers = (server for server in view.serving_control_plane if server.name != host.name)
    if not any(facts.answers.issuperset((server.node_ip, port) for port in ports) for server in servers):
        return waits.for_health(f"{host.name} to reach the control plane (TCP {', '.join(map(str, ports))})", host.name)
    return None


def _mib_missing_for_etcd(host: HostView, facts: HostFacts) -> int:
    """Return how much room the host lacks to keep etcd's data. They are copied from a disk of their own, which any data disk may be."""
    has_data_disk = not all(holds_our_directory(point) for point in facts.mounts.mounted)
    disk = facts.disks.get("/var/lib")
    if not host.is_control_plane or not has_data_disk or disk is None:
        return 0
    database = facts.etcd.database.size // 2**20 if facts.etcd is not None else 0
    return max(0, database + ETCD_LOG_MIB - disk.free)
