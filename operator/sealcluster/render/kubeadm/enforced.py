"""Enforced kubeadm settings, the highest layer: values that the rest of the cluster depends on.

Conflicting values in an image's document are overridden. In a user's document they are an error, which names the deciding field.
"""

from __future__ import annotations

from typing import Any

from sealcluster.core.objects import field_at
from sealcluster.core.ops import DISCOVERY_FILE
from sealcluster.render.kubeadm.defaults import api_server_sans, go_duration
from sealcluster.render.kubeadm.inputs import V1BETA4_MINOR, ClusterInputs, Discovery, FieldError, NodeInputs
from sealcluster.render.kubeadm.merge import merge, union

CERTIFICATES_DIRECTORY = "/etc/kubernetes/pki"

_OWN_TOKENS = "tokens are created for each join and must not be in the spec"
_NO_KEY = "certificates are copied to control-plane hosts directly, no key is needed"
_NO_DRY_RUN = "a dry run is `sealcluster plan`"
_UNSUPPORTED = {
    "init.bootstrapTokens": _OWN_TOKENS,
    "init.certificateKey": _NO_KEY,
    "init.dryRun": _NO_DRY_RUN,
    "join.dryRun": _NO_DRY_RUN,
    "join.controlPlane.certificateKey": _NO_KEY,
    "join.discovery.tlsBootstrapToken": _OWN_TOKENS,
    "join.discovery.bootstrapToken": _OWN_TOKENS,
    "join.discovery.file": "a joining host finds the cluster by a token of its own",
    "cluster.etcd.external": "external etcd is not supported",
}


def reject_unsupported(read: dict[str, dict[str, Any]], where: str) -> None:
    """Raise FieldError for fields that no document may contain: tokens, keys and unsupported features."""
    for path, why in _UNSUPPORTED.items():
        if field_at(read, *path.split(".")) is not None:
            raise FieldError(f"{where}.{path}", f"must not be set: {why}")


def enforce_cluster(document: dict[str, Any], user: dict[str, Any], cluster: ClusterInputs) -> dict[str, Any]:
    """Return the ClusterConfiguration with the enforced values."""
    enforced: dict[str, Any] = {
        "kubernetesVersion": f"v{cluster.kubernetes_version.removeprefix('v')}",
        "controlPlaneEndpoint": cluster.endpoint,
        "certificatesDir": CERTIFICATES_DIRECTORY,
        "networking": {
            "podSubnet": cluster.pod_subnet,
            "serviceSubnet": cluster.service_subnet,
            "dnsDomain": cluster.dns_domain,
        },
    }
    if cluster.minor >= V1BETA4_MINOR:
        enforced["certificateValidityPeriod"] = go_duration(cluster.validity)
        enforced["caCertificateValidityPeriod"] = go_duration(cluster.ca_validity)
    reject_conflicts(user, enforced, "spec.kubeadm.cluster")
    merged = merge(document, enforced)
    if flags := [{"name": flag, "value": path} for flag, path in cluster.api_server_files.items()]:
        merged = merge(merged, {"apiServer": {"extraArgs": flags}})
    api_server = merged.setdefault("apiServer", {})
    api_server["certSANs"] = union(api_server_sans(cluster), api_server.get("certSANs", []))
    return merged


def _enforce_registration(
    document: dict[str, Any], user: dict[str, Any], key: str, cluster: ClusterInputs, node: NodeInputs, *, control_plane: bool
) -> dict[str, Any]:
    """Return the document with this host's name, address, CRI socket and taints, and its patches. `key` is init or join."""
    where = f"spec.kubeadm.{key}.nodeRegistration"
    own = user.get("nodeRegistration", {})
    enforced: dict[str, Any] = {"name": node.name, "criSocket": node.cri_socket}
    reject_conflicts(own, enforced, where)
    flags = {"node-ip": f"{node.address},{node.ipv6}" if node.ipv6 else node.address}
    if cluster.image_service_endpoint and cluster.minor < 27:
        flags["image-service-endpoint"] = cluster.image_service_endpoint  # a field of KubeletConfiguration since v1.27
    for flag in own.get("kubeletExtraArgs", []):
        if flag["value"] != flags.get(flag["name"], flag["value"]):
            raise FieldError(
                f"{where}.kubeletExtraArgs.{flag['name']}", f"conflicts with the value for host {node.name}, {flags[flag['name']]}"
            )
    # kubeadm pins the name only where it differs from the hostname, which DHCP or cloud-init may change at the next boot.
    if node.pin_name and not any(flag["name"] == "hostname-override" for flag in own.get("kubeletExtraArgs", [])):
        flags["hostname-override"] = node.name
    enforced["kubeletExtraArgs"] = [{"name": name, "value": value} for name, value in flags.items()]
    registration = merge(document.get("nodeRegistration", {}), enforced)
    _enforce_taints(registration, cluster, node, control_plane=control_plane)
    patches = {"patches": {"directory": node.patches}} if node.patches else {}
    return {**document, "nodeRegistration": registration, **patches}


def enforce_init(document: dict[str, Any], user: dict[str, Any], cluster: ClusterInputs, node: NodeInputs) -> dict[str, Any]:
    """Return the InitConfiguration for this host."""
    enforced = {"localAPIEndpoint": {"advertiseAddress": node.address, "bindPort": cluster.endpoint_port}}
    reject_conflicts(user, enforced, "spec.kubeadm.init")
    return _enforce_registration(merge(document, enforced), user, "init", cluster, node, control_plane=True)


def enforce_join(
    document: dict[str, Any], user: dict[str, Any], cluster: ClusterInputs, node: NodeInputs, discovery: Discovery, *, control_plane: bool
) -> dict[str, Any]:
    """Return the JoinConfiguration for this host. It needs no certificateKey, because the certificates are already on control-plane hosts."""
    joined = dict(document)
    joined.pop("controlPlane", None)
    # With `bootstrapToken` instead, kubeadm waits until the controller manager has signed the cluster's address for a new token, and asks every 5 seconds.
    joined["discovery"] = {"file": {"kubeConfigPath": DISCOVERY_FILE}, "tlsBootstrapToken": discovery.token}
    if control_plane:
        joined["controlPlane"] = {"localAPIEndpoint": {"advertiseAddress": node.address, "bindPort": cluster.endpoint_port}}
        reject_conflicts(user, {"controlPlane": joined["controlPlane"]}, "spec.kubeadm.join")
    return _enforce_registration(joined, user, "join", cluster, node, control_plane=control_plane)


def reject_conflicts(user: dict[str, Any], enforced: dict[str, Any], where: str) -> None:
    """Raise FieldError if the user's document sets an enforced value to something else. An equal value is accepted."""
    for name, value in enforced.items():
        given = user.get(name)
        if given is None:
            continue
        if isinstance(value, dict) and isinstance(given, dict):
            reject_conflicts(given, value, f"{where}.{name}")
        elif given != value:
            raise FieldError(f"{where}.{name}", f"is {given!r}, but the rest of the spec requires {value!r}", remedy="remove this field")


def _enforce_taints(registration: dict[str, Any], cluster: ClusterInputs, node: NodeInputs, *, control_plane: bool) -> None:
    """Set the taints. kubeadm only adds the control-plane taint itself if there is no list, so any list must include it."""
    if node.taints is None:
        registration["taints"] = []
        return
    if "taints" not in registration:
        runs_workloads = cluster.single_node or node.is_also_worker
        if control_plane and runs_workloads:
            registration["taints"] = []
        elif node.taints:
            registration["taints"] = control_plane_taints(cluster.minor) if control_plane else []
    if node.taints:
        own = [{"key": t.key, "effect": str(t.effect), **({"value": t.value} if t.value else {})} for t in node.taints]
        replaced = {(taint["key"], taint["effect"]) for taint in own}
        registration["taints"] = [t for t in registration["taints"] if (t.get("key"), t.get("effect")) not in replaced] + own


def control_plane_taints(minor: int) -> list[dict[str, str]]:
    """Return the taints that kubeadm gives a control-plane Node in this minor version."""
    keys = []
    if minor < 25:
        keys.append("node-role.kubernetes.io/master")
    if minor >= 24:
        keys.append("node-role.kubernetes.io/control-plane")
    return [{"key": key, "effect": "NoSchedule"} for key in keys]
