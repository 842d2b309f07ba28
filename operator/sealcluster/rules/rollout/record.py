"""Bring the state record up to date with the versions and settings that the hosts run."""

from dataclasses import replace

from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.rules.joins.init_control_plane import rootfs_digests
from sealcluster.rules.kubeadm.kubernetes_versions import reached_version
from sealcluster.rules.rollout.held_workers import held_beyond_skew
from sealcluster.rules.rollout.kube_proxy import with_proxy_recorded
from sealcluster.rules.rollout.progress import update_begun, waits_for_update
from sealcluster.rules.rollout.removed_apis import with_apis_recorded


def with_updates_recorded(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record with what the hosts and kube-proxy run, and with the APIs in use that their upgrade removes."""
    return with_apis_recorded(view, with_proxy_recorded(view, _with_hosts_recorded(view, state)))


def _with_hosts_recorded(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record with what the hosts are known to run.

    A host that does not answer may still run anything, so nothing is recorded meanwhile. If only workers in
    maintenance do not answer, the version is recorded all the same.
    """
    if not view.cluster.reachable:  # without the Nodes, an unreachable host does not count as joined
        return state
    unreachable = [host for host in view.desired_hosts if view.joined(host) and host.facts is None]
    if any(host.is_control_plane or not host.set_aside for host in unreachable):
        return state
    state = _with_version(view, state)
    if unreachable:
        return state
    state = _without_ended_rollout(view, state)
    state = _without_passed_versions(view, state)
    return _with_settings(view, state)


def _with_version(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record with the version that all control planes have reached, and at the end with its images."""
    if view.updates.outdated_control_plane:
        joined = [host for host in view.control_plane if view.joined(host)]
        return replace(state, version=reached_version(view, joined))
    installed = {arch: digest for arch, digest in rootfs_digests(view).items() if arch in state.rootfs}
    return replace(state, rootfs={**state.rootfs, **installed}, version=view.version)


def _rollout_in_progress(view: ClusterView) -> bool:
    """Return True if any joined host waits for its update or is being updated."""
    joined = (host for host in view.desired_hosts if view.joined(host))
    return any(waits_for_update(view, host) or update_begun(view, host) for host in joined)


def _without_ended_rollout(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record without the note that the pod network worked before the rollout, once that has ended."""
    if not state.network_worked_before or _rollout_in_progress(view):
        return state
    return replace(state, network_worked_before="")


def _without_passed_versions(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record without the versions of the upgrade path that all hosts have reached."""
    if not state.upgrade_path and not state.upgrade_start:
        return state
    if _rollout_in_progress(view) or held_beyond_skew(view):
        return state
    if view.destination and any(view.has_ready_node(host) for host in view.leaving):
        return state  # a host that waits for its replacement keeps its kubelet, which would be too old for the next stage
    reached = version_numbers(view.version)[:2]
    path = state.upgrade_path
    remaining = {minor: image for minor, image in path.items() if version_numbers(f"{minor}.0")[:2] > reached}
    upgrade_start = state.upgrade_start if view.destination else ""
    return replace(state, upgrade_path=remaining, upgrade_start=upgrade_start)


def _with_settings(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record with the spec's settings, once all hosts have them."""
    if view.updates.unconfigured:
        return state
    applied = {path: value for path, value in view.updates.spec_settings.items() if path in state.made_from}
    return replace(state, made_from={**state.made_from, **applied})
