"""Reconcile the labels and taints of Nodes with the spec."""

from sealcluster.core.activities import Activity
from sealcluster.core.facts import NodeFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.permits import UPKEEP
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.names import CONTROL_PLANE_TAINTS

UPDATE = ActionType("update", "update labels and taints", Stops.NOTHING)

Taint = tuple[str, str, str]
"""The key, value and effect of a taint. Key and effect identify it."""


class NodeSettings(Phase):
    """The phase that sets the labels and taints of the spec on the Nodes.

    Those that were removed from the spec are removed from the Node, and those that others have set are left alone. An
    annotation of the Node records which ones are ours.
    """

    name = "node-settings"
    title = "updating labels and taints"
    permit = UPKEEP.also_during(Activity.OUTAGE)  # only the Node is changed
    installs = False
    changes_nodes = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan an update of each Node whose labels or taints differ from the spec."""
        nodes = [(host, node) for host in view.desired if (node := view.node(host)) is not None]
        outdated = [host for host, node in nodes if _differs(view, host, node)]
        actions = tuple(Action(self.name, UPDATE, host.name, why="they differ from the spec") for host in outdated)
        return PhasePlan(actions, done=len(nodes) - len(outdated), total=len(view.desired))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Update the Node's labels and taints with one patch."""
        host = view.hosts[action.host]
        node = view.node(host)
        assert host.spec is not None and node is not None
        obsolete = node.our_labels - host.spec.labels.keys()
        labels: dict[str, str | None] = dict.fromkeys(obsolete)  # None deletes a label
        labels.update(host.spec.labels)
        await context.executor.workload.patch_node(host.name, labels, wanted_taints(view, host, node))


def _differs(view: ClusterView, host: HostView, node: NodeFacts) -> bool:
    """Return True if the Node's labels or taints, or its record of which are ours, differ from the spec."""
    if host.spec is None:
        return False
    if node.our_labels != host.spec.labels.keys():
        return True
    if any(node.labels.get(key) != value for key, value in host.spec.labels.items()):
        return True
    wanted = wanted_taints(view, host, node)
    if wanted is None:
        return False
    wanted_ids = frozenset(_taint_id(taint) for taint in wanted)
    managed_ids = wanted_ids | (node.our_taints or frozenset())
    present = {taint for taint in node.taints if _taint_id(taint) in managed_ids or _is_control_plane_taint(taint)}
    return present != set(wanted) or node.our_taints != wanted_ids


def wanted_taints(view: ClusterView, host: HostView, node: NodeFacts) -> tuple[Taint, ...] | None:
    """Return the taints that the Node must have, including that of the control plane.

    Return None if the spec names none and we never set any. An empty list in the spec means no taint at all. A list
    without the control plane's taint adds to that taint, as it does when the host joins.
    """
    assert host.spec is not None
    if host.spec.taints is None and node.our_taints is None:
        return None
    of_spec = tuple((taint.key, taint.value, str(taint.effect)) for taint in host.spec.taints or ())
    runs_workloads = host.spec.taints == () or not host.spec.is_control_plane or len(view.desired) == 1
    if runs_workloads:
        return of_spec
    of_kubeadm = [taint for taint in node.taints if _is_control_plane_taint(taint)]
    if not of_kubeadm:
        of_kubeadm = [(CONTROL_PLANE_TAINTS[0], "", "NoSchedule")]
    overridden = {_taint_id(taint) for taint in of_spec}
    kept = [taint for taint in of_kubeadm if _taint_id(taint) not in overridden]
    return (*kept, *of_spec)


def _taint_id(taint: Taint) -> tuple[str, str]:
    key, _, effect = taint
    return key, effect


def _is_control_plane_taint(taint: Taint) -> bool:
    key, _, _ = taint
    return key in CONTROL_PLANE_TAINTS
