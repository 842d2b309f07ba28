"""Inputs of the kubeadm configuration: plain values, provided by the phases. Nothing here reads a host or a file."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any, Literal

from sealcluster.api.api_server import AUDIT_POLICY
from sealcluster.api.conditions import Reason
from sealcluster.api.hosts import Taint
from sealcluster.api.network import DEFAULT_SUBNETS
from sealcluster.api.remedies import Remedy
from sealcluster.core.errors import TerminalError

ProxyMode = Literal["ipvs", "nftables", "iptables"]
Document = Mapping[str, Any]

OLDEST_MINOR = 23
NEWEST_MINOR = 37
"""The newest tested minor. It also stands in for the minor of a cluster whose images are not resolved yet."""
V1BETA4_MINOR = 31
"""First Kubernetes minor whose kubeadm supports kubeadm.k8s.io/v1beta4."""

KEYS_BY_KIND = {
    "ClusterConfiguration": "cluster",
    "InitConfiguration": "init",
    "JoinConfiguration": "join",
    "KubeletConfiguration": "kubelet",
    "KubeProxyConfiguration": "kubeProxy",
}
"""Key below spec.kubeadm of each kind of document."""
UNUSED_KINDS = ("ResetConfiguration", "UpgradeConfiguration")
"""kubeadm's other kinds."""

_VERSION = re.compile(r"v?1\.(\d+)\.(\d+)([-+].*)?")


class FieldError(TerminalError):
    """An invalid value, found before any host was changed. `field` is its path, starting with ``spec.`` or the file's name."""

    default_reason = Reason.INVALID_SPEC

    def __init__(self, field: str, problem: str, remedy: str | Remedy = "") -> None:
        super().__init__(f"{field}: {problem}", remedy=remedy)
        self.field = field


def kubernetes_minor(version: str) -> int:
    """Return the minor of a version: 34 for ``v1.34.4``."""
    match = _VERSION.fullmatch(version)
    if not match:
        raise FieldError("kubernetesVersion", f"{version!r} is not a Kubernetes version such as vX.Y.Z")
    minor = int(match[1])
    if minor < OLDEST_MINOR:
        raise FieldError("kubernetesVersion", f"{version} is older than the oldest supported release, v1.{OLDEST_MINOR}")
    return minor


@dataclass(frozen=True, slots=True)
class KubeadmDocuments:
    """One document of each kind, as parsed YAML. An empty mapping means that there is none."""

    cluster: Document = field(default_factory=dict)
    init: Document = field(default_factory=dict)
    join: Document = field(default_factory=dict)
    kubelet: Document = field(default_factory=dict)
    kube_proxy: Document = field(default_factory=dict)

    @classmethod
    def of(cls, documents: Mapping[str, Document]) -> KubeadmDocuments:
        """Take the documents by their keys below spec.kubeadm."""
        return cls(*(documents.get(key, {}) for key in KEYS_BY_KIND.values()))

    def items(self) -> tuple[tuple[str, Document], ...]:
        """Return pairs of key (below spec.kubeadm) and document, in a fixed order."""
        documents = (self.cluster, self.init, self.join, self.kubelet, self.kube_proxy)
        return tuple(zip(KEYS_BY_KIND.values(), documents, strict=True))


@dataclass(frozen=True, slots=True)
class NodeInputs:
    """The host to configure."""

    name: str
    """Name of the Node."""
    address: str
    """Address inside the cluster: kubelet's node-ip, and the advertise address on a control-plane host."""
    cri_socket: str = "unix:///run/containerd/containerd.sock"
    taints: tuple[Taint, ...] | None = ()
    """Taints in addition to those of the role. None: no taints at all (an empty list in spec.hosts)."""
    is_also_worker: bool = False
    """A control-plane host with the role worker, whose Node gets no control-plane taint."""
    ipv6: str = ""
    """Second address of the Node, with dual stack."""
    pin_name: bool = True
    """False for documents that another tool applies: it names the Node itself."""
    patches: str = ""
    """Directory of kubeadm's patches that replaces the one in the documents. Empty: that one stays."""


@dataclass(frozen=True, slots=True)
class Discovery:
    """How a joining host finds the cluster and verifies it."""

    endpoint: str
    """host:port of a healthy API server."""
    ca: str
    """PEM."""
    token: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class ClusterInputs:
    """The cluster to configure."""

    kubernetes_version: str
    """``v1.34.4``, from the rootfs image."""
    control_plane_addresses: tuple[str, ...]
    """Addresses of all desired control-plane hosts that the API server's certificate must include."""
    endpoint_domain: str = "apiserver.cluster.local"
    endpoint_port: int = 6443
    vip: str | None = "10.103.97.2"
    pod_subnet: str = DEFAULT_SUBNETS["podSubnet"][0]
    service_subnet: str = DEFAULT_SUBNETS["serviceSubnet"][0]
    """With dual stack, both have an IPv6 network after a comma."""
    dns_domain: str = "cluster.local"
    proxy_mode: ProxyMode = "ipvs"
    """The mode that `choose_proxy_mode` selected."""
    extra_sans: tuple[str, ...] = ()
    validity: timedelta = timedelta(days=3650)
    """Validity of leaf certificates, including those that the controller manager signs for kubelets."""
    ca_validity: timedelta = timedelta(days=36500)
    single_node: bool = False
    """The cluster has a single host, whose Node also runs workloads."""
    image_service_endpoint: str | None = None
    """Socket of the image's CRI shim (``unix:///…``), if it has one."""
    audit: bool = True
    """Enables the audit log, with the policy at /etc/kubernetes/audit-policy.yml."""
    hardened: bool = False
    """Adds the hardened defaults (`hardening`)."""
    protects_hosts: bool = False
    """Adds the defaults that protect hosts (`protection`)."""
    api_server_files: Mapping[str, str] = field(default_factory=dict)
    """Paths of the files of spec.apiServer, by the flag that names them."""
    image_documents: KubeadmDocuments = KubeadmDocuments()
    """Documents of the image's etc/kubeadm.yml, read by `parse_documents`."""
    user_documents: KubeadmDocuments = KubeadmDocuments()
    """Documents of spec.kubeadm."""

    @property
    def minor(self) -> int:
        """Kubernetes minor: 34 for v1.34.4."""
        return kubernetes_minor(self.kubernetes_version)

    @property
    def has_audit_log(self) -> bool:
        """True if there is a policy for the audit log, from the spec or from elsewhere."""
        return self.audit or AUDIT_POLICY.flag in self.api_server_files

    @property
    def endpoint(self) -> str:
        """host:port of the control plane, as used in every kubeconfig."""
        return f"{self.endpoint_domain}:{self.endpoint_port}"
