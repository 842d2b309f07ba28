"""Helm replaces the operator by the one of the next release and back, by the commands of the page. No cluster notices."""

import json
import shlex

import pytest
import yaml

from labkit.chart import helm
from labkit.cluster import Cluster
from labkit.docs import blocks
from labkit.management import Management, reach_registry
from labkit.manifests import ROOT
from labkit.product import journal, wait_for
from labkit.releases import earlier, make
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(5400)]

PAGE = [block.text for block in blocks(ROOT / "docs/operator.md")]


def on_machine(machine):
    """The jobs that its journal knows, and the processes of its services."""
    return journal(machine), machine.exec("systemctl show --property=MainPID,NRestarts containerd kubelet").stdout


def containers(machine):
    return {*machine.exec("crictl ps --quiet").stdout.split()}


def test_an_upgrade_and_a_rollback_leave_clusters_alone(site, tmp_path):
    before = tmp_path / "before"
    print(f"the earlier release: {earlier(before)}")  # noqa: T201 - pytest shows it when the test fails
    here = site(2)
    m1, m2 = here.lab.machines.values()
    registry = here.registry.address
    make(before, tmp_path / "release-before", "--registry", f"http://{registry}/before")
    make(ROOT, tmp_path / "release", "--registry", f"http://{registry}")

    here.apply(here.document(["m1"], name="mgmt", images=(f"kubernetes:{KUBERNETES}", "lab-cni:v1")))
    reach_registry(m1, registry)
    management = Management(here.kubeconfig("mgmt"))

    def run_helm(verb, place, *options):
        """Runs the first command of the page with this verb."""
        text = next(text for text in PAGE if text.startswith(f"helm {verb}")).replace("registry.example", place)
        helm(*shlex.split(text)[1:], *options, "--wait", "--timeout=180s", kubeconfig=management.kubeconfig, timeout=240)

    def settled():
        """The operator has observed the cluster and finds nothing to do."""
        return [management.metric(f"sealcluster_{name}", "shop") for name in ("ready", "actions_planned", "actions_running")] == [
            "1.0",
            "0.0",
            "0.0",
        ]

    def change(**spec):
        management.cluster.kubectl("patch", "sealcluster", "shop", "--type=merge", "-p", json.dumps({"spec": spec}))

    version = yaml.safe_load((before / "charts/sealcluster/Chart.yaml").read_text())["version"]
    run_helm("install", f"{registry}/before", f"--version={version}", "--plain-http", f"--set=operator.insecureRegistries={{{registry}}}")
    login = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "lab-ssh"}, "stringData": {"ssh-privatekey": here.key.read_text()}}
    shop = here.document(["m2"], name="shop", images=(f"kubernetes:{KUBERNETES}", "lab-cni:v1"))
    for document in (login, shop):
        management.cluster.kubectl("apply", "-f", "-", stdin=json.dumps(document))
    wait_for("the earlier release to make a cluster", settled, 900)
    first, made, running = management.pod(), on_machine(m2), containers(m2)
    assert running

    run_helm("upgrade", registry, "--plain-http")
    second = management.pod()
    assert second not in ("", first)
    wait_for("this release to find nothing to do", settled, 120)
    steps, services = on_machine(m2)
    assert ({step for _, step in steps[len(made[0]) :]} - {"fence", "registry-access"}, services) == (set(), made[1])

    kubeconfig = tmp_path / "shop.kubeconfig"
    kubeconfig.write_text(
        management.cluster.kubectl("get", "secret", "shop-kubeconfig", "-o", "go-template={{.data.value | base64decode}}")
    )
    cluster = Cluster(kubeconfig)
    change(images=here.document(["m2"])["spec"]["images"])
    wait_for("hello to run", lambda: any(pod["status"]["phase"] == "Running" for pod in cluster.pods("app=hello", "default")), 120)
    wait_for("this release to finish", settled, 120)
    changed = on_machine(m2)
    assert changed[0][: len(made[0])] == made[0]
    assert changed[1] == made[1]

    run_helm("rollback", registry)
    assert management.pod() not in ("", second)
    wait_for("the earlier release to find nothing to do", settled, 120)
    assert on_machine(m2) == changed
    change(hosts=[{**here.row("m2", "control-plane"), "labels": {"rack": "b7"}}])
    wait_for("the label", lambda: cluster.get("node", "m2")["metadata"]["labels"].get("rack") == "b7", 60)
    assert running <= containers(m2), "a container was started again"
