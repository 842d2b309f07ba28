"""Replace the certificate authorities (CAs) of a running cluster, if a person asks for it.

The request is the annotation `sealcluster.io/rotate-authorities`. New CAs are created beside the former ones, and from
then on they sign. First the certificates of the control plane are issued again (the phase `certificates`), then those
of each kubelet. Everybody accepts them, because they come with a link to the former CA (`core.authorities`).

The former CAs are dropped once a person has handed out the new kubeconfig and says so
(`sealcluster.io/retire-authorities`). Then one control-plane host after another changes to the new ones. The API
answers all the time, and no pod has to restart.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.activities import Activity
from sealcluster.core.authorities import certificates, in_use, rotating, without_former
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job, TrustAuthorities
from sealcluster.core.permits import CLUSTER_WORK, Input
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.ports import PKI
from sealcluster.core.requests import UNLESS_RUNNING, with_served
from sealcluster.core.state import RotationRecord, StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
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
    pending_restart_digest,
    retiring,
    successor_digest,
)
from sealcluster.rules.commands import request_command
from sealcluster.rules.custom_cas import READING, are_cas_read, custom_ca_refusal
from sealcluster.rules.disruption import max_unavailable, reason_not_to_disrupt
from sealcluster.rules.join import may_be_joining
from sealcluster.rules.kubeadm_inputs import certificate_policy
from sealcluster.rules.names import REACHABLE_API_SERVER, REPLACE_AUTHORITIES
from sealcluster.rules.requests import requested

CREATE = ActionType("create", "create new CAs", Stops.NOTHING)
CONTINUE = ActionType("continue", "add the request to the running rotation", Stops.NOTHING)
RENEW = ActionType("renew", "renew the kubelet's certificates", Stops.NOTHING)
RETIRE = ActionType("retire", "drop the old CAs", Stops.NOTHING)
TRUST = ActionType("trust", "change to the new CAs", Stops.ETCD)


class ReplaceAuthorities(Phase):
    """The phase that rotates the CAs. Each step follows from the state record, the stored CAs and the hosts."""

    name = REPLACE_AUTHORITIES
    title = "rotating the CAs"
    permit = CLUSTER_WORK.also_during(Activity.REMOVAL).without(Input.HOST_FILES)
    milestone = True
    changes_nodes = True
    exclusive_jobs = frozenset({REQUEST_JOB, KUBELET_TRUST_JOB, TRUST_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the current stage of a rotation: create the CAs, renew the kubelets, retire, or change the hosts."""
        if view.pki is None or not view.initialized:
            return PhasePlan()
        rotation = view.state.rotation
        request = requested(view, ROTATE_AUTHORITIES_ANNOTATION)
        if request.endswith(UNLESS_RUNNING) and _is_under_way(view, view.pki):
            return PhasePlan((Action(self.name, CONTINUE, why=f"{request} was requested"),), total=1)
        if rotating(view.pki):
            if rotation.running:
                return self._plan_renewals(view, view.pki)
            return PhasePlan((self._retire(view),), total=1)  # the removal of the former CAs was interrupted
        with_old_authorities = hosts_with_old_authorities(view)
        if with_old_authorities:
            return self._plan_changes(view, with_old_authorities)
        if rotation.running or request:
            return self._plan_creation(view)
        return PhasePlan()

    def _plan_creation(self, view: ClusterView) -> PhasePlan:
        """Plan the new CAs, unless the user has yet to supply a suitable one."""
        if refusal := custom_ca_refusal(view):
            return PhasePlan(problems=(replace(refusal, phase=self.name),), total=1)
        waiting_for = view.first_unhealthy if are_cas_read(view) else READING
        return PhasePlan((Action(self.name, CREATE, why="it was requested", waiting_for=waiting_for),), total=1)

    def _retire(self, view: ClusterView) -> Action:
        """Plan the removal of the former CAs. It waits for joining and leaving hosts, which may still need them."""
        return Action(self.name, RETIRE, why="nothing needs them any more", waiting_for=_join_or_removal(view))

    def _plan_renewals(self, view: ClusterView, pki: PKI) -> PhasePlan:
        """Plan new certificates for each kubelet, and after the last one the removal of the former CAs."""
        joined = [host for host in view.desired if view.joined(host)]
        total = len(joined)
        kubelets = [host for host in joined if not host.done(KUBELET_TRUST_JOB, successor_digest(pki))]
        unrenewed = _unrenewed_control_plane_host(view)
        actions = tuple(self._renew_kubelets(view, kubelets, unrenewed))
        if kubelets:
            return PhasePlan(actions, done=total - len(kubelets), total=total)
        if unrenewed is not None:
            return PhasePlan((replace(self._retire(view), waiting_for=waits.certificates(unrenewed)),), done=total, total=total)
        if retiring(view):
            return PhasePlan((self._retire(view),), done=total, total=total)
        return PhasePlan(problems=(self._awaiting_approval(view),), done=total, total=total)

    def _awaiting_approval(self, view: ClusterView) -> Problem:
        """Return the problem that asks a person to approve the removal of the former CAs."""
        command = request_command(view, RETIRE_AUTHORITIES_ANNOTATION, view.state.rotation.request)
        text = "the old CAs are still accepted, with every kubeconfig that was copied before the rotation"
        remedy = f"once people and tools have the new kubeconfig, run: {command}"
        return Problem(Reason.AWAITING_APPROVAL, text, phase=self.name, remedy=remedy, cluster=True)

    def _renew_kubelets(self, view: ClusterView, hosts: list[HostView], unrenewed: str | None) -> Iterator[Action]:
        """Yield the renewal of each of these kubelets. A few run at a time, and none while another Node is not Ready.

        If something is wrong, it must not reach every host. All of them wait for `unrenewed`, a control-plane host that
        may still use certificates of the former CA, which a renewed kubelet would refuse.
        """
        unready = _first_unready_node(view)
        free_slots = max_unavailable(view) - sum(action.type is RENEW for action in view.running.values())
        why = "the old CA signed them"
        for host in hosts:
            needs_a_slot = self.key(host.name, RENEW) not in view.running_keys
            waiting_for = None
            if host.set_aside:
                waiting_for = waits.maintenance(host.name)
            elif host.facts is None:
                waiting_for = waits.ITS_ANSWER
            elif not view.cluster.reachable:  # without the Nodes, an unreachable host does not count as `unrenewed`
                waiting_for = REACHABLE_API_SERVER
            elif unrenewed is not None:
                waiting_for = waits.certificates(unrenewed)
            elif unready is not None and unready != host.name:
                waiting_for = waits.node(unready)
            elif needs_a_slot and free_slots <= 0:
                waiting_for = waits.for_time("another host")
            elif needs_a_slot:
                free_slots -= 1
            yield Action(self.name, RENEW, host.name, why=why, waiting_for=waiting_for, watch=(host.name,))

    def _plan_changes(self, view: ClusterView, hosts: tuple[HostView, ...]) -> PhasePlan:
        """Plan the change of these control-plane hosts to the new CAs, one after another."""
        own_waits = {host.name: _change_waits_for(view, host) for host in hosts}
        running = [action.host for action in view.running.values() if action.type is TRUST]
        ready = [host.name for host in hosts if not own_waits[host.name]]
        first = next(iter(running + ready), hosts[0].name)
        watch = tuple(host.name for host in view.joined_control_plane)
        actions = []
        for host in hosts:
            waiting_for = own_waits[host.name]
            if not waiting_for and host.name != first:
                waiting_for = waits.for_step(f"{first} to change", self.name, first)
            action = Action(
                self.name,
                TRUST,
                host.name,
                why="it still has the old ones",
                waiting_for=waiting_for,
                urgent=expires_soon(view, host),
                watch=watch,
                job=TRUST_JOB,
            )
            actions.append(action)
        total = len(view.joined_control_plane)
        return PhasePlan(tuple(actions), done=total - len(hosts), total=total)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Carry out one step of the rotation. Each is safe to repeat after a crash at any point."""
        executor = context.executor
        pki = view.pki
        assert pki is not None
        if action.type is CREATE:
            await executor.update_state(lambda state: _with_rotation_begun(view, state))
            await executor.replace_pki(await context.certs.add_successors(pki, certificate_policy(view), custom=view.custom_cas.given))
        elif action.type is CONTINUE:
            await executor.update_state(lambda state: _with_request_added(view, state))
        elif action.type is RETIRE:
            await executor.update_state(lambda state: replace(state, rotation=replace(state.rotation, running=False)))
            await executor.replace_pki(without_former(pki))
        elif action.type is RENEW:
            host = view.hosts[action.host]
            new_ca = certificates(pki.ca)[1]
            await renew_kubelet(context, view, host, step=KUBELET_TRUST_JOB, identity=successor_digest(pki), ca=new_ca)
        else:
            ca = in_use(pki.ca)[0]
            job = Job(TRUST_JOB, digest(ca), TrustAuthorities(authority_files(pki), ca), timeout=RESTART_TIMEOUT)
            await executor.run(action.host, job, reason=Reason.CERTIFICATE_FAILED)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return the action's host, or all control-plane hosts after a change of the stored CAs.

        Which certificates and CAs they lack can be told only then.
        """
        if action.host:
            return (action.host,)
        return [host.name for host in view().control_plane]


def _is_under_way(view: ClusterView, pki: PKI) -> bool:
    """Return whether a rotation has begun, and not every control-plane host has changed to the new CAs yet."""
    return view.state.rotation.running or rotating(pki) or bool(hosts_with_old_authorities(view))


def _join_or_removal(view: ClusterView) -> Wait | None:
    """Return the wait for the first host that leaves or may be joining, or None if there is no such host."""
    if view.leaving:
        return waits.removal(view.leaving[0].name)
    for host in view.desired:
        if may_be_joining(view, host):
            return waits.join(host)
    return None


def _unrenewed_control_plane_host(view: ClusterView) -> str | None:
    """Return the name of the first control-plane host that may still use certificates of the former CAs, or None."""
    for host in view.control_plane:
        if not view.joined(host):
            continue
        if host.facts is None or host.missing_certificates or pending_restart_digest(host):
            return host.name
    return None


def _first_unready_node(view: ClusterView) -> str | None:
    """Return the name of the first joined host outside maintenance whose Node is not Ready, or None."""
    for host in view.desired:
        if view.joined(host) and not host.set_aside and not view.has_ready_node(host):
            return host.name
    return None


def _change_waits_for(view: ClusterView, host: HostView) -> Wait | None:
    """Return what the change of a control-plane host to the new CAs waits for, apart from its turn.

    It does not wait for certificates that are only due. They are renewed afterwards.
    """
    if host.set_aside:
        return waits.maintenance(host.name)
    for other in view.desired:
        if kubelet_fell_back(view, other) and not view.failing(other):
            return waits.for_step(f"the kubelet's certificates on {other.name}", "kubelet-certificates", other.name)
    if expires_soon(view, host):
        return reason_not_to_disrupt(view, host, TRUST.stops, urgent=True)
    if updating := view.updates.updating_control_plane:
        return waits.update(updating)
    begun = host.facts is not None and TRUST_JOB in host.facts.journal
    if not begun and host.name not in view.cluster.ready_control_plane:
        return waits.ITS_API_SERVER
    return reason_not_to_disrupt(view, host, TRUST.stops)


def _with_rotation_begun(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the state record with a running rotation that serves the request."""
    request = requested(view, ROTATE_AUTHORITIES_ANNOTATION)
    if not request:  # it was recorded before a crash
        return state
    # A command sets these annotations, and may end, or Git may remove them, before the former CAs can end.
    retire = request.endswith(UNLESS_RUNNING) and view.annotations.get(RETIRE_AUTHORITIES_ANNOTATION) == request
    record = RotationRecord(request, running=True, retire=retire)
    return replace(with_served(state, ROTATE_AUTHORITIES_ANNOTATION, request), rotation=record)


def _with_request_added(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the state record in which the running rotation also serves the new request.

    The rotation then removes the former CAs if the request asks for that.
    """
    request = view.annotations[ROTATE_AUTHORITIES_ANNOTATION]
    retire = state.rotation.retire or view.annotations.get(RETIRE_AUTHORITIES_ANNOTATION) == request
    rotation = replace(state.rotation, retire=retire)
    return replace(with_served(state, ROTATE_AUTHORITIES_ANNOTATION, request), rotation=rotation)
