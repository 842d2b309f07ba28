"""The keys that encrypt Secrets in etcd, on control-plane hosts of clusters with hardened defaults. Pure."""

from __future__ import annotations

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import File
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.hardening import ENCRYPTION_PATH
from sealcluster.rules.names import digest_of


def encryption_files(view: ClusterView) -> tuple[File, ...]:
    """The file that every control-plane host needs before its API server starts. Raises TerminalError if the cluster's keys are lost."""
    if not view.state.hardened:
        return ()
    if view.pki is None or not view.pki.encryption:
        raise TerminalError(missing_keys(view), reason=Reason.PKI_MISSING, remedy=restore_keys(view))
    return (File(ENCRYPTION_PATH, view.pki.encryption.encode(), 0o600),)


def outdated_encryption(view: ClusterView, host: HostView) -> tuple[File, ...]:
    """The file, if a control-plane host has other keys than the cluster's. Its API server loads it within a minute."""
    if host.facts is None or not host.is_control_plane or view.pki is None or not view.pki.encryption:
        return ()
    found = host.facts.files.get(ENCRYPTION_PATH)
    return tuple(file for file in encryption_files(view) if found is not None and found.actual != digest_of(file))


def missing_keys(view: ClusterView) -> str:
    """What is wrong if a hardened cluster's keys are lost."""
    return f"the Secret {view.name}-encryption with the keys that encrypt the cluster's Secrets is missing"


def restore_keys(view: ClusterView) -> str:
    """What to do then."""
    return f"restore it from a backup, or from {ENCRYPTION_PATH} of a control-plane host (key encryption.yaml)"
