"""Decide what SealCluster must write into etcd again after a restore has rolled it back.

`RestoreRecord.pending` lists it. Labels, taints, cordons and the Nodes of hosts that joined after the snapshot are not
here: their phases observe them.
"""

from typing import NamedTuple

from sealcluster.core.cluster_facts import NodeFacts
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.journal_steps import HOST_PODS_JOB, JOIN_JOB, MOVE_JOB
from sealcluster.core.state.etcd import Pending
from sealcluster.core.view import ClusterView
from sealcluster.rules.names import running_job


class Refresh(NamedTuple):
    """One write of kubeadm's configuration: the host that runs it, the Kubernetes version, and the parts to write."""

    host: HostView
    version: str
    parts: frozenset[Pending]


def pending_after_restore(view: ClusterView) -> tuple[str, ...]:
    """Return the parts that must be written again when the running restore has ended."""
    if view.adopted:  # kubeadm's configuration is not ours
        return (Pending.NODES,)
    pending = [Pending.VERSION]
    if not view.state.restore.version:  # after a return to an earlier version, the update configures every host
        pending += [Pending.SETTINGS, Pending.ADDONS]
    pending += [Pending.NODES, Pending.ADDRESSES]
    if view.state.encryption.request or view.state.has_rotated_all_keys:
        pending.append(Pending.SECRETS)
    return tuple(pending)


def next_refresh(view: ClusterView) -> Refresh | None:
    """Return the next write of kubeadm's configuration, or None if nothing that is pending can be written now.

    The version is that of the newest API server, as in an upgrade.
    """
    pending = view.state.restore.pending
    if not pending:
        return None
    reachable = [host for host in view.joined_control_plane if host.facts is not None]
    serving = [host for host in reachable if host.name in view.cluster.ready_control_plane and not host.leaving]
    if not serving:
        return None
    version = max(map(view.version_of, reachable), key=version_numbers)
    up_to_date = [host for host in serving if view.version_of(host) == version and view.node(host) is not None]
    writable = {Pending.VERSION}
    if up_to_date and _can_write_settings(view, reachable):
        writable.add(Pending.SETTINGS)
        if _can_write_addons(view, reachable, version):
            writable.add(Pending.ADDONS)
    parts = frozenset(part for part in writable if part in pending)
    if not parts:
        return None
    candidates = up_to_date or serving
    chosen = min(candidates, key=lambda host: host.set_aside)  # a host in maintenance is the last choice
    return Refresh(chosen, version, parts)


def _can_write_settings(view: ClusterView, control_plane: list[HostView]) -> bool:
    """Return whether one of these hosts runs with the spec's settings.

    Settings that no host has yet are not written: they may still need their approval, or be reverted.
    """
    if not view.images or view.updates.ahead:
        return False
    return any(host.name not in view.updates.unconfigured for host in control_plane)


def _can_write_addons(view: ClusterView, control_plane: list[HostView], version: str) -> bool:
    """Return whether all these hosts have finished their update. Add-ons follow the last one, as in an upgrade."""
    if view.updates.updating_control_plane:
        return False
    return all(view.version_of(host) == version for host in control_plane)


def former_nodes(view: ClusterView) -> list[NodeFacts]:
    """Return the Nodes of hosts that were removed after the snapshot. A host that has joined again needs a new one."""
    removed = frozenset(view.state.released)
    nodes = (node for name, node in view.cluster.nodes.items() if name in removed)
    return [node for node in nodes if not _may_own_node(view, view.hosts.get(node.name))]


def inherited_ready_nodes(view: ClusterView) -> list[NodeFacts]:
    """Return the Nodes that are Ready only in the snapshot, and that new machines wait for. kubeadm refuses the name of a Ready Node."""
    found = []
    for name in view.state.released:
        host, node = view.hosts.get(name), view.cluster.nodes.get(name)
        if host is None or host.facts is None or node is None or not node.ready:
            continue
        if not view.joined(host) and not running_job(host, JOIN_JOB):
            found.append(node)
    return found


def _may_own_node(view: ClusterView, host: HostView | None) -> bool:
    """Return whether the Node with the host's name is, or may be, that of its present membership."""
    if host is None:
        return False
    if host.facts is None or running_job(host, JOIN_JOB):
        return True
    snapshot_time = view.state.restore.snapshot_time
    # In a rebuild, new machines inherit the Nodes of lost ones, with what people have set on them.
    if not snapshot_time or (view.state.restore.backup and host.is_control_plane):
        return True
    join = host.facts.journal.get(JOIN_JOB)
    joined_after_snapshot = join is not None and snapshot_time < join.time - host.facts.skew
    return view.joined(host) and not joined_after_snapshot


def host_pods_digest(view: ClusterView, host: HostView) -> str:
    """Return the identity of the restart of a host's pods after the latest restore."""
    return digest(view.state.restore.request, *view.ips(host))


def hosts_with_former_addresses(view: ClusterView) -> list[HostView]:
    """Return the hosts whose former address the restored etcd may hold until the pods in their network restart.

    These are the unreachable hosts and all that ever moved, because clocks cannot tell whether the snapshot is older.
    """
    if Pending.ADDRESSES not in view.state.restore.pending:
        return []
    hosts = []
    for host in view.desired_hosts:
        if not view.joined(host):
            continue
        may_have_moved = host.facts is None or MOVE_JOB in host.facts.journal
        if may_have_moved and not host.done(HOST_PODS_JOB, host_pods_digest(view, host)):
            hosts.append(host)
    return hosts


def is_kubeadm_config_outdated(view: ClusterView) -> bool:
    """Return True while kubeadm would read a configuration or Nodes of the snapshot that can be brought up to date now."""
    deletes_nodes = Pending.NODES in view.state.restore.pending and view.cluster.reachable
    return not view.restoring and (deletes_nodes or next_refresh(view) is not None)
