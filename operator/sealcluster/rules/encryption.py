"""The keys that encrypt Secrets in etcd, on control-plane hosts of clusters with hardened defaults. Pure."""

from __future__ import annotations

from sealcluster.api import SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import File
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.render.foreign_cluster import StaticPod, component, extra_volumes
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


def foreign_key_file(spec: SealClusterSpec, state: StateRecord) -> str:
    """Return the path on the hosts of the keys with which an adopted cluster encrypts its Secrets; empty if it has none."""
    path = str(spec.kubeadm.api_server_flags.get("encryption-provider-config", "")) if state.adopted else ""
    volumes = (
        {str(each.get("mountPath")): each for each in extra_volumes(component(spec.kubeadm.cluster, "kube-apiserver"))} if path else {}
    )
    return StaticPod({}, volumes, {}).on_host(path)


def lacks_foreign_keys(view: ClusterView, host: HostView) -> str:
    """Return the path of these keys if a new control-plane host does not have those of the leader. SealCluster has no copy of them."""
    path = foreign_key_file(view.spec, view.state)
    if not path or view.leader is None:
        return ""
    own, wanted = (h.facts.files.get(path) if h.facts is not None else None for h in (host, view.leader))
    return path if wanted is not None and (own is None or own.actual != wanted.actual) else ""


def missing_keys(view: ClusterView) -> str:
    """What is wrong if a hardened cluster's keys are lost."""
    return f"the Secret {view.name}-encryption with the keys that encrypt the cluster's Secrets is missing"


def restore_keys(view: ClusterView) -> str:
    """What to do then."""
    return f"restore it from a backup, or from {ENCRYPTION_PATH} of a control-plane host (key encryption.yaml)"
