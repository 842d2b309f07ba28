"""The images and settings that a cluster runs while its spec asks for others. Backups and rebuilds need these.

An upgrade may wait for its approval for weeks. A control plane that is built from a snapshot of that time must not
make the upgrade on the way. And a host that replaces a lost member of etcd joins with what runs, before an upgrade
stops one of the two members that are left.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from sealcluster.api import SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.core.images import version_numbers
from sealcluster.core.plan import Hold, Problem
from sealcluster.core.state import RanRecord, StateRecord
from sealcluster.core.upgrade_path import minor
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits
from sealcluster.rules.disruption import third_member

_ROLLED_OUT = ("adopt", "images", "env", "configs", "network", "kubeadm")
"""Fields of the spec that reach hosts only with an update."""


def before_change(state: StateRecord, spec: Mapping[str, Any]) -> StateRecord:
    """The record before it accepts this spec: it remembers what runs until the control plane is updated."""
    running = {name: state.accepted[name] for name in _ROLLED_OUT if name in state.accepted}
    if not (state.init.initialized or state.rebuild) or all(spec.get(name) == value for name, value in running.items()):
        return state
    if state.ran.spec:
        return replace(state, ran=replace(state.ran, in_force=False))
    return replace(state, ran=RanRecord(running, state.version, state.images))


def caught_up(view: ClusterView) -> bool:
    """True once every control-plane host is seen to run the spec's images and settings."""
    hosts, updates = [host for host in view.control_plane if view.joined(host)], view.updates
    behind = updates.outdated | updates.updating | updates.unconfigured | updates.ahead
    seen = bool(hosts) and all(view.desired_images(host) and host.name not in behind for host in hosts)
    return seen and view.state.version == view.version


def spec_that_ran(spec: SealClusterSpec, state: StateRecord) -> SealClusterSpec:
    """The spec with the images and settings from before an update that the control plane has not finished."""
    return SealClusterSpec.model_validate({**spec.dump(), **state.ran.spec}) if state.ran.spec else spec


def spec_of_snapshot(view: ClusterView, version: str) -> dict[str, Any]:
    """The spec, as in YAML, with which a control plane can be built from a snapshot of this Kubernetes version."""
    wanted, state = view.spec.dump(), view.state
    if version == state.ran.version:
        return {**wanted, **state.ran.spec}
    between = state.upgrade_path.get(minor(version)) if version_numbers(version) else None
    if between is None or view.rootfs is None or minor(version) == minor(view.destination or view.version):
        return wanted
    images = [{**image, "ref": between.ref} if image["name"] == view.rootfs.name else image for image in wanted["images"]]
    return {**wanted, "images": images}


def as_in_snapshot(state: StateRecord, spec: SealClusterSpec, version: str) -> StateRecord:
    """The record of a backup for a rebuild: with the spec and the Kubernetes version of the backup's snapshot."""
    same = bool(state.ran.spec) and state.ran.version == version
    state = in_force(state) if same else state  # for the digests of the images
    return replace(state, accepted=spec.dump(), version=version, ran=RanRecord())


def must_return(view: ClusterView) -> bool:
    """True if a control-plane host must be built with what ran, because the spec's images are of another version."""
    state, ran = view.state, view.state.ran
    if not ran.spec.get("images") or ran.in_force or view.rootfs is None or view.version == ran.version:
        return False
    if state.rebuild:
        return ran.version == state.version
    joining = third_member(view) if view.cluster.kubeadm_version == ran.version and not view.deleting else None
    return joining is not None and not view.failing(joining)


def may_go_on(view: ClusterView) -> bool:
    """True once the control plane is as complete as it can get with what ran."""
    return all(view.joined(host) or view.failing(host) for host in view.control_plane)


def in_force(state: StateRecord) -> StateRecord:
    """The record of a cluster that is managed by what ran, with the very images that it ran."""
    return replace(state, images={**state.images, **state.ran.images}, ran=replace(state.ran, in_force=True))


def wrong_version(view: ClusterView) -> Hold | None:
    """The hold of a rebuild whose images are of another minor version than its snapshot."""
    taken = view.state.version
    if not (view.state.rebuild and version_numbers(taken)) or view.deleting or view.rootfs is None or minor(view.version) == minor(taken):
        return None
    text = f"the snapshot from which the control plane is built is of Kubernetes {taken}, but spec.images has {view.version}"
    remedy = f"set spec.images to an image of {taken}; upgrade once the cluster runs again"
    return Hold(waits.for_person(f"images of {taken}"), Problem(Reason.UPGRADE_NOT_SUPPORTED, text, remedy=remedy, cluster=True))
