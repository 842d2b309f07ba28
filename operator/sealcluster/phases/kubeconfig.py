"""Publish the admin kubeconfig as Secret `<name>-kubeconfig`.

It always points to the user's own name for the API, to the control plane's own address, or to a healthy API server.
"""

from dataclasses import replace

from sealcluster.core.keys.renewal import is_due, wrong_clock
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import CLUSTER_WORK, Input
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.kubeadm.kubeadm_inputs import certificate_policy
from sealcluster.rules.names import REACHABLE_API_SERVER
from sealcluster.rules.network.endpoint_host import published_host

WRITE = ActionType("write", "write the kubeconfig", Stops.NOTHING)


class Kubeconfig(Phase):
    """The phase that publishes the kubeconfig for people and tools outside the cluster."""

    name = "kubeconfig"
    title = "publishing the kubeconfig"
    permit = CLUSTER_WORK.also_during(Activity.DATA_LOSS).without(Input.HOST_FILES)
    installs = False

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan a new kubeconfig if it is missing, its API server does not answer, or its certificate is due."""
        if not view.initialized or view.pki is None:
            return PhasePlan(total=1)
        why = _why_write(view)
        if why is None:
            return PhasePlan(done=1, total=1)
        if view.kubeconfig and view.leader is None:  # there is no better API server to point to
            return PhasePlan(done=1, total=1)
        waiting_for = REACHABLE_API_SERVER if view.leader is None else None
        return PhasePlan((Action(self.name, WRITE, why=why, waiting_for=waiting_for),), total=1)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Issue a client certificate, and publish a kubeconfig with it."""
        assert view.pki is not None and view.leader is not None
        host = published_host(view)
        if host != view.state.published_host:
            await context.executor.update_state(lambda state: replace(state, published_host=host))
        text = context.certs.kubeconfig(
            view.pki,
            view.name,
            host or own_address(view) or view.leader.api_address,
            int(view.spec.endpoint.port),
            view.server_name,
            certificate_policy(view),
            context.clock.now(),
        )
        await context.executor.save_kubeconfig(text)


def own_address(view: ClusterView) -> str | None:
    """Return `spec.endpoint.address` once an API server has answered there, and None before that.

    It stays published while it moves from one host to another.
    """
    if not view.spec.endpoint.address:
        return None
    address = str(view.spec.endpoint.address)
    has_answered = view.cluster.address_serves or _points_to(view, address)
    return address if has_answered else None


def _why_write(view: ClusterView) -> str | None:
    """Return why a new kubeconfig is needed, or None if the published one is good."""
    if published_host(view) != view.state.published_host:
        return "spec.endpoint.host has changed, or what answers there"
    if not _has_good_server(view):
        return "it is missing, or its API server does not answer or was replaced"
    if not is_due(view, view.kubeconfig_renewal) or wrong_clock(view):
        return None
    if view.kubeconfig_renewal:
        return "two thirds of its certificate's life have passed"
    return "the CAs were rotated, or its certificate is not valid yet"  # which sets the time of its renewal to 0


def _has_good_server(view: ClusterView) -> bool:
    """Return whether the kubeconfig points to the user's name or the control plane's own address or, without both, to a ready host."""
    if address := published_host(view) or own_address(view):
        return _points_to(view, address)
    ready = (host for host in view.serving_control_plane if host.name in view.cluster.ready_control_plane)
    return any(_points_to(view, host.api_address) for host in ready)


def _points_to(view: ClusterView, address: str) -> bool:
    """Return whether there is a published kubeconfig, and its server is at this address."""
    return f"https://{address}:{view.spec.endpoint.port}\n" in (view.kubeconfig or "")
