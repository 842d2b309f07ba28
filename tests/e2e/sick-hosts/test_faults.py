"""A fault that keeps pods from starting ends Ready, the status names it, and a repair follows. Afterwards a real pod is the judge.

The tests share one cluster of 3+2 with restricted Pod Security and a deny-all NetworkPolicy, and each leaves it Ready. A client writes all the time.
They run in the order of this file, because a host gets each step of the ladder only so often.
"""

import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from labkit.firmware import firmware
from labkit.product import IMAGES, wait_for
from labkit.sickness import FAULTS, assert_a_pod_starts, assert_named, repairs, run
from labkit.traffic import ApiClient
from sealab import faults
from sealab.machines import MachineSpec
from sealab.machines.systems import EL
from sealab.mirror import FLANNEL
from sealcluster.api import REPAIR_ANNOTATION

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

CONTROL_PLANE, WORKERS = ("m1", "m2", "m3"), ("m4", "m5")
REGISTRY = "/var/lib/sealos/data/ha/rootfs/registry/docker"
DENY_ALL = {
    "apiVersion": "networking.k8s.io/v1",
    "kind": "NetworkPolicy",
    "metadata": {"name": "deny-all"},
    "spec": {"podSelector": {}, "policyTypes": ["Ingress", "Egress"]},
}
SIDE_BY_SIDE = [
    {"m4": "hung-containerd", "m5": "empty-kubelet-conf"},
    {"m2": "damaged-runc", "m3": "leaked-addresses"},
    {"m4": "empty-kubelet-config", "m5": "missing-ca"},
    {"m1": "hung-kubelet", "m2": "zeroed-containerd-config"},
    {"m4": "damaged-cni-plugin", "m3": "missing-subnet-env"},
    {"m5": "empty-client-certificate", "m1": "missing-cni-configuration"},
]
"""Faults that need no reboot. Two of them at a time halve the duration."""


@pytest.fixture(scope="module")
def here(module_managed):
    images = (IMAGES[0], FLANNEL)
    # m5 loses /etc/resolv.conf, which the kubelet reads only without systemd-resolved.
    managed = module_managed(4, MachineSpec("m5", system=EL), images=images)
    managed.apply(managed.site.document(CONTROL_PLANE, WORKERS, images=images, hostRepair={"rebuild": True}))
    managed.ready(seconds=900)
    managed.cluster().kubectl("label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")
    managed.cluster().kubectl("create", "-f", "-", stdin=json.dumps(DENY_ALL))
    with firmware(managed.site.lab, faults):
        yield managed


@pytest.fixture(scope="module", autouse=True)
def client(here):
    addresses = [here.site.lab.machines[name].address for name in CONTROL_PLANE]
    with ApiClient(here.cluster().kubeconfig, lambda: addresses, here.site.folder, pause=1.0, looks_first=True) as writing:
        yield writing


@pytest.fixture(autouse=True)
def _repaired_by_a_person(here):
    """Asks for the repair of each host that a failed test has left sick, or that has stopped the automatic repairs."""
    for host in (*CONTROL_PLANE, *WORKERS):
        if f"{REPAIR_ANNOTATION}={host}" in json.dumps(here.get()["status"]):
            value = f"{host}@{time.time():.0f}"
            here.kubectl("annotate", "--overwrite", "sealcluster", "ha", f"{REPAIR_ANNOTATION}={value}")
            here.told("the request to arrive", lambda value=value: value in json.dumps(here.get()["status"]), 60)
    here.ready(seconds=900)


def steps_of(here, host):
    return repairs(here.site.lab.machines).get(host, [])


def suffer(here, host, name):
    fault = FAULTS[name]
    run(here, host, fault.command)
    try:
        assert_named(here, f"{host}:? {fault.words}", fault.within)
    finally:
        if fault.undo:
            run(here, host, fault.undo)


def side_by_side(function, items):
    with ThreadPoolExecutor() as threads:
        list(threads.map(function, items))


def assert_heals(here, *hosts):
    here.ready(seconds=900)
    for host in hosts:
        assert_a_pod_starts(here, host)
        assert not here.cluster().get("node", host)["spec"].get("unschedulable")


def test_policies_and_a_partition_cause_no_repair(here):
    lab, cluster = here.site.lab, here.cluster()
    faults.cut(lab, lab.machines["m5"])
    try:
        wait_for("the Node to be NotReady", lambda: "m5" not in cluster.ready_nodes(), 120, every=3)
        here.told("Ready to end", lambda: not here.is_ready(), 120)
    finally:
        faults.heal(lab, lab.machines["m5"])
    assert_heals(here, "m5")
    assert repairs(lab.machines) == {}
    assert here.events("HostUnhealthy") == []


@pytest.mark.parametrize("sick", SIDE_BY_SIDE, ids=lambda sick: "+".join(sick.values()))
def test_these_faults_are_repaired_without_a_reboot(here, sick):
    before = {host: len(steps_of(here, host)) for host in sick}
    side_by_side(lambda host: suffer(here, host, sick[host]), sick)
    assert_heals(here, *sick)
    assert {step for host in sick for step in steps_of(here, host)[before[host] :]} == {"restart"}


def test_a_damaged_database_of_containerd_takes_a_rebuild_and_keeps_node_and_volumes(here):
    cluster, before = here.cluster(), steps_of(here, "m2")
    cluster.kubectl("label", "node", "m2", "example.com/rack=7")
    node, members = cluster.get("node", "m2")["metadata"], cluster.etcd_members(here.site, "m1")
    run(here, "m2", "mkdir -p /opt/local-path-provisioner && echo rows >/opt/local-path-provisioner/data")
    suffer(here, "m2", "damaged-containerd-database")
    assert_heals(here, "m2")
    assert steps_of(here, "m2") == [*before, "restart", "rebuild"]
    after = cluster.get("node", "m2")["metadata"]
    assert after["uid"] == node["uid"]
    assert after["labels"] == node["labels"]
    assert cluster.etcd_members(here.site, "m1") == members
    assert run(here, "m2", "cat /opt/local-path-provisioner/data") == "rows\n"


def test_a_bridge_with_a_wrong_address_takes_a_reboot(here):
    suffer(here, "m4", "wrong-bridge-address")
    assert_heals(here, "m4")
    assert steps_of(here, "m4")[-2:] == ["restart", "reboot"]


def test_a_missing_resolv_conf_is_left_to_a_person_while_a_damaged_member_is_replaced_and_its_data_are_kept(here):
    cluster, steps = here.cluster(), steps_of(here, "m5")
    sick = {"m5": "missing-resolv-conf", "m3": "damaged-etcd-database"}
    before = {member["name"]: member["ID"] for member in cluster.etcd_members(here.site, "m1")}
    side_by_side(lambda host: suffer(here, host, sick[host]), sick)
    assert_heals(here, *sick)
    assert steps_of(here, "m5") == steps
    after = {member["name"]: member["ID"] for member in cluster.etcd_members(here.site, "m1")}
    assert [name for name in CONTROL_PLANE if after[name] != before[name]] == ["m3"]
    assert run(here, "m3", "find /var/lib/etcd -path '*damaged*' -name db")


def test_a_damaged_checkpoint_of_the_kubelet_takes_a_rebuild(here):
    suffer(here, "m4", "damaged-checkpoint")
    assert_heals(here, "m4")
    assert steps_of(here, "m4")[-2:] == ["restart", "rebuild"]


def test_a_dead_webhook_is_named_for_pods_and_for_leases(here):
    rule = {"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["CREATE", "UPDATE"], "resources": ["leases", "pods"]}
    namespaces = {"key": "kubernetes.io/metadata.name", "operator": "In", "values": ["default", "kube-system"]}
    hook = {
        "name": "dead.example.com",
        "clientConfig": {"service": {"namespace": "default", "name": "absent"}},
        "namespaceSelector": {"matchExpressions": [namespaces]},
        "rules": [rule],
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    kind = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration"}
    cluster, before = here.cluster(), repairs(here.site.lab.machines)
    cluster.kubectl("create", "-f", "-", stdin=json.dumps({**kind, "metadata": {"name": "dead"}, "webhooks": [hook]}))
    try:
        side_by_side(lambda words: assert_named(here, f"{words}: [^;]*dead.example.com"), ("admits no pod", "renews its Lease"))
    finally:
        cluster.kubectl("delete", "validatingwebhookconfiguration", "dead")
    assert_heals(here, "m5")
    assert repairs(here.site.lab.machines) == before


def test_coredns_kube_proxy_and_the_registrys_content_come_back(here):
    cluster, system = here.cluster(), ("-n", "kube-system")
    corefile = cluster.get(*system, "configmap", "coredns")["data"]["Corefile"] + "# edited\n"
    cluster.kubectl(*system, "patch", "configmap", "coredns", "-p", json.dumps({"data": {"Corefile": corefile}}))
    workloads = ("deployment/coredns", "daemonset/kube-proxy")
    cluster.kubectl(*system, "delete", *workloads)
    run(here, "m1", f"rm -r {REGISTRY}")
    assert_named(here, "was deleted|has lost its content|cluster DNS does not answer")
    wait_for("both", lambda: len(cluster.kubectl(*system, "get", *workloads, "-o", "name", check=False).split()) == 2, 300, every=3)
    assert_heals(here, "m5")
    assert cluster.get(*system, "configmap", "coredns")["data"]["Corefile"] == corefile
    assert run(here, "m1", f"ls {REGISTRY}/registry/v2/repositories")


def test_the_client_has_lost_no_write(here, client):
    confirmed = wait_for("a write", lambda: client.confirmed, 60)
    print(f"{client.writes} writes, {client.retries} of them at the second attempt; failed: {client.failures}")  # noqa: T201 - shown with -s
    assert client.lost == []
    assert int(here.cluster().get("configmap", "traffic")["data"]["count"]) >= confirmed
