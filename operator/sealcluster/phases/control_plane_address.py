"""Give the control plane an address of its own (`spec.endpoint.address`). The host that leads etcd has it.

A service on each control-plane host takes the address and gives it up by itself (`host/scripts/programs/hold_address.sh`), so it moves without SealCluster.
This phase installs the service, and removes it when the spec has no address any more.
"""

from __future__ import annotations

from sealcluster.api.conditions import Reason
from sealcluster.core.paths import ADDRESS_FILES
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules import waits
from sealcluster.rules.certificates import certificates_ready
from sealcluster.rules.control_plane_address import address_job, is_ours, service_runs

INSTALL = ActionType("install", "install the service for the control plane's address", Stops.NOTHING)
REMOVE = ActionType("remove", "remove the control plane's address", Stops.NOTHING)
WAIT = ActionType("wait", "take the control plane's address", Stops.NOTHING)


class ControlPlaneAddress(Phase):
    """Clients can keep this address for as long as the cluster exists: it outlives every control-plane host."""

    name = "control-plane-address"
    title = "giving the control plane its address"
    stall_reason = Reason.ENDPOINT_UNREACHABLE

    def plan(self, view: ClusterView) -> PhasePlan:
        """Hosts that lack the service or must not have it any more. The first one finds out whether another machine uses the address."""
        hosts = [h for h in view.joined_control_plane if h.facts is not None and not h.leaving and h.name not in view.updates.updating]
        if not view.spec.endpoint.address:
            installed = [h for h in hosts if h.facts is not None and any(path in h.facts.files for path in ADDRESS_FILES)]
            return PhasePlan(tuple(Action(self.name, REMOVE, h.name, why="spec.endpoint.address was removed") for h in installed))
        missing = [h for h in hosts if not service_runs(view, h)]
        first = min(missing, key=lambda h: (h.maintenance, self.key(h.name, INSTALL) in view.failures), default=None)
        actions = []
        for host in missing:
            waiting_for = "" if certificates_ready(view, host) else waits.ITS_CERTIFICATES
            if first is not None and host is not first and not is_ours(view):
                waiting_for = waits.for_step(f"{first.name} to find the address unused", self.name, first.name)
            actions.append(
                Action(self.name, INSTALL, host.name, why="the service does not run there", waiting_for=waiting_for, watch=(host.name,))
            )
        if hosts and not missing and not view.cluster.address_serves:
            watch = tuple(h.name for h in hosts)
            actions.append(
                Action(
                    self.name, WAIT, why="no API server answers there", waiting_for=waits.for_health("the address to answer"), watch=watch
                )
            )
        return PhasePlan(tuple(actions), done=len(hosts) - len(missing), total=len(view.control_plane))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Install or remove the service."""
        await context.executor.run(action.host, address_job(view), reason=Reason.ENDPOINT_UNREACHABLE)
