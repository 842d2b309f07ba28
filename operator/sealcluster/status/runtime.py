"""Tells which containerd and runc the cluster's image has, and how many hosts run them. Pure."""

import posixpath

from sealcluster.api.runtime_versions import RUNTIMES
from sealcluster.api.status import MAX_VERSION, RuntimeStatus
from sealcluster.core.builtin import inputs_of
from sealcluster.core.host_view import HostView
from sealcluster.core.view import ClusterView


def runtime_status(view: ClusterView) -> RuntimeStatus | None:
    """Return None if the versions are unknown: the rootfs image does not list them, or a patch image may replace the binaries."""
    patched_parts = {part.name for image in view.any_images if image.type == "patch" for part in image.parts}
    if view.rootfs is None or "cri" in patched_parts:
        return None
    versions = {item.name: item.version[:MAX_VERSION] for item in inputs_of(view.rootfs)}
    if not all(name in versions for name in RUNTIMES):
        return None
    hosts = sum(_runs_those_of_image(view, host) for host in view.desired)
    return RuntimeStatus(containerd=versions["containerd"], runc=versions["runc"], hosts=hosts)


def _runs_those_of_image(view: ClusterView, host: HostView) -> bool:
    if host.facts is None or not view.joined(host):
        return False
    has_image = bool(view.desired_images(host)) and host.name not in view.updates.other_images
    replaced = (*host.facts.content.foreign_binaries, *(file.path for file in host.facts.content.files))
    return has_image and not any(posixpath.basename(path) in RUNTIMES for path in replaced)
