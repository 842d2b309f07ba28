"""Inspects a running cluster with kubectl and etcdctl, without SealCluster's code."""

import json
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from sealab.gobuild import binary


class Cluster:
    """A running cluster, accessed with its kubeconfig."""

    def __init__(self, kubeconfig: Path, launcher: Sequence[str] = ()) -> None:
        self.kubeconfig = kubeconfig
        self.launcher = launcher
        """A command that runs kubectl in its own place."""

    def kubectl(self, *words: str, stdin: str | None = None, check: bool = True, timeout: float = 60) -> str:
        """Runs kubectl and returns its stdout."""
        done = subprocess.run(
            [*self.launcher, binary("kubectl"), "--kubeconfig", str(self.kubeconfig), *words],
            input=stdin,
            capture_output=True,
            text=True,
            timeout=timeout,
            check=False,
        )
        if check and done.returncode != 0:
            raise AssertionError(f"kubectl {' '.join(words)}: {done.stderr}")
        return done.stdout

    def get(self, *words: str) -> dict[str, Any]:
        """Runs `kubectl get … -o json`."""
        return json.loads(self.kubectl("get", *words, "-o", "json"))

    def ready_nodes(self) -> set[str]:
        """Returns the names of Ready nodes."""
        nodes = self.get("nodes")["items"]
        return {
            n["metadata"]["name"] for n in nodes if any(c["type"] == "Ready" and c["status"] == "True" for c in n["status"]["conditions"])
        }

    def pods(self, selector: str, namespace: str) -> list[dict[str, Any]]:
        """Returns the pods that match a label selector."""
        return self.get("pods", "-n", namespace, "-l", selector)["items"]

    def etcd_members(self, site: Any, master: str) -> list[dict[str, Any]]:
        """Returns etcd's own member list from a control-plane host."""
        return list(self.etcd(site, master)["members"])

    def etcd(self, site: Any, master: str) -> dict[str, Any]:
        """Runs `etcdctl member list`. The header of the result contains the cluster id."""
        return json.loads(self.etcdctl(site, master, "member", "list", "-w", "json"))

    def etcdctl(self, site: Any, master: str, *words: str) -> bytes:
        """Runs etcdctl in the etcd pod of a control-plane host and returns its stdout."""
        machine = site.lab.machines[master]
        containers = json.loads(machine.exec("crictl ps --name etcd -o json").stdout)["containers"]
        pki = "/etc/kubernetes/pki/etcd"
        answer: bytes = machine.exec(
            f"crictl exec {containers[0]['id']} etcdctl --endpoints https://127.0.0.1:2379 --cacert {pki}/ca.crt "
            f"--cert {pki}/healthcheck-client.crt --key {pki}/healthcheck-client.key {' '.join(words)}"
        ).stdout
        return answer
