"""Which Kubernetes version each host runs, and which one kubeadm has to upgrade it to next.

Control planes take the minor versions on the way to the spec's one after another, without a drain: kubelet and container runtime stay as they are.
"""

from __future__ import annotations

from collections.abc import Sequence

from sealcluster.core.digest import digest
from sealcluster.core.facts import Snapshot
from sealcluster.core.host_view import HostView
from sealcluster.core.images import ImageInfo, version_numbers
from sealcluster.core.journal_steps import UPDATE_JOB, UPGRADE_JOB
from sealcluster.core.upgrade_path import MAX_KUBELET_SKEW, minor
from sealcluster.core.view import ClusterView
from sealcluster.rules.names import digest_role


def needs_kubeadm(view: ClusterView, host: HostView) -> bool:
    """True if `kubeadm upgrade` to the version of the images has to run here, or to run again after a failure. It never leads to an older one."""
    ended = _ended(view, host, view.version)
    if ended and host.facts is not None and not host.facts.after(UPGRADE_JOB, UPDATE_JOB):
        ended = None  # that was before the host returned to an earlier version
    return version_numbers(view.version_of(host)) < version_numbers(view.version) if ended is None else not ended


def upgrade_interrupted(host: HostView) -> bool:
    """True if the latest `kubeadm upgrade` did not succeed. It may have written some static pods, which then look as if somebody had edited them."""
    entry = host.facts.journal.get(UPGRADE_JOB) if host.facts is not None else None
    return entry is not None and entry.state != "done"


def snapshot_from(view: ClusterView, version: str) -> tuple[str, Snapshot] | None:
    """The newest snapshot of etcd from before the control plane left this version, and its host."""
    found = [(h.name, s) for h in view.joined_control_plane if h.facts and not h.leaving for s in h.facts.snapshots if s.version == version]
    return max(found, key=lambda pair: pair[1].revision, default=None)


def reason_not_to_return(view: ClusterView, version: str) -> str:
    """Why a restore of etcd cannot take the control plane back to this earlier version; empty: it can."""
    hosts = [h for h in view.joined_control_plane if h.facts is not None and not h.leaving]
    newest = max((view.version_of(h) for h in hosts), key=version_numbers, default=view.state.version)
    if version_numbers(newest)[1] > version_numbers(version)[1] + MAX_KUBELET_SKEW:  # kubelets go back first
        return f"kubelets of {minor(version)} are too old for API servers of {minor(newest)}"
    if snapshot_from(view, version) is None:
        return f"no control-plane host that answers has a snapshot of etcd from {version}"
    new = next((h.name for h in hosts if h.facts and version != view.version_of(h) and version not in h.facts.previous_versions), "")
    return f"{new} has never run {version}" if new else ""


def stages(view: ClusterView, host: HostView) -> tuple[ImageInfo, ...]:
    """The rootfs images whose control planes this host takes without a drain. A host that leaves is not drained for the last one either."""
    last = tuple(image for image in view.desired_images(host) if image.type == "rootfs" and host.leaving)
    return (*view.intermediate_for(host), *last) if host.is_control_plane else ()


def kubeadm_parts(image: ImageInfo) -> tuple[str, ...]:
    """Digests of the parts of a rootfs image that have kubeadm."""
    return tuple(part.digest for part in image.parts if part.name == "bin")


def next_intermediate(view: ClusterView, host: HostView) -> ImageInfo | None:
    """The rootfs image whose control plane this host takes next, before it is drained for the images of the view. None: it is ready for these."""
    running = version_numbers(view.version_of(host))[:2]
    for image in stages(view, host):
        if running < version_numbers(image.version)[:2] or _ended(view, host, image.version) is False:
            return image
    return None


def versions_ahead(view: ClusterView, host: HostView) -> str:
    """Which version the host runs and which ones follow, for people; empty if it stays at its version."""
    running = view.version_of(host)
    following = [image.version for image in view.intermediate_for(host)] if host.is_control_plane else []
    following = [version for version in (*following, view.version, view.destination) if version_numbers(version) > version_numbers(running)]
    return f"it runs Kubernetes {running}, next {', then '.join(following)}" if following else ""


def reached_version(view: ClusterView, hosts: Sequence[HostView]) -> str:
    """The intermediate version that all these control-plane hosts have reached, if it is newer than the one on record; otherwise the latter."""
    versions = [view.version_of(host) for host in hosts]
    lowest = min(versions, key=version_numbers, default="")
    known = {image.version for images in view.intermediate.values() for image in images}
    return lowest if lowest in known and version_numbers(lowest) > version_numbers(view.state.version) else view.state.version


def _ended(view: ClusterView, host: HostView, version: str) -> bool | None:
    """Whether the host's latest `kubeadm upgrade` has succeeded; None if it was to another version."""
    entry = host.facts.journal.get(UPGRADE_JOB) if host.facts is not None else None
    return entry.state == "done" if entry is not None and entry.digest == upgrade_digest(view, host, version) else None


def upgrade_digest(view: ClusterView, host: HostView, version: str) -> str:
    """Identity of the upgrade of this host to a version."""
    return digest(view.state.cluster_id, UPGRADE_JOB, version, host.name, digest_role(host))
