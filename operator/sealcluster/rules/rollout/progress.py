"""Tell how far the update of a host has come, from its journal and the state record.

In `view.updates`, a host with other images or files than the spec's is `outdated` until its update begins, which is
after its drain, and `updating` from then on. An `unconfigured` host has other settings of kubeadm. A control-plane
host is `ahead` if it runs a newer Kubernetes than the spec asks for.
"""

from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.disruption.drains import drain_of
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_SCRIPT, ROOTFS_FILES_JOB, ROOTFS_PARTS_JOB, SETTINGS_JOB, UPDATE_JOB, UPGRADE_JOB
from sealcluster.core.view import ClusterView
from sealcluster.rules.etcd.quota import quota_too_low
from sealcluster.rules.hosts.host_scripts import due_scripts
from sealcluster.rules.hosts.operating_system import reason_for_os_work
from sealcluster.rules.kubeadm.kubelet_settings import fields_that_need_a_drain
from sealcluster.rules.kubeadm.kubernetes_versions import next_intermediate
from sealcluster.rules.names import never_ended, running_job
from sealcluster.rules.power.outages import is_drained_for_outage
from sealcluster.rules.rollout.approval import missing_approval
from sealcluster.rules.rollout.refusals import has_refused, has_tried_settings

_PHASE = "rollout"
UNDO_SETTINGS_JOB = "undo-settings"


def needs_drain(view: ClusterView, host: HostView) -> bool:
    """Return True if the host has to be drained for an update, and that update has not got past its drain."""
    if host.name in view.updates.outdated:
        return True
    if host.name in view.updates.updating:
        return False
    if drained_for(host.entry) is Purpose.UPDATE:
        return False
    return reason_for_os_work(view, host) is not None or bool(narrowing_settings(view, host))


def narrowing_settings(view: ClusterView, host: HostView) -> list[str]:
    """Return the kubelet settings for which the host has to be drained. A host that has refused them takes pods until the next try."""
    if not needs_settings(view, host) or has_refused(view, host):
        return []
    return fields_that_need_a_drain(view, host)


def only_returns(view: ClusterView, host: HostView) -> bool:
    """Return True if a drained host takes pods again without its update.

    That is so for a held worker, and for a host that was drained for its power, whose update needs its own window and approval.
    """
    if host.facts is None:
        return False
    if is_held_back(view, host):
        return drained_for(host.entry) is not None or drain_of(view, host).has_planned_cordon
    if not is_drained_for_outage(view, host):
        return False
    return not earlier_update_failed(view, host) and not _is_being_configured(view, host)


def waits_for_update(view: ClusterView, host: HostView) -> bool:
    """Return True if the host needs an update that has not begun, and is not held back."""
    return needs_update(view, host) and not update_begun(view, host) and not is_held_back(view, host)


def needs_update(view: ClusterView, host: HostView) -> bool:
    """Return True if the host lacks images, settings, a script or a reboot."""
    return needs_drain(view, host) or needs_settings(view, host)


def is_held_back(view: ClusterView, host: HostView) -> bool:
    """Return True if `spec.rollout.hold` keeps this joined worker as it is.

    An update that has got past its drain, or has left the host half changed, is brought to its end first.
    """
    if host.spec is None or not view.spec.rollout.holds(host.spec):
        return False
    if host.leaving or not view.joined(host) or drained_for(host.entry) is Purpose.UPDATE:
        return False
    is_half_changed = host.facts is not None and (host.unfinished(SETTINGS_JOB) or earlier_update_failed(view, host))
    return not is_half_changed


def held_back(view: ClusterView) -> frozenset[str]:
    """Return the names of the workers that are held back."""
    return frozenset(host.name for host in view.workers if is_held_back(view, host))


def update_begun(view: ClusterView, host: HostView) -> bool:
    """Return True if the update of the host has begun and not ended."""
    if only_returns(view, host):
        return True
    if needs_drain(view, host):
        return False
    if _is_being_configured(view, host) or host.name in view.updates.updating:
        return True
    # A host may keep our cordon for long, until it passes its tests. Later settings still wait for their turn there.
    awaits_uncordon = drain_of(view, host).has_planned_cordon and not needs_settings(view, host)
    return drained_for(host.entry) is not None or awaits_uncordon


def _is_being_configured(view: ClusterView, host: HostView) -> bool:
    """Return True if the host still needs the spec's settings, and has begun a job for them or has one to repair."""
    if not needs_settings(view, host) or not settings_stored(view, host):
        return False
    return has_tried_settings(view, host) or _repairs_interrupted_job(view, host)


def _repairs_interrupted_job(view: ClusterView, host: HostView) -> bool:
    """Return True if a job for other settings was interrupted on the host, and the spec's settings may follow it at once.

    It may have left a kubelet, an etcd or an API server that does not start. Only the next job takes that back, so it cannot
    wait for a healthy cluster.
    """
    if not never_ended(host, SETTINGS_JOB) or running_job(host, SETTINGS_JOB):
        return False
    return missing_approval(view, _PHASE) is None and not any(quota_too_low(view, _PHASE))


def must_undo_settings(view: ClusterView, host: HostView) -> bool:
    """Return True if an interrupted job of settings has left the host down, and no job of its update follows at once.

    The next update may wait for a drain, an approval or its images, and a drain needs the very API server that is down.
    """
    if host.facts is None or not never_ended(host, SETTINGS_JOB) or running_job(host, SETTINGS_JOB):
        return False
    if host.done(UNDO_SETTINGS_JOB) and host.facts.after(UNDO_SETTINGS_JOB, SETTINGS_JOB):
        return False
    lacks_api_server = host.is_control_plane and host.name not in view.cluster.ready_control_plane
    is_down = lacks_api_server or not view.has_ready_node(host)
    return is_down and not (view.images and update_begun(view, host))


def needs_settings(view: ClusterView, host: HostView) -> bool:
    """Return True if the host needs other settings now.

    No host does during a rollback, because kubeadm cannot configure a control plane that is newer than itself.
    """
    return host.name in view.updates.unconfigured and not view.updates.ahead


def settings_stored(view: ClusterView, host: HostView) -> bool:
    """Return True if the cluster has the spec's settings, or gets them from this host.

    Control-plane hosts store them in the cluster, and workers read them there.
    """
    if host.is_control_plane:
        return True
    return not any(other.name in view.updates.unconfigured for other in view.control_plane)


def spec_changed(view: ClusterView, host: HostView) -> bool:
    """Return True if the spec asks for other images, other settings or other scripts than the host has."""
    return host.name in view.updates.outdated or needs_settings(view, host) or bool(due_scripts(view, host))


def earlier_update_failed(view: ClusterView, host: HostView) -> bool:
    """Return True if an update to other images or settings began on the host and did not succeed.

    The spec has changed since, to repair it.
    """
    assert host.facts is not None
    journal = host.facts.journal
    if UPDATE_JOB in journal:
        # An update counts as ended once the images' init script has run after its start.
        has_ended = host.done(INIT_SCRIPT) and host.facts.after(INIT_SCRIPT, UPDATE_JOB)
        # One that was reverted before it had changed anything never ends, and has broken nothing.
        has_changed = any(host.facts.after(step, INIT_SCRIPT) for step in (ROOTFS_PARTS_JOB, ROOTFS_FILES_JOB, UPGRADE_JOB))
        is_untouched = host.done(INIT_SCRIPT) and not has_changed
        if not has_ended and not is_untouched:
            return True
    if SETTINGS_JOB not in journal or host.done(SETTINGS_JOB):
        return False
    return journal[SETTINGS_JOB].digest != view.updates.settings_of(host)


def begins_with_drain(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's next step is its drain. Control planes take intermediate versions without one."""
    return next_intermediate(view, host) is None and needs_drain(view, host)
