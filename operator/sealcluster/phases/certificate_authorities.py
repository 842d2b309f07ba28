"""Create the cluster's certificate authorities: once, and stored before anything uses them. An existing cluster never gets new ones."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from sealcluster.api.conditions import Reason
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules import waits
from sealcluster.rules.encryption import missing_keys, restore_keys
from sealcluster.rules.kubeadm_inputs import certificate_policy
from sealcluster.rules.preflight.checks import blockers, preflight

CREATE = ActionType("create", "create the certificate authorities", Stops.NOTHING)


class CertificateAuthorities(Phase):
    """CAs, service-account keys, the registry's password and the keys that encrypt Secrets."""

    name = "certificate-authorities"
    title = "creating certificate authorities"

    def plan(self, view: ClusterView) -> PhasePlan:
        """One action before `kubeadm init`; a problem if they are missing later."""
        if view.pki is not None:
            lost = view.state.hardened and not view.pki.encryption
            problem = Problem(Reason.PKI_MISSING, missing_keys(view), phase=self.name, remedy=restore_keys(view), cluster=True)
            return PhasePlan(problems=(problem,) if lost else (), done=1, total=1)
        if self.key("", CREATE) in view.running_keys:
            return PhasePlan(total=1)
        if view.initialized or view.state.pki_created:
            return PhasePlan(problems=(self._missing(view),), total=1)
        checks = preflight(view)
        fit = any(h.facts is not None and not blockers(checks, h.name) for h in view.control_plane)
        needed = waits.for_step("a control-plane host that passes preflight, and the cluster images", "pull-images")
        waiting_for = "" if fit and view.rootfs is not None else needed
        return PhasePlan((Action(self.name, CREATE, why="the cluster has none", waiting_for=waiting_for),), total=1)

    def _missing(self, view: ClusterView) -> Problem:
        return Problem(
            Reason.PKI_MISSING,
            "the Secrets with the cluster's certificate authorities are missing, and a running cluster must never get new ones",
            phase=self.name,
            remedy=f"restore the Secrets {view.name}-ca, -etcd, -proxy and -sa from a backup, or from /etc/kubernetes/pki of any "
            "control-plane host (ca.crt/ca.key, etcd/ca.*, front-proxy-ca.*, sa.*)",
            cluster=True,
        )

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Create and store them, and record that they exist."""
        pki = await context.certs.create(certificate_policy(view))
        await context.executor.create_pki(pki)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Which certificates a control-plane host lacks can be told only now."""
        return [h.name for h in view().control_plane]
