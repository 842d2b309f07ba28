"""The judge of planned work: no cordon of ours leaves fewer usable Nodes than the smaller spec has, less `maxUnavailable`.

A Node is usable if a new pod would work there. A healthy host is not drained for its removal before that is true of the new machines
of the same edit. And no report says Ready while a host has been unusable ever since its join or its boot. The reports tell only which
spec is in force, and when a change has ended.
"""

from __future__ import annotations

from sealcluster.api import SealClusterSpec
from sealcluster.status.report import Report
from simulator.model.cordons import NOTICED, is_known_to_be_ready
from simulator.model.kube import NODE_GRACE, ModelKube, ModelNode
from simulator.model.model import Model
from simulator.working_hosts import WorkingHosts


class UsableNodes:
    """Sees each cordon as it arrives."""

    def __init__(self, model: Model) -> None:
        self._model = model
        self._cluster_id = ""
        self._spec: SealClusterSpec | None = None
        self._ready_at = 0.0
        self._size = 0
        """The fewest hosts in any spec since the cluster was last Ready."""
        self._successors: dict[str, set[str]] = {}
        """By dropped host: the hosts that the same edit has added on other machines."""
        self._in_work: set[str] = set()
        """The hosts whose drain for an update, a maintenance or a repair is on record."""
        self._hosts = WorkingHosts(model)
        model.ledger.on_cordon = self._judge

    def report(self, report: Report) -> None:
        """Follow the accepted spec."""
        former, self._spec, self._cluster_id = self._spec, report.view.spec, report.view.state.cluster_id
        kube = self._model.kube_of(self._cluster_id)
        if kube is None:
            return
        self._hosts.report(report, kube)
        self._in_work = {host.name for host in report.view.hosts.values() if host.treatment.cordoned or (host.entry and host.entry.drained)}
        if report.ready:
            self._judge_ready(report, kube)
            self._ready_at, self._size, self._successors = self._model.now(), len(kube.nodes), {}
        elif former is not None and former is not self._spec:
            self._note_edit(kube, former, self._spec)

    def _judge_ready(self, report: Report, kube: ModelKube) -> None:
        """Record the hosts that have never worked, although this report has seen their boot."""
        for host in report.view.desired_hosts:
            node = kube.nodes.get(host.name)
            if node is None or host.set_aside or host.facts is None or not (fault := self._never_worked(node)):
                continue
            text = f"Ready although {host.name} {fault} ever since its join or its boot"
            if host.facts.boot_id == self._model.machine(node.machine).boot_id and text not in self._model.ledger.violations:
                self._model.violate(text)

    def _never_worked(self, node: ModelNode) -> str:
        return self._hosts.never_worked(node.name, self._model.machine(node.machine))

    def _note_edit(self, kube: ModelKube, before: SealClusterSpec, after: SealClusterSpec) -> None:
        names, addresses = {host.name for host in before.hosts}, {host.address for host in before.hosts}
        added = {str(host.name) for host in after.hosts if host.name not in names and host.address not in addresses}
        for name in names - {host.name for host in after.hosts}:
            self._successors[name] = added - kube.nodes.keys()
            if name in kube.nodes and not self._reports(kube, kube.nodes[name]):
                self._size -= 1  # a fault has taken it, and its successor need not have come yet
        self._size = min(self._size, len(after.hosts))

    def _judge(self, name: str) -> None:
        kube, spec = self._model.kube_of(self._cluster_id), self._spec
        node = kube.nodes.get(name) if kube is not None else None
        if kube is None or spec is None or node is None:
            return
        was_seen_ready = node.ready and node.healthy_since is not None and node.healthy_since < self._ready_at
        if not (was_seen_ready or is_known_to_be_ready(node, self._model.now())) or not self._reports(kube, node):
            return
        others = [other for other in kube.nodes.values() if other is not node]
        usable = sorted(other.name for other in others if self._is_usable(other))
        needed = self._size - _max_unavailable(spec)
        if self._holds_up_joins(node, spec) or self._hosts.has_just_failed(name):  # the work may be its cure, which no other fault may hold
            awaiting_successor = [other for other in others if other.is_drained and _must_leave(other, spec)]
            present = sum(other.ready and not self._fails(other) and other not in awaiting_successor for other in others)
            needed -= max(0, self._size - 1 - present)
        if len(usable) < needed:
            self._model.violate(f"the cordon of {name} leaves the usable Nodes {usable}, and {needed} are needed")
        for successor in sorted(self._successors.pop(name, ())):
            entry = spec.host(successor)
            is_awaited = spec.host(name) is None and entry is not None and not entry.maintenance
            if is_awaited and successor not in kube.nodes:
                self._model.violate(f"{name} is drained for its removal before {successor} has joined")
            elif is_awaited and (fault := self._never_worked(kube.nodes[successor])):
                self._model.violate(f"{name} is drained for its removal although {successor} {fault}")

    def _holds_up_joins(self, node: ModelNode, spec: SealClusterSpec) -> bool:
        """Return True for a control-plane host that stays in service. Missing workers may need its update before they can return."""
        entry = spec.host(node.name)
        return node.control_plane and entry is not None and entry.is_control_plane and not entry.maintenance

    def _reports(self, kube: ModelKube, node: ModelNode) -> bool:
        return self._model.control_planes.kubelet_reports(self._model.machine(node.machine), kube, self._model.now())

    def _is_usable(self, node: ModelNode) -> bool:
        has_just_failed = node.stale and self._model.now() - node.seen_at < NODE_GRACE + NOTICED
        return (node.ready or has_just_failed) and not node.cordoned and not self._fails(node)

    def _fails(self, node: ModelNode) -> bool:
        """Return True if no new pod would work on a Node, and SealCluster has had the time to find that or keeps it cordoned for that."""
        if node.cordoned and node.is_drained and node.name not in self._in_work:
            return self._hosts.has_just_failed(node.name)
        return not node.cordoned and self._hosts.is_known_to_fail(node.name)


def _must_leave(node: ModelNode, spec: SealClusterSpec) -> bool:
    """Return True if only a join can make up for this Node: its host was dropped, or has another role now."""
    entry = spec.host(node.name)
    return entry is None or entry.is_control_plane != node.control_plane


def _max_unavailable(spec: SealClusterSpec) -> int:
    value = spec.rollout.max_unavailable
    return value if isinstance(value, int) else max(1, len(spec.workers()) * int(value.rstrip("%")) // 100)
