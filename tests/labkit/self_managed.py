"""A cluster on lab machines that manages itself, as its user sees it: the installed command line, and kubectl."""

import json
import re
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from labkit import own_wheel
from labkit.chart import NAMESPACE
from labkit.cluster import Cluster
from labkit.manifests import ROOT
from labkit.product import Site, wait_for
from sealab.machines import Machine
from sealcluster.controller.sharing import shard_of
from sealcluster.kube.lease import MEMBERS

OWN = ("default", NAMESPACE)
"""Name and namespace of the cluster's own SealCluster."""


def next_version(folder: Path) -> tuple[Path, str]:
    """Installs this work tree as a later release. Returns its command `sealcluster` and its version."""
    version, source = "0.99.0", folder / "source"
    for name in ("operator", "charts"):
        shutil.copytree(ROOT / name, source / name, symlinks=True, ignore=shutil.ignore_patterns("__pycache__"))
    for name in ("pyproject.toml", "README.md", "LICENSE", "NOTICE"):
        shutil.copy(ROOT / name, source / name)
    for file in (source / "pyproject.toml", source / "charts/sealcluster/Chart.yaml"):
        file.write_text(re.sub(r'^((?:version|appVersion)(?::| =) "?)[\d.]+', rf"\g<1>{version}", file.read_text(), flags=re.MULTILINE))
    return own_wheel.install(folder, source), version


class AnyServer(Cluster):
    """kubectl through whichever of these control-plane hosts answers."""

    def __init__(self, kubeconfig: Path, machines: list[Machine]) -> None:
        super().__init__(kubeconfig)
        self.addresses = [machine.address for machine in machines]

    def kubectl(self, *words: str, stdin: str | None = None, check: bool = True, timeout: float = 60) -> str:
        """Runs kubectl and returns its stdout."""
        server = wait_for("an API server", self._ready_server, 300, every=2)
        return super().kubectl(f"--server={server}", *words, stdin=stdin, check=check, timeout=timeout)

    def _ready_server(self) -> str:
        for address in list(self.addresses):
            server = f"https://{address}:6443"
            if super().kubectl(f"--server={server}", "--request-timeout=10s", "get", "--raw", "/readyz", check=False):
                return server
            self.addresses.append(self.addresses.pop(0))
        return ""


@dataclass
class SelfManaged:
    """`program`: the installed `sealcluster`. `hosts`: the control-plane machines by their names in the cluster."""

    site: Site
    program: Path
    hosts: dict[str, Machine]

    def __post_init__(self) -> None:
        self.cluster = AnyServer(self.site.kubeconfig("default"), list(self.hosts.values()))

    def command(self, *words: str, code: int = 0, timeout: float = 3000) -> subprocess.CompletedProcess[str]:
        """Runs the command where it cannot find the repository, and checks its exit code."""
        home = str(self.program.parents[2])
        env = {"PATH": "/usr/bin:/bin", "HOME": home, "SEALCLUSTER_STATE": str(self.site.folder / "state")}
        done = subprocess.run([self.program, *words], cwd=home, env=env, capture_output=True, text=True, timeout=timeout, check=False)
        print(f"$ sealcluster {' '.join(words)}", done.stdout[-3000:], done.stderr, sep="\n")  # noqa: T201 - pytest shows it when a test fails
        assert done.returncode == code, done.stderr[-4000:]
        return done

    def seal(self, name: str, namespace: str) -> dict[str, Any]:
        """Returns a SealCluster; empty if the API server went away meanwhile."""
        return json.loads(self.cluster.kubectl("get", "sealcluster", name, "-n", namespace, "-o", "json", check=False) or "{}")

    def patch(self, name: str, namespace: str, *steps: dict[str, Any]) -> None:
        """Changes a SealCluster with a JSON patch."""
        self.cluster.kubectl("patch", "sealcluster", name, "-n", namespace, "--type=json", "-p", json.dumps(steps))

    def condition(self, name: str, namespace: str, kind: str) -> dict[str, Any] | None:
        """Returns the condition if it is True for the present spec."""
        body = self.seal(name, namespace)
        true = (c for c in body.get("status", {}).get("conditions", ()) if c["type"] == kind and c["status"] == "True")
        return next((c for c in true if c["observedGeneration"] == body["metadata"]["generation"]), None)

    def wait(self, name: str, namespace: str, kind: str = "Ready", seconds: float = 1800) -> dict[str, Any]:
        """Waits for a condition, and returns it."""
        try:
            return dict(wait_for(f"{name} to be {kind}", lambda: self.condition(name, namespace, kind), seconds, every=5))
        except AssertionError as error:
            raise AssertionError(f"{error}\n{json.dumps(self.seal(name, namespace).get('status'))[:6000]}") from None

    def pods(self) -> dict[str, str]:
        """Returns the hosts of the operator's running pods, by the pods' names."""
        found = self.cluster.pods("app.kubernetes.io/name=sealcluster", NAMESPACE)
        running = (pod for pod in found if pod["status"]["phase"] == "Running" and "deletionTimestamp" not in pod["metadata"])
        return {pod["metadata"]["name"]: pod["spec"]["nodeName"] for pod in running}

    def working_host(self) -> str:
        """Returns the host of the replica that works on the cluster itself, by the Lease; empty while none does."""
        if len(self.hosts) == 1:
            return next(iter(self.hosts))
        shard = shard_of(self.seal(*OWN)["metadata"]["uid"])
        members = json.loads(self.cluster.get("lease", "sealcluster", "-n", NAMESPACE)["metadata"]["annotations"][MEMBERS])
        pod = next((name.rpartition("_")[0] for name, member in members.items() if shard in member["shards"]), "")
        return self.pods().get(pod, "")
