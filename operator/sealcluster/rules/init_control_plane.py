"""The attempts of `kubeadm init`, and the files that every API server needs."""

from __future__ import annotations

from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_JOB
from sealcluster.core.ops import File
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.defaults import AUDIT_POLICY_PATH, DEFAULT_AUDIT_POLICY
from sealcluster.rules.encryption import encryption_files
from sealcluster.rules.kubeadm_inputs import AUDIT_POLICY


def static_files(view: ClusterView, host: HostView) -> tuple[File, ...]:
    """Files that the API server mounts. Without them, it does not start."""
    rootfs = view.rootfs if host.foreign else view.rootfs_for(host)
    policy = rootfs.small_files.get(AUDIT_POLICY) if rootfs else None
    policy = policy or (DEFAULT_AUDIT_POLICY if view.state.hardened else None)
    audit = (File(AUDIT_POLICY_PATH, policy.encode(), 0o600),) if policy else ()
    return (*audit, *encryption_files(view))


def init_digest(cluster_id: str, attempt: int) -> str:
    """Identity of one attempt."""
    return digest(cluster_id, INIT_JOB, attempt)


def rootfs_digests(view: ClusterView) -> dict[str, str]:
    """Digests of the rootfs image, by architecture."""
    return {arch: image.digest for arch, images in view.images.items() for image in images if image.type == "rootfs"}
