"""Describes a cluster that another tool has made, in the terms of a SealCluster. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sealcluster.api.scalars import is_ipv4, is_same_host
from sealcluster.core.hosts.inspection import COMPONENTS, HostInspection, addresses_in
from sealcluster.core.kubeadm.flags import Flags, parse_flags
from sealcluster.readers import yaml_reader
from sealcluster.render.clusterfile import generated
from sealcluster.render.clusterfile.kubeadm import Surroundings, section, split_documents
from sealcluster.render.clusterfile.vip import DEFAULT_VIP, usable_vip
from sealcluster.render.kubeadm.inputs import FieldError, KubeadmDocuments

Document = dict[str, Any]

OF_THE_JOIN = ("initial-cluster", "initial-cluster-state")
"""Flags of etcd that depend on how a host has joined. etcd reads them only at its first start."""
_OF_THE_HOST = ("advertise-address", *OF_THE_JOIN)
FORMER_REPOSITORY = "k8s.gcr.io"
"""kubeadm has stored it up to v1.24. It has no newer images."""
_AUTHORITY_VOLUMES = (
    "etc-ca-certificates",
    "etc-pki",
    "etc-pki-ca-trust",
    "etc-pki-tls-certs",
    "usr-local-share-ca-certificates",
    "usr-share-ca-certificates",
)
_LARGEST = 1 << 20
_ONLY_NAMES = ("service-account-issuer", "service-account-jwks-uri", "api-audiences")
"""Flags of the API server with URLs to which it never connects."""
_ANY_ADDRESS = "0.0.0.0"  # nosec B104  # a value to recognise
_OF_SEALOS = {"healthzBindAddress": _ANY_ADDRESS, "evictionHard.imagefs.available": "10%"}
"""Values that sealos gives every kubelet, and that are neither the kubelet's defaults nor SealCluster's."""
KUBE_PROXY_DEFAULTS: generated.Defaults = {**generated.KUBE_PROXY, "metricsBindAddress": ("127.0.0.1:10249", "")}
"""Values that nobody has chosen. Whoever has opened the port of the metrics, somebody may read them there."""


@dataclass(frozen=True, slots=True)
class StaticPod:
    """What matters of a static pod's manifest."""

    flags: Flags
    volumes: Mapping[str, Document]
    """By mount point, in the form of kubeadm's extraVolumes."""
    fields: Mapping[str, Any]
    """Everything else of the pod and its first container. The image has no tag, because versions are compared elsewhere."""

    @classmethod
    def read(cls, manifests: Mapping[str, str], name: str) -> StaticPod:
        """Return the pod of this name; an empty one if there is none. Raises FieldError."""
        pod = section(mapping(manifests.get(name, ""), f"{name}.yaml"), "spec")
        container, *sidecars = _entries(pod, "containers") or [{}]
        words = [str(word) for key in ("command", "args") if isinstance(container.get(key), list) for word in container[key]]
        sources = {volume.get("name"): section(volume, "hostPath") for volume in _entries(pod, "volumes")}
        volumes = {}
        # kubeadm mounts the directories of trusted authorities that the host has at that moment.
        for mount in (mount for mount in _entries(container, "volumeMounts") if mount.get("name") not in _AUTHORITY_VOLUMES):
            source = sources.get(mount.get("name"), {})
            path = "/".join(str(part) for part in (source.get("path", "no directory of the host"), mount.get("subPath")) if part)
            known = {key: mount.get(key) for key in ("name", "mountPath", "readOnly")}
            volumes[str(mount.get("mountPath"))] = without_unset({**known, "hostPath": path, "pathType": source.get("type")})
        fields = {**pod, **container, "containers": sidecars, "image": re.sub(r":[^/]*$", "", str(container.get("image", "")))}
        described = ("command", "args", "volumes", "volumeMounts")
        return cls(parse_flags(words), volumes, {str(key): value for key, value in fields.items() if key not in described})

    def on_host(self, path: str) -> str:
        """Return where a path of the container lies on the host."""
        points = [point for point in self.volumes if f"{path}/".startswith(f"{point.rstrip('/')}/")]
        point = max(points, key=len, default="")
        return f"{self.volumes[point]['hostPath'].rstrip('/')}{path.removeprefix(point.rstrip('/'))}" if point else path


def stored(inspection: HostInspection, name: str) -> Document:
    """One document of the cluster's stored configuration; empty if it has none. Raises FieldError."""
    return mapping(inspection.documents.get(name, ""), f"the stored configuration ({name})")


def with_edits(control_plane: Sequence[HostInspection]) -> Document:
    """The stored ClusterConfiguration with the flags and volumes that somebody has edited into the static pods of all these hosts. Raises FieldError."""
    cluster = stored(control_plane[0], "cluster")
    if cluster.get("imageRepository") == FORMER_REPOSITORY:
        del cluster["imageRepository"]
    for name in ("etcd", *COMPONENTS):
        if not all(name in inspection.rendered for inspection in control_plane):
            continue
        written = StaticPod.read(control_plane[0].rendered, name)
        first, *others = (StaticPod.read(inspection.manifests, name) for inspection in control_plane)
        edited = {flag: values for flag, values in first.flags.items() if written.flags.get(flag) != values and flag not in _OF_THE_HOST}
        flags = {flag: values for flag, values in edited.items() if all(other.flags.get(flag) == values for other in others)}
        added = (volume for point, volume in first.volumes.items() if point not in written.volumes and volume["hostPath"].startswith("/"))
        volumes = [volume for volume in added if name in COMPONENTS and all(volume in other.volumes.values() for other in others)]
        if flags or volumes:
            _set_flags(cluster, name, extra_args(component(cluster, name)) | flags)
        if volumes:
            component(cluster, name)["extraVolumes"] = [*extra_volumes(component(cluster, name)), *volumes]
    return cluster


def component(cluster: Mapping[str, Any], pod: str) -> Document:
    """Return the section of a ClusterConfiguration that describes this static pod."""
    return section(cluster, COMPONENTS[pod]) if pod in COMPONENTS else section(cluster, "etcd", "local")


def extra_args(settings: Document) -> Flags:
    """Return the flags of such a section, from a map (v1beta3) or a list (v1beta4)."""
    pairs = section(settings, "extraArgs").items() or [(flag.get("name"), flag.get("value")) for flag in _entries(settings, "extraArgs")]
    return parse_flags(f"--{name}={str(value).lower() if isinstance(value, bool) else value}" for name, value in pairs)


def extra_volumes(settings: Document) -> list[Document]:
    """Return the volumes of such a section."""
    return _entries(settings, "extraVolumes")


def _set_flags(cluster: Document, pod: str, flags: Flags) -> None:
    """Replace the flags of a static pod in the ClusterConfiguration. v1beta3 cannot hold a flag with several values."""
    listed: Any = [{"name": name, "value": value} for name, values in flags.items() for value in values]
    if str(cluster.get("apiVersion")).endswith("v1beta3"):
        listed = {name: values[0] for name, values in flags.items() if len(values) == 1}
    changed = {**component(cluster, pod), "extraArgs": listed or None}
    cluster |= {COMPONENTS[pod]: changed} if pod in COMPONENTS else {"etcd": {**section(cluster, "etcd"), "local": changed}}


def _for_all_hosts(control_plane: Sequence[HostInspection]) -> Document:
    """Return `with_edits` without the flags that have the address of a host. With them, the cluster could neither grow nor move."""
    cluster = with_edits(control_plane)
    addresses = {node.address for node in control_plane[0].nodes}
    addresses |= {
        address
        for inspection in control_plane
        for address in StaticPod.read(inspection.manifests, "kube-apiserver").flags.get("advertise-address", ())
    }
    for name in ("etcd", *COMPONENTS):
        flags = extra_args(component(cluster, name))
        shared = {flag: values for flag, values in flags.items() if addresses.isdisjoint(re.findall(r"[0-9.]{7,}", " ".join(values)))}
        if shared != flags:
            _set_flags(cluster, name, shared)
    return cluster


def names_a_host(name: str, inspection: HostInspection) -> bool:
    """Return True if a DNS name is that of one of the cluster's Nodes, with or without a domain."""
    return not is_ipv4(name) and any(is_same_host(name, node.name) for node in inspection.nodes)


def other_ports(name: str, port: int, hosts: Iterable[HostInspection]) -> list[str]:
    """Return the ports besides that of the API at which the settings of these hosts use a DNS name."""
    addresses: set[str] = set()
    for inspection in hosts:
        addresses |= inspection.addresses
        for pod in inspection.manifests:
            flags = StaticPod.read(inspection.manifests, pod).flags
            addresses |= addresses_in(" ".join(value for flag in flags if flag not in _ONLY_NAMES for value in flags[flag]))
    return sorted({address.rpartition(":")[2] for address in addresses if address.startswith(f"{name}:")} - {str(port)})


def kubelet_defaults(inspection: HostInspection) -> generated.Defaults:
    """Return the values of the kubelet's configuration that nobody has chosen. Without sealos, its values are a choice."""
    if inspection.registry:
        return generated.KUBELET
    choices = {name: tuple(usual for usual in generated.KUBELET[name] if usual != value) for name, value in _OF_SEALOS.items()}
    return {**generated.KUBELET, **choices}


def _keep_choices(kubeadm: Document, key: str, document: Document, defaults: generated.Defaults) -> None:
    """Put the settings back into `spec.kubeadm` that only look as if sealos had generated them."""
    of_sealos = generated.changed_settings(document, generated.KUBELET if key == "kubelet" else generated.KUBE_PROXY)
    for name, value in generated.changed_settings(document, defaults).items():
        # Thresholds of eviction that are left out do not keep their defaults.
        if value != of_sealos.get(name):
            kubeadm.setdefault(key, {})[name] = document[name]


def settings(control_plane: Sequence[HostInspection], hosts: Sequence[HostInspection], names: Sequence[str]) -> Document:
    """The parts of a spec that do not concern single hosts. `names`: those that every API server's certificate has. Raises FieldError."""
    first = control_plane[0]
    kubelet, proxy = (without_unset(stored(first, name)) for name in ("kubelet", "kubeProxy"))
    documents = KubeadmDocuments(cluster=without_unset(_for_all_hosts(control_plane)), kubelet=kubelet, kube_proxy=proxy)
    sections = split_documents(documents, Surroundings("the stored configuration", (), (), ("SystemdCgroup = false",)))
    _keep_choices(sections.kubeadm, "kubelet", kubelet, kubelet_defaults(first))
    _keep_choices(sections.kubeadm, "kubeProxy", proxy, KUBE_PROXY_DEFAULTS)
    sections.network.setdefault("proxyMode", "iptables")
    if kubelet.get("clusterDNS") and any("clusterDNS" in note for note in sections.notes):
        sections.kubeadm.setdefault("kubelet", {})["clusterDNS"] = kubelet["clusterDNS"]
    port = StaticPod.read(first.manifests, "kube-apiserver").flags.get("secure-port", ("6443",))[-1]
    # Hosts point the domain to themselves, which must not happen to the name of a load balancer or of a host.
    is_of_balancer = str(sections.endpoint.pop("port", port)) != port
    name = sections.endpoint.get("domain", "")
    is_shared = bool(name) and port.isdecimal() and bool(other_ports(name, int(port), hosts))
    if is_of_balancer or is_shared or names_a_host(name, first):
        del sections.endpoint["domain"]
    if port.isdecimal() and port != "6443":
        sections.endpoint["port"] = int(port)
    if (
        vip := next((inspection.vip for inspection in hosts if inspection.vip), "") or usable_vip(DEFAULT_VIP, sections.network, [])
    ) != DEFAULT_VIP:
        sections.endpoint["vip"] = vip
    if names:
        sections.certificates["extraSANs"] = list(names)
    domain, _, number = first.registry.partition(":")
    return sections.parts() | ({"registry": {"domain": domain, "port": int(number)}} if domain else {})


def mapping(text: str, where: str) -> Document:
    """Return the one object of a YAML text; an empty one for an empty text. Raises FieldError."""
    try:
        documents = yaml_reader.load(text, _LARGEST)
    except yaml_reader.UNREADABLE as error:
        raise FieldError(where, yaml_reader.describe(error)) from None
    if len(documents) > 1 or not all(isinstance(document, dict) for document in documents):
        raise FieldError(where, "is not one YAML object")
    return dict(documents[0]) if documents else {}


def _entries(parent: Mapping[str, Any], key: str) -> list[Document]:
    entries = parent.get(key)
    return [each for each in entries if isinstance(each, dict)] if isinstance(entries, list) else []


def without_unset(document: Document, parent: str = "") -> Document:
    """Return the document without empty values: kubeadm stores every field, also those that nobody has set. Only conntrack tells zero from unset."""
    unset: tuple[object, ...] = (None, "", {}) if parent == "conntrack" else (None, "", {}, "0s")
    values = {name: without_unset(value, name) if isinstance(value, dict) else value for name, value in document.items()}
    return {name: value for name, value in values.items() if value not in unset}
