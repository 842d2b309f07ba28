"""Issue and renew the leaf certificates of control-plane hosts.

Private keys are created on the host and never leave it. Only signing requests do.
"""

from collections.abc import Mapping
from dataclasses import replace

from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.core import paths
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.digest import digest, digest_items
from sealcluster.core.errors import TerminalError
from sealcluster.core.facts import JournalEntry
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import CLAIM_JOB, INIT_JOB, JOIN_JOB
from sealcluster.core.keys.renewal import SHARE, clock_error, is_due, wrong_clock
from sealcluster.core.objects import short_list
from sealcluster.core.ops import GenerateCSRs, InstallCertificates, Job, RestartPods
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.rotation.authorities import in_use, rotating
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import UPKEEP, WITHOUT_ETCD, Permit
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.phases.base import Context, Phase
from sealcluster.rules import waits
from sealcluster.rules.disruption.disruption import is_stopping, reason_not_to_disrupt
from sealcluster.rules.hosts.distribute_rootfs import rootfs_ready
from sealcluster.rules.keys.certificates import (
    CONTROLLERS_JOB,
    RESTART_TIMEOUT,
    authority_files,
    certificates_ready,
    creates_ecdsa_keys,
    expires_soon,
    hosts_with_old_authorities,
    kubelet_expired,
    kubelet_is_premature,
    lacks_begun_certificate,
    new_key_set,
    parse_requests,
    pending_restart_digest,
    request_config,
)
from sealcluster.rules.keys.custom_cas import expiry_warning
from sealcluster.rules.kubeadm.kubeadm_inputs import certificate_policy, with_present_names
from sealcluster.rules.names import API_SERVER_JOB, RESTART_CONTROLLERS_JOB
from sealcluster.rules.preflight.checks import MAX_BEHIND_SIGNER
from sealcluster.rules.rotation.retired_keys import hosts_with_retired_keys
from sealcluster.rules.safety.gate import Gate

ISSUE = ActionType("issue", "issue certificates", Stops.NOTHING)
RENEW = ActionType("renew", "renew certificates", Stops.NOTHING, permit=UPKEEP.also_during(*WITHOUT_ETCD, Activity.MISSING_DATA))
RESTART = ActionType("restart", "restart the controller manager and the scheduler", Stops.CONTROLLERS)
RESTART_ALL = ActionType("restart", "restart the controller manager, the scheduler and the API server", Stops.API_SERVER)
"""The restart while the certificate authorities are replaced, and in an adopted cluster.

An API server looks for a new client certificate only every few minutes, but kubelets soon accept no other.
"""
RESTART_API = ActionType("restart-api-server", "restart the API server", Stops.API_SERVER)
REQUESTS_JOB = "certificate-requests"
INSTALL_JOB = "certificates"
API_SERVER_CONTAINER = "kube-apiserver"
CONTROLLERS = ("kube-controller-manager", "kube-scheduler")
CONTROLLER_CERTIFICATES = frozenset({"controller-manager.conf", "scheduler.conf"})
API_SERVER_LIFE = 365 * 86400.0
"""Seconds for which an API server of any version can work. From v1.33 on, it is three years.

At its start it makes a certificate for its connections to itself, in memory, and never renews it.
"""
RESTART_PATIENCE = 300.0
"""Seconds after a renewal for which the restart waits for other hosts. The old certificates may be about to expire."""
MONTH = 30 * 86400.0


def _describe_missing(names: tuple[str, ...]) -> str:
    """Return why a host that lacks these certificates needs new ones. Without names, the CAs are the reason."""
    if not names:
        return "the CAs are missing, or were rotated"
    return f"missing: {short_list(names, most=2)}"


class Certificates(Phase):
    """The phase that gives each control-plane host the certificates that its Kubernetes version needs.

    A host gets them before kubeadm runs on it. In a running cluster they are issued again on one host at a time: after
    two thirds of their lifetime, and when a name is missing. API servers and etcd load new certificates by themselves.
    The controller manager and the scheduler read their kubeconfigs only at their start. API servers are restarted
    before the certificate expires that they have made for themselves.
    """

    name = "certificates"
    title = "issuing certificates"
    permit = UPKEEP
    installs = False
    milestone = True
    changes_nodes = True
    parallel_jobs = frozenset({REQUESTS_JOB, INSTALL_JOB, CONTROLLERS_JOB, RESTART_CONTROLLERS_JOB, API_SERVER_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next action of each control-plane host that lacks a certificate or needs new ones."""
        actions = []
        done = 0
        with_old_authorities = {host.name for host in hosts_with_old_authorities(view)}
        for host in view.control_plane:
            if host.entry is None:
                continue
            if not host.done(CLAIM_JOB):
                # An unreachable host counts as done if it has joined, which it could not do without certificates.
                if host.facts is None and view.joined(host):
                    done += 1
                continue
            action = self._next_action(view, host, has_old_authorities=host.name in with_old_authorities)
            if action is None:
                done += 1
            else:
                actions.append(action)
        return PhasePlan(self._one_host_at_a_time(view, actions), done=done, total=len(view.control_plane))

    def _next_action(self, view: ClusterView, host: HostView, *, has_old_authorities: bool) -> Action | None:
        """Plan the first certificates of a new host, or the renewal on a joined one. Return None if nothing is due."""
        in_running_cluster = view.pki is not None and view.initialized and view.joined(host)
        if in_running_cluster:
            # The change to the new CAs goes first. But it needs a host that works, so missing certificates do not wait.
            if has_old_authorities and not host.missing_certificates:
                return None
            return self._next_renewal_step(view, host)
        if certificates_ready(view, host):
            return None
        return self._issue(view, host)

    def _issue(self, view: ClusterView, host: HostView) -> Action:
        """Plan the certificates of a host that has not joined yet."""
        waiting_for = None
        if view.pki is None:
            waiting_for = waits.AUTHORITIES
        elif not _has_rootfs(view, host):
            waiting_for = waits.ITS_ROOTFS
        elif clock_error(view) < -MAX_BEHIND_SIGNER:  # they would begin in the hosts' future
            waiting_for = wrong_clock(view)
        why = _describe_missing(host.missing_certificates)
        return Action(self.name, ISSUE, host.name, why=why, waiting_for=waiting_for, parallel=self.name)

    def _next_renewal_step(self, view: ClusterView, host: HostView) -> Action | None:
        """Plan new certificates for a joined host, then the restart of what does not load them by itself."""
        if certificates_to_renew(view, host):
            action = self._renew(view, host)
        elif pending_restart_digest(host):
            action = self._restart_controllers(view, host)
        elif api_server_restart_due(view, host):
            action = self._restart_api_server(view, host)
        else:
            return None
        return replace(action, watch=tuple(other.name for other in view.joined_control_plane), parallel=self.name)

    def _renew(self, view: ClusterView, host: HostView) -> Action:
        """Plan the renewal of a joined host's certificates.

        It stops nothing, but waits like the restart that follows it, unless the certificates are about to expire or retired.
        """
        if lacks_begun_certificate(host):
            why = f"not valid yet: {short_list(host.premature_certificates, most=2)}"
        elif host.missing_certificates:
            why = _describe_missing(host.missing_certificates)
        else:
            why = f"two thirds of their life have passed: {short_list(certificates_to_renew(view, host), most=2)}"
        waiting_for = wrong_clock(view)
        is_urgent = expires_soon(view, host) or lacks_begun_certificate(host) or host in hosts_with_retired_keys(view)
        if not waiting_for and not is_urgent:
            waiting_for = _renewal_waits_for(view, host)
        return Action(self.name, RENEW, host.name, why=why, waiting_for=waiting_for)

    def _restart_controllers(self, view: ClusterView, host: HostView) -> Action:
        """Plan the restart that makes the controller manager and the scheduler load their new certificates."""
        assert view.pki is not None and host.facts is not None
        # Nobody knows when an adopted API server started, but it was not before its former certificates were issued.
        includes_api_server = rotating(view.pki) or view.adopted
        kind = RESTART_ALL if includes_api_server else RESTART
        why = "they still use their old certificates"
        if len(view.joined_control_plane) == 1:
            why += "; there is no other control-plane host, so nothing is scheduled for some seconds"
        since_renewal = abs(view.clock_of(host) - host.facts.journal[CONTROLLERS_JOB].time)
        urgent = since_renewal >= RESTART_PATIENCE
        waiting_for = reason_not_to_disrupt(view, host, kind.stops, urgent=urgent)
        return Action(self.name, kind, host.name, why=why, waiting_for=waiting_for, urgent=urgent)

    def _restart_api_server(self, view: ClusterView, host: HostView) -> Action:
        """Plan the restart of an API server, which makes it renew the certificate in its memory."""
        why = "the certificate in its memory expires after a year"
        if len(view.joined_control_plane) == 1:
            why += "; there is no other one, so the API does not answer for some seconds"
        urgent = api_server_restart_due(view, host, share=(1 + SHARE) / 2)  # halfway from the due date to the expiry
        waiting_for = reason_not_to_disrupt(view, host, RESTART_API.stops, urgent=urgent)
        return Action(self.name, RESTART_API, host.name, why=why, waiting_for=waiting_for, urgent=urgent)

    def _one_host_at_a_time(self, view: ClusterView, actions: list[Action]) -> tuple[Action, ...]:
        """Return the actions, with the renewals and restarts of all hosts but one waiting for that one.

        What has begun is finished first. The first certificates of new hosts do not take turns.
        """
        own_running = (action for action in view.running.values() if action.phase == self.name)
        busy_hosts = {action.host for action in own_running if action.type is not ISSUE}
        ready = [action for action in actions if _can_take_a_turn(view, action, self.permit_of(view, action))]
        if not ready:
            return tuple(actions)

        def order(action: Action) -> tuple[bool, bool, bool]:
            """Sort busy hosts first, hosts that are being stopped last, and restarts before renewals."""
            return action.host not in busy_hosts, is_stopping(view, view.hosts[action.host]), action.type is RENEW

        ready.sort(key=order)
        first = next(iter(busy_hosts), ready[0].host)
        postponed = [action for action in ready if action.host != first]
        wait = waits.certificates(first)
        return tuple(action.after(wait) if action in postponed else action for action in actions)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Install new certificates on the host, or restart the pods that have to load them."""
        host = view.hosts[action.host]
        if action.type in (RESTART, RESTART_ALL, RESTART_API):
            await context.executor.run(host.name, _restart_job(host, action.type), reason=Reason.CERTIFICATE_FAILED)
        else:
            await self._install_certificates(context, view, host, renewal=action.type is RENEW)

    @staticmethod
    async def _install_certificates(context: Context, view: ClusterView, host: HostView, *, renewal: bool) -> None:
        """Let the host create signing requests, sign them, and install the certificates there."""
        pki = view.pki
        assert pki is not None
        config = request_config(view, host)
        # Other CAs come only with a restart of the control plane. Until then, new certificates are valid through
        # their link to the former CA (see `core.rotation.authorities`).
        keeps_authorities = host in hosts_with_old_authorities(view) and renewal
        authorities = () if keeps_authorities else authority_files(pki)
        key_set = new_key_set(pki, host, renewal=renewal)
        identity = digest(config, key_set) if key_set else digest(config)
        op = GenerateCSRs(paths.rootfs(view.name), config, authorities, key_set, ecdsa=creates_ecdsa_keys(view, host))
        job = Job(REQUESTS_JOB, identity, op, timeout=120)
        result = await context.executor.run(host.name, job, reason=Reason.CERTIFICATE_FAILED)
        requests = parse_requests(result.output)
        if renewal:
            due = certificates_to_renew(view, host)
            if "all" not in due:
                requests = {name: request for name, request in requests.items() if name in due}

        node = with_present_names(view, host, context.certs.names)
        signed = await context.certs.sign(pki, node, certificate_policy(view), requests, context.clock.now())

        needs_restart = renewal and not CONTROLLER_CERTIFICATES.isdisjoint(signed)
        step = CONTROLLERS_JOB if needs_restart else INSTALL_JOB
        job = Job(step, digest_items(signed.items()), InstallCertificates(signed, in_use(pki.ca)[0], key_set=key_set), timeout=60)
        await context.executor.run(host.name, job, reason=Reason.CERTIFICATE_FAILED, ends_action=True)

    def conditions(self, view: ClusterView, plan: PhasePlan) -> Mapping[ConditionType, ConditionValue]:
        """Return the condition `CertificatesValid`."""
        return {ConditionType.CERTIFICATES_VALID: _validity(view, plan)}


def _validity(view: ClusterView, plan: PhasePlan) -> ConditionValue:
    """Return whether the certificates are valid, with a warning if one expires soon and its renewal is overdue."""
    expiries = [(host.soonest_expiry, host.name) for host in view.control_plane if host.soonest_expiry is not None]
    if not expiries:
        return ConditionValue.true() if view.initialized else ConditionValue.unknown()
    expiry, name = min(expiries)
    now = view.now + clock_error(view)
    waiting_for = wrong_clock(view)
    if not waiting_for:
        waiting_for = next((action.waiting_for for action in plan.actions if action.host == name), None)
    why = f"; its renewal waits for {waiting_for}" if waiting_for else ""
    if expiry < now:
        return ConditionValue.false(Reason.CERTIFICATE_EXPIRING, f"a certificate on {name} has expired{why}")
    for host in view.desired_hosts:
        if message := _other_invalid_certificate(view, host):
            return ConditionValue.false(Reason.CERTIFICATE_EXPIRING, message)
    renewal_is_ahead = any(now < time < expiry for time in view.hosts[name].renewals.values())
    if expiry < now + MONTH and not renewal_is_ahead:
        days = (expiry - now) / 86400
        message = f"a certificate on {name} expires in {days:.0f} days{why}"
        return ConditionValue.true(Reason.CERTIFICATE_EXPIRING, "; ".join(filter(None, (message, expiry_warning(view)))))
    if warning := expiry_warning(view):
        return ConditionValue.true(Reason.CERTIFICATE_EXPIRING, warning)
    return ConditionValue.true()


def _other_invalid_certificate(view: ClusterView, host: HostView) -> str:
    """Return the message for a host in service with a certificate that has not begun, or whose kubelet's has expired; else empty."""
    if host.set_aside:
        return ""
    if kubelet_expired(view, host):
        return f"the kubelet's certificate on {host.name} has expired"
    if lacks_begun_certificate(host) or kubelet_is_premature(view, host):
        return f"a certificate on {host.name} is not valid yet"
    return ""


def certificates_to_renew(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the names of a joined host's certificates that are missing or due for renewal.

    While the operator's clock is wrong, those that are only due are left out: a third of their lifetime remains.
    """
    names = list(host.missing_certificates)
    if is_due(view, min(host.renewals.values(), default=None)) and not wrong_clock(view):
        names += [name for name, time in host.renewals.items() if is_due(view, time)]
    return tuple(dict.fromkeys(names))


def _renewal_waits_for(view: ClusterView, host: HostView) -> Wait | None:
    """Return what a renewal waits for while the certificates are not about to expire."""
    # The images may add names to the certificates, and an update replaces the kubeadm that makes the requests.
    names_known = bool(view.adopted or view.desired_images(host))
    settled = names_known and host.name not in view.updates.updating
    if not settled and not _has_rootfs(view, host):
        return waits.ITS_ROOTFS
    if not host.missing_certificates and host.name not in view.cluster.ready_control_plane:
        return waits.ITS_API_SERVER
    return reason_not_to_disrupt(view, host, RESTART.stops)


def _has_rootfs(view: ClusterView, host: HostView) -> bool:
    """Return whether the host has its root file system. It has not if one of the templates fails."""
    try:
        return rootfs_ready(view, host)
    except TerminalError:  # `distribute-rootfs` reports the template. It must not end the renewals of other hosts.
        return False


def _can_take_a_turn(view: ClusterView, action: Action, permit: Permit) -> bool:
    """Return whether this is a renewal or a restart that would start now if it were its host's turn."""
    if action.type is ISSUE or action.waiting_for:
        return False
    if Gate(view).conflicts(permit, action.host):
        return False
    return not view.backing_off(action.key)


def _restart_job(host: HostView, kind: ActionType) -> Job:
    """Return the job that carries out this kind of restart."""
    if kind is RESTART_API:
        start = api_server_start(host)
        assert start is not None
        identity = digest(start.step, start.digest, start.attempt)
        return Job(API_SERVER_JOB, identity, RestartPods((API_SERVER_CONTAINER,)), timeout=RESTART_TIMEOUT)
    containers = (API_SERVER_CONTAINER, *CONTROLLERS) if kind is RESTART_ALL else CONTROLLERS
    installed = pending_restart_digest(host)
    assert installed is not None
    return Job(RESTART_CONTROLLERS_JOB, installed, RestartPods(containers), timeout=RESTART_TIMEOUT)


def api_server_start(host: HostView) -> JournalEntry | None:
    """Return the last journal entry that started the host's API server, or None if there is none.

    The API server may have started since then, for example after a reboot. It is then restarted earlier than necessary.
    """
    if host.facts is None:
        return None
    steps = (INIT_JOB, JOIN_JOB, API_SERVER_JOB)
    starts = [entry for entry in host.facts.journal.values() if entry.step in steps and entry.state == "done"]
    return starts[-1] if starts else None


def api_server_restart_due(view: ClusterView, host: HostView, share: float = SHARE) -> bool:
    """Return whether this share of a year has passed since the start of the host's API server.

    The host's own clock decides, because the journal has its times from there. A start that lies as far in the future
    was written by a wrong clock and tells nothing, so the restart is due then too.
    """
    start = api_server_start(host)
    if start is None:
        return False
    return abs(view.clock_of(host) - start.time) >= share * API_SERVER_LIFE
