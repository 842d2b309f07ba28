"""Kubernetes is upgraded in place under load: no write is lost, and a killed operator goes on where it was."""

import random
import re
import time

import pytest

from labkit.cluster import Cluster
from labkit.product import LAB_KUBEADM, wait_for
from labkit.traffic import ApiClient, ServiceClient
from sealab.machines import MachineSpec
from sealab.versions import KUBERNETES, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]  # all versions but the default may have to be built first

OLD, NEW, FAR = PREVIOUS, KUBERNETES, "v1.37.3"
BETWEEN = (NEW, "v1.35.12", "v1.36.8")
OTHERS = ("lab-cni:v1", "hello:v1")
KILLS = 10


def images(version):
    return (f"kubernetes:{version}", *OTHERS)


def kubelets(cluster):
    """Kubelet version of each node, and whether it takes pods."""
    nodes = cluster.get("nodes")["items"]
    return {n["metadata"]["name"]: (n["status"]["nodeInfo"]["kubeletVersion"], not n["spec"].get("unschedulable")) for n in nodes}


def api_servers(cluster):
    """Versions of the API servers' images, as they run."""
    pods = cluster.pods("component=kube-apiserver", "kube-system")
    return {p["spec"]["nodeName"]: p["spec"]["containers"][0]["image"].rpartition(":")[2] for p in pods}


@pytest.mark.alone
def test_a_cluster_of_five_is_upgraded_under_load_by_eleven_operators(managed, tmp_path):
    masters, workers = ["m1", "m2", "m3"], ["m4", "m5"]
    here = managed(5, images=(f"kubernetes:{OLD}", *images(NEW)))
    machines = here.site.lab.machines
    here.apply(here.site.document(masters, workers, images=images(OLD)))
    here.ready()
    cluster = here.cluster()
    assert set(kubelets(cluster).values()) == {(OLD, True)}
    wait_for("hello to run", lambda: any(p["status"]["phase"] == "Running" for p in cluster.pods("app=hello", "default")), 90)
    cluster.kubectl(
        "create", "poddisruptionbudget", "hello", "--selector=app=hello", "--min-available=1"
    )  # or a drain may evict both at once
    service = cluster.get("service", "hello")["spec"]
    url = f"http://{service['clusterIP']}:{service['ports'][0]['port']}/"
    chance = random.Random(1)
    api = ApiClient(cluster.kubeconfig, lambda: [machines[m].address for m in masters], tmp_path)
    client = ServiceClient(machines["m1"], url)
    with api, client:
        began = time.monotonic()
        here.apply(here.site.document(masters, workers, images=images(NEW)))
        for _ in range(KILLS):
            time.sleep(chance.uniform(5, 25))  # the moment of a death is chance, not a condition
            here.operator.kill()
            here.operator.start()
        here.ready(seconds=1200)
        print(f"upgraded in {time.monotonic() - began:.0f} s")  # noqa: T201 - a number for people who read the test's output
    assert kubelets(cluster) == dict.fromkeys((*masters, *workers), (NEW, True))
    assert api_servers(cluster) == dict.fromkeys(masters, NEW)
    assert here.get()["status"]["version"] == NEW
    assert sorted(m["name"] for m in cluster.etcd_members(here.site, "m1")) == masters
    assert api.failures == [], f"{api.writes} writes, {api.retries} retries, longest {api.longest:.1f} s"
    assert client.lost == [], f"{client.asked} questions, {client.retries} retries"


def test_an_upgrade_is_taken_back_in_the_middle(managed):
    """Kubelets return by themselves. The control plane returns with the restore that the status names."""
    hosts = ("m1", "m2", "m3")
    here = managed(3, images=(f"kubernetes:{OLD}", *images(NEW)))
    here.apply(here.site.document(["m1"], ["m2", "m3"], images=images(OLD)))
    here.ready()
    cluster = here.cluster()
    here.apply(here.site.document(["m1"], ["m2", "m3"], images=images(NEW)))
    version = ("get", "node", "m2", "-o", "jsonpath={.status.nodeInfo.kubeletVersion}", "--request-timeout=5s")
    here.told(
        "the first worker to be updated", lambda: cluster.kubectl(*version, check=False) == NEW, 900
    )  # the API server restarts meanwhile
    assert kubelets(cluster)["m3"][0] == OLD
    cluster.kubectl("create", "configmap", "written-later")
    here.apply(here.site.document(["m1"], ["m2", "m3"], images=images(OLD)))

    def asked():
        found = here.condition("Reconciling")
        return found["message"] if found.get("reason") == "AwaitingRestore" else None

    message = here.told("AwaitingRestore", asked, 900)
    assert kubelets(cluster) == dict.fromkeys(hosts, (OLD, True))
    assert api_servers(cluster) == {"m1": NEW}
    cluster.kubectl("get", "configmap", "written-later")
    (command,) = re.findall(r"kubectl (annotate sealcluster [^;]+)", message)
    here.kubectl(*command.split())
    here.ready(seconds=900)
    assert kubelets(cluster) == dict.fromkeys(hosts, (OLD, True))
    assert api_servers(cluster) == {"m1": OLD}
    assert here.get()["status"]["version"] == OLD
    assert "written-later" not in [item["metadata"]["name"] for item in cluster.get("configmaps")["items"]]


def test_the_command_line_upgrades_a_small_cluster_and_changes_its_settings(site):
    """Also: kubeadm's patches outlive both."""
    here = site(2, images=(f"kubernetes:{OLD}", *images(NEW)))
    for name, directory in (("m1", "/etc/first"), ("m2", "/etc/others")):
        here.lab.machines[name].exec(f"mkdir {directory} && echo 'containerLogMaxFiles: 9' >{directory}/kubeletconfiguration.yaml")
    here.lab.machines["m1"].exec("echo 'metadata: {labels: {patched: by-me}}' >/etc/first/kube-scheduler.yaml")
    patched = {**LAB_KUBEADM, "init": {"patches": {"directory": "/etc/first"}}, "join": {"patches": {"directory": "/etc/others"}}}

    def assert_patched():
        here.lab.machines["m1"].exec("grep 'patched: by-me' /etc/kubernetes/manifests/kube-scheduler.yaml")
        for machine in here.lab.machines.values():
            machine.exec("grep 'containerLogMaxFiles: 9' /var/lib/kubelet/config.yaml")

    here.apply(here.document(["m1"], ["m2"], images=images(OLD), kubeadm=patched))
    cluster = Cluster(here.kubeconfig())
    newer = here.document(["m1"], ["m2"], images=images(NEW), kubeadm=patched)
    here.lab.machines["m2"].exec("mv /etc/others /etc/aside")
    refused = here.apply(newer, check=False)
    assert "m2 cannot be updated: /etc/others" in refused.stdout + refused.stderr
    assert kubelets(cluster) == {"m1": (OLD, True), "m2": (OLD, True)}
    here.lab.machines["m2"].exec("mv /etc/aside /etc/others")
    done = here.apply(newer, timeout=900)
    assert_patched()
    assert "upgrade Kubernetes" in done.stdout + done.stderr
    assert kubelets(cluster) == {"m1": (NEW, True), "m2": (NEW, True)}

    documents = {
        **patched,
        "kubelet": {**LAB_KUBEADM["kubelet"], "maxPods": 77},
        "kubeProxy": {**LAB_KUBEADM["kubeProxy"], "metricsBindAddress": "127.0.0.1:10249"},
        "cluster": {"apiServer": {"extraArgs": [{"name": "goaway-chance", "value": "0.001"}]}},
    }
    before = proxies(cluster)
    here.apply(here.document(["m1"], ["m2"], images=images(NEW), kubeadm=documents))
    assert_patched()
    assert {n["status"]["capacity"]["pods"] for n in cluster.get("nodes")["items"]} == {"77"}
    (server,) = cluster.pods("component=kube-apiserver", "kube-system")
    assert "--goaway-chance=0.001" in server["spec"]["containers"][0]["command"]
    wait_for("kube-proxy to restart on both nodes", lambda: len(proxies(cluster)) == 2 and not before & proxies(cluster), 120)
    assert kubelets(cluster) == {"m1": (NEW, True), "m2": (NEW, True)}


def test_one_edit_leads_over_four_minor_versions(site):
    """The control plane takes each of them. The worker is updated twice, because its kubelet may be three versions older."""
    first = MachineSpec("m1", disk_gib=12)  # its registry has the container images of all versions
    here = site(first, 1, images=(*(f"kubernetes:{version}" for version in (OLD, *BETWEEN)), *images(FAR)))
    kubeadm = {**LAB_KUBEADM, "kubelet": {**LAB_KUBEADM["kubelet"], "failCgroupV1": False}}
    here.apply(here.document(["m1"], ["m2"], images=images(OLD), kubeadm=kubeadm))
    cluster = Cluster(here.kubeconfig())
    cluster.kubectl("create", "configmap", "kept")
    done = here.apply(here.document(["m1"], ["m2"], images=images(FAR), kubeadm=kubeadm), timeout=2400)
    shown = done.stdout + done.stderr
    ahead = [version for version in (*BETWEEN, FAR) if f"upgrade the control plane to {version}" in shown]
    assert ahead == [*BETWEEN[:2]], "all hosts are drained for the third one, because kubelets may not be older"
    assert shown.count("m2: begin the update without a drain") == 2, shown
    assert kubelets(cluster) == {"m1": (FAR, True), "m2": (FAR, True)}
    assert api_servers(cluster) == {"m1": FAR}
    runtimes = {n["status"]["nodeInfo"]["containerRuntimeVersion"] for n in cluster.get("nodes")["items"]}
    assert runtimes == {"containerd://2.3.7"}
    cluster.kubectl("get", "configmap", "kept")
    wait_for("hello to run", lambda: any(p["status"]["phase"] == "Running" for p in cluster.pods("app=hello", "default")), 120)


def proxies(cluster):
    """Names of kube-proxy's pods."""
    return {p["metadata"]["name"] for p in cluster.pods("k8s-app=kube-proxy", "kube-system")}
