"""Decide which changes go ahead while evicted pods could not return, because they may be the cure.

Settings that need no drain never wait for that. See `rules.disruption.refused_pods` for the wait.
"""

from sealcluster.api.api_server import ADMISSION
from sealcluster.core.host_view import HostView
from sealcluster.core.objects import field_at
from sealcluster.core.view import ClusterView
from sealcluster.rules.kubeadm.kubelet_flags import changed_options
from sealcluster.rules.rollout.applications import has_former_update
from sealcluster.rules.rollout.progress import is_held_back, needs_settings, spec_changed


def may_cure_refusal(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's update may let pods return, or is that of a control-plane host behind which such a worker waits."""
    if _gets_correction(view, host):
        return True
    if not host.was_control_plane:
        return False
    workers = (each for each in view.workers if each.facts is not None and not each.set_aside and not is_held_back(view, each))
    return _changes_admission(view, host) or any(has_former_update(view, each) and spec_changed(view, each) for each in workers)


def _gets_correction(view: ClusterView, host: HostView) -> bool:
    """Return True if an edit awaits a host that an earlier edit of this rollout has reached, or that fails a test of its own."""
    return (has_former_update(view, host) or bool(host.symptoms)) and spec_changed(view, host)


def _changes_admission(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's new settings may be those of admission or of the control plane's components."""
    if not needs_settings(view, host):
        return False
    if view.cluster.stale_leases and changed_options(view, host):  # a kubelet's flag or a patch may be what has stopped a component
        return True
    running = view.state.ran.spec
    has_other_flags = bool(running) and field_at(running, "kubeadm", "cluster") != field_at(view.state.accepted, "kubeadm", "cluster")
    return has_other_flags or ADMISSION in view.spec.api_server_places()
