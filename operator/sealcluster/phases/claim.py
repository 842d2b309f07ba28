"""Claim a host: first its entry in the durable inventory, then the owner file on the host."""

from __future__ import annotations

from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import CLAIM_JOB
from sealcluster.core.ops import Claim, Job
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules import waits
from sealcluster.rules.bootstrap import reserved_ports
from sealcluster.rules.firewall import before_new_hosts
from sealcluster.rules.inventory import current_entry, new_entry, with_entry
from sealcluster.rules.preflight.checks import excluded, preflight

CLAIM = ActionType("claim", "claim", Stops.NOTHING)
UPDATE = ActionType("update", "update its record", Stops.NOTHING)


class ClaimHosts(Phase):
    """The first change on a host. Once the inventory has its entry, the owner file must follow, also if the cluster is being deleted."""

    name = "claim"
    title = "claiming hosts"
    cancel_on_deletion = False
    # A host may get another address at any time, and leave the spec right afterwards. Only its record changes then.
    during_restore = True
    acts_in_maintenance = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """Reachable hosts that passed preflight and are not ours yet, and entries of the inventory that are out of date."""
        free = [h.name for h in view.desired if h.facts is not None and not self._claimed(view, h)]
        out = excluded(preflight(view), free) if free else frozenset()
        firewalls = before_new_hosts(view) if free else ""
        actions = []
        done = 0
        for host in view.desired:
            if host.facts is None:
                continue
            if self._claimed(view, host):
                done += 1
                if host.entry != current_entry(view, host):
                    actions.append(Action(self.name, UPDATE, host.name, why="how to reach or clean it has changed"))
            elif host.name not in out and not host.maintenance and not view.state.restore.running:
                # A host that old records lack may be part of the cluster, and wait for its update.
                waiting_for = firewalls if view.desired_images(host) else waits.CLUSTER_IMAGES
                actions.append(Action(self.name, CLAIM, host.name, why="it belongs to no cluster", waiting_for=waiting_for))
        left_out = sum(h.maintenance and h.name in free for h in view.desired)
        return PhasePlan(tuple(actions), done=done, total=len(view.desired) - left_out)

    @staticmethod
    def _claimed(view: ClusterView, host: HostView) -> bool:
        return _is_ours(view, host) and host.entry is not None

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Write the inventory entry by compare-and-swap, then the owner file."""
        host = view.hosts[action.host]
        assert host.spec is not None and host.facts is not None
        if action.type is UPDATE:
            current = current_entry(view, host)
            await context.executor.update_state(lambda state: with_entry(view, state, current) if host.name in state.inventory else state)
            return
        entry = replace(new_entry(view, host), leaving=_acknowledged_lost(view, host))
        if view.state.inventory.get(host.name) != entry:
            await context.executor.update_state(lambda state: with_entry(view, state, entry))
        cluster = view.state.cluster_id
        if _is_ours(view, host) and host.done(CLAIM_JOB, digest(cluster, host.name)):
            # Old records only lacked its entry. Other phases begin as soon as that exists, so no job may follow it.
            return
        await context.executor.run(
            host.name,
            Job(
                CLAIM_JOB,
                digest(cluster, host.name),
                Claim(cluster, host.name, ports=reserved_ports(view), ipv6=view.spec.network.dual_stack),
                timeout=60,
            ),
            reason=Reason.HOST_CHANGE_FAILED,
        )


def _is_ours(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's owner file names this cluster."""
    owner = host.facts.owner if host.facts else None
    return owner is not None and owner.cluster_id == view.state.cluster_id


def _acknowledged_lost(view: ClusterView, host: HostView) -> bool:
    """True for a host that was acknowledged as lost and is back. It joined once and left the cluster, so it is cleaned first."""
    gone = view.initialized and view.cluster.reachable and view.node(host) is None
    return gone and host.entry is None and host.claimed and view.joined(host)
