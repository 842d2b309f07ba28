"""A manifest with only images, hosts and ssh, as people write it by hand, is safe under an operator that Helm has installed."""

import json
import re
import shlex

import pytest
import yaml

from labkit.add_ons import pretend_queue
from labkit.chart import NAMESPACE, helm
from labkit.cluster import Cluster
from labkit.machines import numbered
from labkit.management import Management, reach_registry
from labkit.manifests import ROOT
from labkit.product import LAB_KUBEADM, journal, touched, wait_for
from labkit.releases import mirrored_sources
from sealab import mirror
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

DOMAIN = "lab.example"


def dns_name(machine):
    return f"{machine.name}.{DOMAIN}"


def resolve_names(cluster, machines):
    """Lets the pods of this cluster resolve the machines' names."""
    entries = "".join(f"{machine.address} {dns_name(machine)}\n" for machine in machines)
    corefile = cluster.get("configmap", "coredns", "-n", "kube-system")["data"]["Corefile"]
    patch = {"data": {"Corefile": f"{corefile}\n{DOMAIN}:53 {{\nhosts {{\n{entries}}}\n}}\n"}}
    cluster.kubectl("patch", "configmap", "coredns", "-n", "kube-system", "-p", json.dumps(patch))
    cluster.kubectl("rollout", "restart", "deployment/coredns", "-n", "kube-system")
    cluster.kubectl("rollout", "status", "deployment/coredns", "-n", "kube-system", timeout=180)


def scanned_keys(machines):
    """Returns what ssh-keyscan prints for the machines' names. It runs on a machine, so that this one needs no entries in /etc/hosts."""
    entries = "".join(f"{machine.address} {dns_name(machine)}\n" for machine in machines)
    scan = f"cat >>/etc/hosts && ssh-keyscan {' '.join(map(dns_name, machines))} 2>&1"
    return machines[0].exec(scan, input=entries.encode()).stdout.decode()


def smallest_manifest(machines):
    """Returns examples/minimal.yaml with these machines, the lab's Kubernetes, and the settings without which it cannot run in a container."""
    document = yaml.safe_load((ROOT / "examples/minimal.yaml").read_text())
    assert document["spec"].keys() == {"images", "hosts", "ssh"}
    document["spec"]["images"][0]["ref"] = f"kubernetes:{KUBERNETES}"
    roles = ["control-plane", *["worker"] * (len(machines) - 1)]
    document["spec"]["hosts"] = [{"name": m.name, "address": dns_name(m), "roles": [role]} for m, role in zip(machines, roles, strict=True)]
    document["spec"]["kubeadm"] = LAB_KUBEADM
    return document


@pytest.fixture
def here(site):
    made = site(*numbered(5, user="root"), images=(f"kubernetes:{KUBERNETES}", "lab-cni:v1"))
    pretend_queue(made.lab.machines.values())
    return made


@pytest.fixture
def management(here):
    """A cluster on the first machine, with the operator."""
    registry = here.registry.address
    here.apply(here.document(["m1"], name="mgmt", images=(f"kubernetes:{KUBERNETES}", "lab-cni:v1")))
    reach_registry(here.lab.machines["m1"], registry)
    with mirrored_sources():
        here.cli("image", "push-operator", registry, "--arch", "amd64", *here.flags()[2:])
    images = [image["ref"] for image in smallest_manifest([here.lab.machines["m2"]])["spec"]["images"]]
    sources = mirror.serve(here.lab.name, here.lab.bridge_address, images)
    try:
        chart = [f"oci://{registry}/charts/sealcluster", "--plain-http", f"--set=operator.mirror={{{sources.url}}}"]
        place = ["--namespace", NAMESPACE, "--create-namespace", "--wait", "--timeout=180s"]
        helm("install", "sealcluster", *chart, *place, kubeconfig=here.kubeconfig("mgmt"), timeout=240)
        yield Management(here.kubeconfig("mgmt"))
    finally:
        sources.stop()


def test_it_becomes_ready_by_dns_names_and_a_shortened_list_waits_for_an_approval(here, management, tmp_path):
    _, *machines = here.lab.machines.values()
    kubectl = management.cluster.kubectl
    resolve_names(management.cluster, machines)
    (tmp_path / "known_hosts").write_text(scanned_keys(machines))
    kubectl("create", "secret", "generic", "hosts-ssh", f"--from-file=ssh-privatekey={here.key}", f"--from-file={tmp_path}/known_hosts")

    def status():
        return management.seal("minimal").get("status", {})

    def await_status(what, look, seconds):
        try:
            return wait_for(what, look, seconds, every=2)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{json.dumps(status())[:6000]}\n{management.log()[-4000:]}") from None

    kubectl("apply", "-f", "-", stdin=json.dumps(smallest_manifest(machines)))
    await_status("Ready", lambda: management.is_ready("minimal"), 600)
    (tmp_path / "kubeconfig").write_text(kubectl("get", "secret", "minimal-kubeconfig", "-o", "go-template={{.data.value | base64decode}}"))
    cluster = Cluster(tmp_path / "kubeconfig")
    assert cluster.ready_nodes() == {"m2", "m3", "m4", "m5"}

    def push_port_answers(machine, address):
        return machine.exec(f"timeout 5 bash -c 'exec 3<>/dev/tcp/{address}/5000'", check=False).returncode == 0

    assert (push_port_answers(machines[0], "127.0.0.1"), push_port_answers(machines[1], machines[0].address)) == (True, False)
    kubectl("create", "rolebinding", "editor", "--clusterrole=edit", "--user=ann")
    may = {verb: kubectl("auth", "can-i", verb, "sealclusters", "--as=ann", check=False).strip() for verb in ("get", "create")}
    assert may == {"get": "yes", "create": "no"}

    before = [journal(machine) for machine in machines[1:]]
    kubectl("apply", "-f", "-", stdin=json.dumps(smallest_manifest(machines[:1])))
    await_status("the question", lambda: status().get("removal"), 60)
    (stalled,) = (condition for condition in status()["conditions"] if condition["type"] == "Stalled")
    assert (stalled["status"], stalled["reason"]) == ("True", "AwaitingRemovalApproval")
    kubectl("rollout", "restart", "deployment/sealcluster", "-n", NAMESPACE)
    kubectl("rollout", "status", "deployment/sealcluster", "-n", NAMESPACE, timeout=180)
    await_status("the next operator's plan", lambda: management.pod() and management.metric("sealcluster_actions_planned", "minimal"), 120)
    steps = {step for machine, known in zip(machines[1:], before, strict=True) for _, step in journal(machine)[len(known) :]}
    assert steps <= {"fence"}
    assert [node["metadata"]["name"] for node in cluster.get("nodes")["items"] if not node["spec"].get("unschedulable")] == [
        "m2",
        "m3",
        "m4",
        "m5",
    ]

    kubectl(*shlex.split(re.search(r"kubectl (annotate .*)", stalled["message"])[1]))
    await_status("the removal", lambda: management.is_ready("minimal") and not any(map(touched, machines[1:])), 600)
    assert cluster.ready_nodes() == {"m2"}
