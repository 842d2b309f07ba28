"""What must happen elsewhere before a healthy host may leave: replacements join, and load balancers and the registry's name move. Pure."""

from __future__ import annotations

from typing import NamedTuple

from sealcluster.api.scalars import is_ipv4
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import CLAIM_JOB
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits
from sealcluster.rules.distribute_registry import REGISTRY_JOB, TREE_JOB, tree_ready
from sealcluster.rules.distribute_rootfs import registry_serves
from sealcluster.rules.hosts_file import entries_known, hosts_file_written
from sealcluster.rules.kubernetes_versions import next_intermediate
from sealcluster.rules.load_balancer import EXTERNAL, balancer, balancer_answers, balancer_known, balancer_written

ETCD_BROKEN = 60.0
"""Seconds without a healthy etcd member after which a host counts as broken. A member that restarts is back earlier."""


class Guard(NamedTuple):
    """What a removal waits for, and the host that must act first. Both empty: nothing."""

    text: str = ""
    host: str = ""


def replacement_joined(view: ClusterView, host: HostView) -> Guard:
    """A healthy control-plane host leaves only after new ones have joined, so that replacing one leaves no gap.

    It does not wait for hosts that leave themselves (to come back, or with another role), nor for this very machine under a new name. A host with
    a broken etcd member is no use to the cluster, and may even keep the new ones from joining.
    """
    if not host.was_control_plane or not view.initialized or host.entry is None or host.etcd_down_for >= ETCD_BROKEN:
        return Guard()
    for other in view.hosts.values():
        if other.spec is None or not other.is_control_plane or (other.leaving and other.was_control_plane) or other.name == host.name:
            continue
        same = other.facts is not None and other.facts.machine_id == host.entry.machine_id
        if not same and (other.leaving or not view.joined(other)):
            return Guard(waits.join(other), other.name)
    return Guard()


def outdated_until_replaced(view: ClusterView) -> tuple[HostView, ...]:
    """Control-plane hosts that stay until others have joined, and run an earlier Kubernetes version than these will. They take each version first, so
    that no API server is older than its clients can bear."""
    return tuple(h for h in view.to_be_replaced if next_intermediate(view, h) and replacement_joined(view, h).text)


def no_longer_used(view: ClusterView, host: HostView) -> Guard:
    """No worker's load balancer and no host's registry may still point to this host. Hosts that cannot be changed are not waited for."""
    if view.adopted:  # no phase changes them there; see `reason_to_stay`
        return Guard()
    others = [h for h in view.desired if h.facts is not None and not view.failing(h)]
    if host.was_control_plane:
        for worker in others:
            if worker.is_control_plane or not view.joined(worker) or balancer(view, worker) == EXTERNAL or not balancer_known(view, worker):
                continue
            if not balancer_written(view, worker) or not balancer_answers(view, worker):
                return Guard(waits.for_step(f"the load balancer on {worker.name} to switch", "load-balancer", worker.name), worker.name)
    if host.done(REGISTRY_JOB):
        registry = view.registry
        if registry is not None and not (registry_serves(view, registry) and _can_replace(view, registry, host)):
            return Guard(waits.registry(registry.name), registry.name)
        for other in others:
            if entries_known(view, other) and other.done(CLAIM_JOB) and not hosts_file_written(view, other):
                return Guard(waits.for_step(f"the registry's entry in /etc/hosts on {other.name}", "hosts-file", other.name), other.name)
    return Guard()


def _can_replace(view: ClusterView, registry: HostView, leaving: HostView) -> bool:
    """Return True if this registry has all that the leaving host's has. For a copy of it, that is known even without the images."""
    was_copy = leaving.entry is not None and not leaving.entry.registry
    is_original = registry.entry is not None and registry.entry.registry and registry.done(TREE_JOB)
    return tree_ready(view, registry) or (not view.images and was_copy and is_original)


def reason_to_stay(view: ClusterView, host: HostView) -> str:
    """Why a host of an adopted cluster must not begin to leave; empty: it may. Nothing there joins hosts or moves clients to another one."""
    if not view.adopted or host.entry is None or host.entry.leaving:
        return ""
    if host.spec is not None or any(
        h.facts is not None and h.facts.machine_id == host.entry.machine_id for h in view.hosts.values() if h.spec
    ):
        return "a host of an adopted cluster cannot get another name or role"
    own = {host.node_ip, host.peer_ip}  # with two networks, the API server has the second one. A floating address is neither
    bound = next((h.name for h in view.desired if (used := _servers_of(h)) and own.issuperset(used)), "")
    return f"the kubelet or kubectl on {bound} reaches the API only through it" if bound else ""


def _servers_of(host: HostView) -> set[str]:
    """Return the addresses of other machines at which the host's kubeconfigs look for the API."""
    if host.facts is None:
        return set()
    written = host.facts.kubelet_server.removeprefix("https://").partition(":")[0]
    return {address for address in (*host.facts.api_addresses, written) if is_ipv4(address)} - host.facts.addresses
