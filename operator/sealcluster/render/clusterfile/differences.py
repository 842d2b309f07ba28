"""Reduces the kubeadm documents of a Clusterfile to what differs from SealCluster's defaults, as in v1beta4."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from sealcluster.render.clusterfile.kubeadm import Sections, Surroundings
from sealcluster.render.kubeadm.components import KUBELET_DEFAULTS, NEWEST_KNOWN_MINOR, check_kube_proxy, check_kubelet
from sealcluster.render.kubeadm.convert import read_documents
from sealcluster.render.kubeadm.defaults import api_server_sans, cluster_defaults, registration_defaults
from sealcluster.render.kubeadm.inputs import OLDEST_MINOR, ClusterInputs, FieldError, KubeadmDocuments

_SAN = re.compile(r"(\*\.)?[a-zA-Z0-9]([-a-zA-Z0-9.]*[a-zA-Z0-9])?")
_EMPTY_MEANS_NONE = ("taints", "enforceNodeAllocatable")
"""Lists that stay as they are, because an empty one differs from a missing one."""


def reduce_documents(sections: Sections, around: Surroundings, vip: str) -> None:
    """Change `sections.kubeadm`. Names for the API server's certificate move to `sections.certificates`."""
    minor = max(int(around.version.split(".")[1]), OLDEST_MINOR) if around.version else NEWEST_KNOWN_MINOR
    typed = KubeadmDocuments.of(sections.kubeadm)
    read = read_documents(typed, around.source, minor)
    domain = sections.endpoint.get("domain", "apiserver.cluster.local")
    inputs = ClusterInputs(f"v1.{minor}.0", around.addresses, endpoint_domain=domain, vip=vip)
    _take_sans(read["cluster"].get("apiServer", {}), api_server_sans(inputs), sections)
    registration = {"nodeRegistration": registration_defaults()}
    kubelet = check_kubelet(typed.kubelet, minor, f"{around.source}.kubelet", strict=False)
    proxy = check_kube_proxy(typed.kube_proxy, minor, f"{around.source}.kubeProxy", strict=False)
    kept = {
        "cluster": without(read["cluster"], cluster_defaults(inputs)),
        "init": without(read["init"], registration),
        "join": without(read["join"], {**registration, "timeouts": {"discovery": "5m0s"}}),
        "kubelet": without(kubelet, KUBELET_DEFAULTS),
        "kubeProxy": without(proxy, {"ipvs": {"excludeCIDRs": [f"{vip}/32"]}}),
    }
    sections.kubeadm = {name: document for name, document in kept.items() if document}
    for name, known in (("kubelet", kubelet), ("kubeProxy", proxy)):
        for field in sorted(dict(typed.items())[name].keys() - known.keys() - {"apiVersion", "kind"}):
            sections.notes.append(f"the field {field} of {name} is dropped: Kubernetes v1.{minor} does not have it")


def _take_sans(api_server: dict[str, Any], known: list[str], sections: Sections) -> None:
    typed = api_server.pop("certSANs", [])
    if not all(isinstance(name, str) for name in typed):
        raise FieldError("Clusterfile.cluster.apiServer.certSANs", "has an entry of the wrong type: each must be text")
    names = dict.fromkeys(name.lower() for name in typed)
    new = [name for name in names if name not in known]
    sans = [name for name in new if _SAN.fullmatch(name)]
    if sans:
        sections.certificates["extraSANs"] = sans
    if len(sans) < len(new):
        api_server["certSANs"] = [name for name in new if name not in sans]


def without(document: Mapping[str, Any], defaults: Mapping[str, Any]) -> dict[str, Any]:
    """Return the settings that differ from the defaults. Drops empty maps, and lists without remaining entries."""
    kept: dict[str, Any] = {}
    for name, value in document.items():
        default = defaults.get(name)
        if isinstance(value, Mapping):
            rest = without(value, default if isinstance(default, Mapping) else {})
            if rest:
                kept[name] = rest
        elif isinstance(value, list) and name not in _EMPTY_MEANS_NONE:
            known = default if isinstance(default, list) else []
            entries = [entry for entry in value if entry not in known]
            if entries:
                kept[name] = entries
        elif value != default or default is None:
            kept[name] = value
    return kept
