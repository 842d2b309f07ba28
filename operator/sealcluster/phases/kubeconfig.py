"""Publish the admin kubeconfig as Secret `<name>-kubeconfig`. It always points to the control plane's own address or to a healthy API server."""

from __future__ import annotations

from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.renewal import is_due, wrong_clock
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.kubeadm_inputs import certificate_policy
from sealcluster.rules.names import REACHABLE_API_SERVER

WRITE = ActionType("write", "write the kubeconfig", Stops.NOTHING)


class Kubeconfig(Phase):
    """For people and tools outside the cluster."""

    name = "kubeconfig"
    title = "publishing the kubeconfig"
    installs = False
    needs_referenced_configs = False

    def plan(self, view: ClusterView) -> PhasePlan:
        """One action if there is none, if its API server no longer answers, or if two thirds of its certificate's life have passed."""
        if not view.initialized or view.pki is None:
            return PhasePlan(total=1)
        own = own_address(view)
        ready = (h.api_address for h in view.serving_control_plane if h.name in view.cluster.ready_control_plane)
        good = any(_server(view, address) in (view.kubeconfig or "") for address in ([own] if own else ready))
        due = is_due(view, view.kubeconfig_renewal) and not wrong_clock(view)
        if view.kubeconfig and ((good and not due) or view.leader is None):
            return PhasePlan(done=1, total=1)
        waiting_for = "" if view.leader is not None else REACHABLE_API_SERVER
        why = "two thirds of its certificate's life have passed" if view.kubeconfig_renewal else "the certificate authorities were replaced"
        if not good:
            why = "it is missing, or its API server does not answer or was replaced"
        return PhasePlan((Action(self.name, WRITE, why=why, waiting_for=waiting_for),), total=1)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Issue a client certificate and store both."""
        assert view.pki is not None and view.leader is not None
        text = context.certs.kubeconfig(
            view.pki,
            view.name,
            own_address(view) or view.leader.api_address,
            int(view.spec.endpoint.port),
            view.server_name,
            certificate_policy(view),
            context.clock.now(),
        )
        await context.executor.save_kubeconfig(text)


def own_address(view: ClusterView) -> str:
    """`spec.endpoint.address` once it has answered; empty before that. It stays published while it moves from one host to another."""
    address = str(view.spec.endpoint.address or "")
    answered = view.cluster.address_serves or _server(view, address) in (view.kubeconfig or "")
    return address if address and answered else ""


def _server(view: ClusterView, address: str) -> str:
    return f"https://{address}:{view.spec.endpoint.port}\n"
