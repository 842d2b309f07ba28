"""What SealCluster keeps in etcd, and has to write again after a restore has taken it back.

`RestoreRecord.pending` lists it. Labels, taints, cordons and the Nodes of hosts that joined after the snapshot are not
here: their phases observe them.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import NamedTuple

from sealcluster.core.digest import digest
from sealcluster.core.facts import NodeFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.images import version_numbers
from sealcluster.core.journal_steps import HOST_PODS_JOB, JOIN_JOB, MOVE_JOB, SETTINGS_JOB, UPGRADE_JOB
from sealcluster.core.plan import Action, PhasePlan
from sealcluster.core.state import Pending
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits
from sealcluster.rules.names import running_job

_READERS = (JOIN_JOB, UPGRADE_JOB, SETTINGS_JOB)
"""Jobs in which kubeadm reads the cluster's configuration and Nodes."""


class Refresh(NamedTuple):
    """What can be written now of kubeadm's configuration."""

    host: HostView
    version: str
    parts: frozenset[Pending]


def pending_after_restore(view: ClusterView) -> tuple[str, ...]:
    """What the running restore takes back. After a return to an earlier version, the update configures every host."""
    if view.adopted:  # kubeadm's configuration is not ours
        return (Pending.NODES,)
    configuration = (Pending.VERSION,) if view.state.restore.version else (Pending.VERSION, Pending.SETTINGS, Pending.ADDONS)
    secrets = (Pending.SECRETS,) if view.state.encryption.request else ()
    return (*configuration, Pending.NODES, Pending.ADDRESSES, *secrets)


def next_refresh(view: ClusterView) -> Refresh | None:
    """The next write of kubeadm's configuration; None if nothing that is pending can be written now.

    The version is that of the newest API server, as in an upgrade. Settings that no host has yet are not written: they
    may still need their approval, or be taken back. Add-ons follow the last control-plane host, as in an upgrade.
    """
    pending = view.state.restore.pending
    if not pending:
        return None
    hosts = [h for h in view.joined_control_plane if h.facts is not None]
    serving = [h for h in hosts if h.name in view.cluster.ready_control_plane and not h.leaving]
    if not serving:
        return None
    version = max(map(view.version_of, hosts), key=version_numbers)
    able = [h for h in serving if view.version_of(h) == version and view.node(h) is not None]
    possible = {Pending.VERSION}
    if able and view.images and not view.updates.ahead and any(h.name not in view.updates.unconfigured for h in hosts):
        possible.add(Pending.SETTINGS)
        if not view.updates.updating_control_plane and all(view.version_of(h) == version for h in hosts):
            possible.add(Pending.ADDONS)
    parts = frozenset(part for part in possible if part in pending)
    if not parts:
        return None
    return Refresh(min(able or serving, key=lambda h: h.maintenance), version, parts)


def former_nodes(view: ClusterView) -> list[NodeFacts]:
    """Nodes of hosts that were released after the snapshot. A host that has joined again since needs a new one."""
    released = frozenset(view.state.released)
    nodes = (node for name, node in view.cluster.nodes.items() if name in released)
    return [node for node in nodes if not _belongs_to(view, view.hosts.get(node.name))]


def _belongs_to(view: ClusterView, host: HostView | None) -> bool:
    """True if the Node with the host's name is, or may be, that of its present membership."""
    if host is None:
        return False
    if host.facts is None or running_job(host, JOIN_JOB):
        return True
    entry, taken = host.facts.journal.get(JOIN_JOB), view.state.restore.snapshot_time
    if not taken:  # a rebuild: new machines take over the Nodes of the lost ones, with what people have set on them
        return True
    joined_later = entry is not None and taken < entry.time - host.facts.skew
    return view.joined(host) and not joined_later


def host_pods_digest(view: ClusterView, host: HostView) -> str:
    """Return the identity of the restart of a host's pods after the latest restore."""
    return digest(view.state.restore.request, *view.ips(host))


def hosts_with_former_addresses(view: ClusterView) -> list[HostView]:
    """Return the hosts of which the restored etcd may hold a former address, until the pods in their network have restarted.

    Those are all that ever moved, because clocks cannot tell whether the snapshot is older, and those that do not answer.
    """
    if Pending.ADDRESSES not in view.state.restore.pending:
        return []
    hosts = (h for h in view.desired if view.joined(h) and (h.facts is None or MOVE_JOB in h.facts.journal))
    return [h for h in hosts if not h.done(HOST_PODS_JOB, host_pods_digest(view, h))]


def wait_for_refresh(view: ClusterView, plans: Mapping[str, PhasePlan]) -> dict[str, PhasePlan]:
    """The plans in which joins and updates wait until kubeadm finds the present in the cluster, not the snapshot."""
    if next_refresh(view) is None and not (Pending.NODES in view.state.restore.pending and view.cluster.reachable):
        return dict(plans)

    def held(action: Action) -> Action:
        if action.job not in _READERS or action.waiting_for or action.key in view.running_keys:
            return action
        return replace(action, waiting_for=waits.for_step("the restored etcd to be brought up to date", "etcd-restore"))

    return {name: replace(plan, actions=tuple(map(held, plan.actions))) for name, plan in plans.items()}
