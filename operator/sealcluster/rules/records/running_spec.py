"""Keep track of the running spec: the images and settings that a cluster runs while its spec asks for others.

Backups and rebuilds need it. An upgrade may wait for its approval for weeks, and a control plane that is built from
a snapshot of that time must not make the upgrade on the way. And a host that replaces a lost member of etcd joins
with the running spec, before an upgrade stops one of the two members that are left. Some repairs need it too: see `rules/rollout/running_repairs.py`.

The state record holds it in `ran`. While `ran.in_force` is set, the cluster is reconciled to it instead of the spec,
and no application is changed.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from sealcluster.api import SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.plan import Hold, Problem
from sealcluster.core.safety.activities import has_existed
from sealcluster.core.state import StateRecord
from sealcluster.core.state.migration import parsed_spec
from sealcluster.core.state.rollout import RanRecord
from sealcluster.core.versions.upgrade_path import minor
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits
from sealcluster.rules.disruption.disruption import third_member

_ROLLED_OUT = ("adopt", "images", "env", "configs", "network", "kubeadm")
"""Fields of the spec that reach hosts only with an update."""


def accepted_spec(record: StateRecord | None) -> SealClusterSpec | None:
    """Return the last accepted spec; None if there is none, or if this release cannot read what another one wrote."""
    return None if record is None else parsed_spec(record.accepted)


def with_running_spec_saved(state: StateRecord, spec: Mapping[str, Any]) -> StateRecord:
    """Return the record with the running spec saved in it, before it accepts this new spec.

    The record keeps the running spec until the control plane is updated.
    """
    if not has_existed(state):
        return state
    running = {name: state.accepted[name] for name in _ROLLED_OUT if name in state.accepted}
    if all(spec.get(name) == value for name, value in running.items()):
        return state
    if state.ran.spec:
        return replace(state, ran=replace(state.ran, in_force=False))
    return replace(state, ran=RanRecord(running, state.version, state.images))


def with_running_application(state: StateRecord, view: ClusterView, name: str) -> StateRecord:
    """Return the record whose running spec has this application as it is being applied or removed."""
    ran = state.ran  # it is kept for as long as a control-plane host is dead, while applications go on changing
    is_upgraded = any(view.version_of(host) != ran.version for host in view.joined_control_plane)
    if is_upgraded or "images" not in ran.spec or name not in state.images:
        return state
    entries = {entry["name"]: entry for entry in ran.spec["images"]}
    entries |= {entry["name"]: entry for entry in view.spec.dump()["images"] if entry["name"] == name}
    spec = {**ran.spec, "images": list(entries.values())}
    return replace(state, ran=replace(ran, spec=spec, images={**ran.images, name: state.images[name]}))


def caught_up(view: ClusterView) -> bool:
    """Return True once every control-plane host is seen to run the spec's images and settings."""
    hosts = [host for host in view.control_plane if view.joined(host)]
    if not hosts:
        return False
    updates = view.updates
    differing = updates.outdated | updates.updating | updates.unconfigured | updates.ahead
    for host in hosts:
        if not view.desired_images(host) or host.name in differing:
            return False
    return view.state.version == view.version


def spec_of_snapshot(view: ClusterView, version: str) -> dict[str, Any]:
    """Return the spec, as in YAML, with which a control plane can be built from a snapshot of this version."""
    spec = view.spec.dump()
    state = view.state
    if version == state.ran.version:
        return {**spec, **state.ran.spec}
    if not version_numbers(version):
        return spec
    intermediate = state.upgrade_path.get(minor(version))
    if intermediate is None or view.rootfs is None:
        return spec
    if minor(version) == minor(view.destination or view.version):
        return spec
    rootfs = view.rootfs.name
    images = [{**image, "ref": intermediate.ref} if image["name"] == rootfs else image for image in spec["images"]]
    return {**spec, "images": images}


def as_in_snapshot(state: StateRecord, spec: SealClusterSpec, version: str) -> StateRecord:
    """Return the record of a backup for a rebuild, with the spec and the Kubernetes version of its snapshot."""
    if state.ran.spec and state.ran.version == version:
        state = with_running_spec_in_force(state)  # for the digests of the images
    return replace(state, accepted=spec.dump(), version=version, ran=RanRecord())


def needs_running_spec(view: ClusterView) -> bool:
    """Return True if the running spec has to be put in force, so that a control-plane host can be built with it.

    That is so if the spec's images are of another version, and the cluster is rebuilt or etcd needs a third member.
    """
    state = view.state
    ran = state.ran
    if not ran.spec.get("images") or ran.in_force:
        return False
    if view.rootfs is None or view.version == ran.version:
        return False
    if view.rebuilding:
        return ran.version == state.version
    if view.cluster.kubeadm_version != ran.version or view.deleting:
        return False
    joining = third_member(view)
    return joining is not None and not view.failing(joining)


def can_leave_running_spec(view: ClusterView) -> bool:
    """Return True if the spec may be in force again, because each control-plane host has joined or is failing."""
    return all(view.joined(host) or view.failing(host) for host in view.control_plane)


def with_running_spec_in_force(state: StateRecord) -> StateRecord:
    """Return the record with the running spec in force, and with the very images that the cluster ran."""
    return replace(state, images={**state.images, **state.ran.images}, ran=replace(state.ran, in_force=True))


def hold_for_wrong_version(view: ClusterView) -> Hold | None:
    """Return the hold of a rebuild whose images are of another minor version than its snapshot, or None."""
    snapshot_version = view.state.version
    if not view.rebuilding or not version_numbers(snapshot_version):
        return None
    if view.deleting or view.rootfs is None:
        return None
    if minor(view.version) == minor(snapshot_version):
        return None
    text = f"the snapshot from which the control plane is built is of Kubernetes {snapshot_version}, but spec.images has {view.version}"
    remedy = f"set spec.images to an image of {snapshot_version}; upgrade once the cluster runs again"
    problem = Problem(Reason.UPGRADE_NOT_SUPPORTED, text, remedy=remedy, cluster=True)
    return Hold(waits.for_person(f"images of {snapshot_version}"), problem)
