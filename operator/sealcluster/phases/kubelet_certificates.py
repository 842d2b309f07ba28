"""Approve the serving certificates of kubelets, and replace client certificates that they cannot renew.

With a serving certificate, API servers and clients such as `kubectl logs` can verify whom they talk to. Kubernetes
leaves the approval to others, because a node could ask for the name of another machine. We know each host's name and
address.

Kubelets renew their client certificates themselves, but only while these are valid. This phase replaces those that have
expired, for example on a host that was switched off.
"""

from collections.abc import Iterator
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.cluster_facts import ServingRequest
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.keys.renewal import wrong_clock
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.repair.symptoms import KUBELET
from sealcluster.core.safety.permits import UPKEEP, WITHOUT_ETCD
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.kubelet_certificates import renew_kubelet, trusted_ca
from sealcluster.rules import waits
from sealcluster.rules.keys.certificates import kubelet_expired, kubelet_fell_back, kubelet_is_premature

APPROVE = ActionType("approve", "approve the kubelet's serving certificate", Stops.NOTHING, only_api=True)
REPLACE = ActionType(
    "replace", "replace the kubelet's certificates", Stops.NOTHING, permit=UPKEEP.also_during(*WITHOUT_ETCD), restarts=(KUBELET,)
)

REPLACE_JOB = "kubelet-expired-certificates"
KUBELET_RETRY_SECONDS = 60
"""Seconds within which a kubelet asks again after a denial."""


class KubeletCertificates(Phase):
    """The phase that approves and replaces the certificates of kubelets.

    It replaces them during a restore of etcd too, because a kubelet without a valid one does not even start static pods.
    """

    name = "kubelet-certificates"
    title = "approving kubelet certificates"
    permit = UPKEEP
    installs = False
    changes_nodes = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan replacements and approvals. A kubelet that restarts stops no pod, so hosts do not take turns."""
        plan = self._approvals(view)
        return replace(plan, actions=(*self._replacements(view), *plan.actions))

    def _replacements(self, view: ClusterView) -> Iterator[Action]:
        """Yield a replacement for each kubelet that cannot renew its certificates itself."""
        if view.pki is None:
            return
        for host in view.desired_hosts:
            why = _why_replace(view, host)
            if why is not None:
                yield Action(self.name, REPLACE, host.name, why=why, waiting_for=wrong_clock(view))

    def _approvals(self, view: ClusterView) -> PhasePlan:
        """Plan an approval for each host whose kubelet waits for a serving certificate.

        Requests for names or addresses of other machines are left to a person. In a cluster without hardened defaults,
        all requests are left alone: somebody else may approve them.
        """
        if not view.state.hardened:
            return PhasePlan()
        hosts = {host.name: host for host in view.desired_hosts if host.entry is not None}
        actions = {}
        problems = {}
        for request in view.cluster.serving_requests:
            host = hosts.get(request.node)
            if host is None:
                continue
            if _can_decide(view, host, request):
                actions[host.name] = self._approval(view, host, request)
            else:
                problems[host.name] = self._foreign_names_problem(host, request)
        done = len(hosts) - len({*actions, *problems})
        return PhasePlan(tuple(actions.values()), tuple(problems.values()), done=done, total=len(hosts))

    def _approval(self, view: ClusterView, host: HostView, request: ServingRequest) -> Action:
        """Plan the answer to a request. One for other names waits until the kubelet has updated its Node."""
        waiting_for = None
        if not _asks_for_own_names(view, host, request) and not _has_updated_node(view, host):
            waiting_for = waits.for_health("its kubelet to report its addresses", host.name)
        why = "its kubelet asks for it"
        return Action(self.name, APPROVE, host.name, why=why, waiting_for=waiting_for, parallel=self.name)

    def _foreign_names_problem(self, host: HostView, request: ServingRequest) -> Problem:
        """Return the problem of a kubelet that asks for names which are not those of its host."""
        names = ", ".join(sorted(request.names)[:5]) or "something else than its own names"
        asked = f"its kubelet asks for a serving certificate for {names}"
        message = f"{host.name}: {asked}, but the host is on record as {host.name}, {host.node_ip}"
        command = f"kubectl certificate approve {request.name}"
        remedy = f"if these names belong to the host, run: {command}; otherwise, deny it and examine the host"
        return Problem(Reason.CERTIFICATE_FAILED, message, host.name, self.name, remedy)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Replace the kubelet's certificates, or answer its requests for a serving certificate."""
        host = view.hosts[action.host]
        if action.type is REPLACE:
            identity = digest(REPLACE_JOB, str(host.kubelet_expiry))
            await renew_kubelet(context, view, host, step=REPLACE_JOB, identity=identity, ca=trusted_ca(view, host))
        else:
            await self._approve(context, view, host)

    @staticmethod
    async def _approve(context: Context, view: ClusterView, host: HostView) -> None:
        """Approve every request for the host's own names. Deny outdated requests until there is such a one.

        A kubelet that restarted has several requests, and uses only the newest. Without a denial, it waits 15 minutes
        for an answer before it asks again.
        """
        workload = context.executor.workload
        requests = view.cluster.serving_requests
        for _ in range(KUBELET_RETRY_SECONDS):
            from_host = [request for request in requests if request.node == host.name]
            decidable = [request for request in from_host if _can_decide(view, host, request)]
            for request in decidable:
                await workload.decide(request, approve=_asks_for_own_names(view, host, request))
            if any(_asks_for_own_names(view, host, request) for request in decidable):
                return
            await context.clock.sleep(1)
            requests = await workload.serving_requests()


def _why_replace(view: ClusterView, host: HostView) -> str | None:
    """Return why the kubelet needs certificates from us, or None if it does not."""
    if kubelet_expired(view, host):
        return "they have expired"
    if kubelet_is_premature(view, host):
        return "they are not valid yet"
    if kubelet_fell_back(view, host):
        return "another CA than the cluster's signed them"
    has_failed = any(symptom.subject == KUBELET for symptom in host.symptoms)
    if has_failed and host.kubelet_expiry is None and not host.foreign and not host.node_missing:
        return "its client certificate is missing or damaged"
    if host.unfinished(REPLACE_JOB) and view.joined(host):
        return "their installation was interrupted"
    return None


def _can_decide(view: ClusterView, host: HostView, request: ServingRequest) -> bool:
    """Return whether the request can be approved or denied without a person."""
    return _asks_for_own_names(view, host, request) or _is_outdated(view, host, request)


def _asks_for_own_names(view: ClusterView, host: HostView, request: ServingRequest) -> bool:
    """Return whether the requested certificate would be valid for this host only."""
    further = request.names - {host.name, host.node_ip, host.node_ipv6}
    if further == {host.address}:  # a cloud controller manager adds the public address to the Node
        return _has_ssh_address_alone(view, host)
    return bool(request.names) and not further


def _has_ssh_address_alone(view: ClusterView, host: HostView) -> bool:
    """Return whether the spec gives the host's address for SSH to nothing else that a certificate would let it pose as.

    The addresses that the host or its Node reports do not count, because root on the host can choose them.
    """
    if host.spec is None or host.spec.forwarded:
        return False
    spec = view.spec
    taken = {name for other in view.hosts.values() if other.name != host.name for name in (other.name, other.address, other.node_ip)}
    taken |= {spec.endpoint.domain, spec.endpoint.address or "", spec.endpoint.vip, spec.registry.domain}
    if not host.is_control_plane:
        taken |= set(spec.own_api_names)
    return host.address not in taken


def _is_outdated(view: ClusterView, host: HostView, request: ServingRequest) -> bool:
    """Return whether the kubelet asks for addresses that its Node does not have, or took them from a stale Node.

    After a lost host was replaced, its Node comes back with the snapshot of etcd. The new host's kubelet first asks for
    the addresses in there.
    """
    if not request.names:
        return False
    node = view.node(host)
    if node is None or not _has_updated_node(view, host):
        return True
    return not request.names <= node.addresses


def _has_updated_node(view: ClusterView, host: HostView) -> bool:
    """Return whether the host's kubelet has updated its Node since the host booted.

    Nobody can tell while the host does not answer, so the Node then counts as updated.
    """
    node = view.node(host)
    if node is None:
        return False
    return host.facts is None or node.boot_id == host.facts.boot_id
