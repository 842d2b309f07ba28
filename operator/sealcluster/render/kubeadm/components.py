"""KubeletConfiguration and KubeProxyConfiguration per Kubernetes minor: the fields and feature gates that each release supports.

A kubelet warns about an unknown field, but does not start with an unknown feature gate.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sealcluster.api.remedies import KUBEADM_KUBELET, worded
from sealcluster.render.kubeadm.inputs import ClusterInputs, Document, FieldError, ProxyMode

KUBELET_API = "kubelet.config.k8s.io/v1beta1"
KUBE_PROXY_API = "kubeproxy.config.k8s.io/v1alpha1"

_KUBELET_SINCE = {
    25: ("localStorageCapacityIsolation", "tracing"),
    26: ("topologyManagerPolicyOptions",),
    27: ("containerRuntimeEndpoint", "enableSystemLogQuery", "imageServiceEndpoint", "maxParallelImagePulls"),
    29: ("imageMaximumGCAge",),
    30: ("containerLogMaxWorkers", "containerLogMonitorInterval", "podLogsDir"),
    31: ("failCgroupV1",),
    32: ("crashLoopBackOff", "singleProcessOOMKill"),
    33: (
        "imagePullCredentialsVerificationPolicy",
        "mergeDefaultEvictionSettings",
        "preloadedImagesVerificationAllowlist",
        "userNamespaces",
    ),
    36: ("memoryReservationPolicy", "tlsCurvePreferences"),
    37: ("defaultPodSysctls",),
    38: ("clientCertificateKeyAlgorithm", "serverCertificateKeyAlgorithm"),
}
NEWEST_KNOWN_MINOR = max(_KUBELET_SINCE)
"""A minor that has every field that we know. It may be newer than the tested ones."""
_KUBE_PROXY_SINCE = {28: ("logging",), 29: ("nftables",), 33: ("windowsRunAsService",)}
_GATE_UNTIL = {"TTLAfterFinished": 23, "EphemeralContainers": 25}
"""Feature gates that sealos writes into its documents, with the last minor that supports them."""

HOST_SETTINGS_SINCE = 30
"""First minor from which every kubeadm keeps a host's patches to that host. v1.27 to v1.29 may store them in the cluster, for all hosts."""

NFTABLES_GATE = "NFTablesProxyMode"
"""kube-proxy needs it for nftables before v1.31, and refuses it from v1.38 on."""
_NFTABLES_SINCE = 29
_NFTABLES_DEFAULT = 31
_IPVS_DEPRECATED = 35

KUBELET_DEFAULTS: dict[str, Any] = {
    # Only values that differ from the kubelet's own defaults in some supported release.
    "cgroupDriver": "systemd",
    "eventBurst": 100,
    "eventRecordQPS": 50,
    "evictionHard": {
        "imagefs.available": "10%",
        "memory.available": "100Mi",
        "nodefs.available": "10%",
        "nodefs.inodesFree": "5%",
    },
    "kubeAPIBurst": 100,
    "kubeAPIQPS": 50,
    "registryBurst": 100,
    "registryPullQPS": 50,
    "rotateCertificates": True,
    "serializeImagePulls": False,
}


def choose_proxy_mode(requested: str, minor: int, *, has_ipvs: bool) -> tuple[ProxyMode, str]:
    """Return kube-proxy's mode and the reason for it. `requested` is spec.network.proxyMode. `has_ipvs` must hold for every host.

    IPVS mode is deprecated since v1.35, so `Auto` does not select it from then on. It selects iptables, which works on every host.
    nftables does not, and hosts that join later would need it too, so it must be requested explicitly.
    """
    if requested in ("ipvs", "nftables", "iptables"):
        mode: ProxyMode = requested  # type: ignore[assignment]  # narrowed by the line above, which mypy does not do for str
        _check_mode(mode, minor)
        return mode, "as spec.network.proxyMode says"
    if requested != "Auto":
        raise FieldError("spec.network.proxyMode", f"{requested!r} must be one of Auto, ipvs, nftables, iptables")
    if minor < _IPVS_DEPRECATED:
        if has_ipvs:
            return "ipvs", "every host's kernel has IPVS"
        return "iptables", "a host's kernel has no IPVS"
    return "iptables", f"IPVS mode is deprecated since v1.{_IPVS_DEPRECATED}"


def check_kubelet(document: Document, minor: int, where: str, *, strict: bool) -> dict[str, Any]:
    """Return the document without the fields that this minor's kubelet does not know. With `strict`, they are errors instead."""
    _check_type(document, "KubeletConfiguration", KUBELET_API, where)
    return _known(document, _KUBELET_SINCE, minor, where, strict=strict)


def check_host_kubelet(document: Document, minor: int, where: str) -> None:
    """Raise FieldError if this minor cannot take these settings of a single host."""
    if minor < HOST_SETTINGS_SINCE:
        problem = f"requires Kubernetes v1.{HOST_SETTINGS_SINCE} or later, this cluster is v1.{minor}"
        raise FieldError(where, problem, remedy=worded("remove it, or set the fields for all hosts in {}", KUBEADM_KUBELET))
    check_kubelet(document, minor, where, strict=True)


def check_kube_proxy(document: Document, minor: int, where: str, *, strict: bool) -> dict[str, Any]:
    """Return the document without the fields that this minor's kube-proxy does not know. With `strict`, they are errors instead."""
    _check_type(document, "KubeProxyConfiguration", KUBE_PROXY_API, where)
    return _known(document, _KUBE_PROXY_SINCE, minor, where, strict=strict)


def enforced_kubelet(cluster: ClusterInputs) -> dict[str, Any]:
    """Return the kubelet settings that the hosts' container runtime requires."""
    enforced: dict[str, Any] = {}
    if cluster.image_service_endpoint and cluster.minor >= 27:
        enforced["imageServiceEndpoint"] = cluster.image_service_endpoint
    return enforced


def enforced_kube_proxy(cluster: ClusterInputs) -> dict[str, Any]:
    """Return the proxy mode, with its feature gate if this minor needs one."""
    _check_mode(cluster.proxy_mode, cluster.minor)
    enforced: dict[str, Any] = {"mode": cluster.proxy_mode}
    if cluster.proxy_mode == "nftables" and cluster.minor < _NFTABLES_DEFAULT:
        enforced["featureGates"] = {NFTABLES_GATE: True}
    return enforced


def _check_mode(mode: ProxyMode, minor: int) -> None:
    if mode == "nftables" and minor < _NFTABLES_SINCE:
        raise FieldError("spec.network.proxyMode", f"nftables needs Kubernetes v1.{_NFTABLES_SINCE} or later, this is v1.{minor}")


def _check_type(document: Document, kind: str, api: str, where: str) -> None:
    if document.get("kind", kind) != kind:
        raise FieldError(f"{where}.kind", f"is {document['kind']!r}, expected {kind}")
    if document.get("apiVersion", api) != api:
        raise FieldError(f"{where}.apiVersion", f"is {document['apiVersion']!r}, expected {api}")


def _known(document: Document, since: Mapping[int, tuple[str, ...]], minor: int, where: str, *, strict: bool) -> dict[str, Any]:
    first = {name: release for release, names in since.items() for name in names}
    kept = {}
    for name, value in document.items():
        if name in ("kind", "apiVersion"):
            continue
        if first.get(name, 0) > minor:
            if strict:
                raise FieldError(f"{where}.{name}", f"requires Kubernetes v1.{first[name]} or later, this cluster is v1.{minor}")
            continue
        kept[name] = value
    gates = kept.get("featureGates")
    if isinstance(gates, dict):
        removed = [gate for gate in gates if _GATE_UNTIL.get(gate, minor) < minor]
        if removed and strict:
            raise FieldError(
                f"{where}.featureGates.{removed[0]}",
                f"was removed after Kubernetes v1.{_GATE_UNTIL[removed[0]]}, this cluster is v1.{minor}",
            )
        kept["featureGates"] = {gate: value for gate, value in gates.items() if gate not in removed}
    return kept
