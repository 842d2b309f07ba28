"""Decide when a repair needs the running spec, because the spec's own images wait for their approval or their window.

Most repairs read what a host has. These need images: the commands of the pod network, a join, and the rebuild of the control plane.
"""

from sealcluster.core.journal_steps import UNDO_JOIN_JOB
from sealcluster.core.observed_cluster import is_add_on
from sealcluster.core.view import ClusterView
from sealcluster.rules.add_ons.network_updates import is_network_update, needs_repair
from sealcluster.rules.names import has_failed_pull
from sealcluster.rules.rollout.approval import awaited_by_network, is_put_off, missing_approval


def repair_needs_running_spec(view: ClusterView) -> bool:
    """Return True if the running spec has to be put in force, or a repair would wait for the update or bring it along."""
    ran = view.state.ran
    is_what_runs = bool(ran.spec.get("images")) and ran.version == view.state.version
    if not is_what_runs or ran.in_force or not view.images or view.deleting:
        return False
    if view.rebuilding:
        return missing_approval(view, "") is not None and not _was_corrected_for_snapshot(view)
    if any(view.version_of(host) != ran.version for host in view.joined_control_plane):
        return False
    if any(needs_repair(view, image) and awaited_by_network(view, image, "") for image in view.applications):
        return True
    return _has_returning_worker(view) and view.version != ran.version and is_put_off(view)


def _was_corrected_for_snapshot(view: ClusterView) -> bool:
    """Return True if an edit has put another image of Kubernetes in, which has the snapshot's version. The former one then never ran."""
    ran = view.state.ran
    former = ran.images.get(view.rootfs.name) if view.rootfs is not None else None
    return view.rootfs is not None and former is not None and former.ref != view.rootfs.ref and view.version == ran.version


def is_repair_unfinished(view: ClusterView) -> bool:
    """Return True while such a repair is still to come, in a view with the running spec in force."""
    if has_failed_pull(view):
        return False
    return not view.images or _has_returning_worker(view) or any(needs_repair(view, image) for image in view.applications)


def _has_returning_worker(view: ClusterView) -> bool:
    """Return True if a worker has left the cluster in order to join again, and can do so."""
    return any(host.done(UNDO_JOIN_JOB) and not view.joined(host) and not view.failing(host) for host in view.workers)


def network_keeps_running_spec(view: ClusterView) -> bool:
    """Return True if the running spec is still needed although the hosts have the spec: it has the commands of the running pod network."""
    ran, accepted = view.state.ran, view.state.accepted
    updates = (image for image in view.applications if is_network_update(view, image) and not is_add_on(view.spec, image))
    has_same_settings = all(ran.spec.get(name) == accepted.get(name) for name in ("kubeadm", "network"))
    of_hosts = (image.name for image in view.any_images if image.type != "application")
    has_same_images = all(ran.images.get(name) == view.state.images.get(name) for name in of_hosts)
    return any(updates) and has_same_settings and has_same_images
