"""Looks at the kubelets of a lab cluster, and runs pods with the programs of their host."""

import json
from typing import Any

from labkit.built_in import HELLO
from labkit.cluster import Cluster
from labkit.product import wait_for

HOST_DIRECTORIES = {"/usr": "/usr", "/lib": "/usr/lib", "/lib64": "/usr/lib64", "/out": "/var/tmp"}
"""Directories of the host, by their path in the pod. The lab's images have no shell."""


def running_settings(cluster: Cluster, node: str) -> dict[str, Any]:
    """Returns the settings with which a kubelet runs. One that has just started may need a moment to answer."""

    def ask() -> str:
        return cluster.kubectl("get", "--raw", f"/api/v1/nodes/{node}/proxy/configz", check=False)

    settings: dict[str, Any] = json.loads(wait_for(f"the kubelet of {node} to answer", ask, 120, every=2))["kubeletconfig"]
    return settings


def start_pod(cluster: Cluster, name: str, node: str, script: str, **container: Any) -> None:
    """Creates a pod that runs a shell script on this Node. It sees `HOST_DIRECTORIES`."""
    mounts = [{"name": path[1:], "mountPath": path, "readOnly": path != "/out"} for path in HOST_DIRECTORIES]
    spec = {
        "nodeName": node,
        "restartPolicy": "Never",
        "containers": [{"name": name, "image": HELLO, "command": ["/usr/bin/sh", "-c", script], "volumeMounts": mounts, **container}],
        "volumes": [{"name": path[1:], "hostPath": {"path": source}} for path, source in HOST_DIRECTORIES.items()],
    }
    cluster.kubectl("create", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}))
