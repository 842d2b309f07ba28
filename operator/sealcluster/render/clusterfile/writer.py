"""Writes `status.clusterfile`: the cluster in sealos' own format, resolved and without secrets, for users and tools of sealos."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from sealcluster.core.digest import digest
from sealcluster.render.cache import SizedCache
from sealcluster.render.clusterfile.hosts import ROLES
from sealcluster.render.yaml_writer import dump

CLUSTER_API = "apps.sealos.io/v1beta1"

_texts: SizedCache[str] = SizedCache(16 << 20)
"""Most status updates contain the same text as the one before, and writing YAML is the most expensive part of a status update."""


@dataclass(frozen=True, slots=True)
class ClusterfileHost:
    """A host of the cluster."""

    address: str
    roles: tuple[str, ...]
    """Any of control-plane, worker and registry."""
    port: int = 22
    user: str = ""
    """Login name, if it differs from the cluster's."""
    arch: str = ""
    """``amd64`` or ``arm64``. Empty if the host was not observed yet."""
    env: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class ClusterfileImage:
    """A cluster image. `type` is rootfs, patch or application."""

    name: str
    ref: str
    type: str = ""
    """Empty if the image was not read yet."""


@dataclass(frozen=True, slots=True)
class ClusterfileConfig:
    """A change to a file of an image. `data` comes from the spec, never from a Secret."""

    path: str
    data: str
    match: str = ""
    """Reference of the only image to change. Empty: all images."""
    strategy: str = "override"


@dataclass(frozen=True, slots=True)
class ClusterfileInputs:
    """The content of a Clusterfile."""

    name: str
    images: tuple[ClusterfileImage, ...]
    hosts: tuple[ClusterfileHost, ...]
    user: str = "root"
    port: int = 22
    env: Mapping[str, str] = field(default_factory=dict)
    configs: tuple[ClusterfileConfig, ...] = ()
    documents: tuple[Mapping[str, Any], ...] = ()
    """`init_documents` of the first control-plane host, and `join_template`."""
    created: str = ""
    """Time of the control plane's initialisation (RFC 3339). Empty before it."""
    ready: bool = False


def render_clusterfile(inputs: ClusterfileInputs) -> str:
    """Return the YAML: Cluster, Configs and kubeadm's documents. Deterministic, so that the status changes only with the cluster."""
    return _texts.get(digest(repr(inputs)), lambda: _render(inputs), len)


def _render(inputs: ClusterfileInputs) -> str:
    configs = [_config(number, config) for number, config in enumerate(inputs.configs, 1)]
    return dump([_cluster(inputs), *configs, *(dict(document) for document in inputs.documents)])


def _cluster(inputs: ClusterfileInputs) -> dict[str, Any]:
    spec: dict[str, Any] = {
        "hosts": _blocks(inputs),
        "image": [image.ref for image in inputs.images],
        "ssh": {"user": inputs.user, "port": inputs.port},
    }
    if inputs.env:
        spec["env"] = _pairs(inputs.env)
    metadata: dict[str, Any] = {"name": inputs.name}
    if inputs.created:
        metadata["creationTimestamp"] = inputs.created
    return {"apiVersion": CLUSTER_API, "kind": "Cluster", "metadata": metadata, "spec": spec, "status": _status(inputs)}


def _status(inputs: ClusterfileInputs) -> dict[str, Any]:
    status: dict[str, Any] = {"phase": "ClusterSuccess" if inputs.ready else "ClusterInProcess"}
    if inputs.ready:
        condition = {
            "type": "ApplyClusterSuccess",
            "status": "True",
            "reason": "Ready",
            "message": "Applied to cluster successfully",
        }
        if inputs.created:
            condition["lastHeartbeatTime"] = inputs.created  # the current time would change the status in every pass
        status["conditions"] = [condition]
    mounts = [{"name": i.name, "imageName": i.ref, "type": i.type} for i in inputs.images if i.type]
    if mounts:
        status["mounts"] = mounts
    return status


def _blocks(inputs: ClusterfileInputs) -> list[dict[str, Any]]:
    """Group hosts that only differ in their address. Masters come first, because sealos uses the first address as master 0."""
    blocks: dict[tuple[Any, ...], list[str]] = {}
    for host in sorted(inputs.hosts, key=lambda host: "control-plane" not in host.roles):
        roles = tuple(sealos_role for sealos_role, role in ROLES.items() if role in host.roles)
        key = (roles, host.arch, tuple(sorted(host.env.items())), host.user)
        blocks.setdefault(key, []).append(f"{host.address}:{host.port}")
    return [_block(key, addresses, inputs.user) for key, addresses in blocks.items()]


def _block(key: tuple[Any, ...], addresses: list[str], user: str) -> dict[str, Any]:
    roles, arch, env, own_user = key
    block: dict[str, Any] = {"ips": addresses, "roles": [*roles, *([arch] if arch else [])]}
    if env:
        block["env"] = [f"{name}={value}" for name, value in env]
    if own_user and own_user != user:
        block["ssh"] = {"user": own_user}
    return block


def _config(number: int, config: ClusterfileConfig) -> dict[str, Any]:
    spec = {"path": config.path, "strategy": config.strategy, "data": config.data}
    if config.match:
        spec["match"] = config.match
    return {"apiVersion": CLUSTER_API, "kind": "Config", "metadata": {"name": f"config-{number}"}, "spec": spec}


def _pairs(env: Mapping[str, str]) -> list[str]:
    return [f"{name}={value}" for name, value in sorted(env.items())]
