"""Open firewalld and ufw for the cluster, on hosts whose image leaves them on.

The cluster's hosts and pods may connect to every port, so that every pod network works. Everybody else gets only the
API servers. The rules name the hosts of the spec before these are claimed, and forget a host once it is released.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from sealcluster.api.conditions import Reason
from sealcluster.core.ops import Job, OpenFirewall
from sealcluster.core.plan import Action, PhasePlan
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.firewall import FIREWALL, OPEN, follows, managed, outdated, public_port, rules_digest

SECONDS_PER_HOST = 2
"""ufw takes one rule at a time, and rewrites all of them each time."""


class Firewall(Phase):
    """Changing the rules disturbs no pod, so it needs no drain."""

    name = FIREWALL
    title = "opening firewalls"
    acts_in_maintenance = True  # such a host still is a member of etcd and of the pod network
    during_restore = True
    needs_referenced_configs = False

    def plan(self, view: ClusterView) -> PhasePlan:
        """Hosts whose rules differ."""
        hosts = [h for h in view.hosts.values() if managed(view, h) and follows(view, h)]
        why = "its rules differ from what the cluster's hosts need"
        actions = tuple(Action(self.name, OPEN, h.name, why=why, job=FIREWALL) for h in hosts if outdated(view, h))
        return PhasePlan(actions, done=len(hosts) - len(actions), total=len(hosts))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Write the rules."""
        host = view.hosts[action.host]
        network = view.spec.network
        op = OpenFirewall(view.node_addresses, network.pod_subnet, public_port(view, host), network.pod_subnet_ipv6 or "")
        job = Job(FIREWALL, rules_digest(view, host), op, timeout=120 + SECONDS_PER_HOST * len(op.addresses))
        await context.executor.run(host.name, job, reason=Reason.HOST_CHANGE_FAILED)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Also the hosts that probe this one's ports: the control plane a new host's, and new hosts the control plane's."""
        now = view()
        host = now.hosts.get(action.host)
        if host is not None and not now.joined(host):
            return (action.host, *(h.name for h in now.serving_control_plane))
        if host is not None and host.was_control_plane:
            return (action.host, *(h.name for h in now.desired if not now.joined(h)))
        return (action.host,)
