"""Describes a cluster that another tool has made, in the terms of a SealCluster. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sealcluster.core import yaml_reader
from sealcluster.core.look import COMPONENTS, Look
from sealcluster.render.clusterfile.kubeadm import Surroundings, split_documents
from sealcluster.render.clusterfile.vip import DEFAULT_VIP, usable_vip
from sealcluster.render.kubeadm.inputs import FieldError, KubeadmDocuments

Document = dict[str, Any]

_OF_THE_HOST = ("advertise-address", "initial-cluster", "initial-cluster-state")
"""Flags that differ from host to host, and from one way of joining to another."""
_AUTHORITY_VOLUMES = (
    "etc-ca-certificates",
    "etc-pki",
    "etc-pki-ca-trust",
    "etc-pki-tls-certs",
    "usr-local-share-ca-certificates",
    "usr-share-ca-certificates",
)
_LARGEST = 1 << 20


@dataclass(frozen=True, slots=True)
class HandEdit:
    """How a static pod differs from what kubeadm would write."""

    flags: Mapping[str, str]
    """Added and changed ones."""
    volumes: tuple[Document, ...]
    """Added directories and files of the host, as kubeadm's extraVolumes."""
    others: tuple[str, ...]
    """Everything else, for people."""


def stored(look: Look, name: str) -> Document:
    """One document of the cluster's stored configuration; empty if it has none. Raises FieldError."""
    return _mapping(look.documents.get(name, ""), f"the stored configuration ({name})")


def flags_of(look: Look, pod: str) -> dict[str, str]:
    """The flags of one static pod. Raises FieldError."""
    return _flags(_container(_mapping(look.manifests.get(pod, ""), f"{pod}.yaml")))


def hand_edit(look: Look, pod: str) -> HandEdit | None:
    """None if kubeadm could not tell what it would write. Raises FieldError."""
    if pod not in look.manifests or pod not in look.rendered:
        return None
    actual, written = (_mapping(texts[pod], f"{pod}.yaml") for texts in (look.manifests, look.rendered))
    has, would = (_flags(_container(manifest)) for manifest in (actual, written))
    flags = {name: value for name, value in has.items() if would.get(name) != value and name not in _OF_THE_HOST}
    others = [f"no --{name}" for name in would if name not in has and name not in _OF_THE_HOST]
    volumes = _take_added_volumes(actual, written) if pod in COMPONENTS else ()
    for one, other in ((_container(actual), _container(written)), (section(actual, "spec"), section(written, "spec"))):
        others += [name for name in {**one, **other} if name not in ("command", "containers") and one.get(name) != other.get(name)]
    return HandEdit(flags, volumes, tuple(str(name)[:60] for name in others))


def _take_added_volumes(actual: Document, written: Document) -> tuple[Document, ...]:
    """Leaves only those volumes in both manifests that extraVolumes cannot describe."""
    volumes, mounts = _by_name(section(actual, "spec"), "volumes"), _by_name(_container(actual), "volumeMounts")
    usual = _by_name(section(written, "spec"), "volumes").keys() | _by_name(_container(written), "volumeMounts").keys()
    added = []
    for name in [name for name in volumes if name in mounts and name not in usual]:
        source, mount = section(volumes[name], "hostPath"), mounts[name]
        if source and mount.keys() <= {"name", "mountPath", "readOnly"}:
            added.append(_without_unset({**mount, "hostPath": source.get("path"), "pathType": source.get("type")}))
            del volumes[name], mounts[name]
    # kubeadm mounts the directories of trusted authorities that the host has at that moment.
    for manifest in (actual, written):
        for parent, key in ((section(manifest, "spec"), "volumes"), (_container(manifest), "volumeMounts")):
            parent[key] = {name: each for name, each in section(parent, key).items() if name not in _AUTHORITY_VOLUMES}
    return tuple(added)


def _by_name(parent: Document, key: str) -> dict[str, Document]:
    """Replaces a list by a map of its entries, and returns that."""
    entries = parent.get(key)
    found = parent[key] = {str(each.get("name")): each for each in (entries if isinstance(entries, list) else ()) if isinstance(each, dict)}
    return found


def missing_edits(cluster: Mapping[str, Any], pod: str, edit: HandEdit) -> list[str]:
    """Names of the flags and volumes of an edit that this ClusterConfiguration says nothing about."""
    component = _component(cluster, pod)
    volumes = _by_name(dict(component), "extraVolumes")
    flags = (f"--{name}" for name in edit.flags if name not in _extra_args(component))
    return [*flags, *(f"volume {volume['name']}" for volume in edit.volumes if volume["name"] not in volumes)]


def with_edits(control_plane: Sequence[Look]) -> Document:
    """The stored ClusterConfiguration with the edits that all these hosts have. Raises FieldError."""
    cluster = stored(control_plane[0], "cluster")
    for pod in ("etcd", *COMPONENTS):
        first, *others = (hand_edit(look, pod) or HandEdit({}, (), ()) for look in control_plane)
        component = dict(_component(cluster, pod))
        if flags := {name: value for name, value in first.flags.items() if all(edit.flags.get(name) == value for edit in others)}:
            component = _with_flags(component, flags, listed=not str(cluster.get("apiVersion")).endswith("v1beta3"))
        if volumes := [volume for volume in first.volumes if all(volume in edit.volumes for edit in others)]:
            component["extraVolumes"] = [*_by_name(dict(component), "extraVolumes").values(), *volumes]
        cluster |= {COMPONENTS[pod]: component} if pod in COMPONENTS else {"etcd": {**section(cluster, "etcd"), "local": component}}
    return cluster


def _component(cluster: Mapping[str, Any], pod: str) -> Document:
    return section(cluster, COMPONENTS[pod]) if pod in COMPONENTS else section(section(cluster, "etcd"), "local")


def _extra_args(component: Document) -> set[str]:
    return set(section(component, "extraArgs") or _by_name(dict(component), "extraArgs"))


def settings(control_plane: Sequence[Look], hosts: Sequence[Look], names: Sequence[str]) -> Document:
    """The parts of a spec that do not concern single hosts. `names`: those that every API server's certificate has. Raises FieldError."""
    first = control_plane[0]
    kubelet, proxy = (_without_unset(stored(first, name)) for name in ("kubelet", "kubeProxy"))
    documents = KubeadmDocuments(cluster=_without_unset(with_edits(control_plane)), kubelet=kubelet, kube_proxy=proxy)
    sections = split_documents(documents, Surroundings("the stored configuration", (), (), ("SystemdCgroup = false",)))
    sections.network.setdefault("proxyMode", "iptables")
    if kubelet.get("clusterDNS") and any("clusterDNS" in note for note in sections.notes):
        sections.kubeadm.setdefault("kubelet", {})["clusterDNS"] = kubelet["clusterDNS"]
    port = flags_of(first, "kube-apiserver").get("secure-port", "6443")
    if str(sections.endpoint.pop("port", port)) != port:  # the name is that of a load balancer, and hosts must not take it for their own
        del sections.endpoint["domain"]
    if port.isdecimal() and port != "6443":
        sections.endpoint["port"] = int(port)
    if (vip := next((look.vip for look in hosts if look.vip), "") or usable_vip(DEFAULT_VIP, sections.network, [])) != DEFAULT_VIP:
        sections.endpoint["vip"] = vip
    if names:
        sections.certificates["extraSANs"] = list(names)
    domain, _, number = first.registry.partition(":")
    return sections.parts() | ({"registry": {"domain": domain, "port": int(number)}} if domain else {})


def section(document: Mapping[str, Any], name: str) -> Document:
    """The map of this name; an empty one if there is none."""
    found = document.get(name)
    return found if isinstance(found, dict) else {}


def _with_flags(component: Document, flags: Mapping[str, str], *, listed: bool) -> Document:
    if not listed:
        return {**component, "extraArgs": {**section(component, "extraArgs"), **flags}}
    kept = [flag for flag in component.get("extraArgs") or () if not isinstance(flag, dict) or flag.get("name") not in flags]
    return {**component, "extraArgs": [*kept, *({"name": name, "value": value} for name, value in flags.items())]}


def _mapping(text: str, where: str) -> Document:
    try:
        documents = yaml_reader.load(text, _LARGEST)
    except yaml_reader.UNREADABLE as error:
        raise FieldError(where, yaml_reader.describe(error)) from None
    if len(documents) > 1 or not all(isinstance(document, dict) for document in documents):
        raise FieldError(where, "is not one YAML object")
    return dict(documents[0]) if documents else {}


def _container(manifest: Document) -> Document:
    containers = section(manifest, "spec").get("containers")
    return containers[0] if isinstance(containers, list) and containers and isinstance(containers[0], dict) else {}


def _flags(container: Document) -> dict[str, str]:
    command = container.get("command")
    pairs = (str(word)[2:].partition("=") for word in (command if isinstance(command, list) else ()) if str(word).startswith("--"))
    return {name: value if equals else "true" for name, equals, value in pairs}


def _without_unset(document: Document, parent: str = "") -> Document:
    """kubeadm stores every field, also those that nobody has set. Only conntrack tells zero from unset."""
    unset: tuple[object, ...] = (None, "", {}) if parent == "conntrack" else (None, "", {}, "0s")
    values = {name: _without_unset(value, name) if isinstance(value, dict) else value for name, value in document.items()}
    return {name: value for name, value in values.items() if value not in unset}
