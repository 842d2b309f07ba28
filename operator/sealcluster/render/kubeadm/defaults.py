"""Default kubeadm settings, the lowest layer: sealos' defaults without the harmful ones.

Kept: audit log, aggregator routing, subnets, and the kubelet's parallel image pulls and rates. Added: higher rates for
the controller manager, the compression of old audit logs, and the API server's shutdown flags. Left out on purpose:

- ``bind-address 0.0.0.0`` for controller manager and scheduler, and health and metrics ports of etcd, kube-proxy and kubelet on
  every interface: nothing in the cluster needs them there and three of them serve without authentication;
- certificates valid for 100 years regardless of the configured validity: kubelets get the configured one;
- a mount of the whole /etc/kubernetes directory, including admin.conf, into the API server: only the audit policy is mounted;
- /etc/localtime mounts: the static pod does not start on a host without that file;
- an empty ``feature-gates`` flag that removes the user's own.

The image's or the user's documents can restore any of them.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import timedelta
from typing import Any

from sealcluster.readers import yaml_reader
from sealcluster.render.kubeadm.inputs import ClusterInputs
from sealcluster.render.kubeadm.merge import union
from sealcluster.render.yaml_writer import dump

WATCHES_END_SINCE = 27
"""First minor whose API server can end its watches when it shuts down."""
AUDIT_POLICY_PATH = "/etc/kubernetes/audit-policy.yml"
AUDIT_LOG_DIRECTORY = "/var/log/kubernetes"
_AUDIT_LOG = {
    "audit-log-compress": "true",
    "audit-log-format": "json",
    "audit-log-maxage": "7",
    "audit-log-maxbackup": "10",
    "audit-log-maxsize": "100",
    "audit-log-path": f"{AUDIT_LOG_DIRECTORY}/audit.log",
}
_COMPRESSION = 10
"""The factor by which gzip shrinks an audit log at least. Its lines differ in little more than IDs and times."""
DEFAULT_AUDIT_POLICY = """\
# Who did what, without bodies (they may hold secrets); reads by the system's own components are left out.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- level: None
  nonResourceURLs: ["/healthz*", "/livez*", "/readyz*", "/version", "/metrics"]
- level: None
  userGroups: ["system:nodes"]
  verbs: [get, list, watch]
- level: None
  users: ["system:kube-scheduler", "system:kube-controller-manager", "system:kube-proxy", "system:apiserver"]
  verbs: [get, list, watch]
- level: None
  resources:
  - {group: coordination.k8s.io, resources: [leases]}
  - {group: "", resources: [events]}
- level: Metadata
"""
"""Used for images without statics/audit-policy.yml, because the API server does not start without a policy file."""


def go_duration(span: timedelta) -> str:
    """Format a duration for Go: ``87600h0m0s`` for ten years."""
    seconds = int(span.total_seconds())
    return f"{seconds // 3600}h{seconds % 3600 // 60}m{seconds % 60}s"


def shutdown_flags(minor: int) -> dict[str, str]:
    """Return the flags with which an API server fails /readyz for as long as load balancers need to notice, and then sends its clients elsewhere."""
    flags = {"shutdown-delay-duration": "5s", "shutdown-send-retry-after": "true"}
    return flags | ({"shutdown-watch-termination-grace-period": "1s"} if minor >= WATCHES_END_SINCE else {})


def audit_log_mib(chosen: Mapping[str, str]) -> int:
    """Return the room below /var/log that the audit log needs with these flags of the user. The API server judges values that are no numbers."""
    flags = {**_AUDIT_LOG, **chosen}
    size, files = flags["audit-log-maxsize"], flags["audit-log-maxbackup"]
    if not flags["audit-log-path"].startswith("/var/log/") or not re.fullmatch(r"[0-9]{1,9} [0-9]{1,9}", f"{size} {files}"):
        return 0
    if flags["audit-log-compress"] != "true":
        return int(size) * (1 + int(files))
    return 2 * int(size) + int(size) * int(files) // _COMPRESSION  # the last full file is compressed while the next one grows


def with_later_defaults(stored: str, minor: int) -> str:
    """Return the ClusterConfiguration that a cluster stores, with the `shutdown_flags` that it lacks and the compression of our audit log.

    kubeadm reports one that cannot be read.
    """
    try:
        (document,) = yaml_reader.load(stored)
        listed = not document["apiVersion"].endswith("v1beta3")
        flags = document.setdefault("apiServer", {}).setdefault("extraArgs", [] if listed else {})
        present = {flag["name"]: flag.get("value") for flag in flags} if listed else dict(flags)
        has_our_log = present.get("audit-log-path") == _AUDIT_LOG["audit-log-path"]
        wanted = shutdown_flags(minor) | ({"audit-log-compress": "true"} if has_our_log else {})
        missing = {name: value for name, value in wanted.items() if name not in present}
        document["apiServer"]["extraArgs"] = flags + [{"name": n, "value": v} for n, v in missing.items()] if listed else flags | missing
    except (*yaml_reader.UNREADABLE, AttributeError, KeyError, TypeError, ValueError):
        return stored
    return dump([document]) if missing else stored


def cluster_defaults(cluster: ClusterInputs) -> dict[str, Any]:
    """Return the default ClusterConfiguration, in the v1beta4 form."""
    api_server = {"enable-aggregator-routing": "true", **shutdown_flags(cluster.minor)}
    document: dict[str, Any] = {
        "apiServer": {"extraArgs": [{"name": name, "value": value} for name, value in api_server.items()]},
        "controllerManager": {
            "extraArgs": [
                {"name": "cluster-signing-duration", "value": go_duration(cluster.validity)},
                # A new leader first requests a token for each of its controllers. With the flags' defaults (20 and 30), that takes 5 seconds.
                {"name": "kube-api-qps", "value": "100"},
                {"name": "kube-api-burst", "value": "100"},
            ]
        },
    }
    if cluster.has_audit_log:
        _add_audit(document["apiServer"], has_policy_file=cluster.audit)
    return document


def registration_defaults() -> dict[str, Any]:
    """Return the default nodeRegistration for init and join. kubeadm pulls nothing: containerd has the images, and the kubelet pulls missing ones."""
    return {"imagePullPolicy": "Never"}


def api_server_sans(cluster: ClusterInputs) -> list[str]:
    """Return all names and addresses that clients outside the API server's pod use to reach it."""
    vip = [cluster.vip] if cluster.vip else []
    return union(["127.0.0.1", cluster.endpoint_domain], vip, cluster.control_plane_addresses, cluster.extra_sans)


def _add_audit(api_server: dict[str, Any], *, has_policy_file: bool) -> None:
    flags = {**_AUDIT_LOG, "audit-policy-file": AUDIT_POLICY_PATH}
    api_server["extraArgs"] += [{"name": name, "value": value} for name, value in flags.items()]
    policy = {"name": "audit-policy", "hostPath": AUDIT_POLICY_PATH, "mountPath": AUDIT_POLICY_PATH, "readOnly": True, "pathType": "File"}
    log = {"name": "audit-log", "hostPath": AUDIT_LOG_DIRECTORY, "mountPath": AUDIT_LOG_DIRECTORY, "pathType": "DirectoryOrCreate"}
    api_server["extraVolumes"] = [policy, log] if has_policy_file else [log]
