"""Validates `spec.kubeadm` and `spec.hosts[].kubelet`: no secrets, no fields that the spec sets elsewhere, nothing unsupported."""

import ipaddress
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from sealcluster.api.api_server import AUTHENTICATION
from sealcluster.api.field_errors import FieldError
from sealcluster.api.hosts import MAX_KUBELET_SETTINGS
from sealcluster.api.scalars import is_certificate_name
from sealcluster.api.spec import SealClusterSpec
from sealcluster.api.validation.images import secret_errors

_KUBEADM = ("kubeadm.k8s.io/v1beta3", "kubeadm.k8s.io/v1beta4")
_KINDS: Mapping[str, tuple[str, tuple[str, ...]]] = {
    "cluster": ("ClusterConfiguration", _KUBEADM),
    "init": ("InitConfiguration", _KUBEADM),
    "join": ("JoinConfiguration", _KUBEADM),
    "kubelet": ("KubeletConfiguration", ("kubelet.config.k8s.io/v1beta1",)),
    "kubeProxy": ("KubeProxyConfiguration", ("kubeproxy.config.k8s.io/v1alpha1",)),
}

_SECRETS = {"token", "bootstrapTokens", "certificateKey", "tlsBootstrapToken", "password"}
"""Secret fields of any document. SealCluster creates the tokens and keys itself."""

_CERTIFICATE_NAMES = {"certSANs", "serverCertSANs", "peerCertSANs"}

_ETCD_FLAGS = "spec.kubeadm.cluster.etcd.local.extraArgs"
_LOCAL_METRICS = {"http://127.0.0.1:2381", "http://localhost:2381", "http://0.0.0.0:2381", "http://[::]:2381"}

_SET_ELSEWHERE: Mapping[str, Mapping[str, str]] = {
    "cluster": {
        "kubernetesVersion": "is the version of the root file system image",
        "clusterName": "is the name of the SealCluster",
        "controlPlaneEndpoint": "is spec.endpoint.domain and spec.endpoint.port",
        "networking": "is spec.network",
        "certificatesDir": "is fixed",
        "certificateValidityPeriod": "is spec.certificates.validity",
        "caCertificateValidityPeriod": "is spec.certificates.caValidity",
    },
    "init": {"localAPIEndpoint": "is each host's nodeIP and spec.endpoint.port"},
    "join": {
        "discovery": "is created for each join",
        "controlPlane": "follows from the host's roles",
        "caCertPath": "is fixed",
    },
    "kubelet": {"clusterDomain": "is spec.network.dnsDomain"},
    "kubeProxy": {"mode": "is spec.network.proxyMode", "clusterCIDR": "is spec.network.podSubnet"},
}
"""Fields that SealCluster sets, and where their values come from."""

_SAME_ON_ALL_HOSTS = (
    *("address", "port", "authentication", "authorization", "enableServer", "registerNode", "staticPodPath", "clusterDNS"),
    *("rotateCertificates", "serverTLSBootstrap", "tlsCertFile", "tlsPrivateKeyFile"),
    *("cgroupDriver", "containerRuntimeEndpoint", "imageServiceEndpoint"),
)
"""Fields of the kubelet on which the control plane, SealCluster or the image's container runtime depend."""


def kubeadm_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yields all validation errors of spec.kubeadm."""
    for name, document in spec.kubeadm.dump().items():
        path = f"spec.kubeadm.{name}"
        yield from _document_errors(name, document, path)
    yield from _dns_errors(spec)
    yield from _probe_errors(spec)
    yield from _metrics_errors(spec)


def host_kubelet_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yields all validation errors of the kubelet settings of single hosts."""
    for index, host in enumerate(spec.hosts):
        if not host.kubelet:
            continue
        path = f"spec.hosts[{index}].kubelet"
        yield from _document_errors("kubelet", dict(host.kubelet), path)
        if not spec.images:
            yield FieldError(path, "can be set only together with spec.images: remove it until the cluster is converted")
        for key in _SAME_ON_ALL_HOSTS:
            if key in host.kubelet:
                yield FieldError(f"{path}.{key}", "must be the same on all hosts, because the cluster depends on it: remove it here")
        if "registerWithTaints" in host.kubelet:
            yield FieldError(f"{path}.registerWithTaints", f"is spec.hosts[{index}].taints: remove it here")
        if len(host.kubelet_text) > MAX_KUBELET_SETTINGS:
            yield FieldError(path, f"has more than {MAX_KUBELET_SETTINGS} characters: move what hosts share to spec.kubeadm.kubelet")


def _document_errors(name: str, document: Mapping[str, Any], path: str) -> Iterator[FieldError]:
    kind, versions = _KINDS[name]
    if document.get("kind", kind) != kind:
        yield FieldError(f"{path}.kind", f"must be {kind}, or absent")
    if document.get("apiVersion", versions[-1]) not in versions:
        yield FieldError(f"{path}.apiVersion", f"must be {' or '.join(versions)}, or absent")
    for key, place in _SET_ELSEWHERE[name].items():
        if key in document:
            yield FieldError(f"{path}.{key}", f"{place}: remove it here")
    yield from _etcd_errors(document, path)
    yield from _patches_errors(document, path)
    yield from _value_errors(document, path)


def api_server_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yields an error for each flag of the API server that a file in spec.apiServer replaces."""
    flags = spec.kubeadm.api_server_flags
    for file in spec.api_server_places():
        replaced = [flag for flag in flags if flag == file.flag or (file is AUTHENTICATION and flag.startswith("oidc-"))]
        if replaced:
            why = f"cannot be combined with {', '.join(replaced)} in spec.kubeadm.cluster.apiServer.extraArgs: remove one of the two"
            yield FieldError(f"spec.apiServer.{file.field}", why)


def certificate_name_errors(names: Iterable[object], path: str) -> Iterator[FieldError]:
    """Yields an error for each name that no certificate can contain."""
    for index, name in enumerate(names):
        if not is_certificate_name(str(name)):
            yield FieldError(
                f"{path}[{index}]", "must be an IP address or a DNS name in lower case, such as api.example.com or *.example.com"
            )


def _etcd_errors(document: Mapping[str, Any], path: str) -> Iterator[FieldError]:
    etcd = document.get("etcd")
    if isinstance(etcd, dict) and "external" in etcd:
        yield FieldError(f"{path}.etcd.external", "external etcd is not supported: remove it, each control-plane host runs an etcd member")


def _dns_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yields an error unless clusterDNS lists addresses. The kubelet starts with anything else, and gives pods the host's name servers."""
    servers = spec.kubeadm.kubelet.get("clusterDNS")
    if servers is not None and not (isinstance(servers, list | tuple) and all(map(_is_address, servers))):
        yield FieldError("spec.kubeadm.kubelet.clusterDNS", "must be a list of IP addresses, such as [169.254.20.10]")


def _is_address(value: object) -> bool:
    try:
        return isinstance(value, str) and not ipaddress.ip_address(value).is_unspecified
    except ValueError:
        return False


def _probe_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yields an error if the kubelet could not probe etcd. kubeadm takes the first metrics address for that, and gives it no certificate."""
    urls = spec.kubeadm.etcd_tuning.get("listen-metrics-urls")
    may_have_other_probes = bool(spec.kubeadm.patch_directories) or not spec.images
    if urls is None or may_have_other_probes or urls.strip().lower().startswith("http://"):
        return
    why = "because the kubelet probes etcd at the first address, and ends a member that demands a certificate there"
    yield FieldError(_ETCD_FLAGS, f"listen-metrics-urls must begin with http://, {why}: put http://127.0.0.1:2381 first")


def _metrics_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yields an error for metrics addresses of etcd with which one member starts, and the cluster is harmed all the same."""
    urls = spec.kubeadm.etcd_tuning.get("listen-metrics-urls")
    if urls is None or spec.adopt:  # another tool may have given each member its own
        return
    hosts = re.findall(r"://([\d.]+):", urls)
    own = next((host for host in hosts if not host.startswith(("127.", "0."))), None)
    if own and len(spec.control_plane()) > 1:
        yield FieldError(
            _ETCD_FLAGS, f"listen-metrics-urls is for all control-plane hosts, and only one can have {own}: use http://0.0.0.0:2381"
        )
    elif spec.endpoint.address and _LOCAL_METRICS.isdisjoint(url.strip() for url in urls.split(",")):
        why = "where hosts ask etcd which of them holds spec.endpoint.address"
        yield FieldError(_ETCD_FLAGS, f"listen-metrics-urls must include http://127.0.0.1:2381 or http://0.0.0.0:2381, {why}")


def _patches_errors(document: Mapping[str, Any], path: str) -> Iterator[FieldError]:
    patches = document.get("patches") or {}
    if not isinstance(patches, dict):
        yield FieldError(f"{path}.patches", "must name a directory on the hosts, such as {directory: /etc/kubeadm-patches}")
    elif not str(patches.get("directory", "")).isprintable():
        yield FieldError(f"{path}.patches.directory", "contains a line break or another control character: write the path on one line")


def _value_errors(value: object, path: str) -> Iterator[FieldError]:
    """Checks every field of a document for secrets and dual stack."""
    if isinstance(value, dict):
        for key, child in value.items():
            field = f"{path}.{key}"
            if key in _SECRETS and child:
                yield FieldError(
                    field, "tokens, keys and passwords are not allowed in the spec: remove it, SealCluster creates them for each cluster"
                )
            elif key == "featureGates" and isinstance(child, dict) and child.get("IPv6DualStack"):
                yield FieldError(
                    f"{field}.IPv6DualStack",
                    "Kubernetes has no such gate any more: remove it, and for dual stack set spec.network.podSubnetIPv6",
                )
            elif key in _CERTIFICATE_NAMES and isinstance(child, list):
                yield from certificate_name_errors(child, field)
            else:
                yield from _value_errors(child, field)
    elif isinstance(value, list):
        for index, child in enumerate(value):
            yield from _value_errors(child, f"{path}[{index}]")
    elif isinstance(value, str):
        yield from secret_errors(value, path)
        if re.search(r"(^|=)(\d+\.){3}\d+(/\d+)?,[0-9a-fA-F:]+:[0-9a-fA-F:]*(/\d+)?$", value):
            yield FieldError(path, "SealCluster derives this for dual stack from spec.network and spec.hosts: remove it")
