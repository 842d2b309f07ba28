"""Runs SealCluster in the lab, as a command line and as an operator.

Checks use kubectl or the API, and none of SealCluster's own code for observing a cluster.
"""

import base64
import http.client
import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
import yaml

from labkit.cluster import Cluster
from labkit.contract import check_status
from labkit.operator_process import Operator
from sealab.machines import Lab, Machine, MachineSpec
from sealab.machines.systems import SUDO_USER
from sealab.registry import Registry, serve
from sealab.versions import KUBERNETES

IMAGES = (f"kubernetes:{KUBERNETES}", "lab-cni:v1", "hello:v1")
LAB_KUBEADM = {
    "kubelet": {"failSwapOn": False, "featureGates": {"KubeletInUserNamespace": True}},
    "kubeProxy": {"conntrack": {"maxPerCore": 0, "min": 0, "tcpEstablishedTimeout": "0s", "tcpCloseWaitTimeout": "0s"}},
}
"""Settings for the lab's nested machines. Real machines do not need them."""


def wait_for(what: str, look: Callable[[], Any], seconds: float, every: float = 0.5) -> Any:
    """Waits until `look` returns a true value, and returns it. After the timeout, raises AssertionError with the last value."""
    deadline = time.monotonic() + seconds
    seen: Any = None
    while time.monotonic() < deadline:
        seen = look()
        if seen:
            return seen
        time.sleep(every)
    raise AssertionError(f"waiting {seconds:.0f} s for {what}: {seen!r}")


@dataclass
class Site:
    """Machines and a registry with cluster images."""

    lab: Lab
    registry: Registry
    folder: Path
    commands: list[subprocess.Popen[bytes]] = field(default_factory=list)

    @property
    def key(self) -> Path:
        """Private key for all machines."""
        return next(iter(self.lab.machines.values())).key

    def document(
        self, masters: Sequence[str], workers: Sequence[str] = (), name: str = "ha", images: Sequence[str] = IMAGES, **spec: Any
    ) -> dict[str, Any]:
        """Returns a SealCluster with machines of the lab."""
        rows = [self.row(m, "control-plane") for m in masters] + [self.row(w, "worker") for w in workers]
        return {
            "apiVersion": "sealcluster.io/v1alpha1",
            "kind": "SealCluster",
            "metadata": {"name": name},
            "spec": {
                "images": [{"name": i.split(":")[0], "ref": self.registry.ref(i)} for i in images],
                "hosts": rows,
                "ssh": {"user": SUDO_USER, "credentialsSecretRef": {"name": "lab-ssh"}, "hostKeys": {"policy": "TrustOnFirstUse"}},
                "kubeadm": LAB_KUBEADM,
                "deletionPolicy": "Reset",
                **spec,
            },
        }

    def row(self, name: str, role: str) -> dict[str, Any]:
        """Returns an entry of spec.hosts."""
        machine = self.lab.machines[name]
        row: dict[str, Any] = {"name": name, "address": machine.address, "port": machine.port, "roles": [role]}
        return row if machine.user == SUDO_USER else {**row, "ssh": {"user": machine.user}}

    def environment(self) -> dict[str, str]:
        """Returns the variables for a command. Labs reuse addresses with new keys, so it gets a home in which ssh knows no host."""
        config = self.folder / ".ssh/config"
        if not config.exists():
            config.parent.mkdir(parents=True, exist_ok=True)
            config.write_text("GlobalKnownHostsFile none\n")
        return {**os.environ, "HOME": str(self.folder)}

    def cli(self, *words: str, timeout: float = 600, check: bool = True) -> subprocess.CompletedProcess[str]:
        """Runs `sealcluster …` and prints its output."""
        command = [str(Path(sys.executable).parent / "sealcluster"), *words]
        done = subprocess.run(command, env=self.environment(), capture_output=True, text=True, timeout=timeout, check=False)
        print(done.stdout, done.stderr, sep="\n")  # noqa: T201 - pytest shows it when a test fails
        if check and done.returncode != 0:
            raise AssertionError(f"{' '.join(words[:2])} ended with {done.returncode}: {done.stderr[-3000:]}")
        return done

    def apply(
        self, document: Mapping[str, Any], *others: Mapping[str, Any], check: bool = True, timeout: float = 600
    ) -> subprocess.CompletedProcess[str]:
        """Runs `sealcluster apply` for a SealCluster and other documents, and approves its removals."""
        file = self.folder / "cluster.yaml"
        file.write_text(yaml.safe_dump_all([dict(document), *map(dict, others)], sort_keys=False))
        return self.cli("apply", "-f", str(file), "--yes", *self.flags(), check=check, timeout=timeout)

    def flags(self) -> list[str]:
        """Returns the flags that every command needs in this lab."""
        return ["--key", str(self.key), "--state", str(self.folder / "state"), "--insecure-registry", self.registry.address]

    def kubeconfig(self, name: str = "ha") -> Path:
        """Returns the path of the admin kubeconfig that the command line has written."""
        return self.folder / "state" / name / "kubeconfig"


class Managed:
    """A management plane with the CRD, a running operator, and machines."""

    def __init__(self, plane: Any, site: Site, operator: Operator, namespace: str = "default") -> None:
        self.plane, self.site, self.operator, self.namespace = plane, site, operator, namespace

    def kubectl(self, *words: str, **options: Any) -> subprocess.CompletedProcess[str]:
        """Runs kubectl in the namespace of the SealCluster."""
        done: subprocess.CompletedProcess[str] = self.plane.kubectl("-n", self.namespace, *words, **options)
        return done

    def apply(self, document: Mapping[str, Any]) -> None:
        """Runs `kubectl apply`."""
        self.kubectl("apply", "-f", "-", input=json.dumps(document))

    def approve_removal(self, name: str = "ha") -> None:
        """Waits until the status asks for the approval of the newest edit's removal, and gives it."""
        self.told("a removal that waits", lambda: self.approve_waiting_removal(name), 180, name)

    def approve_waiting_removal(self, name: str = "ha") -> bool:
        """Approves the removal that the status of the newest edit names. Returns False if it names none."""
        seen = self.get(name)
        status = seen.get("status", {})
        if status.get("observedGeneration") != seen["metadata"]["generation"] or "removal" not in status:
            return False
        self.kubectl("annotate", "--overwrite", "sealcluster", name, f"sealcluster.io/approve-removal={status['removal']['digest']}")
        return True

    def get(self, name: str = "ha") -> dict[str, Any]:
        """Returns the SealCluster, and checks the invariants of its status. Tests wait with it, and kubectl takes ten times the CPU."""
        code, body = self._request(name)
        assert code == http.client.OK, f"getting the SealCluster {name}: {code} {body.decode(errors='replace')}"
        seen: dict[str, Any] = json.loads(body)
        check_status(seen)
        return seen

    def _request(self, name: str) -> tuple[int, bytes]:
        answer: tuple[int, bytes] = self.plane.get(
            f"/apis/sealcluster.io/v1alpha1/namespaces/{self.namespace}/sealclusters/{name}", timeout=60
        )
        return answer

    def secret(self, name: str, **data: str) -> None:
        """Creates or updates a Secret. Underscores in keys become dashes, as in `ssh-privatekey`."""
        self.secret_of(name, {key.replace("_", "-"): value for key, value in data.items()})

    def secret_of(self, name: str, data: Mapping[str, str]) -> None:
        """Creates or updates a Secret with these keys."""
        body = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": dict(data)}
        self.kubectl("apply", "-f", "-", input=json.dumps(body))

    def host(self, host: str, name: str = "ha") -> dict[str, Any]:
        """Returns an entry of status.hosts, or an empty dict if it does not exist."""
        rows = self.get(name).get("status", {}).get("hosts", [])
        return next((row for row in rows if row["name"] == host), {})

    def host_says(self, host: str, reason: str, name: str = "ha", seconds: float = 60) -> dict[str, Any]:
        """Waits until an entry of status.hosts has this reason, and returns the entry."""

        def look() -> dict[str, Any] | None:
            row = self.host(host, name)
            return row if row.get("reason") == reason else None

        return self.told(f"{host} to be {reason}", look, seconds, name)

    def told(self, what: str, look: Callable[[], Any], seconds: float, name: str = "ha") -> Any:
        """Calls `wait_for`. A failure message also contains the status and the operator's log."""

        def look_while_it_runs() -> Any:
            assert self.operator.process is None or self.operator.process.poll() is None, "the operator ended by itself"
            return look()

        try:
            return wait_for(what, look_while_it_runs, seconds)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.diagnosis(name)}") from None

    def diagnosis(self, name: str = "ha") -> str:
        """Returns the status and the end of the operator's log for a failure message."""
        status = json.dumps(self.get(name).get("status", {}), indent=1)[:8000]
        return f"status: {status}\nlog: {self.operator.log.read_text(errors='replace')[-4000:]}"

    def events(self, reason: str = "", name: str = "ha") -> list[dict[str, Any]]:
        """Returns the events of the SealCluster, optionally only those with this reason."""
        found = json.loads(self.kubectl("get", "events.events.k8s.io", "-o", "json").stdout)["items"]
        return [e for e in found if reason in ("", e["reason"]) and e["regarding"].get("name") == name]

    def condition(self, kind: str, name: str = "ha") -> dict[str, Any]:
        """Returns a condition, or an empty dict if it does not exist."""
        for condition in self.get(name).get("status", {}).get("conditions", []):
            if condition["type"] == kind:
                return condition
        return {}

    def ready(self, name: str = "ha", seconds: float = 600) -> dict[str, Any]:
        """Waits until the SealCluster is Ready for its current generation, and returns it."""
        self.told("Ready=True", lambda: self.is_ready(name), seconds, name)
        return self.get(name)

    def is_ready(self, name: str = "ha") -> bool:
        """Returns True if the SealCluster is Ready for its current generation."""
        seen = self.get(name)
        status = seen.get("status", {})
        if status.get("observedGeneration") != seen["metadata"]["generation"]:
            return False
        return any(c["type"] == "Ready" and c["status"] == "True" for c in status.get("conditions", []))

    def stalled(self, reason: str, name: str = "ha", seconds: float = 60) -> dict[str, Any]:
        """Waits until a condition other than Ready and Reconciling has this reason, and returns it."""

        def look() -> dict[str, Any] | None:
            for condition in self.get(name).get("status", {}).get("conditions", []):
                if condition["reason"] == reason and condition["type"] not in ("Ready", "Reconciling"):
                    return condition
            return None

        return self.told(f"a condition with reason {reason}", look, seconds, name)

    def cluster(self, name: str = "ha") -> Cluster:
        """Returns access to the created cluster, with the kubeconfig from the Secret `<name>-kubeconfig`."""
        data = json.loads(self.kubectl("get", "secret", f"{name}-kubeconfig", "-o", "json").stdout)["data"]["value"]
        file = self.site.folder / f"{name}.kubeconfig"
        file.write_bytes(base64.b64decode(data))
        return Cluster(file)

    def delete(self, name: str = "ha", seconds: float = 300) -> None:
        """Runs `kubectl delete` and waits until the object no longer exists."""
        self.kubectl("delete", "sealcluster", name, "--wait=false")
        wait_for("the object's deletion", lambda: self._request(name)[0] == http.client.NOT_FOUND, seconds)


def _site(machines: Any, folder: Path, specs: Sequence[MachineSpec | int], images: Sequence[str]) -> Site:
    lab = machines(*specs)
    return Site(lab, serve(lab.name, lab.bridge_address, images), folder)


def _sites(machines: Any, folder: Path) -> Iterator[Callable[..., Site]]:
    made: list[Site] = []

    def make(*specs: MachineSpec | int, images: Sequence[str] = IMAGES) -> Site:
        made.append(_site(machines, folder, specs, images))
        return made[-1]

    yield make
    for one in made:
        for process in one.commands:
            if process.poll() is None:
                process.kill()
                process.wait()
        one.registry.stop()


@pytest.fixture
def site(machines: Any, tmp_path: Path) -> Iterator[Callable[..., Site]]:
    """Provides `site(n)` or `site(spec, …)`: machines and a registry with cluster images. Removes them after the test."""
    yield from _sites(machines, tmp_path)


def _factory(site: Callable[..., Site], plane: Any, folder: Path) -> Iterator[Callable[..., Managed]]:
    operators: list[Operator] = []

    def make(
        *specs: MachineSpec | int, secret: bool = True, images: Sequence[str] = IMAGES, namespace: str = "default", **settings: str
    ) -> Managed:
        here = site(*specs, images=images)
        operator = Operator(plane, folder, here.registry.address, **settings)
        operators.append(operator)
        managed = Managed(plane, here, operator, namespace)
        if namespace != "default":
            plane.kubectl("create", "namespace", namespace)
        if secret:
            managed.secret("lab-ssh", ssh_privatekey=here.key.read_text())
        operator.start()
        return managed

    yield make
    for operator in operators:
        operator.kill()
    forget(plane)


@pytest.fixture
def managed(site: Callable[..., Site], seal_plane: Any, tmp_path: Path) -> Iterator[Callable[..., Managed]]:
    """Provides `managed(n)`: machines, a registry, a management plane with the CRD and the Secret `lab-ssh`, and a running operator.

    Other keyword arguments are settings of the operator.
    """
    yield from _factory(site, seal_plane, tmp_path)


@pytest.fixture(scope="module")
def module_site(module_machines: Any, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[..., Site]]:
    """Provides the same as `site` for a module whose tests share machines."""
    yield from _sites(module_machines, tmp_path_factory.mktemp("site"))


@pytest.fixture(scope="module")
def module_managed(
    module_site: Callable[..., Site], seal_plane: Any, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Callable[..., Managed]]:
    """Provides the same as `managed` for a module whose tests share a cluster."""
    yield from _factory(module_site, seal_plane, tmp_path_factory.mktemp("operator"))


def forget(plane: Any) -> None:
    """Deletes all SealClusters, Secrets and events, as if the plane were new. Nothing happens on machines."""
    for kind in ("sealclusters", "secrets"):
        names = plane.kubectl("get", kind, "-o", "name").stdout.split()
        for name in names:
            plane.kubectl("patch", name, "--type=merge", "-p", '{"metadata":{"finalizers":null}}')
        if names:
            plane.kubectl("delete", *names, "--ignore-not-found")
    plane.kubectl("delete", "events.events.k8s.io", "--all")


def touched(machine: Machine) -> str:
    """Returns SealCluster's files on a machine. The result must be empty for a machine that SealCluster refused."""
    places = "/var/lib/sealcluster /var/lib/sealos /var/lib/registry /etc/kubernetes /etc/containerd /etc/systemd/system/kubelet.service"
    return machine.exec(f"ls -d {places} 2>/dev/null; grep -n sealcluster /etc/hosts", check=False).stdout.decode()


def commands(machine: Machine) -> int:
    """Returns the number of started jobs in a machine's journal."""
    return int(machine.exec("grep -c ' started ' /var/lib/sealcluster/journal").stdout)


def registry_addresses(machine: Machine) -> list[str]:
    """Returns the addresses of the registry in a machine's /etc/hosts, in the order in which clients try them."""
    return machine.exec("awk '$2 == \"sealos.hub\" { print $1 }' /etc/hosts").stdout.decode().split()


def journal(machine: Machine, *, safeguards: bool = False) -> list[tuple[str, str]]:
    """Returns (state, step) of each line of a machine's journal. The step that renews its timer follows every change, so it is only there on request."""
    lines = machine.exec("cat /var/lib/sealcluster/journal", check=False).stdout.decode().splitlines()
    return [(words[2], words[3]) for words in map(str.split, lines) if len(words) == 8 and (safeguards or words[3] != "safeguards")]


def has_timer(machine: Machine) -> bool:
    """Returns True once the job that sets the timer for backups has ended."""
    return ("done", "safeguards") in journal(machine, safeguards=True)


def wait_for_copies(machines: Mapping[str, Machine], masters: Sequence[str]) -> None:
    """Waits until each of these control-plane hosts has its copies of the registry and of the images. They may follow Ready."""

    def has_its_copies(name: str) -> bool:
        states = {step: state for state, step in journal(machines[name])}
        return states.get("registry") == states.get("keep-images") == "done" and "started" not in states.values()

    wait_for("the copies of the registry, which follow Ready", lambda: all(map(has_its_copies, masters)), 300)
