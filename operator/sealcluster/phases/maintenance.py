"""Cordon and drain the hosts in maintenance (`maintenance: true` in `spec.hosts`), then leave them alone.

The state record names the hosts that were drained, because a person may switch them off. The rollout takes them back:
it finds them drained, brings what they have missed, and uncordons them.
"""

from sealcluster.api.status import HostState
from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.disruption.drains import drain_of
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import OUT_OF_SERVICE, UPKEEP
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.drains import take_out, uncordon
from sealcluster.rules.names import REACHABLE_API_SERVER
from sealcluster.rules.rollout.last_replicas import update_before_drain

DRAIN = ActionType("drain", "drain for maintenance", Stops.HOST)
UNCORDON = ActionType("uncordon", "uncordon", Stops.NOTHING)


class Maintenance(Phase):
    """The phase that drains hosts for maintenance.

    It drains at most `spec.rollout.maxUnavailable` hosts, and never so many that etcd could lose its quorum.
    """

    name = "maintenance"
    title = "putting hosts into maintenance"
    permit = UPKEEP.also_during(Activity.DATA_LOSS, *OUT_OF_SERVICE, Activity.PREPARATION, Activity.MISSING_DATA)
    installs = False
    host_state = HostState.MAINTENANCE
    changes_nodes = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan a drain for each host in maintenance that is not drained yet."""
        hosts = [host for host in view.desired_hosts if host.set_aside and _may_have_pods(view, host)]
        undrained = [host for host in hosts if view.node(host) is not None and not drain_of(view, host).holds_for(Purpose.MAINTENANCE)]
        why = "the spec puts it into maintenance"
        wait = REACHABLE_API_SERVER if view.leader is None or not view.cluster.reachable else None
        actions = []
        for host in undrained:
            update = update_before_drain(view, host)
            if update is not None and drain_of(view, host).has_planned_cordon:
                actions.append(Action(self.name, UNCORDON, host.name, why="an update goes first", waiting_for=wait))
            drain = Action(self.name, DRAIN, host.name, why=why, drains=True, gated=True, takes_slot=Purpose.MAINTENANCE)
            actions.append(drain.after(wait or update))
        return PhasePlan(tuple(actions), done=len(hosts) - len(undrained), total=len(hosts))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Cordon and drain the Node and record that, or let it take pods until an update is done. Nothing runs on the host itself."""
        if action.type is UNCORDON:
            await uncordon(context, view.hosts[action.host])
        else:
            await take_out(context, view, action, Purpose.MAINTENANCE)


def _may_have_pods(view: ClusterView, host: HostView) -> bool:
    """Return True if the host has joined, or has a Node although its join has failed or its journal is lost."""
    return view.joined(host) or (host.entry is not None and view.node(host) is not None)
