"""What the state record says of versions and settings, once the hosts run them."""

from __future__ import annotations

from dataclasses import replace

from sealcluster.core.images import version_numbers
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.rules.init_control_plane import rootfs_digests
from sealcluster.rules.kubernetes_versions import reached_version
from sealcluster.rules.rollout.progress import update_begun, waits_for_update


def with_updates_recorded(view: ClusterView, state: StateRecord) -> StateRecord:
    """The record with what the hosts are known to run. A host that does not answer may still run anything."""
    if not view.cluster.reachable:  # without the Nodes, an unreachable host does not count as joined
        return state
    unknown = [h for h in view.desired if view.joined(h) and h.facts is None]
    if any(h.is_control_plane or not h.maintenance for h in unknown):
        return state
    state = _with_version(view, state)
    return state if unknown else _with_settings(view, _without_passed_versions(view, _without_ended_rollout(view, state)))


def _with_version(view: ClusterView, state: StateRecord) -> StateRecord:
    if view.updates.outdated_control_plane:
        return replace(state, version=reached_version(view, [h for h in view.control_plane if view.joined(h)]))
    known = {arch: installed for arch, installed in rootfs_digests(view).items() if arch in state.rootfs}
    return replace(state, rootfs={**state.rootfs, **known}, version=view.version)


def _rollout_goes_on(view: ClusterView) -> bool:
    return any(waits_for_update(view, h) or update_begun(view, h) for h in view.desired if view.joined(h))


def _without_ended_rollout(view: ClusterView, state: StateRecord) -> StateRecord:
    has_ended = bool(state.network_worked_before) and not _rollout_goes_on(view)
    return replace(state, network_worked_before="") if has_ended else state


def _without_passed_versions(view: ClusterView, state: StateRecord) -> StateRecord:
    if not state.upgrade_path and not state.upgrade_start:
        return state
    if _rollout_goes_on(view):
        return state
    passed = version_numbers(view.version)[:2]
    ahead = {number: image for number, image in state.upgrade_path.items() if version_numbers(f"{number}.0")[:2] > passed}
    return replace(state, upgrade_path=ahead, upgrade_start=state.upgrade_start if view.destination else "")


def _with_settings(view: ClusterView, state: StateRecord) -> StateRecord:
    if view.updates.unconfigured:
        return state
    known = {path: value for path, value in view.updates.spec_settings.items() if path in state.made_from}
    return replace(state, made_from={**state.made_from, **known})
