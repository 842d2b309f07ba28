"""Decide which keys a control-plane host needs for the encryption of Secrets in etcd."""

import re

from sealcluster.api import SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError, TransientError
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.ops import File
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.pki.encryption import key_names
from sealcluster.render.foreign_cluster import StaticPod, component, extra_volumes
from sealcluster.render.kubeadm.hardening import ENCRYPTION_PATH, RELOAD_SINCE
from sealcluster.rules.names import digest_of


def encryption_files(view: ClusterView) -> tuple[File, ...]:
    """Return the file with the keys, which a hardened cluster's API servers need before they start.

    Raises TerminalError if the cluster's keys are lost.
    """
    if not view.state.hardened:
        return ()
    if view.pki is None or not view.pki.encryption:
        raise TerminalError(lost_keys_message(view), reason=Reason.PKI_MISSING, remedy=lost_keys_remedy(view))
    return (File(ENCRYPTION_PATH, view.pki.encryption.encode(), 0o600),)


def encryption_files_to_rewrite(view: ClusterView, host: HostView) -> tuple[File, ...]:
    """Return the file with the keys if a control-plane host has other keys than the cluster's.

    The API server loads a changed file within a minute.
    """
    if host.facts is None or not host.is_control_plane:
        return ()
    if view.pki is None or not view.pki.encryption:
        return ()
    observed = host.facts.files.get(ENCRYPTION_PATH)
    if observed is None:
        return ()
    return tuple(file for file in encryption_files(view) if observed.actual != digest_of(file))


def own_key_file(spec: SealClusterSpec, state: StateRecord) -> str:
    """Return the path on the hosts of the user's own keys with which the API server encrypts Secrets; empty if there are none."""
    path_in_pod = str(spec.kubeadm.api_server_flags.get("encryption-provider-config", ""))
    if not path_in_pod or (path_in_pod == ENCRYPTION_PATH and state.hardened):
        return ""
    api_server = component(spec.kubeadm.cluster, "kube-apiserver")
    volumes = {str(volume.get("mountPath")): volume for volume in extra_volumes(api_server)}
    return StaticPod({}, volumes, {}).on_host(path_in_pod)


def foreign_key_file(spec: SealClusterSpec, state: StateRecord) -> str:
    """Return the same for an adopted cluster, and nothing for another one."""
    return own_key_file(spec, state) if state.adopted else ""


def own_key_files(path: str, in_backup: str, on_host: str) -> tuple[File, ...]:
    """Return the files that give a rebuilt control plane the user's own keys. Raises TransientError if nothing has them.

    Only those of the backup are sure to read its Secrets, so other ones on the host are set aside.
    """
    if not in_backup and not on_host:
        text = f"rebuilding the control plane: the backup lacks {path}, which has the keys that encrypt its Secrets"
        raise TransientError(text, reason=Reason.PKI_MISSING, remedy=f"put your copy of it at {path} on each new control-plane host")
    if in_backup in ("", on_host):
        return ()
    aside = (File(f"{path}.before-rebuild", on_host.encode(), 0o600),) if on_host else ()
    return (*aside, File(path, in_backup.encode(), 0o600))


def key_file_to_copy(view: ClusterView, host: HostView) -> str | None:
    """Return the path of an adopted cluster's key file if a new control-plane host lacks the leader's keys.

    A person must copy the file, because the records do not have these keys.
    """
    path = foreign_key_file(view.spec, view.state)
    if view.leader is None or view.leader.facts is None:
        return None
    wanted = view.leader.facts.files.get(path)
    if wanted is None:
        return None
    own = host.facts.files.get(path) if host.facts is not None else None
    if own is None or own.actual != wanted.actual:
        return path
    return None


def lost_keys_message(view: ClusterView) -> str:
    """Return the message for a hardened cluster whose encryption keys are lost."""
    return f"the Secret {view.name}-encryption with the keys that encrypt the cluster's Secrets is missing"


def lost_keys_remedy(view: ClusterView) -> str:
    """Return the remedy for a hardened cluster whose encryption keys are lost."""
    return f"restore it from a backup, or from {ENCRYPTION_PATH} of a control-plane host (key encryption.yaml)"


def reason_to_keep_key(view: ClusterView) -> str | None:
    """Return why SealCluster cannot replace the key, or None if it can."""
    if not view.state.hardened:
        return "SealCluster did not configure this cluster to encrypt Secrets"
    if view.pki is None or not view.pki.encryption or not key_names(view.pki.encryption):
        return f"the Secret {view.name}-encryption was changed, and its first provider for Secrets has no keys"
    if version_numbers(view.running_version)[:2] < (1, RELOAD_SINCE):
        return f"API servers before v1.{RELOAD_SINCE} load new keys only when they restart"
    return None


def next_key_name(view: ClusterView) -> str:
    """Return ``key<N>`` with the number after the highest one among the names of the cluster's keys."""
    assert view.pki is not None
    matches = (re.fullmatch(r"key(\d{1,9})", name) for name in key_names(view.pki.encryption))
    numbers = [int(match.group(1)) for match in matches if match is not None]
    return f"key{max(numbers, default=0) + 1}"
