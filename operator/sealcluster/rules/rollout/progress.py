"""How far the update of a host has come, from its journal and the state record."""

from __future__ import annotations

from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_SCRIPT, SETTINGS_JOB, UPDATE_JOB
from sealcluster.core.view import ClusterView
from sealcluster.rules.disruption import cordoned
from sealcluster.rules.kubernetes_versions import next_intermediate
from sealcluster.rules.rollout.operating_system import os_work, task_due


def needs_drain(view: ClusterView, host: HostView) -> bool:
    """True if the host has to be drained for an update, and was not drained yet."""
    return host.name in view.updates.outdated or (
        host.name not in view.updates.updating and not (host.entry and host.entry.drained_for_update) and bool(os_work(view, host))
    )


def waits_for_update(view: ClusterView, host: HostView) -> bool:
    """True if the host needs an update that has not begun."""
    return needs_drain(view, host) or (needs_settings(view, host) and not update_begun(view, host))


def update_begun(view: ClusterView, host: HostView) -> bool:
    """True if the update of the host has begun and not ended."""
    if needs_drain(view, host):
        return False
    settings = host.facts.journal.get(SETTINGS_JOB) if host.facts is not None else None
    attempted = settings is not None and settings.digest == view.updates.settings_of(host)
    configuring = needs_settings(view, host) and attempted and settings_stored(view, host)
    drained = host.entry is not None and bool(host.entry.drained)
    return host.name in view.updates.updating or configuring or drained or cordoned(view, host)


def needs_settings(view: ClusterView, host: HostView) -> bool:
    """True if the host needs other settings now. kubeadm cannot change those of a control plane that is newer than itself."""
    return host.name in view.updates.unconfigured and not view.updates.ahead


def settings_stored(view: ClusterView, host: HostView) -> bool:
    """True if the cluster has the spec's settings, or gets them from this host. Workers read them there, and control-plane hosts store them."""
    return host.is_control_plane or not any(h.name in view.updates.unconfigured for h in view.control_plane)


def spec_changed(view: ClusterView, host: HostView) -> bool:
    """True if the spec asks for other images, settings or another task than the host has."""
    return host.name in view.updates.outdated or needs_settings(view, host) or task_due(view, host)


def earlier_update_failed(view: ClusterView, host: HostView) -> bool:
    """True if an update to other images or settings began here and did not succeed. The spec has changed since, to repair it."""
    assert host.facts is not None
    journal = host.facts.journal
    updated = UPDATE_JOB not in journal or (host.done(INIT_SCRIPT) and host.facts.after(INIT_SCRIPT, UPDATE_JOB))
    return not updated or (
        SETTINGS_JOB in journal and not host.done(SETTINGS_JOB) and journal[SETTINGS_JOB].digest != view.updates.settings_of(host)
    )


def begins_with_drain(view: ClusterView, host: HostView) -> bool:
    """True if the host's next step is its drain. Control planes take the versions in between without one."""
    return next_intermediate(view, host) is None and needs_drain(view, host)
