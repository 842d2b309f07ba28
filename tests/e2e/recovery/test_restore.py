"""The cluster goes back to a snapshot: after etcd has lost its quorum and most of its data, and after an upgrade."""

import json

import pytest
import yaml

from labkit.cluster import Cluster
from labkit.product import wait_for
from sealab.versions import KUBERNETES, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]


@pytest.mark.core
def test_a_cluster_is_upgraded_and_then_goes_back_to_a_snapshot(site):
    old, new = ((f"kubernetes:{version}", "lab-cni:v1", "hello:v1") for version in (PREVIOUS, KUBERNETES))
    here = site(1, images=(old[0], *new))
    state = ("--state", str(here.folder / "state"))
    here.apply(here.document(["m1"], images=old))
    cluster = Cluster(here.kubeconfig())
    cluster.kubectl("create", "configmap", "kept")

    here.apply(here.document(["m1"], images=new), timeout=1200)
    assert kept_by_kubeadm(cluster)[:2] == (KUBERNETES, KUBERNETES)
    assert cluster.get("node", "m1")["status"]["nodeInfo"]["kubeletVersion"] == KUBERNETES

    snapshots = json.loads(here.cli("snapshots", "--take", "-o", "json", *state).stdout)["snapshots"]
    cluster.kubectl("delete", "configmap", "kept")
    cluster.kubectl("create", "configmap", "lost")
    here.cli("restore", "--snapshot", snapshots[0]["name"], "--yes", *state, timeout=900)
    assert {item["metadata"]["name"] for item in cluster.get("configmaps")["items"]} & {"kept", "lost"} == {"kept"}
    cluster.kubectl("scale", "deployment/hello", "--replicas=3")
    wait_for("a new pod to answer", lambda: cluster.get("deployment", "hello")["status"].get("readyReplicas") == 3, 180, every=2)


def test_a_cluster_that_lost_its_quorum_goes_back_to_a_snapshot(site):
    here = site(4)
    machines = here.lab.machines
    here.apply(here.document(["m1", "m2", "m3"], ["m4"]))
    cluster = Cluster(here.kubeconfig())
    state = ("--state", str(here.folder / "state"))
    cluster.kubectl("create", "configmap", "kept")
    taken = here.cli("snapshots", "--take", *state).stdout.split()
    snapshot = next(word for word in taken if word.startswith("m1/"))
    assert {word.partition("/")[0] for word in taken if "/" in word} == {"m1", "m2", "m3"}
    cluster.kubectl("create", "configmap", "lost")
    pods = {p["metadata"]["uid"] for p in cluster.pods("app=hello", "default")}

    for name in ("m2", "m3"):
        machines[name].exec("rm -rf /var/lib/etcd/member && crictl stop $(crictl ps -q --name '^etcd$')")
    wait_for("the API to fail", lambda: not cluster.kubectl("get", "--raw", "/readyz", check=False), 120)

    here.cli("restore", "--snapshot", snapshot, "--yes", *state, timeout=900)
    cluster = Cluster(here.kubeconfig())
    names = {item["metadata"]["name"] for item in cluster.get("configmaps")["items"]}
    assert "kept" in names
    assert "lost" not in names
    assert cluster.ready_nodes() == {"m1", "m2", "m3", "m4"}
    members = cluster.etcd_members(here, "m2")
    assert sorted(m["name"] for m in members) == ["m1", "m2", "m3"]
    assert not any(m.get("isLearner") for m in members)
    assert {p["metadata"]["uid"] for p in cluster.pods("app=hello", "default")} == pods, "pods keep running"
    assert "nothing to do" in here.cli("retry", *state).stderr
    cluster.kubectl("create", "configmap", "new")


@pytest.mark.timeout(3600)
def test_a_host_that_joins_after_a_restore_from_before_an_upgrade_gets_the_new_version(site):
    old, new = ((f"rough:{version}", "lab-cni:v1") for version in (PREVIOUS, KUBERNETES))
    here = site(2, images=(old[0], *new))
    state = ("--state", str(here.folder / "state"))
    here.apply(here.document(["m1"], images=old), timeout=1200)
    here.apply(here.document(["m1"], images=new), timeout=1200)
    cluster = Cluster(here.kubeconfig())
    cluster.kubectl("create", "configmap", "lost")
    upgraded = kept_by_kubeadm(cluster)
    assert upgraded[:2] == (KUBERNETES, KUBERNETES)
    journal = here.lab.machines["m1"].exec("cat /var/lib/sealcluster/journal").stdout
    assert b"etcd-patch" in journal, "the older image lacks the patch of etcd that the upgrade needs"

    snapshots = json.loads(here.cli("snapshots", "-o", "json", *state).stdout)["snapshots"]
    here.cli("restore", "--snapshot", next(s["name"] for s in snapshots if s["version"] == PREVIOUS), "--yes", *state, timeout=1200)
    assert "lost" not in {item["metadata"]["name"] for item in cluster.get("configmaps")["items"]}
    assert kept_by_kubeadm(cluster) == upgraded

    here.apply(here.document(["m1", "m2"], images=new), timeout=1200)
    assert cluster.ready_nodes() == {"m1", "m2"}
    for machine in here.lab.machines.values():
        assert f"kube-apiserver:{KUBERNETES}" in machine.exec("cat /etc/kubernetes/manifests/kube-apiserver.yaml").stdout.decode()
    assert "nothing to do" in here.cli("retry", *state).stderr


def kept_by_kubeadm(cluster):
    """Versions in kubeadm's configuration, of kube-proxy and of CoreDNS."""
    stored = cluster.get("-n", "kube-system", "configmap", "kubeadm-config")["data"]["ClusterConfiguration"]
    addons = (cluster.get("-n", "kube-system", name) for name in ("daemonset/kube-proxy", "deployment/coredns"))
    tags = (addon["spec"]["template"]["spec"]["containers"][0]["image"].rpartition(":")[2] for addon in addons)
    return yaml.safe_load(stored)["kubernetesVersion"], *tags
