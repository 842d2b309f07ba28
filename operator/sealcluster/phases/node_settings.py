"""Keep labels and taints of Nodes as the spec has them."""

from __future__ import annotations

from sealcluster.core.facts import NodeFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.names import CONTROL_PLANE_TAINTS

UPDATE = ActionType("update", "update labels and taints", Stops.NOTHING)

Taint = tuple[str, str, str]


class NodeSettings(Phase):
    """Labels and taints that were removed from the spec are removed from the Node. Those that others set are left alone.

    An annotation of the Node records which ones are ours.
    """

    name = "node-settings"
    title = "updating labels and taints"
    installs = False
    changes_nodes = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """Nodes that differ from the spec."""
        actions = []
        done = 0
        for host in view.desired:
            node = view.node(host)
            if node is None:
                continue
            if _differs(view, host, node):
                actions.append(Action(self.name, UPDATE, host.name, why="they differ from the spec"))
            else:
                done += 1
        return PhasePlan(tuple(actions), done=done, total=len(view.desired))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """One patch."""
        host = view.hosts[action.host]
        node = view.node(host)
        assert host.spec is not None and node is not None
        labels: dict[str, str | None] = dict.fromkeys(node.our_labels - host.spec.labels.keys())
        await context.executor.workload.patch_node(host.name, {**labels, **host.spec.labels}, wanted_taints(view, host, node))


def _differs(view: ClusterView, host: HostView, node: NodeFacts) -> bool:
    if host.spec is None:
        return False
    if node.our_labels != host.spec.labels.keys() or any(node.labels.get(k) != v for k, v in host.spec.labels.items()):
        return True
    wanted = wanted_taints(view, host, node)
    if wanted is None:
        return False
    keys = frozenset((key, effect) for key, _, effect in wanted)
    present = {t for t in node.taints if (t[0], t[2]) in keys | (node.our_taints or frozenset()) or t[0] in CONTROL_PLANE_TAINTS}
    return present != set(wanted) or node.our_taints != keys


def wanted_taints(view: ClusterView, host: HostView, node: NodeFacts) -> tuple[Taint, ...] | None:
    """Taints that the Node must have, the control plane's own included; None if the spec names none and we never set any.

    An empty list in the spec means no taint at all. A list without the control plane's taint adds to that taint, as it does when the host joins.
    """
    assert host.spec is not None
    if host.spec.taints is None and node.our_taints is None:
        return None
    own = tuple((t.key, t.value, str(t.effect)) for t in host.spec.taints or ())
    if host.spec.taints == () or not host.spec.is_control_plane or len(view.desired) == 1:
        return own
    kubeadms = tuple(t for t in node.taints if t[0] in CONTROL_PLANE_TAINTS) or ((CONTROL_PLANE_TAINTS[0], "", "NoSchedule"),)
    return (*(t for t in kubeadms if (t[0], t[2]) not in {(key, effect) for key, _, effect in own}), *own)
