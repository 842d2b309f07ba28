"""Replace the certificate authorities (CAs) of a running cluster, if a person asks for it (the annotation `sealcluster.io/rotate-authorities`).

New CAs are created beside the former ones, and from then on they sign. First the certificates of the control plane are issued again (the phase
`certificates`), then those of each kubelet. Everybody accepts them, because they come with a link to the former CA (`core.authorities`). The former
CAs are dropped once a person has handed out the new kubeconfig and says so (`sealcluster.io/retire-authorities`). Then one control-plane host
after another changes to the new ones. The API answers all the time, and no pod has to restart.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.authorities import certificates, in_use, rotating, without_former
from sealcluster.core.digest import digest
from sealcluster.core.ops import File, InstallKubeletCertificates, Job, RequestKubeletCertificates, TrustAuthorities
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem
from sealcluster.core.ports import PKI, NodeIdentity
from sealcluster.core.quorum import reason_not_to_stop
from sealcluster.core.state import RotationRecord
from sealcluster.core.view import ClusterView, HostView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.certificates import (
    PKI_DIRECTORY,
    RESTART_TIMEOUT,
    TRUST_JOB,
    authority_files,
    busy_control_plane,
    distrustful,
    parse_requests,
    request_config,
    restart_digest,
    retiring,
)
from sealcluster.rules.drain import max_unavailable
from sealcluster.rules.join import may_be_joining
from sealcluster.rules.kubeadm_inputs import certificate_policy
from sealcluster.rules.names import REPLACE_AUTHORITIES

CREATE = ActionType("create", "create new certificate authorities")
RENEW = ActionType("renew", "renew the kubelet's certificates")
RETIRE = ActionType("retire", "drop the former certificate authorities")
TRUST = ActionType("trust", "change to the new certificate authorities")

MAINTENANCE = "its maintenance to end"
REQUEST_JOB, RENEW_JOB = "kubelet-requests", "kubelet-certificates"


class ReplaceAuthorities(Phase):
    """Each step follows from the state record, the stored CAs and what the hosts have."""

    name = REPLACE_AUTHORITIES
    title = "replacing certificate authorities"
    milestone = True
    changes_nodes = True
    exclusive_jobs = frozenset({REQUEST_JOB, RENEW_JOB, TRUST_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """The next steps; nothing in a cluster that keeps its CAs."""
        if view.pki is None or not view.initialized:
            return PhasePlan()
        rotation, request = view.state.rotation, view.annotations.get(ROTATE_AUTHORITIES_ANNOTATION, "")
        if rotating(view.pki):
            return self._renew(view, view.pki) if rotation.running else PhasePlan((self._retire(view),), total=1)
        distrusting = distrustful(view)
        if distrusting:
            return self._trust(view, distrusting)
        if rotation.running or request not in ("", rotation.request):
            return PhasePlan((Action(self.name, CREATE, why="it was requested", waiting_for=view.unhealthy),), total=1)
        return PhasePlan()

    def _retire(self, view: ClusterView) -> Action:
        """A host that joins or leaves at this moment may still need the former ones."""
        waiting_for = next((f"{h.name} to leave" for h in view.leaving), "")
        waiting_for = waiting_for or next((f"{h.name} to join" for h in view.desired if may_be_joining(view, h)), "")
        return Action(self.name, RETIRE, why="nothing needs them any more", waiting_for=waiting_for)

    def _renew(self, view: ClusterView, pki: PKI) -> PhasePlan:
        """Each kubelet after the control plane, whose certificates it must trust then."""
        joined = [h for h in view.desired if view.joined(h)]
        left = [h for h in joined if not h.done(RENEW_JOB, _identity(pki))]
        old = [h.name for h in view.control_plane if view.joined(h) and (h.facts is None or h.missing_certificates or restart_digest(h))]
        actions = tuple(self._renewals(view, left, old))
        if left or old:
            return PhasePlan(actions, done=len(joined) - len(left), total=len(joined))
        if retiring(view):
            return PhasePlan((self._retire(view),), done=len(joined), total=len(joined))
        request = view.state.rotation.request
        command = f"kubectl annotate sealcluster {view.name} -n {view.namespace} --overwrite {RETIRE_AUTHORITIES_ANNOTATION}={request}"
        text = "the former certificate authorities are still accepted, with every kubeconfig that was copied before their replacement"
        remedy = (
            f"once people and tools have the new kubeconfig, run: {command}; without an operator: sealcluster rotate-authorities --retire"
        )
        problem = Problem(Reason.AWAITING_APPROVAL, text, phase=self.name, remedy=remedy, cluster=True)
        return PhasePlan(problems=(problem,), done=len(joined), total=len(joined))

    def _renewals(self, view: ClusterView, left: list[HostView], old: list[str]) -> Iterator[Action]:
        """A few at a time, and none while a Node is not Ready: if something is wrong, it must not reach every host."""
        working = [h for h in view.desired if view.joined(h) and not h.maintenance]
        unready = next((h.name for h in working if not ((node := view.node(h)) and node.ready)), "")
        free = max_unavailable(view) - sum(action.type is RENEW for action in view.running.values())
        for host in left:
            running = self.key(host.name, RENEW) in view.running_keys
            waiting_for = ""
            if host.maintenance:
                waiting_for = MAINTENANCE
            elif host.facts is None:
                waiting_for = "it to answer"
            elif old:
                waiting_for = f"the certificates of {old[0]}"
            elif unready not in ("", host.name):
                waiting_for = f"node {unready} to be Ready"
            elif not running and free <= 0:
                waiting_for = "another host"
            if not waiting_for and not running:
                free -= 1
            yield Action(self.name, RENEW, host.name, "the former certificate authority signed them", waiting_for, watch=(host.name,))

    def _trust(self, view: ClusterView, hosts: tuple[HostView, ...]) -> PhasePlan:
        """One control-plane host after another."""
        reasons = {h.name: _not_now(view, h) for h in hosts}
        running = next((a.host for a in view.running.values() if a.type is TRUST), "")
        first = running or next((name for name, reason in reasons.items() if not reason), hosts[0].name)
        watch = tuple(h.name for h in view.joined_control_plane)
        actions = []
        for host in hosts:
            waiting_for = reasons[host.name] or ("" if host.name == first else f"{first} to change")
            why = "it still has the former ones"
            actions.append(Action(self.name, TRUST, host.name, why, waiting_for, disruptive=True, watch=watch, job=TRUST_JOB))
        total = len(view.joined_control_plane)
        return PhasePlan(tuple(actions), done=total - len(hosts), total=total)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """One step. Each is safe to repeat after a crash at any point."""
        executor, pki = context.executor, view.pki
        assert pki is not None
        if action.type is CREATE:
            request = view.annotations.get(ROTATE_AUTHORITIES_ANNOTATION, "") or view.state.rotation.request
            await executor.update_state(lambda state: replace(state, rotation=RotationRecord(request, running=True)))
            await executor.replace_pki(await context.certs.add_successors(pki, certificate_policy(view)))
        elif action.type is RETIRE:
            await executor.update_state(lambda state: replace(state, rotation=replace(state.rotation, running=False)))
            await executor.replace_pki(without_former(pki))
        elif action.type is RENEW:
            await self._renew_kubelet(context, view, view.hosts[action.host], pki)
        else:
            op = TrustAuthorities(authority_files(pki), in_use(pki.ca)[0])
            await executor.run(
                action.host, Job(TRUST_JOB, digest(in_use(pki.ca)[0]), op, timeout=RESTART_TIMEOUT), reason="CertificateFailed"
            )

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Which certificates and CAs the control-plane hosts lack can be told only now."""
        return (action.host,) if action.host else [h.name for h in view().control_plane]

    @staticmethod
    async def _renew_kubelet(context: Context, view: ClusterView, host: HostView, pki: PKI) -> None:
        op = RequestKubeletCertificates(paths.rootfs(view.name), request_config(view, host))
        job = Job(REQUEST_JOB, _identity(pki), op, timeout=120)
        requests = parse_requests((await context.executor.run(host.name, job, reason="CertificateFailed")).output)
        node = NodeIdentity(host.name, host.node_ip)
        signed = await context.certs.sign_kubelet(pki, node, certificate_policy(view), requests, context.clock.now())
        new = certificates(pki.ca)[1]
        # Control-plane hosts have this file for their API server too. It changes there when the former authority is dropped.
        files = () if host.is_control_plane else (File(f"{PKI_DIRECTORY}/ca.crt", new.encode(), 0o644),)
        install = Job(RENEW_JOB, _identity(pki), InstallKubeletCertificates(signed, new, files), timeout=120)
        await context.executor.run(host.name, install, reason="CertificateFailed")


def _not_now(view: ClusterView, host: HostView) -> str:
    """What the change of a control-plane host waits for. It restarts etcd there, and so may an update elsewhere."""
    if host.maintenance:
        return MAINTENANCE
    updating = view.updates.updating_control_plane
    if updating:
        return f"{updating} to be updated"
    begun = host.facts is not None and TRUST_JOB in host.facts.journal
    return busy_control_plane(view, host, repairs=begun) or reason_not_to_stop(view, host)


def _identity(pki: PKI) -> str:
    """Identity of the new CA during the rotation."""
    return digest(certificates(pki.ca)[1])
