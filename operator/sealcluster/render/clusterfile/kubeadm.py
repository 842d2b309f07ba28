"""Splits other people's kubeadm documents: a setting with a field of its own in SealCluster moves there.

Settings that SealCluster determines itself are dropped: host names and addresses, tokens, and generated defaults. A
note reports each one that the user might miss. Everything else stays as it was typed.
"""

from __future__ import annotations

import copy
import ipaddress
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from sealcluster.api import Network, Role
from sealcluster.api.network import by_family
from sealcluster.api.scalars import is_ipv4, is_ipv4_network
from sealcluster.core.objects import field_at
from sealcluster.render.clusterfile import generated
from sealcluster.render.kubeadm.components import check_kube_proxy, check_kubelet
from sealcluster.render.kubeadm.convert import read_documents
from sealcluster.render.kubeadm.dialects import has_go_names, ordinary
from sealcluster.render.kubeadm.inputs import NEWEST_MINOR, FieldError, KubeadmDocuments

_GO_DURATION = re.compile(r"(?:(\d+)h)?(?:(\d+)m)?(?:(\d+)s)?")
_UNITS = (("y", 365 * 86400), ("d", 86400), ("h", 3600), ("m", 60), ("s", 1))
_ENDPOINT = re.compile(r"(?:https://)?([-.a-zA-Z0-9]+)(?::([0-9]{1,5}))?")
_PROXY_MODES = ("ipvs", "nftables", "iptables")
_HOST_FLAGS = {
    "node-ip",
    "hostname-override",
    "image-service-endpoint",
    "container-runtime-endpoint",
    "pod-infra-container-image",
}
_KUBELET_MANAGED = {
    "containerRuntimeEndpoint": (r".*containerd.*", "the container runtime is containerd"),
    "imageServiceEndpoint": (r".*(containerd|image-cri-shim).*", "the cluster image decides it"),
    "staticPodPath": (r"/etc/kubernetes/manifests/?", "static pods are always in /etc/kubernetes/manifests"),
}
"""Fields that SealCluster sets: a pattern for the values that mean the same, and why another one is dropped."""
_UNHARDENED = {"podPidsLimit": -1, "seccompDefault": False}
_CGROUPFS_RUNTIME = re.compile(r"SystemdCgroup\s*=\s*false")
_NO_GATES = ("feature-gates", "")
"""sealos writes this flag everywhere. Its only effect is to remove the user's gates."""
_PLACEHOLDER_ADDRESS = "1.2.3.4"
"""What `kubeadm config print init-defaults` writes."""
_FORMER_TAINT = {"key": "node-role.kubernetes.io/master", "effect": "NoSchedule"}
"""What its older versions write. Today's CoreDNS does not tolerate it."""

Document = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Surroundings:
    """What is known of the cluster for which the documents are."""

    source: str
    """Name of the file, with which the paths in errors begin."""
    addresses: tuple[str, ...]
    images: tuple[str, ...]
    config_texts: tuple[str, ...]
    workers: tuple[str, ...] = ()
    """Those of the addresses whose hosts run no control plane."""

    @property
    def version(self) -> str:
        """Kubernetes version that the tag of an image suggests; empty if none does."""
        tags = (re.search(r"(?:^|/)kubernetes[-a-z]*:(v1\.\d+\.\d+)", ref) for ref in self.images)
        return next((tag[1] for tag in tags if tag), "")

    @property
    def runtime_uses_cgroupfs(self) -> bool:
        """True if a Config object changes containerd's cgroup driver. Without one, images use systemd."""
        return any(_CGROUPFS_RUNTIME.search(text) for text in self.config_texts)


@dataclass(slots=True)
class Sections:
    """Parts of SealCluster's spec that come from kubeadm documents."""

    network: Document = field(default_factory=dict)
    endpoint: Document = field(default_factory=dict)
    certificates: Document = field(default_factory=dict)
    kubeadm: Document = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)

    def parts(self) -> dict[str, Document]:
        """Return the parts that are not empty, by their names in the spec."""
        found = {name: getattr(self, name) for name in ("network", "endpoint", "certificates", "kubeadm")}
        return {name: part for name, part in found.items() if part}


def worker_addresses(hosts: Sequence[Mapping[str, Any]]) -> tuple[str, ...]:
    """Return the addresses of those entries of spec.hosts that run no control plane."""
    return tuple(host["address"] for host in hosts if Role.CONTROL_PLANE not in map(Role, host["roles"]))


def split_documents(documents: KubeadmDocuments, around: Surroundings) -> Sections:
    """Split the documents. One that spec.kubeadm takes as it is stays the same. Raises FieldError."""
    own = {key: copy.deepcopy(ordinary(document)) for key, document in documents.items()}
    read_documents(KubeadmDocuments.of(own), around.source, NEWEST_MINOR)
    check_kubelet(own["kubelet"], NEWEST_MINOR, f"{around.source}.kubelet", strict=False)
    check_kube_proxy(own["kubeProxy"], NEWEST_MINOR, f"{around.source}.kubeProxy", strict=False)
    splitter = _Splitter(around)
    splitter.drop_generated(own, documents)
    splitter.cluster(own["cluster"])
    splitter.init(own["init"])
    splitter.join(own["join"])
    splitter.kubelet(own["kubelet"])
    splitter.kube_proxy(own["kubeProxy"])
    splitter.sections.kubeadm = {key: left for key, left in own.items() if left.keys() - {"apiVersion", "kind"}}
    splitter.sections.notes = list(dict.fromkeys(splitter.sections.notes))
    return splitter.sections


class _Splitter:
    """Takes settings out of the documents, which it changes, and collects them in `sections`."""

    def __init__(self, around: Surroundings) -> None:
        self.around = around
        self.sections = Sections()
        self.note = self.sections.notes.append

    def drop_generated(self, own: dict[str, Document], typed: KubeadmDocuments) -> None:
        before = copy.deepcopy(own)
        for key, defaults in (("kubelet", generated.KUBELET), ("kubeProxy", generated.KUBE_PROXY)):
            if generated.is_generated(own[key], defaults):
                own[key] = generated.changed_settings(own[key], defaults)
        if has_go_names(typed.cluster):
            for path in (("apiServer",), ("controllerManager",), ("scheduler",), ("etcd", "local")):
                _drop_generated_flags_and_volumes(section(own["cluster"], *path))
        for key, document in (("init", typed.init), ("join", typed.join)):
            if has_go_names(document):
                timeouts = section(own[key], "timeouts")
                own[key]["timeouts"] = dict(pair for pair in timeouts.items() if pair not in generated.TIMEOUTS.items())
                section(own[key], "nodeRegistration").pop("imagePullSerial", None)
        for key in [key for key in own if own[key] != before[key]]:
            _drop_empty_sections(own[key])
            self.note(
                "values that sealos generated are dropped, so SealCluster's defaults apply: metrics ports stay on "
                "localhost (bind-address, metricsBindAddress), and pods get podPidsLimit and seccompDefault"
            )

    def cluster(self, document: Document) -> None:
        where = f"{self.around.source}.cluster"
        if section(document, "etcd").pop("external", None):
            raise FieldError(f"{where}.etcd.external", "external etcd is not supported")
        version = str(document.pop("kubernetesVersion", None) or "")
        if version and version.removeprefix("v") != self.around.version.removeprefix("v"):
            self.note("ClusterConfiguration.kubernetesVersion is dropped: the images decide the version")
        if document.pop("clusterName", None) not in (None, "", "kubernetes"):
            self.note("ClusterConfiguration.clusterName is dropped: the cluster's name is metadata.name")
        if document.pop("certificatesDir", None) not in (None, "", "/etc/kubernetes/pki"):
            self.note("ClusterConfiguration.certificatesDir is dropped: certificates are always in /etc/kubernetes/pki")
        if document.get("imageRepository") not in (None, "", "registry.k8s.io"):
            self.note("ClusterConfiguration.imageRepository stays: remove it unless the cluster image was built for it")
        networking = document.pop("networking", None) or {}
        self.sections.network.update(by_family({name: value for name, value in networking.items() if value}))
        for name, target in (("certificateValidityPeriod", "validity"), ("caCertificateValidityPeriod", "caValidity")):
            if period := document.pop(name, None):
                self.sections.certificates[target] = _period(period, f"{where}.{name}")
        if endpoint := document.pop("controlPlaneEndpoint", None):
            self._endpoint(str(endpoint), document)
        for component in ("apiServer", "controllerManager", "scheduler"):
            _drop_flags(section(document, component), "extraArgs", lambda *flag: flag == _NO_GATES)

    def _endpoint(self, endpoint: str, document: Document) -> None:
        match = _ENDPOINT.fullmatch(endpoint)
        if match is None:
            raise FieldError(
                f"{self.around.source}.cluster.controlPlaneEndpoint",
                f"{endpoint!r} must be a name or an IPv4 address, with or without :port",
            )
        host, port = match[1].lower(), match[2]
        if not is_ipv4(host):
            self.sections.endpoint.update({"domain": host, **({"port": int(port)} if port else {})})
            return
        api_server = document["apiServer"] = section(document, "apiServer")
        api_server["certSANs"] = generated.distinct([*(api_server.get("certSANs") or ()), host])
        self.note(
            f"ClusterConfiguration.controlPlaneEndpoint only gets {host} into the certificates, because each worker "
            "balances the API servers itself: for a load balancer of yours, set spec.endpoint.vip and "
            "loadBalancer: External; for a floating VIP, set spec.endpoint.address; for the kubeconfig, set spec.endpoint.host"
        )

    def init(self, document: Document) -> None:
        for name in ("bootstrapTokens", "certificateKey"):
            if document.pop(name, None):
                self.note(f"InitConfiguration.{name} is dropped: tokens and keys are created for each join")
        local = document.pop("localAPIEndpoint", None) or {}
        self._advertised(local.get("advertiseAddress"), "InitConfiguration")
        if port := local.get("bindPort"):
            if port != self.sections.endpoint.get("port", port):
                self.note(f"the port of controlPlaneEndpoint is dropped: the API servers listen on {port}")
            if port != 6443 or "port" in self.sections.endpoint:
                self.sections.endpoint["port"] = port
        self._registration(document)

    def join(self, document: Document) -> None:
        discovery = document.pop("discovery", None) or {}
        timeout = discovery.pop("timeout", None)
        control_plane = document.pop("controlPlane", None) or {}
        if any(discovery.values()) or control_plane.get("certificateKey"):
            self.note("JoinConfiguration.discovery is dropped: tokens and keys are created for each join")
        if timeout not in (None, "5m0s", "5m"):  # kubeadm's default, which sealos writes explicitly
            document.pop("apiVersion", None)  # v1beta3 has it only below `discovery`, which spec.kubeadm refuses
            document["timeouts"] = {"discovery": timeout, **section(document, "timeouts")}
        local = section(control_plane, "localAPIEndpoint")
        self._advertised(local.get("advertiseAddress"), "JoinConfiguration")
        port = self.sections.endpoint.get("port", 6443)
        if (local.get("bindPort") or port) != port:
            self.note(f"JoinConfiguration's bindPort is dropped: all API servers listen on spec.endpoint.port, {port}")
        if document.pop("caCertPath", None) not in (None, "", "/etc/kubernetes/pki/ca.crt"):
            self.note("JoinConfiguration.caCertPath is dropped: certificates are always in /etc/kubernetes/pki")
        self._registration(document)

    def _advertised(self, address: str | None, kind: str) -> None:
        """Note the address of an API server that no control-plane host has."""
        if address in self.around.workers:
            self.note(f"{kind}'s advertiseAddress {address} is dropped: that host is a worker, and runs no API server")
        elif address and address not in (*self.around.addresses, _PLACEHOLDER_ADDRESS):
            self.note(f"{kind}'s advertiseAddress {address} is dropped: set it as nodeIP of its host")

    def _registration(self, document: Document) -> None:
        """Drop the settings that SealCluster derives from each host."""
        registration = section(document, "nodeRegistration")
        before = copy.deepcopy(registration)
        if registration.pop("name", None):
            self.note("nodeRegistration.name is dropped: each Node has the name of its entry in spec.hosts")
        if registration.get("taints") == [_FORMER_TAINT]:
            del registration["taints"]
            self.note(f"the taint {_FORMER_TAINT['key']} is dropped: kubeadm sets the one that its version needs")
        if "containerd" not in str(registration.pop("criSocket", None) or "containerd"):
            self.note("nodeRegistration.criSocket is dropped: the container runtime is containerd")
        for name, value in _drop_flags(registration, "kubeletExtraArgs", lambda name, _: name in _HOST_FLAGS):
            if value not in self.around.addresses:
                self.note(f"the kubelet's flag {name} is dropped: SealCluster sets it for each host")
        _drop_flags(registration, "kubeletExtraArgs", lambda name, value: name == "cgroup-driver" and self._wrong_driver(value))
        if registration != before and not any(value is not None for value in registration.values()):
            del document["nodeRegistration"]

    def kubelet(self, document: Document) -> None:
        for name, (usual, why) in _KUBELET_MANAGED.items():
            if (value := document.pop(name, None)) and not re.fullmatch(usual, str(value)):
                self.note(f"KubeletConfiguration.{name} is dropped: {why}")
        if self._wrong_driver(document.get("cgroupDriver")):
            del document["cgroupDriver"]
        if (domain := document.pop("clusterDomain", None)) not in (None, "", Network().dns_domain):
            self._network("dnsDomain", domain, "KubeletConfiguration.clusterDomain")
        self._cluster_dns(document)
        for name, value in _UNHARDENED.items():
            if document.get(name) == value:
                self.note(f"KubeletConfiguration.{name} turns off a hardened default: remove it unless you need that")

    def _cluster_dns(self, document: Document) -> None:
        """Keep only name servers that somebody has chosen. sealos writes kubeadm's default address, whatever the service network is."""
        servers = document.pop("clusterDNS", None)
        if not servers or servers == [self._dns_address()]:
            return
        if servers == ["10.96.0.10"]:
            self.note("KubeletConfiguration.clusterDNS is dropped: pods use the tenth address of the service network")
        else:
            document["clusterDNS"] = servers

    def _wrong_driver(self, driver: object) -> bool:
        if driver != "cgroupfs" or self.around.runtime_uses_cgroupfs:
            return False
        self.note("the kubelet's cgroup driver cgroupfs is dropped: it must be that of the image's containerd, systemd")
        return True

    def _dns_address(self) -> str:
        subnet = str(self.sections.network.get("serviceSubnet", Network().services))
        return str(ipaddress.IPv4Network(subnet).network_address + 10) if is_ipv4_network(subnet) else ""

    def kube_proxy(self, document: Document) -> None:
        mode = document.pop("mode", None)
        if mode in _PROXY_MODES:
            self.sections.network["proxyMode"] = mode
        elif mode:
            raise FieldError(f"{self.around.source}.kubeProxy.mode", f"{mode!r} must be one of {', '.join(_PROXY_MODES)}")
        if subnet := document.pop("clusterCIDR", None):
            for name, value in by_family({"podSubnet": subnet}).items():
                self._network(name, value, "KubeProxyConfiguration.clusterCIDR")

    def _network(self, name: str, value: object, origin: str) -> None:
        if self.sections.network.setdefault(name, value) != value:
            self.note(f"{origin} is dropped: it differs from networking.{name}, which decides")


def section(document: Mapping[str, Any], *path: str) -> Document:
    """Return the map at this path; a new, empty one if there is none."""
    found = field_at(document, *path)
    return found if isinstance(found, dict) else {}


def _flags(component: Document, name: str) -> list[tuple[str, str]]:
    """Return names and values of flags in either form: a map (v1beta3) or a list (v1beta4)."""
    flags = component.get(name) or {}
    pairs = flags.items() if isinstance(flags, Mapping) else ((flag["name"], flag["value"]) for flag in flags)
    return [(flag, str(value).lower() if isinstance(value, bool) else str(value)) for flag, value in pairs]


def _drop_flags(component: Document, name: str, unwanted: Callable[[str, str], bool]) -> list[tuple[str, str]]:
    """Remove flags and return them. The others keep their form."""
    pairs = _flags(component, name)
    dropped = [pair for pair in pairs if unwanted(*pair)]
    if dropped:
        flags = component.pop(name)
        entries = flags.items() if isinstance(flags, Mapping) else flags
        kept = [entry for entry, pair in zip(entries, pairs, strict=True) if pair not in dropped]
        if kept:
            component[name] = type(flags)(kept)
    return dropped


def _drop_generated_flags_and_volumes(component: Document) -> None:
    _drop_flags(component, "extraArgs", lambda *flag: flag in generated.FLAGS)
    values = [value for _, value in _flags(component, "extraArgs")]
    volumes = []
    for volume in generated.distinct(component.pop("extraVolumes", [])):
        path = volume.get("hostPath") if isinstance(volume, dict) else None
        is_generated = path is not None and (str(volume.get("name")), str(path)) in generated.VOLUMES
        if not is_generated or any(value.startswith(f"{path}/") for value in values):  # the user's flags may need it
            volumes.append(volume)
    if volumes:
        component["extraVolumes"] = volumes


def _drop_empty_sections(document: Document) -> None:
    for name, value in list(document.items()):
        if isinstance(value, dict):
            _drop_empty_sections(value)
            if not value:
                del document[name]


def _period(text: object, where: str) -> str:
    """Convert a Go duration to the largest unit: ``87600h0m0s`` becomes ``10y``."""
    match = _GO_DURATION.fullmatch(str(text))
    hours, minutes, seconds = (int(part or 0) for part in match.groups()) if match else (0, 0, 0)
    total = hours * 3600 + minutes * 60 + seconds
    if not total:
        raise FieldError(where, f"{text!r} is not a duration such as 8760h")
    for unit, size in _UNITS:
        if total % size == 0 and total // size <= 99999:
            return f"{total // size}{unit}"
    raise FieldError(where, f"{text!r} is too long")
