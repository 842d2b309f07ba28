"""Run `kubeadm upgrade` on a host."""

from __future__ import annotations

from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.host_view import HostView
from sealcluster.core.images import ImageInfo, version_numbers
from sealcluster.core.journal_steps import UPGRADE_JOB
from sealcluster.core.ops import Job, KubeadmUpgrade
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.render.kubeadm.defaults import with_shutdown_flags
from sealcluster.rules.kubeadm_inputs import patches
from sealcluster.rules.kubernetes_versions import kubeadm_parts, upgrade_digest


async def upgrade(context: Context, view: ClusterView, host: HostView, image: ImageInfo | None = None) -> None:
    """Run `kubeadm upgrade`, with the kubeadm of the root file system or of a rootfs image that the host does not install."""
    version = image.version if image is not None else view.version
    parts = kubeadm_parts(image) if image is not None else ()
    identity = upgrade_digest(view, host, version)
    if parts and not host.running(UPGRADE_JOB, identity):
        missing = await context.executor.missing(host.name, parts)
        await context.executor.send(host.name, [part for part in parts if part in missing], context.progress)
    role = "control-plane" if host.is_control_plane else "worker"
    others = [h for h in view.joined_control_plane if h.name != host.name]
    upgraded = (h for h in others if h.done(UPGRADE_JOB, upgrade_digest(view, h, version)))
    # Hosts that have returned to an earlier version since do not count.
    first = host.is_control_plane and all(version_numbers(view.version_of(h)) < version_numbers(version) for h in upgraded)
    if first and not host.running(UPGRADE_JOB, identity):
        # Only flags that the running version has too: until the upgrade, a host may still join with it.
        minor = version_numbers(view.running_version)[1]
        await context.executor.workload.change_kubeadm_configuration(lambda stored: with_shutdown_flags(stored, minor))
    op = KubeadmUpgrade(paths.rootfs(view.name), version, host.name, role, first=first, parts=parts, patches=patches(view, host))
    await context.executor.run(host.name, Job(UPGRADE_JOB, identity, op, timeout=900), reason=Reason.KUBEADM_UPGRADE_FAILED)
