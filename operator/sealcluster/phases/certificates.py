"""Issue the leaf certificates of control-plane hosts. Keys are created on the host and never leave it; only signing requests do."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.core import paths
from sealcluster.core.authorities import in_use, rotating
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.digest import digest
from sealcluster.core.errors import TerminalError
from sealcluster.core.facts import JournalEntry
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import CLAIM_JOB, INIT_JOB, JOIN_JOB
from sealcluster.core.ops import GenerateCSRs, InstallCertificates, Job, RestartPods
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.renewal import SHARE, clock_error, is_due, wrong_clock
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules import waits
from sealcluster.rules.certificates import (
    API_SERVER_JOB,
    CONTROLLERS_JOB,
    RESTART_CONTROLLERS_JOB,
    RESTART_TIMEOUT,
    authority_files,
    certificates_ready,
    expires_soon,
    hosts_with_old_authorities,
    kubelet_expired,
    parse_requests,
    request_config,
    restart_digest,
)
from sealcluster.rules.disruption import backing_off, is_stopping, reason_not_to_disrupt
from sealcluster.rules.distribute_rootfs import rootfs_ready
from sealcluster.rules.kubeadm_inputs import certificate_policy, with_present_names

ISSUE = ActionType("issue", "issue certificates", Stops.NOTHING)
RENEW = ActionType("renew", "renew certificates", Stops.NOTHING)
RESTART = ActionType("restart", "restart the controller manager and the scheduler", Stops.CONTROLLERS)
RESTART_ALL = ActionType("restart", "restart the controller manager, the scheduler and the API server", Stops.API_SERVER)
"""While the certificate authorities are replaced. An API server looks for a new client certificate every few minutes
only, but kubelets soon accept no other."""
RESTART_API = ActionType("restart-api-server", "restart the API server", Stops.API_SERVER)
REQUESTS_JOB = "certificate-requests"
INSTALL_JOB = "certificates"
API_SERVER_CONTAINER = "kube-apiserver"
CONTROLLERS = ("kube-controller-manager", "kube-scheduler")
CONTROLLER_CERTIFICATES = frozenset({"controller-manager.conf", "scheduler.conf"})
API_SERVER_LIFE = 365 * 86400.0
"""Seconds for which an API server can work. At its start it makes a certificate for its connections to itself, in memory, and never renews it."""
RESTART_PATIENCE = 300.0
"""Seconds after a renewal for which the restart waits for other hosts. The old certificates may be about to expire."""
MONTH = 30 * 86400.0


def _missing(names: tuple[str, ...]) -> str:
    return f"missing: {_some(names)}" if names else "the certificate authorities are missing, or were replaced"


def _some(names: tuple[str, ...]) -> str:
    """Names two of them: a dozen would hide the rest of the line in status, plan and log."""
    return f"{', '.join(names[:2])}{f' and {len(names) - 2} more' if len(names) > 2 else ''}"


class Certificates(Phase):
    """Every control-plane host has the certificates that its Kubernetes version needs, before kubeadm runs on it and ever after.

    In a running cluster they are issued again on one host at a time: after two thirds of their life, and when a name is missing. API servers and
    etcd load new certificates by themselves. The controller manager and the scheduler read their kubeconfigs only at their start. API servers are
    restarted before the certificate expires that they have made for themselves.
    """

    name = "certificates"
    title = "issuing certificates"
    installs = False
    milestone = True
    changes_nodes = True
    during_restore = True
    needs_referenced_configs = False
    parallel_jobs = frozenset({REQUESTS_JOB, INSTALL_JOB, CONTROLLERS_JOB, RESTART_CONTROLLERS_JOB, API_SERVER_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Control-plane hosts that lack a certificate or need new ones."""
        actions: list[Action] = []
        done = 0
        changing = {h.name for h in hosts_with_old_authorities(view)}
        for host in view.control_plane:
            if host.entry is None or not host.done(CLAIM_JOB):
                done += host.entry is not None and host.facts is None and view.joined(host)
                continue
            if view.pki is not None and view.initialized and view.joined(host):
                # The change of authorities needs a host that works, so what it lacks for that comes first.
                postponed = host.name in changing and not host.missing_certificates
                found = () if postponed else self._renewal(view, host)
            else:
                ready = view.state.restore.running or certificates_ready(view, host)
                found = () if ready else self._issue(view, host)
            actions += found
            done += not found
        return PhasePlan(self._in_turn(view, actions), done=done, total=len(view.control_plane))

    def _issue(self, view: ClusterView, host: HostView) -> tuple[Action, ...]:
        waiting_for = ""
        if view.pki is None:
            waiting_for = waits.AUTHORITIES
        elif not _has_rootfs(view, host):
            waiting_for = waits.ITS_ROOTFS
        return (Action(self.name, ISSUE, host.name, why=_missing(host.missing_certificates), waiting_for=waiting_for, parallel=self.name),)

    def _renewal(self, view: ClusterView, host: HostView) -> tuple[Action, ...]:
        """What is left to do on a host of the running cluster: new certificates, then the restart of what does not
        load them by itself. A restore of etcd starts the control plane anyway."""
        if outdated(view, host):
            action = self._renew(view, host)
        elif view.state.restore.running:
            return ()
        elif restart_digest(host):
            action = self._restart_controllers(view, host)
        elif api_server_due(view, host):
            action = self._restart_api_server(view, host)
        else:
            return ()
        return (replace(action, watch=tuple(h.name for h in view.joined_control_plane), parallel=self.name),)

    def _renew(self, view: ClusterView, host: HostView) -> Action:
        """It stops nothing, but waits like the restart that follows it, until the certificates are about to expire."""
        missing = host.missing_certificates
        why = _missing(missing) if missing else f"two thirds of their life have passed: {_some(outdated(view, host))}"
        waiting_for = wrong_clock(view)
        if not waiting_for and not expires_soon(view, host):
            waiting_for = _reason_not_to_renew(view, host)
        return Action(self.name, RENEW, host.name, why=why, waiting_for=waiting_for)

    def _restart_controllers(self, view: ClusterView, host: HostView) -> Action:
        assert view.pki is not None and host.facts is not None
        # Nobody knows when an adopted API server started, but it was not before its former certificates were issued.
        kind = RESTART_ALL if rotating(view.pki) or view.adopted else RESTART
        why = "they still use their old certificates"
        if len(view.joined_control_plane) == 1:
            why += "; there is no other control-plane host, so nothing is scheduled for some seconds"
        urgent = abs(view.clock_of(host) - host.facts.journal[CONTROLLERS_JOB].time) >= RESTART_PATIENCE
        waiting_for = reason_not_to_disrupt(view, host, kind.stops, urgent=urgent)
        return Action(self.name, kind, host.name, why=why, waiting_for=waiting_for, urgent=urgent)

    def _restart_api_server(self, view: ClusterView, host: HostView) -> Action:
        why = "the certificate in its memory expires after a year"
        if len(view.joined_control_plane) == 1:
            why += "; there is no other one, so the API does not answer for some seconds"
        urgent = api_server_due(view, host, (1 + SHARE) / 2)
        waiting_for = reason_not_to_disrupt(view, host, RESTART_API.stops, urgent=urgent)
        return Action(self.name, RESTART_API, host.name, why=why, waiting_for=waiting_for, urgent=urgent)

    def _in_turn(self, view: ClusterView, actions: list[Action]) -> tuple[Action, ...]:
        """Let only one host of the running cluster begin, and finish what was begun first."""
        running = {a.host for a in view.running.values() if a.phase == self.name and a.type is not ISSUE}
        ready = [a for a in actions if a.type is not ISSUE and not a.waiting_for and _can_take_a_turn(view, a)]
        ready.sort(key=lambda a: (a.host not in running, is_stopping(view, view.hosts[a.host]), a.type is RENEW))
        first = next(iter(running), ready[0].host if ready else "")
        waiting = [a for a in ready if a.host != first]
        return tuple(replace(a, waiting_for=waits.certificates(first)) if a in waiting else a for a in actions)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Request, sign and install, or restart."""
        host = view.hosts[action.host]
        pki = view.pki
        assert pki is not None
        if action.type in (RESTART, RESTART_ALL, RESTART_API):
            await context.executor.run(host.name, _restart_job(host, action.type), reason=Reason.CERTIFICATE_FAILED)
            return
        config = request_config(view, host)
        # Other authorities come only with a restart of the control plane. Until then, the link makes new certificates valid.
        authorities = () if host in hosts_with_old_authorities(view) and action.type is RENEW else authority_files(pki)
        job = Job(REQUESTS_JOB, digest(config), GenerateCSRs(paths.rootfs(view.name), config, authorities), timeout=120)
        requests = parse_requests((await context.executor.run(host.name, job, reason=Reason.CERTIFICATE_FAILED)).output)
        if action.type is RENEW:
            names = outdated(view, host)
            requests = {name: request for name, request in requests.items() if name in names or "all" in names}
        node = with_present_names(view, host, context.certs.names)
        signed = await context.certs.sign(pki, node, certificate_policy(view), requests, context.clock.now())
        identity = digest(*(part for item in sorted(signed.items()) for part in item))
        step = CONTROLLERS_JOB if action.type is RENEW and CONTROLLER_CERTIFICATES & signed.keys() else INSTALL_JOB
        await context.executor.run(
            host.name, Job(step, identity, InstallCertificates(signed, in_use(pki.ca)[0]), timeout=60), reason=Reason.CERTIFICATE_FAILED
        )

    def conditions(self, view: ClusterView, plan: PhasePlan) -> Mapping[ConditionType, ConditionValue]:
        """Whether a certificate has expired, or soon will although it should have been renewed."""
        known = [(h.soonest_expiry, h.name) for h in view.control_plane if h.soonest_expiry is not None]
        if not known:
            return {ConditionType.CERTIFICATES_VALID: ConditionValue.true() if view.initialized else ConditionValue.unknown()}
        soonest, host = min(known)
        now = view.now + clock_error(view)
        late = not any(now < time < soonest for time in view.hosts[host].renewals.values())
        waiting_for = wrong_clock(view) or next((a.waiting_for for a in plan.actions if a.host == host), "")
        why = f"; its renewal waits for {waiting_for}" if waiting_for else ""
        value = ConditionValue.true()
        if soonest < now:
            value = ConditionValue.false(Reason.CERTIFICATE_EXPIRING, f"a certificate on {host} has expired{why}")
        elif kubelet := next((h.name for h in view.desired if kubelet_expired(view, h) and not h.maintenance), ""):
            value = ConditionValue.false(Reason.CERTIFICATE_EXPIRING, f"the kubelet's certificate on {kubelet} has expired")
        elif soonest < now + MONTH and late:
            days = (soonest - now) / 86400
            value = ConditionValue.true(Reason.CERTIFICATE_EXPIRING, f"a certificate on {host} expires in {days:.0f} days{why}")
        return {ConditionType.CERTIFICATES_VALID: value}


def outdated(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Certificates of a host of the running cluster that must be issued again. Those that are only due wait for a right clock without a word:
    a third of their life is left."""
    due = () if wrong_clock(view) else tuple(name for name, time in host.renewals.items() if is_due(view, time))
    return tuple(dict.fromkeys((*host.missing_certificates, *due)))


def _reason_not_to_renew(view: ClusterView, host: HostView) -> str:
    """What a renewal waits for while there is time."""
    # The images may add names to the certificates, and an update replaces the kubeadm that makes the requests.
    settled = bool(view.adopted or view.desired_images(host)) and host.name not in view.updates.updating
    if not settled and not _has_rootfs(view, host):
        return waits.ITS_ROOTFS
    if not host.missing_certificates and host.name not in view.cluster.ready_control_plane:
        return waits.ITS_API_SERVER
    return reason_not_to_disrupt(view, host, RESTART.stops)


def _has_rootfs(view: ClusterView, host: HostView) -> bool:
    try:
        return rootfs_ready(view, host)
    except TerminalError:  # Its own phase reports a template that fails. That must not end the renewals of other hosts.
        return False


def _can_take_a_turn(view: ClusterView, action: Action) -> bool:
    """False if the action will not start: its host is set aside, or it waits for its retry."""
    set_aside = view.hosts[action.host].maintenance and not view.state.restore.running
    return not set_aside and not backing_off(view, action)


def _restart_job(host: HostView, kind: ActionType) -> Job:
    if kind is not RESTART_API:
        containers = (API_SERVER_CONTAINER, *CONTROLLERS) if kind is RESTART_ALL else CONTROLLERS
        return Job(RESTART_CONTROLLERS_JOB, restart_digest(host), RestartPods(containers), timeout=RESTART_TIMEOUT)
    last = api_server_start(host)
    assert last is not None
    return Job(API_SERVER_JOB, digest(last.step, last.digest, last.attempt), RestartPods((API_SERVER_CONTAINER,)), timeout=RESTART_TIMEOUT)


def api_server_start(host: HostView) -> JournalEntry | None:
    """The last journal entry that started the host's API server. It may have started since then, for example after a reboot: then it is restarted
    earlier than necessary."""
    steps = (INIT_JOB, JOIN_JOB, API_SERVER_JOB)
    found = [e for e in host.facts.journal.values() if e.step in steps and e.state == "done"] if host.facts is not None else []
    return found[-1] if found else None


def api_server_due(view: ClusterView, host: HostView, share: float = SHARE) -> bool:
    """True if this share of a year have passed since the start of the host's API server, by the host's own clock, which the journal has its times
    from. A time as far in the future was written by a wrong clock and tells nothing."""
    last = api_server_start(host)
    if last is None or host.facts is None:
        return False
    return abs(view.clock_of(host) - last.time) >= share * API_SERVER_LIFE
