"""`make demo`: turns bare lab machines into a cluster, and shows the progress.

Starts machines and a registry (the lab), a management plane (etcd, kube-apiserver and kube-controller-manager as processes)
and the operator, and runs `kubectl apply` for an example. This script is not part of SealCluster.
"""

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import sources
import workspace
import yaml
from rich.console import Console

from sealab import debian, paths, plane, requirements
from sealab.clusterimage import build
from sealab.command import MARK, progress
from sealab.errors import LabError
from sealab.machines import Lab, MachineSpec, lab_names, take_down
from sealab.machines.systems import DEBIAN
from sealab.registry import Registry, serve
from sealab.versions import KUBERNETES
from sealcluster.cli.output.heartbeat import Heartbeat
from sealcluster.core.images.builtin import POLICY_AGENT

NAME = "demo"
APPLICATION = "hello:v1"
HOME = paths.DATA / "demo-operator"
LOG = HOME / "operator.log"
ARCHIVES = HOME / "archives"
"""The only folder from which the operator reads bundles."""
MINUTES = 20
console = Console(highlight=False, soft_wrap=True)


class Narrator:
    """Repeats what the demo is doing whenever it has been silent for a while."""

    def __init__(self) -> None:
        self._doing = "checking this machine"
        self.heartbeat = Heartbeat(lambda: console.print(f"   still: {self._doing}", style="dim", markup=False))

    def has_said(self, text: str) -> None:
        """Notes the line that was just printed."""
        self._doing = text
        self.heartbeat.reset()


narrator = Narrator()


class Observer:
    """Callbacks for the stages of the demo. The defaults do nothing."""

    def progress(self, name: str, status: dict[str, Any]) -> None:
        """Runs about twice a second with the current status."""

    def ready(self, lab: Lab, name: str) -> None:
        """Runs after the cluster has become Ready."""


def up(*, single: bool, upstream: bool = False, version: str = KUBERNETES, observer: Observer | None = None) -> None:
    """Creates everything, and returns when the cluster is Ready. `version` is that of Kubernetes, unless it comes from upstream."""
    observer = observer or Observer()
    example = yaml.safe_load((workspace.ROOT / "examples" / ("single.yaml" if single else "ha.yaml")).read_text())
    source = sources.Upstream(ARCHIVES / "upstream") if upstream else sources.Compiled(version)
    # What can fail on this machine must fail before the long builds.
    requirements.require_everything(progress)
    debian.require_tools()
    clear()
    workspace.forget_former_mirror()
    HOME.mkdir(parents=True)
    step("programs and images")
    if lacking := sources.lacking_for_policies():
        console.print(f"The cluster will not enforce NetworkPolicies: this kernel lacks {', '.join(lacking)}.", markup=False)
        example["spec"]["images"] = [image for image in example["spec"]["images"] if image["name"] != POLICY_AGENT]
    console.print(source.forecast(), markup=False)
    source.prepare()
    build(*APPLICATION.split(":"))
    names = [host["name"] for host in example["spec"]["hosts"]]
    step("bare machines, with only systemd and sshd")
    lab = Lab.up(NAME, [MachineSpec(n, system=DEBIAN) for n in names], report=_boot)
    workspace.bypass_proxy(lab.bridge_address, *(machine.address for machine in lab.machines.values()))
    registry = serve(NAME, lab.bridge_address, [APPLICATION])
    # The operator and every command of the demo inherit it.
    os.environ[workspace.MIRROR] = source.serve(lab)
    document = with_lab_addresses(example, lab, registry, source.kubernetes)
    step("management plane and operator")
    management = plane.Plane.up(NAME)
    workspace.create(management, document)
    prepare(management, lab)
    start_operator(management, registry)
    step("kubectl apply -f build/demo/cluster.yaml")
    print("   to watch from another root shell:  . build/demo/env && kubectl seal status -w")
    management.kubectl("apply", "-f", str(workspace.MANIFEST))
    name = document["metadata"]["name"]
    watch(management, name, observer)
    workspace.add_context(management, name)
    observer.ready(lab, name)
    print_next_steps(name, single=single)


def prepare(management: plane.Plane, lab: Lab) -> None:
    """Installs the CRD, and creates the Secret with the machines' SSH key."""
    management.install(workspace.ROOT / "crds", "/apis/sealcluster.io/v1alpha1/sealclusters")
    key = next(iter(lab.machines.values())).key
    management.kubectl("create", "secret", "generic", "lab-ssh", f"--from-file=ssh-privatekey={key}")


def start_operator(management: plane.Plane, registry: Registry) -> None:
    """Starts the operator. Its process carries the lab's mark, so taking the lab down ends it."""
    settings = {
        "SEALCLUSTER_KUBECONFIG": str(management.kubeconfig),
        "SEALCLUSTER_LISTEN_ADDRESS": "127.0.0.1",
        "SEALCLUSTER_LISTEN_PORT": "0",
        "SEALCLUSTER_STORE": str(HOME / "store"),
        "SEALCLUSTER_ARCHIVES": str(ARCHIVES),
        "SEALCLUSTER_INSECURE_REGISTRIES": registry.address,
        "SEALCLUSTER_LOG_FORMAT": "console",
        "SEALCLUSTER_HEARTBEAT": "default/sealcluster",
        MARK: NAME,
    }
    with LOG.open("wb") as log:
        process = subprocess.Popen(
            [sys.executable, "-m", "sealcluster.controller"],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            env={**os.environ, **settings},
            start_new_session=True,
        )
    (HOME / "operator.pid").write_text(str(process.pid))


def with_lab_addresses(example: dict[str, Any], lab: Lab, registry: Registry, kubernetes: str) -> dict[str, Any]:
    """Returns the example with the addresses of this lab, and with this image of Kubernetes."""
    for host in example["spec"]["hosts"]:
        host["address"] = lab.machines[host["name"]].address
    for image in example["spec"]["images"]:
        if image["name"] == "kubernetes":
            image["ref"] = kubernetes
        elif "/" in image["ref"]:
            image["ref"] = registry.ref(image["ref"].partition("/")[2])
    return example


def watch(management: plane.Plane, name: str, observer: Observer) -> None:
    """Prints a line for every change of the status, with the hosts by state, until the cluster is Ready."""
    started, printed, deadline = time.monotonic(), "", time.monotonic() + MINUTES * 60
    while time.monotonic() < deadline:
        status = json.loads(management.kubectl("get", "sealcluster", name, "-o", "json").stdout).get("status", {})
        conditions = {c["type"]: c for c in status.get("conditions", [])}
        now = next((kind for kind in ("Stalled", "Reconciling", "Ready") if conditions.get(kind, {}).get("status") == "True"), "Ready")
        seconds = int(time.monotonic() - started)
        clock = f"{seconds // 60:4}:{seconds % 60:02}"
        if now == "Ready" and conditions.get("Ready", {}).get("status") == "True":
            console.print(f"{clock}  [green]Ready[/green]: {conditions['Ready']['message']}")
            return
        text = conditions.get(now, {}).get("message", "")
        if text and text != printed:
            printed = text
            narrator.has_said(text)
            style = {"Stalled": "red", "Reconciling": ""}.get(now, "yellow")
            console.print(f"{clock}  ", end="")
            console.print(f"{text:44}", style=style, markup=False, end="")
            console.print(f"  {_by_state(status)}", style="dim")
        observer.progress(name, status)
        time.sleep(0.5)
    raise LabError(f"waiting for the cluster: not Ready after {MINUTES} minutes; see the operator's log {LOG}")


def _by_state(status: dict[str, Any]) -> str:
    states: dict[str, list[str]] = {}
    for host in status.get("hosts", []):
        states.setdefault(host["state"], []).append(host["name"])
    return "; ".join(f"{state} {' '.join(names)}" for state, names in states.items())


def print_next_steps(name: str, *, single: bool) -> None:
    """Prints the nodes, the SealCluster, and commands to try next."""
    step("the new cluster")
    workspace.run("kubectl", "--context", name, "get", "nodes")
    step("the SealCluster, in the management plane")
    workspace.run("kubectl", "get", "sealcluster", name)
    step(f"try next, as root (sudo -s) in {workspace.ROOT}")
    console.print(f"""\
. build/demo/env                        # kubectl, sealcluster and kubectl seal, for the contexts management and {name}
kubectl seal status                     # the machines as a tree, and what needs attention
{f"kubectl --context {name} get pods -A":40}# in the new cluster
""")
    if not single:
        print("Remove the host w2 from build/demo/cluster.yaml: the operator drains, cleans and releases it. Add it again, and it joins:")
        print("kubectl apply -f build/demo/cluster.yaml && kubectl seal status -w     # Ctrl-C ends only the display\n")
    print(f"The operator's log is {LOG}")
    print("make demo-down                          # removes the demo, but keeps the built programs and images in", paths.CACHE)


def down() -> None:
    """Removes the demo, and reports it."""
    if not (HOME.exists() or NAME in lab_names() or NAME in plane.names() or workspace.HERE.exists()):
        print("no demo is running")
        return
    step("removing the demo")
    clear()
    print(f"removed the demo; the built programs and images stay in {paths.CACHE}")


def clear() -> None:
    """Removes operator, management plane, machines and files, even of an interrupted demo."""
    pid = HOME / "operator.pid"
    if pid.exists() and _is_operator(int(pid.read_text())):
        os.kill(int(pid.read_text()), signal.SIGTERM)
    plane.down(NAME)
    take_down(NAME)
    shutil.rmtree(HOME, ignore_errors=True)
    workspace.clear()


def _is_operator(pid: int) -> bool:
    command = Path("/proc", str(pid), "cmdline")
    return command.exists() and b"sealcluster.controller" in command.read_bytes()


def _boot(text: str) -> None:
    """Prints a line for each machine that answers."""
    if not text.startswith("booting"):
        console.print(text, markup=False)


def step(text: str) -> None:
    """Prints a heading."""
    console.print(f"[bold]== {text}[/bold]")
    narrator.has_said(text)


def main() -> int:
    """Runs `demo.py up [--single] [--upstream]` or `demo.py down`."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("what", choices=("up", "down"))
    parser.add_argument("--single", action="store_true")
    parser.add_argument("--upstream", action="store_true", help="download upstream's programs instead of compiling them")
    options = parser.parse_args()
    if os.geteuid() != 0:
        print("demo: it needs root; run the same command with sudo", file=sys.stderr)
        return 1
    try:
        with narrator.heartbeat:
            if options.what == "up":
                up(single=options.single, upstream=options.upstream)
            else:
                down()
    except LabError as error:
        print(f"demo: {error}; make demo-down removes the demo", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("\ndemo: interrupted; make demo-down removes the demo, make demo starts again", file=sys.stderr)
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main())
