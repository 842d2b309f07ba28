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
from sealcluster.core.authorities import certificates, in_use, rotating, without_former
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job, TrustAuthorities
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.ports import PKI
from sealcluster.core.requests import UNLESS_RUNNING, with_served
from sealcluster.core.state import RotationRecord, StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.kubelet_certificates import REQUEST_JOB, renew_kubelet
from sealcluster.rules import waits
from sealcluster.rules.certificates import (
    KUBELET_TRUST_JOB,
    RESTART_TIMEOUT,
    TRUST_JOB,
    authority_files,
    expires_soon,
    hosts_with_old_authorities,
    kubelet_fell_back,
    restart_digest,
    retiring,
    successor_digest,
)
from sealcluster.rules.disruption import max_unavailable, reason_not_to_disrupt
from sealcluster.rules.join import may_be_joining
from sealcluster.rules.kubeadm_inputs import certificate_policy
from sealcluster.rules.names import REACHABLE_API_SERVER, REPLACE_AUTHORITIES
from sealcluster.rules.requests import requested

CREATE = ActionType("create", "create new certificate authorities", Stops.NOTHING)
CONTINUE = ActionType("continue", "add the request to the running replacement", Stops.NOTHING)
RENEW = ActionType("renew", "renew the kubelet's certificates", Stops.NOTHING)
RETIRE = ActionType("retire", "drop the former certificate authorities", Stops.NOTHING)
TRUST = ActionType("trust", "change to the new certificate authorities", Stops.ETCD)

END_OF_MAINTENANCE = waits.for_person("its maintenance to end", waits.OWN_HOST)


class ReplaceAuthorities(Phase):
    """Each step follows from the state record, the stored CAs and what the hosts have."""

    name = REPLACE_AUTHORITIES
    title = "replacing certificate authorities"
    milestone = True
    changes_nodes = True
    needs_referenced_configs = False
    exclusive_jobs = frozenset({REQUEST_JOB, KUBELET_TRUST_JOB, TRUST_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """The next steps; nothing in a cluster that keeps its CAs."""
        if view.pki is None or not view.initialized:
            return PhasePlan()
        rotation, request = view.state.rotation, requested(view, ROTATE_AUTHORITIES_ANNOTATION)
        if request.endswith(UNLESS_RUNNING) and (rotation.running or rotating(view.pki) or hosts_with_old_authorities(view)):
            return PhasePlan((Action(self.name, CONTINUE, why=f"{request} was requested"),), total=1)
        if rotating(view.pki):
            return self._renew(view, view.pki) if rotation.running else PhasePlan((self._retire(view),), total=1)
        distrusting = hosts_with_old_authorities(view)
        if distrusting:
            return self._trust(view, distrusting)
        if rotation.running or request:
            return PhasePlan((Action(self.name, CREATE, why="it was requested", waiting_for=view.first_unhealthy),), total=1)
        return PhasePlan()

    def _retire(self, view: ClusterView) -> Action:
        """A host that joins or leaves at this moment may still need the former ones."""
        waiting_for = next((waits.removal(h.name) for h in view.leaving), "")
        waiting_for = waiting_for or next((waits.join(h) for h in view.desired if may_be_joining(view, h)), "")
        return Action(self.name, RETIRE, why="nothing needs them any more", waiting_for=waiting_for)

    def _renew(self, view: ClusterView, pki: PKI) -> PhasePlan:
        """Each kubelet after the control plane, whose certificates it must trust then."""
        joined = [h for h in view.desired if view.joined(h)]
        left = [h for h in joined if not h.done(KUBELET_TRUST_JOB, successor_digest(pki))]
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
                waiting_for = END_OF_MAINTENANCE
            elif host.facts is None:
                waiting_for = waits.ITS_ANSWER
            elif not view.cluster.reachable:  # without the Nodes, a control-plane host that does not answer is not among `old`
                waiting_for = REACHABLE_API_SERVER
            elif old:
                waiting_for = waits.certificates(old[0])
            elif unready not in ("", host.name):
                waiting_for = waits.node(unready)
            elif not running and free <= 0:
                waiting_for = waits.for_time("another host")
            if not waiting_for and not running:
                free -= 1
            yield Action(
                self.name, RENEW, host.name, why="the former certificate authority signed them", waiting_for=waiting_for, watch=(host.name,)
            )

    def _trust(self, view: ClusterView, hosts: tuple[HostView, ...]) -> PhasePlan:
        """One control-plane host after another."""
        reasons = {h.name: _reason_not_to_change(view, h) for h in hosts}
        running = next((a.host for a in view.running.values() if a.type is TRUST), "")
        first = running or next((name for name, reason in reasons.items() if not reason), hosts[0].name)
        watch = tuple(h.name for h in view.joined_control_plane)
        actions = []
        for host in hosts:
            waiting_for = reasons[host.name] or ("" if host.name == first else waits.for_step(f"{first} to change", self.name, first))
            why = "it still has the former ones"
            urgent = expires_soon(view, host)
            actions.append(Action(self.name, TRUST, host.name, why=why, waiting_for=waiting_for, urgent=urgent, watch=watch, job=TRUST_JOB))
        total = len(view.joined_control_plane)
        return PhasePlan(tuple(actions), done=total - len(hosts), total=total)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """One step. Each is safe to repeat after a crash at any point."""
        executor, pki = context.executor, view.pki
        assert pki is not None
        if action.type is CREATE:
            await executor.update_state(lambda state: _begun(view, state))
            await executor.replace_pki(await context.certs.add_successors(pki, certificate_policy(view)))
        elif action.type is CONTINUE:
            await executor.update_state(lambda state: _continued(view, state))
        elif action.type is RETIRE:
            await executor.update_state(lambda state: replace(state, rotation=replace(state.rotation, running=False)))
            await executor.replace_pki(without_former(pki))
        elif action.type is RENEW:
            host, new = view.hosts[action.host], certificates(pki.ca)[1]
            await renew_kubelet(context, view, host, step=KUBELET_TRUST_JOB, identity=successor_digest(pki), ca=new)
        else:
            op = TrustAuthorities(authority_files(pki), in_use(pki.ca)[0])
            await executor.run(
                action.host, Job(TRUST_JOB, digest(in_use(pki.ca)[0]), op, timeout=RESTART_TIMEOUT), reason=Reason.CERTIFICATE_FAILED
            )

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Which certificates and CAs the control-plane hosts lack can be told only now."""
        return (action.host,) if action.host else [h.name for h in view().control_plane]


def _reason_not_to_change(view: ClusterView, host: HostView) -> str:
    """What the change of a control-plane host waits for. Certificates that are only due are renewed afterwards."""
    if host.maintenance:
        return END_OF_MAINTENANCE
    if kubelet := next((h.name for h in view.desired if kubelet_fell_back(view, h) and not view.failing(h)), ""):
        return waits.for_step(f"the kubelet's certificates on {kubelet}", "kubelet-certificates", kubelet)
    if expires_soon(view, host):
        return reason_not_to_disrupt(view, host, TRUST.stops, urgent=True)
    if updating := view.updates.updating_control_plane:
        return waits.update(updating)
    begun = host.facts is not None and TRUST_JOB in host.facts.journal
    if not begun and host.name not in view.cluster.ready_control_plane:
        return waits.ITS_API_SERVER
    return reason_not_to_disrupt(view, host, TRUST.stops)


def _begun(view: ClusterView, state: StateRecord) -> StateRecord:
    request = requested(view, ROTATE_AUTHORITIES_ANNOTATION)
    if not request:  # it was recorded before a crash
        return state
    # A command sets these annotations, and may end, or Git may remove them, before the former CAs can end.
    retire = request.endswith(UNLESS_RUNNING) and view.annotations.get(RETIRE_AUTHORITIES_ANNOTATION) == request
    record = RotationRecord(request, running=True, retire=retire)
    return replace(with_served(state, ROTATE_AUTHORITIES_ANNOTATION, request), rotation=record)


def _continued(view: ClusterView, state: StateRecord) -> StateRecord:
    """The replacement on record serves the request, and ends the former CAs if the request asks for that."""
    request = view.annotations[ROTATE_AUTHORITIES_ANNOTATION]
    retire = state.rotation.retire or view.annotations.get(RETIRE_AUTHORITIES_ANNOTATION) == request
    return replace(with_served(state, ROTATE_AUTHORITIES_ANNOTATION, request), rotation=replace(state.rotation, retire=retire))
