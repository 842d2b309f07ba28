"""A management cluster on lab machines, with an operator that helm installed."""

import json
from pathlib import Path
from typing import Any

from labkit.chart import NAMESPACE
from labkit.cluster import Cluster
from sealab.machines import Machine
from sealcluster.api import Network
from sealcluster.kube.lease import MEMBERS

MASQUERADE = f"iptables -t nat -A POSTROUTING -s {Network().pods} ! -d {Network().pods} -j MASQUERADE"
"""What every real pod network does and the lab's does not: pods reach machines outside of their cluster."""


def reach_registry(machine: Machine, address: str) -> None:
    """Lets the pods and the container runtime of a machine use a registry without TLS."""
    machine.exec(MASQUERADE)
    folder = f"/etc/containerd/certs.d/{address}"
    machine.exec(f"mkdir -p {folder} && cat > {folder}/hosts.toml", input=f'[host."http://{address}"]\n'.encode())


class Management:
    """The cluster, the operator's pods in it, and its SealClusters."""

    def __init__(self, kubeconfig: Path) -> None:
        self.kubeconfig = kubeconfig
        self.cluster = Cluster(kubeconfig)

    def pods(self) -> dict[str, str]:
        """Returns the UIDs of the operator's pods by name."""
        found = [p["metadata"] for p in self.cluster.pods("app.kubernetes.io/name=sealcluster", NAMESPACE)]
        return {metadata["name"]: metadata["uid"] for metadata in found if "deletionTimestamp" not in metadata}

    def pod(self) -> str:
        """Returns the UID of the operator's only pod."""
        found = [*self.pods().values()]
        return found[0] if len(found) == 1 else ""

    def replicas(self) -> set[str]:
        """Returns the names of the pods that share the SealClusters, by the Lease."""
        lease = self.cluster.get("lease", "sealcluster", "-n", NAMESPACE)
        return {name.rpartition("_")[0] for name in json.loads(lease["metadata"]["annotations"][MEMBERS])}

    def metric(self, name: str, cluster: str) -> str:
        """Returns what the operator's only pod measures of a SealCluster of the default namespace, or nothing if it has not observed that yet."""
        ((pod, _),) = self.pods().items()
        page = self.cluster.kubectl("get", "--raw", f"/api/v1/namespaces/{NAMESPACE}/pods/{pod}:8080/proxy/metrics")
        values = dict(line.rsplit(" ", 1) for line in page.splitlines())
        return values.get(f'{name}{{name="{cluster}",namespace="default"}}', "")

    def log(self) -> str:
        """Returns the log of the operator."""
        return self.cluster.kubectl("logs", "--namespace", NAMESPACE, "deployment/sealcluster", "--tail=-1", check=False)

    def seal(self, name: str) -> dict[str, Any]:
        """Returns a SealCluster of the default namespace."""
        return self.cluster.get("sealcluster", name)

    def is_ready(self, name: str) -> bool:
        """Returns True if the SealCluster has the condition Ready."""
        return any(c["type"] == "Ready" and c["status"] == "True" for c in self.seal(name).get("status", {}).get("conditions", []))
