"""Replace the certificate authorities (CAs) of a running cluster, if a person asks for it.

The request is the annotation `sealcluster.io/rotate-authorities`. New CAs are created beside the former ones, and from
then on they sign. First the certificates of the control plane are issued again (the phase `certificates`), then those
of each kubelet. Everybody accepts them, because they come with a link to the former CA (`core.rotation.authorities`).

The former CAs are dropped once a person has handed out the new kubeconfig and says so
(`sealcluster.io/retire-authorities`). Then one control-plane host after another changes to the new ones. The API
answers all the time, and no pod has to restart.

With `sealcluster.io/rotate-all-keys`, the same rotation replaces the other keys too. The service-account key
(`core.rotation.service_account_keys`) needs one more round of restarts before the kubelets. It ends with a backup.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import Any

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_ALL_KEYS_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job, LoadServiceAccountKeys, TrustAuthorities
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.ports import PKI
from sealcluster.core.repair.symptoms import KUBELET
from sealcluster.core.requests import retirement_value
from sealcluster.core.rotation.authorities import certificates, in_use, rotating, without_former
from sealcluster.core.rotation.retired_keys import fingerprints_of_authorities, pem_fingerprint, with_retired
from sealcluster.core.rotation.service_account_keys import Stage, signing_key, stage_of, with_successor_signing, without_former_key
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import CLUSTER_WORK, Input
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps import rotation_start
from sealcluster.phases.steps.kubelet_certificates import REQUEST_JOB, renew_kubelet
from sealcluster.phases.steps.network_tokens import renew_network_tokens
from sealcluster.phases.steps.requests import record_refusal
from sealcluster.rules import waits
from sealcluster.rules.commands import request_command
from sealcluster.rules.disruption.disruption import reason_not_to_disrupt
from sealcluster.rules.joins.join import may_be_joining
from sealcluster.rules.keys.certificates import (
    KUBELET_TRUST_JOB,
    RESTART_TIMEOUT,
    authority_files,
    expires_soon,
    hosts_with_old_authorities,
    is_rotation_under_way,
    kubelet_fell_back,
    pending_restart_digest,
    retiring,
    service_account_files,
    successor_digest,
)
from sealcluster.rules.keys.custom_cas import READING, are_cas_read, custom_ca_refusal
from sealcluster.rules.kubeadm.kubeadm_inputs import certificate_policy
from sealcluster.rules.names import REACHABLE_API_SERVER, REPLACE_AUTHORITIES, SERVICE_ACCOUNT_JOB, TRUST_JOB
from sealcluster.rules.registry.registry_access import reason_to_wait_for_registry
from sealcluster.rules.requests import REFUSE, reason_for_final_refusal, refuse, remedy_after_refusal, requested
from sealcluster.rules.rotation import all_keys
from sealcluster.rules.rotation.retired_keys import hosts_with_retired_keys

_PERMIT = CLUSTER_WORK.also_during(Activity.REMOVAL).without(Input.HOST_FILES)
CREATE = ActionType("create", "create new CAs", Stops.NOTHING)
CONTINUE = ActionType("continue", "add the request to the running rotation", Stops.NOTHING)
RENEW = ActionType("renew", "renew the kubelet's certificates", Stops.NOTHING, restarts=(KUBELET,))
RETIRE = ActionType("retire", "drop the old CAs", Stops.NOTHING)
TRUST = ActionType("trust", "change to the new CAs", Stops.ETCD)
TRUST_AGAIN = ActionType(
    "trust-again", "replace retired keys", Stops.ETCD, permit=_PERMIT.also_during(Activity.DATA_LOSS, Activity.MISSING_DATA)
)
"""The same on a host that has gone back in time, perhaps together with etcd's data."""
RESUME = ActionType("resume", "continue the rotation of all keys", Stops.NOTHING)
SIGN = ActionType("sign", "sign tokens with the new key", Stops.NOTHING)
LOAD = ActionType("load", "restart with the new service-account key", Stops.API_SERVER)
RENEW_NETWORK = ActionType("renew-network", "renew the pod network's tokens", Stops.NOTHING)
FINISH = ActionType("finish", "end the rotation of all keys", Stops.NOTHING)


class ReplaceAuthorities(Phase):
    """The phase that rotates the CAs. Each step follows from the state record, the stored CAs and the hosts."""

    name = REPLACE_AUTHORITIES
    title = "rotating the CAs"
    permit = _PERMIT
    milestone = True
    serves_requests = True
    changes_nodes = True
    exclusive_jobs = frozenset({REQUEST_JOB, KUBELET_TRUST_JOB, TRUST_JOB, SERVICE_ACCOUNT_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the current stage of a rotation, and refuse a request for all keys that cannot be served."""
        if view.pki is None or not view.initialized:
            return PhasePlan()
        plan = self._plan_stage(view, view.pki)
        annotation = ROTATE_ALL_KEYS_ANNOTATION
        obstacle = all_keys.reason_to_refuse_all_keys(view)
        why = obstacle if requested(view, annotation) else reason_for_final_refusal(view, annotation)
        if why is None:
            return plan
        by_hand = f"rotate only the CAs and replace that key yourself; remove the annotation {annotation} if it is set"
        remedy = by_hand if obstacle else remedy_after_refusal(view, annotation)
        problem = Problem(Reason.PKI_INVALID, f"rotating all keys: {why}", phase=self.name, remedy=remedy, cluster=True)
        return replace(plan, actions=(*plan.actions, *refuse(view, self.name, annotation, why)), problems=(*plan.problems, problem))

    def _plan_stage(self, view: ClusterView, pki: PKI) -> PhasePlan:
        """Plan what is next: create the keys, bring them into use, retire the former ones, or change the hosts."""
        rotation = view.state.rotation
        replaces_all_keys = rotating(pki) and stage_of(pki.sa) is not Stage.SETTLED
        if replaces_all_keys and not rotation.unfinished:
            return self._step(RESUME, "the records do not know of it")
        joining = rotation_start.joining_request(view)
        if joining and is_rotation_under_way(view):
            return self._step(CONTINUE, f"{view.annotations[joining]} was requested")
        if reverted := hosts_with_retired_keys(view):
            return PhasePlan(tuple(self._trust_again(view, host, reverted) for host in reverted), total=len(reverted))
        if with_old_authorities := hosts_with_old_authorities(view):
            return self._plan_changes(view, with_old_authorities, TRUST)
        if rotating(pki):
            if rotation.running:
                return self._plan_signing(view, pki) or self._plan_renewals(view, pki)
            return PhasePlan((self._retire(_reason_not_to_retire(view)),), total=1)  # the removal of the former CAs was interrupted
        if rotation.unfinished and not rotation.running:
            return self._step(FINISH, "all keys are replaced", all_keys.reason_not_to_finish(view))
        if rotation.running or rotation_start.next_request(view):
            return self._plan_creation(view)
        return PhasePlan()

    def _trust_again(self, view: ClusterView, host: HostView, reverted: tuple[HostView, ...]) -> Action:
        """Plan the change of a reverted host to the present keys. It waits for nothing to be healthy, which may need this change.

        All such hosts get their certificates first, because it refuses the old ones afterwards.
        """
        peers = (other for other in reverted if not view.failing(other))
        wait = next((waits.certificates(each.name) for each in (host, *peers) if each.missing_certificates), None)
        why = "it has gone back to before a rotation"
        return Action(self.name, TRUST_AGAIN, host.name, why=why, waiting_for=wait, urgent=True, repairs=True, job=TRUST_JOB)

    def _plan_creation(self, view: ClusterView) -> PhasePlan:
        """Plan the new CAs, unless the user has yet to supply a suitable one."""
        if refusal := custom_ca_refusal(view):
            return PhasePlan(problems=(replace(refusal, phase=self.name),), total=1)
        waiting_for = view.first_unhealthy if are_cas_read(view) else READING
        begins_all_keys = rotation_start.next_request(view) == ROTATE_ALL_KEYS_ANNOTATION
        if begins_all_keys and view.state.encryption.key:  # that key is older than the request, so another must follow
            waiting_for = waiting_for or all_keys.ENCRYPTION_KEY
        return self._step(CREATE, "it was requested", waiting_for)

    def _step(self, kind: ActionType, why: str, waiting_for: Wait | None = None) -> PhasePlan:
        """Plan one action that concerns no single host."""
        return PhasePlan((Action(self.name, kind, why=why, waiting_for=waiting_for),), total=1)

    def _retire(self, waiting_for: Wait | None) -> Action:
        """Plan the removal of the former keys."""
        return Action(self.name, RETIRE, why="nothing needs them any more", waiting_for=waiting_for)

    def _renew_network(self, view: ClusterView) -> Action | None:
        """Plan new tokens for the CNI plugins, which a rotation of all keys needs once before the former keys go."""
        rotation = view.state.rotation
        if not rotation.all_keys or rotation.network_renewed:
            return None
        waiting_for = None if view.cluster.reachable else REACHABLE_API_SERVER
        return Action(self.name, RENEW_NETWORK, why="its plugin may have one of the old key", waiting_for=waiting_for)

    def _plan_signing(self, view: ClusterView, pki: PKI) -> PhasePlan | None:
        """Plan the steps after which all API servers sign with the new service-account key. Return None if none is left.

        They come before the kubelets, whose restart then gets every pod a token of the new key.
        """
        stage = stage_of(pki.sa)
        if stage is Stage.SETTLED:
            return None
        waiting_for = _reason_to_await_control_plane(view) or all_keys.reason_to_await_api_servers(view)
        hosts = all_keys.hosts_to_load_keys(view, pki)
        if hosts and not waiting_for:
            return self._plan_changes(view, hosts, LOAD)
        if waiting_for or stage is Stage.ACCEPTED:
            return self._step(SIGN, "all keys are rotated", waiting_for or all_keys.reason_to_keep_signing_key(view, pki))
        return None

    def _plan_renewals(self, view: ClusterView, pki: PKI) -> PhasePlan:
        """Plan new certificates for each kubelet, and after the last one the removal of the former CAs."""
        joined = [host for host in view.desired_hosts if view.joined(host)]
        total = len(joined)
        kubelets = [host for host in joined if not host.done(KUBELET_TRUST_JOB, successor_digest(pki))]
        unrenewed = _unrenewed_control_plane_host(view)
        actions = tuple(self._renew_kubelets(view, kubelets, unrenewed))
        if kubelets:
            return PhasePlan(actions, done=total - len(kubelets), total=total)
        if unrenewed is not None:
            return PhasePlan((self._retire(waits.certificates(unrenewed)),), done=total, total=total)
        if retiring(view):
            return PhasePlan((self._renew_network(view) or self._retire(_reason_not_to_retire(view)),), done=total, total=total)
        return PhasePlan(problems=(self._awaiting_approval(view),), done=total, total=total)

    def _awaiting_approval(self, view: ClusterView) -> Problem:
        """Return the problem that asks a person to approve the removal of the former CAs."""
        command = request_command(view, RETIRE_AUTHORITIES_ANNOTATION, retirement_value(view.state))
        text = "the old CAs are still accepted, with every kubeconfig that was copied before the rotation"
        remedy = f"once people and tools have the new kubeconfig, run: {command}"
        if view.state.rotation.all_keys:
            text = "the old CAs and keys are still accepted, with every kubeconfig and token from before the rotation"
        elif requested(view, ROTATE_ALL_KEYS_ANNOTATION):
            text += "; the rotation of all keys cannot begin until they are retired"
            remedy += "" if view.by_operator else ", then repeat this command"
        return Problem(Reason.AWAITING_APPROVAL, text, phase=self.name, remedy=remedy, cluster=True)

    def _renew_kubelets(self, view: ClusterView, hosts: list[HostView], unrenewed: str | None) -> Iterator[Action]:
        """Yield the renewal of each of these kubelets. Each takes a slot of the budget, and no Ready one runs while another Node is not Ready.

        If something is wrong, it must not reach every host. All of them wait for `unrenewed`, a control-plane host that
        may still use certificates of the former CA, which a renewed kubelet would refuse. They also wait for one that
        leaves or joins, because its API server gets no new certificates meanwhile.
        """
        unready = _first_unready_node(view)
        leaves_or_joins = all_keys.reason_to_await_api_servers(view)
        why = "the old CA signed them"
        for host in hosts:
            waiting_for = None
            if host.set_aside:
                waiting_for = waits.maintenance(host.name)
            elif host.facts is None:
                waiting_for = waits.answer(host.name)
            elif not view.cluster.reachable:  # without the Nodes, an unreachable host does not count as `unrenewed`
                waiting_for = REACHABLE_API_SERVER
            elif unrenewed is not None:
                waiting_for = waits.certificates(unrenewed)
            elif leaves_or_joins is not None:
                waiting_for = leaves_or_joins
            elif unready is not None and view.has_ready_node(host):
                waiting_for = waits.node(unready)
            yield Action(self.name, RENEW, host.name, why=why, waiting_for=waiting_for, watch=(host.name,), takes_slot=Purpose.RESTART)

    def _plan_changes(self, view: ClusterView, hosts: tuple[HostView, ...], kind: ActionType) -> PhasePlan:
        """Plan the change of these control-plane hosts to the new CAs or the new service-account key, one after another."""
        job = TRUST_JOB if kind is TRUST else SERVICE_ACCOUNT_JOB
        own_waits = {host.name: _change_waits_for(view, host, kind, job) for host in hosts}
        running = [action.host for action in view.running.values() if action.type is kind]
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
                kind,
                host.name,
                why="it still has the old ones",
                waiting_for=waiting_for,
                urgent=expires_soon(view, host),
                watch=watch,
                job=job,
            )
            actions.append(action)
        total = len(view.joined_control_plane)
        return PhasePlan(tuple(actions), done=total - len(hosts), total=total)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Carry out one step of the rotation. Each is safe to repeat after a crash at any point."""
        executor = context.executor
        pki = view.pki
        assert pki is not None
        if action.type is REFUSE:
            await record_refusal(context, view, ROTATE_ALL_KEYS_ANNOTATION, action.why)
        elif action.type is CREATE:
            with_new_cas = await context.certs.add_successors(pki, certificate_policy(view), custom=view.custom_cas.given)
            await rotation_start.begin(context, view, with_new_cas)
        elif action.type is CONTINUE:
            await rotation_start.add_request(context, view)
        elif action.type is RESUME:
            await rotation_start.resume(context, view, pki)
        elif action.type is SIGN:
            await executor.update_state(lambda state: with_retired(state, [pem_fingerprint(signing_key(pki.sa))]))
            await executor.replace_pki(replace(pki, sa=with_successor_signing(pki.sa)))
        elif action.type is LOAD:
            load = LoadServiceAccountKeys(service_account_files(pki))
            job = Job(SERVICE_ACCOUNT_JOB, all_keys.stage_digest(pki), load, timeout=RESTART_TIMEOUT)
            await executor.run(action.host, job, reason=Reason.CERTIFICATE_FAILED)
        elif action.type is RENEW_NETWORK:
            await renew_network_tokens(context, view, context.certs.token_key_id(pki))
            await _record(context, network_renewed=True)
        elif action.type is RETIRE:
            if view.state.rotation.all_keys:
                await _end_stored_tokens(context, pki)
            await executor.update_state(lambda state: with_retired(state, fingerprints_of_authorities(pki)))
            await _record(context, running=False)
            await executor.replace_pki(replace(without_former(pki), sa=without_former_key(pki.sa)))
        elif action.type is FINISH:
            await _record(context, unfinished=False, network_renewed=False)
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


async def _end_stored_tokens(context: Context, pki: PKI) -> None:
    """Renew the tokens in Secrets, and delete the bootstrap tokens.

    It must not come before the approval: API servers refuse a token as soon as its Secret holds another one.
    """
    names = await context.executor.workload.renew_tokens(context.certs.token_key_id(pki))
    await context.executor.workload.delete_bootstrap_tokens()
    await _record(context, token_secrets=names[: all_keys.LISTED_SECRETS + 1])


async def _record(context: Context, **changes: Any) -> None:
    """Change these fields in the record of the rotation."""
    await context.executor.update_state(lambda state: replace(state, rotation=replace(state.rotation, **changes)))


def _reason_to_await_control_plane(view: ClusterView) -> Wait | None:
    """Return the wait for a control-plane host that is not known to have restarted with its new certificates."""
    for host in view.control_plane:
        if host.set_aside and view.joined(host):
            return waits.maintenance(host.name)
        if host.facts is None and host.entry is not None:
            return waits.answer(host.name)
    unrenewed = _unrenewed_control_plane_host(view)
    return None if unrenewed is None else waits.certificates(unrenewed)


def _reason_not_to_retire(view: ClusterView) -> Wait | None:
    """Return the wait for whatever may still need the former keys, such as joining and leaving hosts."""
    return _join_or_removal(view) or reason_to_wait_for_registry(view) or all_keys.reason_to_keep_former_keys(view)


def _join_or_removal(view: ClusterView) -> Wait | None:
    """Return the wait for the first host that leaves or may be joining, or None if there is no such host."""
    if view.leaving:
        return waits.removal(view.leaving[0].name)
    for host in view.desired_hosts:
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
    for host in view.desired_hosts:
        if view.joined(host) and not host.set_aside and not view.has_ready_node(host):
            return host.name
    return None


def _change_waits_for(view: ClusterView, host: HostView, kind: ActionType, job: str) -> Wait | None:
    """Return what the change of a control-plane host to new keys waits for, apart from its turn.

    It does not wait for certificates that are only due. They are renewed afterwards.
    """
    if host.set_aside:
        return waits.maintenance(host.name)
    for other in view.desired_hosts:
        if kubelet_fell_back(view, other) and not view.failing(other):
            return waits.for_step(f"the kubelet's certificates on {other.name}", "kubelet-certificates", other.name)
    if expires_soon(view, host):
        return reason_not_to_disrupt(view, host, kind.stops, urgent=True)
    if updating := view.updates.updating_control_plane:
        return waits.update(updating)
    begun = host.facts is not None and job in host.facts.journal
    if not begun and host.name not in view.cluster.ready_control_plane:
        return waits.ITS_API_SERVER
    return reason_not_to_disrupt(view, host, kind.stops)
