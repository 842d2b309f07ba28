"""Defaults with which new clusters protect their hosts: reserved memory and CPU, and time for pods to end at a shutdown.

Clusters that exist never get them, because a kubelet fails the running pods that no longer fit. Each group of defaults is left out as a whole
where somebody has chosen one of its settings: reservations add up, and the periods of a shutdown exclude each other.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from sealcluster.render.kubeadm.inputs import ClusterInputs, Document
from sealcluster.render.kubeadm.merge import merge

_LEAST_MIB = 512
"""A small worker needs about 360 MiB beside its pods. With less, a greedy pod makes the whole host thrash."""
_MOST_MIB = 1472
"""What the kubelet and the container runtime need for 110 pods."""
_STEP_MIB = 64
"""A host's memory differs a little between kernels. With steps, its reservation usually stays the same."""
_LEAST_MILLICORES = 100
_MOST_MILLICORES = 400

_RESERVATIONS = ("kubeReserved", "systemReserved", "reservedMemory")
_RESERVATION_FLAGS = ("kube-reserved", "system-reserved", "reserved-memory")
_SHUTDOWN = {"shutdownGracePeriod": "30s", "shutdownGracePeriodCriticalPods": "10s"}
"""unattended-upgrades limits logind's delay to 30 seconds. A kubelet that asks for more gets none at all."""
_ENDED_PODS = 1000
"""Pods that a shutdown has ended stay in the API until the cluster has this many. Kubernetes' default is 12,500."""


def reservation(memory_mib: int, cpus: int) -> dict[str, str]:
    """Return `kubeReserved` for a host of this size: a tenth of its memory, and 60m plus 10m for each CPU, within limits."""
    tenth = round(memory_mib / 10 / _STEP_MIB) * _STEP_MIB
    memory = min(max(tenth, _LEAST_MIB), _MOST_MIB)
    millicores = min(max(60 + 10 * cpus, _LEAST_MILLICORES), _MOST_MILLICORES)
    return {"cpu": f"{millicores}m", "memory": f"{memory}Mi"}


SMALLEST_RESERVATION = reservation(0, 0)
"""What a host without a patch gets."""


def protect_cluster(document: dict[str, Any], cluster: ClusterInputs) -> dict[str, Any]:
    """Return our default ClusterConfiguration (v1beta4 form) with a limit for ended pods, if this cluster protects its hosts."""
    if not cluster.protects_hosts:
        return document
    limit = {"name": "terminated-pod-gc-threshold", "value": str(_ENDED_PODS)}
    return merge(document, {"controllerManager": {"extraArgs": [limit]}})


def shared_protection(cluster: ClusterInputs) -> dict[str, Any]:
    """Return the defaults for the KubeletConfiguration that all hosts share. It has the reservation of the smallest host."""
    if not cluster.protects_hosts:
        return {}
    chosen = (cluster.image_documents.kubelet, cluster.user_documents.kubelet)
    defaults: dict[str, Any] = {}
    if not _chooses_reservation(chosen) and not _has_reservation_flag(cluster):
        defaults["kubeReserved"] = dict(SMALLEST_RESERVATION)
    if not _chooses_shutdown(chosen):
        defaults |= _SHUTDOWN
    return defaults


def host_protection(cluster: ClusterInputs, own: Document, memory_mib: int, cpus: int) -> dict[str, Any]:
    """Return the merge patch that fits the shared defaults to a host's size and to its own settings. None removes a field."""
    shared = shared_protection(cluster)
    patch: dict[str, Any] = {}
    if "kubeReserved" in shared:
        patch["kubeReserved"] = None if _chooses_reservation([own]) else reservation(memory_mib, cpus)
    if _SHUTDOWN.keys() <= shared.keys() and _chooses_shutdown([own]):
        patch |= dict.fromkeys(_SHUTDOWN)
    return patch


def _chooses_reservation(documents: Sequence[Document]) -> bool:
    return any(document.get(name) is not None for document in documents for name in _RESERVATIONS)


def _chooses_shutdown(documents: Sequence[Document]) -> bool:
    """Return whether a document sets a period, or turns off the feature without which the kubelet refuses ours."""
    gates: dict[str, Any] = {}
    for document in documents:
        if any(document.get(name) is not None for name in (*_SHUTDOWN, "shutdownGracePeriodByPodPriority")):
            return True
        if isinstance(document.get("featureGates"), Mapping):
            gates |= document["featureGates"]
    return gates.get("GracefulNodeShutdown", gates.get("AllBeta")) is False


def _has_reservation_flag(cluster: ClusterInputs) -> bool:
    """Return whether kubeletExtraArgs reserves anything, in the map of v1beta3 or the list of v1beta4."""
    image, user = cluster.image_documents, cluster.user_documents
    for document in (image.init, image.join, user.init, user.join):
        registration = document.get("nodeRegistration")
        flags = registration.get("kubeletExtraArgs") if isinstance(registration, Mapping) else None
        if isinstance(flags, list):
            flags = {str(flag.get("name")): flag for flag in flags if isinstance(flag, Mapping)}
        if isinstance(flags, Mapping) and any(name in flags for name in _RESERVATION_FLAGS):
            return True
    return False
