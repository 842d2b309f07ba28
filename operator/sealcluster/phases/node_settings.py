"""Reconcile the labels and taints of Nodes with the spec."""

from sealcluster.core.cluster_facts import NodeFacts
from sealcluster.core.disruption.drains import drain_of
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import UPKEEP
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.drains import uncordon
from sealcluster.rules.kubeadm.taints import managed_taints, taint_id, wanted_taints

UPDATE = ActionType("update", "update labels and taints", Stops.NOTHING, only_api=True)
UNMARK = ActionType("unmark", "remove the annotation of a former cordon", Stops.NOTHING, only_api=True)


class NodeSettings(Phase):
    """The phase that sets the labels and taints of the spec on the Nodes.

    Those that were removed from the spec are removed from the Node, and those that others have set are left alone. An
    annotation of the Node records which ones are ours.
    """

    name = "node-settings"
    title = "updating labels and taints"
    permit = UPKEEP.also_during(Activity.OUTAGE, Activity.MISSING_DATA)  # only the Node is changed
    installs = False
    changes_nodes = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan an update of each Node whose labels or taints differ from the spec."""
        nodes = [(host, node) for host in view.desired_hosts if (node := view.node(host)) is not None]
        outdated = [host for host, node in nodes if _differs(view, host, node)]
        actions = tuple(Action(self.name, UPDATE, host.name, why="they differ from the spec") for host in outdated)
        marked = (host for host, _ in nodes if drain_of(view, host).has_needless_mark)
        actions += tuple(Action(self.name, UNMARK, host.name, why="a person has uncordoned it", housekeeping=True) for host in marked)
        return PhasePlan(actions, done=len(nodes) - len(outdated), total=len(view.desired_hosts))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Update the Node's labels and taints with one patch, or remove the mark of a former cordon."""
        host = view.hosts[action.host]
        if action.type is UNMARK:
            await uncordon(context, host)
            return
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
    wanted_ids = frozenset(taint_id(taint) for taint in wanted)
    return managed_taints(node, wanted) != set(wanted) or node.our_taints != wanted_ids
