"""Run `kubeadm upgrade` on a host."""

from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import ImageInfo, version_numbers
from sealcluster.core.journal_steps import UPGRADE_JOB
from sealcluster.core.ops import Job, KubeadmUpgrade
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.render.kubeadm.defaults import with_later_defaults
from sealcluster.rules.kubeadm.kubeadm_inputs import patches
from sealcluster.rules.kubeadm.kubernetes_versions import kubeadm_parts, upgrade_digest


async def upgrade(context: Context, view: ClusterView, host: HostView, image: ImageInfo | None = None) -> None:
    """Run `kubeadm upgrade` on a host, to the version of its root file system or to that of `image`.

    `image` is a rootfs image that the host does not install. Only its parts with kubeadm are sent there.
    """
    executor = context.executor
    version = image.version if image is not None else view.version
    parts = kubeadm_parts(image) if image is not None else ()
    identity = upgrade_digest(view, host, version)
    is_running = host.running(UPGRADE_JOB, identity)  # an earlier operator has started it
    if parts and not is_running:
        missing = await executor.missing(host.name, parts)
        await executor.send(host.name, [part for part in parts if part in missing], context.progress)
    first = _is_first_control_plane(view, host, version)
    if first and not is_running:
        # Only flags that the running version has too: until the upgrade, a host may still join with it.
        minor = version_numbers(view.running_version)[1]
        await executor.workload.change_kubeadm_configuration(lambda stored: with_later_defaults(stored, minor))
    role = "control-plane" if host.was_control_plane else "worker"
    rootfs = paths.rootfs(view.name)
    op = KubeadmUpgrade(rootfs, version, host.name, role, first=first, parts=parts, patches=patches(view, host))
    op = replace(op, settings_follow=host.name in view.updates.unconfigured)
    await executor.run(host.name, Job(UPGRADE_JOB, identity, op, timeout=900), reason=Reason.KUBEADM_UPGRADE_FAILED)


def _is_first_control_plane(view: ClusterView, host: HostView, version: str) -> bool:
    """Return True for a control-plane host if no other one has been upgraded to this version.

    Hosts that were rolled back since do not count.
    """
    if not host.was_control_plane:
        return False
    others = (other for other in view.joined_control_plane if other.name != host.name)
    upgraded = (other for other in others if other.done(UPGRADE_JOB, upgrade_digest(view, other, version)))
    return all(version_numbers(view.version_of(other)) < version_numbers(version) for other in upgraded)
