"""Keep CoreDNS on two hosts.

kubeadm's Deployment only prefers different Nodes, so both pods go to the first one that is Ready. A rule that requires
them would leave a pod pending on a single host, and kubeadm would remove it with each upgrade. So the Deployment stays
as it is, and one pod is evicted.
"""

from __future__ import annotations

from sealcluster.core.facts import NodeFacts
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.quorum import etcd_state
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.names import CONTROL_PLANE_TAINTS

MOVE = ActionType("move", "move a pod of CoreDNS to another host", Stops.PODS)
TOLERATED = (*CONTROL_PLANE_TAINTS, "CriticalAddonsOnly")
"""Taints that do not keep CoreDNS away."""


class SpreadDns(Phase):
    """The phase that evicts one pod of CoreDNS when all of them share a Node.

    A move that the scheduler or a disruption budget has refused is tried again only with more Nodes.
    """

    name = "spread-dns"
    title = "spreading CoreDNS"
    changes_nodes = True
    needs_referenced_configs = False

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan one move if all pods share a Node and another Node could take one."""
        crowded = view.cluster.crowded_dns
        if crowded is None or not view.redundant or not etcd_state(view).healthy:
            return PhasePlan()
        node = view.cluster.nodes.get(crowded.node)
        if node is None or node.unschedulable:  # a Node that is being drained loses them anyway
            return PhasePlan()
        if _count_other_nodes(view, crowded.node) <= crowded.tried_with:
            return PhasePlan()
        return PhasePlan((Action(self.name, MOVE, why=f"all of them run on {node.name}"),))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Evict one of the pods, so that the scheduler places it on another Node."""
        crowded = view.cluster.crowded_dns
        assert crowded is not None
        await context.executor.workload.move_dns_pod(crowded, _count_other_nodes(view, crowded.node))


def _count_other_nodes(view: ClusterView, crowded: str) -> int:
    """Return the number of Nodes, besides the crowded one, that could run a pod of CoreDNS."""
    others = (host for host in view.desired if host.name != crowded and not host.maintenance)
    return sum(_can_run_dns(view.node(host)) for host in others)


def _can_run_dns(node: NodeFacts | None) -> bool:
    """Return whether the Node exists, and the scheduler could place a pod of CoreDNS there."""
    if node is None or not node.ready or node.unschedulable:
        return False
    return all(key in TOLERATED for key, _, _ in node.taints)
