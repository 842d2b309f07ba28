"""Create the cluster's certificate authorities: once, and stored before anything uses them. An existing cluster never gets new ones."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace

from sealcluster.core.authorities import AUTHORITY_PATHS
from sealcluster.core.ops import File
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem
from sealcluster.core.view import ClusterView, HostView
from sealcluster.phases.base import Context, Phase
from sealcluster.render.kubeadm.hardening import ENCRYPTION_PATH
from sealcluster.rules.certificates import authority_files
from sealcluster.rules.encryption import missing_keys, restore_keys
from sealcluster.rules.kubeadm_inputs import certificate_policy
from sealcluster.rules.names import digest_of
from sealcluster.rules.preflight import blockers, preflight

CREATE = ActionType("create", "create the certificate authorities")
CONFIRM = ActionType("confirm", "record that the hosts have the keys from the backup")


class CertificateAuthorities(Phase):
    """CAs, service-account keys, the registry's password and the keys that encrypt Secrets."""

    name = "certificate-authorities"
    title = "creating certificate authorities"

    def plan(self, view: ClusterView) -> PhasePlan:
        """One action before `kubeadm init`; a problem if they are missing later."""
        if view.pki is not None:
            lost = view.state.hardened and not view.pki.encryption
            problem = Problem("PKIMissing", missing_keys(view), phase=self.name, remedy=restore_keys(view), cluster=True)
            confirmed = view.state.from_backup and (not view.initialized or any(not _differing(view, h) for h in _members(view)))
            action = Action(self.name, CONFIRM, why="the records come from a backup", housekeeping=True)
            return PhasePlan((action,) if confirmed else (), (problem,) if lost else (), done=1, total=1)
        if self.key("", CREATE) in view.running_keys:
            return PhasePlan(total=1)
        if view.initialized or view.state.pki_created:
            return PhasePlan(problems=(self._missing(view),), total=1)
        checks = preflight(view)
        fit = any(h.facts is not None and not blockers(checks, h.name) for h in view.control_plane)
        waiting_for = "" if fit and view.rootfs is not None else "a control-plane host that passes preflight, and the cluster images"
        return PhasePlan((Action(self.name, CREATE, why="the cluster has none", waiting_for=waiting_for),), total=1)

    def _missing(self, view: ClusterView) -> Problem:
        return Problem(
            "PKIMissing",
            "the Secrets with the cluster's certificate authorities are missing, and a running cluster must never get new ones",
            phase=self.name,
            remedy=f"restore the Secrets {view.name}-ca, -etcd, -proxy and -sa from a backup, or from /etc/kubernetes/pki of any "
            "control-plane host (ca.crt/ca.key, etcd/ca.*, front-proxy-ca.*, sa.*)",
            cluster=True,
        )

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Create and store them, and record that they exist."""
        if action.type is CONFIRM:
            await context.executor.update_state(lambda state: replace(state, from_backup=False))
            return
        pki = await context.certs.create(certificate_policy(view))
        await context.executor.create_pki(pki)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Which certificates a control-plane host lacks can be told only now."""
        return [h.name for h in view().control_plane]


def unknown_keys(view: ClusterView) -> tuple[Problem, ...]:
    """The problem of records from a backup that is older than the last change of the cluster's keys: no control-plane host has the same ones.

    Whoever wrote the old keys to the hosts would destroy the new ones, without which nobody can read the cluster's Secrets.
    """
    members = _members(view)
    if view.pki is None or not members or not all(_differing(view, host) for host in members):
        return ()
    host, files = members[0].name, ", ".join(_differing(view, members[0]))
    text = f"the records come from a backup that is older than the keys on {host}: {files}"
    remedy = f"copy the keys from {host} to the records (docs/operations.md, Recover the records of a cluster)"
    return (Problem("PKIInvalid", text, phase=CertificateAuthorities.name, remedy=remedy, cluster=True),)


def _members(view: ClusterView) -> tuple[HostView, ...]:
    """Control-plane hosts of the running cluster that answer."""
    return tuple(h for h in view.joined_control_plane if h.facts is not None)


def _differing(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Paths of the host's files with other keys than the records have. A missing file can be written again."""
    assert host.facts is not None and view.pki is not None
    wanted = {file.path: digest_of(file) for file in authority_files(view.pki) if file.path in AUTHORITY_PATHS}
    if view.state.hardened and view.pki.encryption:
        wanted[ENCRYPTION_PATH] = digest_of(File(ENCRYPTION_PATH, view.pki.encryption.encode()))
    found = {path: host.facts.files[path].actual for path in wanted if path in host.facts.files}
    return tuple(path for path, actual in found.items() if actual not in (None, wanted[path]))
