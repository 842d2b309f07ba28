"""Parses kubeadm's configuration for the model of kubeadm."""

from __future__ import annotations

import base64
import pickle
import re
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

import yaml

from sealcluster.core.ops import DISCOVERY_FILE
from simulator.model.execution import Failed
from simulator.model.kube import CONTROL_PLANE_TAINT, Taint


@dataclass(frozen=True)
class NodeConfig:
    """Settings shared by init and join."""

    name: str
    address: str
    taints: tuple[Taint, ...] | None
    """None: use kubeadm's default."""
    ipv6: str = ""

    def effective_taints(self, *, control_plane: bool) -> tuple[Taint, ...]:
        """Taints that the Node gets."""
        if self.taints is not None:
            return self.taints
        return (CONTROL_PLANE_TAINT,) if control_plane else ()


@dataclass(frozen=True)
class InitConfig:
    """Settings of ``kubeadm init``."""

    node: NodeConfig
    domain: str
    port: int
    version: str
    serving_bootstrap: bool
    signing_duration: float
    networks: dict[str, str]


@dataclass(frozen=True)
class JoinConfig:
    """Settings of ``kubeadm join``."""

    node: NodeConfig
    domain: str
    port: int
    token: str
    ca: str
    timeout: float
    control_plane: bool
    discovery_token: str
    """The token with which kubeadm asks for the ConfigMap cluster-info. Empty: it asks anonymously."""


def load_all(text: str | bytes) -> list[Any]:
    """Return the documents of a YAML stream. Callers may change them."""
    documents: list[Any] = pickle.loads(_parsed(text))
    return documents


@lru_cache(256)
def _parsed(text: str | bytes) -> bytes:
    return pickle.dumps(list(yaml.load_all(text, yaml.CSafeLoader)))


def documents(config: bytes) -> dict[str, dict[str, Any]]:
    """Documents by kind. Raises `Failed` for invalid YAML, as kubeadm does."""
    try:
        found = {d["kind"]: d for d in load_all(config) if d}
    except (yaml.YAMLError, KeyError, TypeError) as error:
        raise Failed(1, f"error unmarshaling configuration: {error}") from error
    return found


def kubelet_flags(document: dict[str, Any]) -> dict[str, str]:
    """The kubelet's flags in an InitConfiguration or a JoinConfiguration."""
    raw = (document.get("nodeRegistration") or {}).get("kubeletExtraArgs") or {}
    return raw if isinstance(raw, dict) else {flag["name"]: flag["value"] for flag in raw}


def _node(document: dict[str, Any], endpoint: dict[str, Any], hostname: str, address: str) -> NodeConfig:
    registration = document.get("nodeRegistration") or {}
    raw = registration.get("taints")
    taints = None if raw is None else tuple((t["key"], t.get("value") or "", t["effect"]) for t in raw)
    ipv4, _, ipv6 = kubelet_flags(document).get("node-ip", "").partition(",")
    return NodeConfig(registration.get("name") or hostname, endpoint.get("advertiseAddress") or ipv4 or address, taints, ipv6)


def _split(endpoint: str, default: str) -> tuple[str, int]:
    name, _, port = (endpoint or default).rpartition(":") if ":" in (endpoint or default) else (endpoint or default, "", "6443")
    return name, int(port)


def read_init(config: bytes, hostname: str, address: str) -> InitConfig:
    """Parse an init configuration."""
    found = documents(config)
    if "InitConfiguration" not in found or "ClusterConfiguration" not in found:
        raise Failed(1, "no InitConfiguration or ClusterConfiguration kind was found in the YAML file")
    init, cluster = found["InitConfiguration"], found["ClusterConfiguration"]
    node = _node(init, init.get("localAPIEndpoint") or {}, hostname, address)
    domain, port = _split(cluster.get("controlPlaneEndpoint") or "", node.address)
    kubelet = found.get("KubeletConfiguration") or {}
    version, serving = str(cluster.get("kubernetesVersion") or ""), bool(kubelet.get("serverTLSBootstrap"))
    networks = {name: cluster["networking"][name] for name in ("podSubnet", "serviceSubnet")}
    return InitConfig(node, domain, port, version, serving, _signing_duration(cluster), networks)


def _signing_duration(cluster: dict[str, Any]) -> float:
    """Seconds of the controller manager's ``--cluster-signing-duration``."""
    raw = (cluster.get("controllerManager") or {}).get("extraArgs") or {}
    flags = raw if isinstance(raw, dict) else {flag["name"]: flag["value"] for flag in raw}
    parts = re.findall(r"(\d+)([hms])", flags.get("cluster-signing-duration", "8760h"))
    return sum(float(number) * {"h": 3600, "m": 60, "s": 1}[unit] for number, unit in parts)


def read_join(config: bytes, found: bytes, hostname: str, address: str) -> JoinConfig:
    """Parse a join configuration, and the kubeconfig that it names."""
    join = documents(config).get("JoinConfiguration")
    if join is None:
        raise Failed(1, "no JoinConfiguration kind was found in the YAML file")
    discovery = join.get("discovery") or {}
    if (discovery.get("file") or {}).get("kubeConfigPath") != DISCOVERY_FILE:
        raise Failed(1, "couldn't find a valid discovery configuration")
    kubeconfig = load_all(found)[0]
    cluster = kubeconfig["clusters"][0]["cluster"]
    control_plane = join.get("controlPlane") is not None
    node = _node(join, (join.get("controlPlane") or {}).get("localAPIEndpoint") or {}, hostname, address)
    domain, port = _split(cluster["server"].removeprefix("https://"), "")
    ca = base64.b64decode(cluster["certificate-authority-data"]).decode()
    return JoinConfig(node, domain, port, str(discovery.get("tlsBootstrapToken") or ""), ca, 300.0, control_plane, _token(kubeconfig))


def _token(kubeconfig: dict[str, Any]) -> str:
    """Return the token of a kubeconfig, or an empty string. Only the user of the current context counts."""
    users = {entry["name"]: entry["context"].get("user") for entry in kubeconfig.get("contexts", ())}
    tokens = {entry["name"]: entry["user"].get("token", "") for entry in kubeconfig.get("users", ())}
    return str(tokens.get(users.get(kubeconfig.get("current-context")), ""))
