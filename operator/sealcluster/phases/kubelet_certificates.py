"""Approve the serving certificates of kubelets, so that API servers and clients such as `kubectl logs` can verify whom they talk to.

Kubernetes leaves this decision to others, because a node could ask for the name of another machine. We know each host's name and address.

Kubelets renew their client certificates themselves, but only while these are valid. This phase replaces those that
have expired, for example on a host that was switched off.
"""

from __future__ import annotations

from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.authorities import certificates, in_use, rotating
from sealcluster.core.digest import digest
from sealcluster.core.facts import ServingRequest
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.renewal import wrong_clock
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.kubelet_certificates import renew_kubelet
from sealcluster.rules import waits
from sealcluster.rules.certificates import KUBELET_TRUST_JOB, kubelet_expired, kubelet_fell_back, successor_digest

APPROVE = ActionType("approve", "approve the kubelet's serving certificate", Stops.NOTHING)
REPLACE = ActionType("replace", "replace the kubelet's certificates", Stops.NOTHING)

REPLACE_JOB = "kubelet-expired-certificates"
ASKS_AGAIN = 60
"""Seconds within which a kubelet asks again after a denial."""


class KubeletCertificates(Phase):
    """A kubelet without a valid certificate does not even start static pods, so a restore of etcd needs this too."""

    name = "kubelet-certificates"
    title = "approving kubelet certificates"
    changes_nodes = True
    during_restore = True
    needs_referenced_configs = False

    def plan(self, view: ClusterView) -> PhasePlan:
        """Replacements and approvals. A kubelet that restarts stops no pod, so hosts do not take turns."""
        reasons = ((host.name, _why_replace(view, host)) for host in view.desired if view.pki is not None)
        replacements = (Action(self.name, REPLACE, name, why=why, waiting_for=wrong_clock(view)) for name, why in reasons if why)
        plan = self._approvals(view)
        return replace(plan, actions=(*replacements, *plan.actions))

    def _approvals(self, view: ClusterView) -> PhasePlan:
        """Hosts whose kubelet waits for a certificate. Requests for names or addresses of other machines are left to a
        person. In clusters without hardened defaults, somebody else may approve such requests."""
        if not view.state.hardened or view.state.restore.running:
            return PhasePlan()
        hosts = {h.name: h for h in view.desired if h.entry is not None}
        actions, problems = {}, {}
        for request in view.cluster.serving_requests:
            host = hosts.get(request.node)
            if host is None:
                continue
            if _own(host, request) or _outdated(view, host, request):
                why = "its kubelet asks for it"
                known = _own(host, request) or _reported(view, host)
                waiting_for = "" if known else waits.for_health("its kubelet to report its addresses", host.name)
                actions[host.name] = Action(self.name, APPROVE, host.name, why=why, waiting_for=waiting_for, parallel=self.name)
            else:
                problems[host.name] = self._foreign(host, request)
        return PhasePlan(tuple(actions.values()), tuple(problems.values()), done=len(hosts) - len({*actions, *problems}), total=len(hosts))

    def _foreign(self, host: HostView, request: ServingRequest) -> Problem:
        names = ", ".join(sorted(request.names)[:5]) or "something else than its own names"
        return Problem(
            Reason.CERTIFICATE_FAILED,
            f"{host.name}: its kubelet asks for a serving certificate for {names}, but the host is on record as {host.name}, {host.node_ip}",
            host.name,
            self.name,
            f"if these names belong to the host, run: kubectl certificate approve {request.name}; otherwise, deny it and examine the host",
        )

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Replace or approve."""
        host = view.hosts[action.host]
        if action.type is REPLACE:
            identity = digest(REPLACE_JOB, str(host.kubelet_expiry))
            await renew_kubelet(context, view, host, step=REPLACE_JOB, identity=identity, ca=_trusted(view, host))
        else:
            await self._approve(context, view, host)

    @staticmethod
    async def _approve(context: Context, view: ClusterView, host: HostView) -> None:
        """Approve every good request of the host. A kubelet that restarted has several, and uses only the newest.

        Deny an outdated one, because its kubelet waits 15 minutes for an answer before it asks again.
        """
        workload = context.executor.workload
        requests = view.cluster.serving_requests
        for _ in range(ASKS_AGAIN):
            clear = [r for r in requests if r.node == host.name and (_own(host, r) or _outdated(view, host, r))]
            for request in clear:
                await workload.decide(request, approve=_own(host, request))
            if any(_own(host, request) for request in clear):
                return
            await context.clock.sleep(1)
            requests = await workload.serving_requests()


def _why_replace(view: ClusterView, host: HostView) -> str:
    """Why the kubelet needs certificates from us; empty if it does not."""
    if kubelet_expired(view, host):
        return "they have expired"
    if kubelet_fell_back(view, host):
        return "the former certificate authority signed them"
    begun = host.facts is not None and REPLACE_JOB in host.facts.journal and view.joined(host)
    return "their installation was interrupted" if begun and not host.done(REPLACE_JOB) else ""


def _trusted(view: ClusterView, host: HostView) -> str:
    """The CA that the kubelet trusts now. During a rotation, one kubelet after another changes to the new one."""
    pki = view.pki
    assert pki is not None
    if rotating(pki) and host.done(KUBELET_TRUST_JOB, successor_digest(pki)):
        return certificates(pki.ca)[1]
    return in_use(pki.ca)[0]


def _own(host: HostView, request: ServingRequest) -> bool:
    """True if the certificate would be valid for this host only."""
    return bool(request.names) and request.names <= {host.name, host.node_ip, host.node_ipv6}


def _outdated(view: ClusterView, host: HostView, request: ServingRequest) -> bool:
    """True if the kubelet asks for addresses that its Node does not have (any more).

    After a lost host was replaced, its Node comes back with the snapshot of etcd. The new host's kubelet first asks for the addresses in there.
    """
    node = view.node(host)
    return bool(request.names) and (not _reported(view, host) or node is None or not request.names <= node.addresses)


def _reported(view: ClusterView, host: HostView) -> bool:
    """True once the kubelet of this host has updated its Node. Nobody knows while the host does not answer."""
    node = view.node(host)
    return node is not None and (host.facts is None or node.boot_id == host.facts.boot_id)
