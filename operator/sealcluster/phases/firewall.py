"""Open firewalld and ufw for the cluster, on hosts whose image leaves them on.

The cluster's hosts and pods may connect to every port, so that every pod network works; pods only on the cluster's
interfaces. Everybody else gets only the API servers. The rules name the hosts of the spec before these are claimed, and forget a host once it is removed.
"""

from collections.abc import Callable, Iterable

from sealcluster.api.conditions import Reason
from sealcluster.core.ops import Job, OpenFirewall
from sealcluster.core.plan import Action, PhasePlan
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import OUT_OF_SERVICE, UPKEEP, WITHOUT_ETCD
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.network.firewall import FIREWALL, OPEN, follows_cluster, managed, outdated, pod_ways, public_port, rules_digest

SECONDS_PER_RULE = 2
"""The time that each rule adds to the job's timeout. ufw takes one rule at a time, and rewrites all rules each time."""


class Firewall(Phase):
    """The phase that opens the hosts' firewalls. Changing the rules disturbs no pod, so it needs no drain."""

    name = FIREWALL
    title = "opening firewalls"
    # Such a host still is a member.
    permit = UPKEEP.also_during(*WITHOUT_ETCD, Activity.REMOVAL, *OUT_OF_SERVICE, Activity.PREPARATION, Activity.MISSING_DATA)

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan new rules for each host whose firewall has outdated ones."""
        hosts = [host for host in view.hosts.values() if managed(view, host) and follows_cluster(view, host)]
        to_update = [host for host in hosts if outdated(view, host)]
        why = "its rules differ from what the cluster's hosts need"
        actions = tuple(Action(self.name, OPEN, host.name, why=why, job=FIREWALL) for host in to_update)
        return PhasePlan(actions, done=len(hosts) - len(actions), total=len(hosts))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Write the rules."""
        host = view.hosts[action.host]
        network = view.spec.network
        pod_subnet_ipv6 = network.pod_subnet_ipv6 or ""
        op = OpenFirewall(view.node_addresses, network.pods, public_port(view, host), pod_subnet_ipv6, *pod_ways(view, host))
        rules = len(op.addresses) + 3 * len(op.devices) * len(network.pod_subnets)
        job = Job(FIREWALL, rules_digest(view, host), op, timeout=120 + SECONDS_PER_RULE * rules)
        await context.executor.run(host.name, job, reason=Reason.HOST_CHANGE_FAILED)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return the action's host, and the hosts that probe its ports.

        The control plane probes the ports of a new host, and new hosts probe those of the control plane.
        """
        now = view()
        host = now.hosts.get(action.host)
        if host is None:
            return (action.host,)
        if not now.joined(host):
            return (action.host, *(other.name for other in now.serving_control_plane))
        if host.was_control_plane:
            return (action.host, *(other.name for other in now.desired_hosts if not now.joined(other)))
        return (action.host,)
