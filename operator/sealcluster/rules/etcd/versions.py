"""etcd's own rules for upgrades, which kubeadm does not check: it leaves a minor version only when every member runs a late patch of it.

Otherwise removed members can come back, and voters can become learners.
"""

from __future__ import annotations

from collections.abc import Iterator

from sealcluster.api.conditions import Reason
from sealcluster.core.host_view import HostView
from sealcluster.core.images import ImageInfo, version_numbers
from sealcluster.core.journal_steps import ETCD_PATCH_JOB
from sealcluster.core.paths import ETCD_MANIFEST
from sealcluster.core.plan import Problem
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.documents import etcd_tag
from sealcluster.rules import waits
from sealcluster.rules.kubeadm_inputs import cluster_inputs
from sealcluster.rules.kubernetes_versions import next_intermediate
from sealcluster.rules.names import running_job

Version = tuple[int, ...]

LATE_PATCH: dict[Version, Version] = {(3, 5): (3, 5, 26), (3, 6): (3, 6, 11)}
"""By minor version of etcd: the first patch from which the next minor version may follow."""


def running_etcd(host: HostView) -> Version:
    """Version of the host's member by its own answer, else by the tag of its image; empty: unknown."""
    if host.facts is None:
        return ()
    answered = host.facts.etcd.version if host.facts.etcd is not None else ()
    return answered or version_numbers(host.facts.pod_images.get(ETCD_MANIFEST, "").rpartition(":")[2])


def needed_patch(view: ClusterView, host: HostView) -> str:
    """Tag of the etcd that this host's member takes before the next upgrade of its control plane; empty: none, or no image has one."""
    needed = _lacks(view, host, _next_image(view, host))
    if not needed and running_job(host, ETCD_PATCH_JOB):  # the member runs the patch, and the rest of the control plane is not back yet
        needed = LATE_PATCH.get(running_etcd(host)[:2], ())
    return _tag_for(view, host, needed) if needed else ""


def member_behind(view: ClusterView, host: HostView) -> str:
    """What the next upgrade of this control plane waits for on other members; empty: nothing."""
    image = _next_image(view, host)
    for other in view.joined_control_plane if image is not None and not needed_patch(view, host) else ():
        if needed := _lacks(view, other, image):
            return waits.for_step(f"etcd on {other.name} to run {_text(needed)} or newer", "rollout", other.name)
    return ""


def missing_patches(view: ClusterView, phase: str) -> Iterator[Problem]:
    """The first late patch that the whole way to the spec's version needs, and that no image has."""
    for host in view.joined_control_plane:
        version = running_etcd(host)
        for image in _way(view, host):
            needed = _needed(view, version, image)
            if needed and not _tag_for(view, host, needed):
                text = (
                    f"Kubernetes {image.version} brings etcd {_text(_etcd_of(image))}, which needs every member at {_text(needed)} or newer first; "
                    f"{host.name} would have {_text(version)}, and no image has such a patch"
                )
                remedy = (
                    f"use the built-in image kubernetes:{image.version}, or add an image to spec.images that has the container image "
                    f"registry.k8s.io/etcd:{_text(needed)}-0 or a later patch"
                )
                yield Problem(Reason.UPGRADE_NOT_SUPPORTED, text, phase=phase, remedy=remedy, cluster=True)
                return
            version = max(version, _etcd_of(image))


def _lacks(view: ClusterView, host: HostView, image: ImageInfo | None) -> Version:
    return _needed(view, running_etcd(host), image) if image is not None else ()


def _needed(view: ClusterView, version: Version, image: ImageInfo) -> Version:
    """The patch that a member of this version needs before the image's etcd; empty: none. Once another member has gone ahead, the rest must follow."""
    late, coming = LATE_PATCH.get(version[:2], ()), _etcd_of(image)[:2]
    if not late or version >= late or coming != (version[0], version[1] + 1):
        return ()
    begun = any(running_etcd(other)[:2] >= coming for other in view.joined_control_plane)
    return () if begun or etcd_tag(cluster_inputs(view)) else late


def _way(view: ClusterView, host: HostView) -> Iterator[ImageInfo]:
    """The rootfs images that are known to lie ahead of this control plane."""
    last = [image for image in view.desired_images(host) if image.type == "rootfs"]
    last += [view.destinations[view.arch_of(host)]] if view.arch_of(host) in view.destinations else []
    running = version_numbers(view.version_of(host))
    return (image for image in (*view.intermediate_for(host), *last) if version_numbers(image.version) > running)


def _next_image(view: ClusterView, host: HostView) -> ImageInfo | None:
    return (next_intermediate(view, host) or next(_way(view, host), None)) if host.was_control_plane else None


def _tags(image: ImageInfo) -> list[str]:
    return [tag for name, tag in image.registry.tags() if name.rpartition("/")[2] == "etcd"]


def _etcd_of(image: ImageInfo) -> Version:
    """The etcd that the image's kubeadm installs is the newest one in it."""
    return max(map(version_numbers, _tags(image)), default=())


def _tag_for(view: ClusterView, host: HostView, needed: Version) -> str:
    """The latest patch that will do, among the container images that the member can pull under the name of its own."""
    own = host.facts.pod_images.get(ETCD_MANIFEST, "").rpartition(":")[0] if host.facts is not None else ""
    tags = (
        tag for image in (*_way(view, host), *view.desired_images(host)) for name, tag in image.registry.tags() if own.endswith(f"/{name}")
    )
    return max((tag for tag in tags if needed <= version_numbers(tag) < (needed[0], needed[1] + 1)), key=version_numbers, default="")


def _text(version: Version) -> str:
    return ".".join(map(str, version))
