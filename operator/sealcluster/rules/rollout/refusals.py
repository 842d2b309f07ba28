"""Tell which hosts have refused new settings and returned to their former ones, and what waits for them."""

from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import SETTINGS_JOB
from sealcluster.core.ops import FILES_REFUSED, KUBELET_REFUSED
from sealcluster.core.plan import Failure
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits

_SHARED_KUBELET_SETTINGS = "spec.kubeadm.kubelet"
_STOPPED = 124
"""The lowest exit code of a job that its time limit or a signal has ended. One that fails with half of its manifests in place has 125."""
_JUST_STARTED = 120.0
"""Seconds for which an operator counts as new. Its own retry of a refusal comes later."""


def is_refusal(failure: Failure) -> bool:
    """Return True if the host has returned to its former settings, because its kubelet, API server or etcd did not start."""
    return failure.step == SETTINGS_JOB and failure.exit_code in (FILES_REFUSED, KUBELET_REFUSED)


def has_refused(view: ClusterView, host: HostView) -> bool:
    """Return True if the host has refused the spec's settings. Other settings for it, or a request to retry, end that."""
    has_failed = any(is_refusal(failure) and failure.problem.host == host.name for failure in view.failures.values())
    return has_failed and has_tried_settings(view, host)


def has_refused_predecessor(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's control plane has refused the spec's settings to the former operator inside the cluster.

    The trial may have cost that operator its Lease. If each new one tried again at once, the API would never stay up.
    """
    if not view.inside or host.facts is None or not has_tried_settings(view, host):
        return False
    return host.facts.journal[SETTINGS_JOB].rc == FILES_REFUSED and view.observed_for < _JUST_STARTED


def settings_half_applied(host: HostView) -> bool:
    """Return True if the latest job of settings was stopped, or says that it has left manifests which look like edits."""
    entry = host.last_run(SETTINGS_JOB)
    return entry is not None and (entry.state == "started" or (entry.rc or 0) >= _STOPPED)


def has_tried_settings(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's latest job of settings was for those that the spec gives it now."""
    entry = host.last_run(SETTINGS_JOB)
    return entry is not None and entry.digest == view.updates.settings_of(host)


def reason_to_await_kubelet_settings(view: ClusterView) -> Wait | None:
    """Return what a worker's join waits for while it would get flags or stored settings that a kubelet has refused, or None.

    The first control-plane host that accepts settings stores them, and no other host takes that back. A kubelet that joins
    has no former settings to return to. The journals tell of the refusal, so a new operator knows it too.
    """
    refusing = view.updates.refusing_kubelets
    if not refusing:
        return None
    unconfigured = view.updates.unconfigured
    serving = [host for host in view.control_plane if view.joined(host) and not host.set_aside]
    is_stored = _shared_settings_changed(view) and any(host.name not in unconfigured for host in serving)
    outdated = next((host.name for host in serving if host.name in unconfigured), None)
    for host in refusing:
        if has_tried_settings(view, host):
            if _has_refused_flags_of_joins(view, host):
                return waits.for_step(f"{host.name} to accept the kubelet's flags in spec.kubeadm.join", "rollout", host.name)
            if is_stored:
                return waits.for_step(f"{host.name} to accept the kubelet settings that the cluster stores", "rollout", host.name)
        elif outdated is not None and not host.is_control_plane:  # the spec was corrected, and the cluster does not store that yet
            return waits.update(outdated)
    return None


def _has_refused_flags_of_joins(view: ClusterView, host: HostView) -> bool:
    """Return True if a joining host would get one of the new flags with which this kubelet has not started."""
    updates = view.updates
    new_flags = set(updates.registration(host).flags) - set(updates.given_registration(host).flags)
    return not new_flags.isdisjoint(updates.registrations["join"].flags)


def _shared_settings_changed(view: ClusterView) -> bool:
    """Return True if the spec has other settings for all kubelets than the last ones that every host has accepted."""
    wanted = view.updates.spec_settings.get(_SHARED_KUBELET_SETTINGS)
    return view.state.made_from.get(_SHARED_KUBELET_SETTINGS, wanted) != wanted
