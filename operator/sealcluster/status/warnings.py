"""The warnings of a cluster. Pure."""

from __future__ import annotations

from collections.abc import Iterator

from sealcluster.api.status import MAX_WARNING, MAX_WARNINGS
from sealcluster.core.images.builtin import packing_warnings
from sealcluster.core.view import ClusterView
from sealcluster.rules.add_ons.state import idle_add_ons
from sealcluster.rules.etcd.copies_by_hosts import timer_warnings
from sealcluster.rules.etcd.versions import unsafe_etcd
from sealcluster.rules.hosts.host_scripts import script_warnings
from sealcluster.rules.keys.custom_cas import custom_ca_warnings
from sealcluster.rules.kubeadm.kubelet_flags import flag_warnings
from sealcluster.rules.kubeadm.kubelet_settings import kubelet_warnings
from sealcluster.rules.kubeadm.spec_doubts import misread_keys, spec_doubts
from sealcluster.rules.kubeadm.taints import taint_warnings
from sealcluster.rules.network.endpoint_host import host_warnings
from sealcluster.rules.power.messages import power_warnings
from sealcluster.rules.registry.kept_images import copy_warnings
from sealcluster.rules.registry.registry_access import registry_warnings
from sealcluster.rules.removal.local_volumes import volume_warnings
from sealcluster.rules.removal.lost_claims import lost_claims
from sealcluster.rules.repair.diagnosis import clock_warnings
from sealcluster.rules.repair.image_drift import foreign_binaries, lowered_limits
from sealcluster.rules.repair.repair_halt import halt_warnings
from sealcluster.rules.rollout.approval import api_warnings
from sealcluster.rules.rollout.flag_check import unchecked_flags
from sealcluster.rules.rollout.held_workers import hold_warnings
from sealcluster.rules.rollout.last_replicas import outage_warnings
from sealcluster.rules.rollout.overwritten_edits import overwrite_warnings
from sealcluster.rules.rotation.retired_keys import retired_key_warnings
from sealcluster.rules.versions.end_of_life import age_warnings
from sealcluster.status.backups import backup_warnings
from sealcluster.status.conditions import shorten
from sealcluster.status.runtime import lost_patches
from sealcluster.status.value_warnings import value_warnings


def warnings(view: ClusterView) -> tuple[str, ...]:
    """Return what people should know of the cluster although it prevents nothing."""
    return tuple(shorten(view.mask(text), MAX_WARNING) for text in _warnings(view))


def status_warnings(view: ClusterView) -> tuple[str, ...]:
    """Return as many of the warnings as the status has room for."""
    found = warnings(view)
    if len(found) <= MAX_WARNINGS:
        return found
    return (*found[: MAX_WARNINGS - 1], f"{len(found) - MAX_WARNINGS + 1} more warnings do not fit into the status")


def _warnings(view: ClusterView) -> Iterator[str]:
    yield from retired_key_warnings(view)
    yield from host_warnings(view)
    yield from power_warnings(view)
    yield from halt_warnings(view)
    yield from hold_warnings(view)
    yield from outage_warnings(view)
    yield from clock_warnings(view)
    yield from age_warnings(view)
    yield from unsafe_etcd(view)
    yield from lost_patches(view)
    yield from api_warnings(view)
    yield from overwrite_warnings(view)
    yield from unchecked_flags(view)
    yield from lost_claims(view)
    yield from backup_warnings(view)
    yield from timer_warnings(view)
    yield from taint_warnings(view)
    if view.network.ignored_policy:
        yield (
            f"nothing enforces NetworkPolicies such as {view.network.ignored_policy}, because Flannel runs alone: "
            "add the add-on kube-network-policies, which turns all of them on"
        )
    if view.network.canary_obstacle:
        yield (
            f"nothing tests whether changes of Services reach the hosts: {view.network.canary_obstacle}; "
            "remove that cause, or set spec.healthChecks.services to false"
        )
    yield from script_warnings(view)
    yield from custom_ca_warnings(view)
    yield from registry_warnings(view)
    yield from copy_warnings(view)
    yield from volume_warnings(view)
    yield from idle_add_ons(view)
    yield from spec_doubts(view.spec)
    yield from misread_keys(view.spec)
    yield from value_warnings(view.spec, view.config_texts)
    yield from kubelet_warnings(view)
    yield from flag_warnings(view)
    yield from lowered_limits(view)
    yield from foreign_binaries(view)
    removed = {entry.name for entry in view.spec.images if entry.is_removed}
    for image in view.applications:  # last, so that long lists push nothing else out of the status
        if image.name not in removed:
            yield from packing_warnings(image.name, image)
