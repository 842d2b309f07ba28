"""Set hosts aside for maintenance (`maintenance: true` in `spec.hosts`): cordon and drain them, then leave them alone.

The state record names the hosts that were drained, because a person may switch them off. The rollout takes them back: it finds them drained, brings
what they have missed, and uncordons them.
"""

from __future__ import annotations

from sealcluster.api.status import HostState
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.state import MAINTENANCE
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.drain import drain
from sealcluster.rules.disruption import reason_not_to_disrupt, reason_not_to_drain, set_aside, unavailable_hosts
from sealcluster.rules.names import REACHABLE_API_SERVER

DRAIN = ActionType("drain", "drain for maintenance", Stops.HOST)


class Maintenance(Phase):
    """At most `spec.rollout.maxUnavailable` hosts, and never so many control-plane hosts that etcd could lose its quorum."""

    name = "maintenance"
    title = "setting hosts aside"
    installs = False
    host_state = HostState.MAINTENANCE
    changes_nodes = True
    acts_in_maintenance = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """Hosts in maintenance that are not drained yet."""
        aside = [view.hosts[name] for name in set_aside(view)]
        left = [h for h in aside if view.node(h) is not None and not _drained(view, h)]
        busy = unavailable_hosts(view)
        actions = []
        for host in left:
            waiting_for = _waiting_for(view, host) or reason_not_to_drain(view, host, busy)
            if not waiting_for:
                busy[host.name] = None
            actions.append(
                Action(self.name, DRAIN, host.name, why="it is set aside for maintenance", waiting_for=waiting_for, drains=True, gated=True)
            )
        return PhasePlan(tuple(actions), done=len(aside) - len(left), total=len(aside))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Cordon, drain, and record it. Nothing runs on the host itself."""
        host = view.hosts[action.host]
        await context.executor.workload.set_unschedulable(host.name, value=True)
        await drain(context, view, host, action)
        await context.executor.update_state(lambda state: state.with_drained(host.name, MAINTENANCE))


def _drained(view: ClusterView, host: HostView) -> bool:
    """True if the Node has taken no pods since it was drained."""
    node = view.node(host)
    return host.entry is not None and host.entry.drained == MAINTENANCE and (node is None or node.unschedulable)


def _waiting_for(view: ClusterView, host: HostView) -> str:
    if view.leader is None or not view.cluster.reachable:
        return REACHABLE_API_SERVER
    return reason_not_to_disrupt(view, host, DRAIN.stops)
