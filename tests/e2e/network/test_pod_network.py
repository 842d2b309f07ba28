"""Ready follows what pods can really reach. Each fault is named within 90 seconds, and Ready returns when it is gone."""

import json
import time

import pytest

from labkit.built_in import HELLO, assert_pods_connected
from labkit.network import is_ready_without_alarm
from labkit.product import wait_for
from sealab import faults
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(1800)]

IMAGES = (f"kubernetes:{KUBERNETES}", FLANNEL, "hello:v1")
CONTROL_PLANE, WORKERS = ["m1"], ["m2", "m3"]


def document(here):
    return here.site.document(CONTROL_PLANE, WORKERS, images=IMAGES)


def ready_without_alarm(here, seconds=600):
    here.told("Ready", lambda: is_ready_without_alarm(here), seconds)


@pytest.fixture(scope="module")
def here(module_managed):
    here = module_managed(3, images=IMAGES)
    here.apply(document(here))
    ready_without_alarm(here)
    assert here.condition("NetworkHealthy")["message"] == "pod traffic, Services and DNS work on 3 hosts"
    return here


@pytest.fixture(autouse=True)
def ready_before(here):
    here.ready(seconds=180)


def named_fault(here, limit):
    """Waits until the network is the reason why the cluster is not Ready, and returns the message."""
    began = time.monotonic()
    here.told("the fault to be named", lambda: here.condition("Ready")["reason"] == "NetworkUnhealthy", 300)
    message, took = here.condition("NetworkHealthy")["message"], time.monotonic() - began
    print(f"after {took:.0f} s: {message}")  # noqa: T201 - for people who read the output
    limit(took, 90, "naming the fault")
    return message


@pytest.mark.parametrize(
    ("match", "expected"),
    [("", "{host} reaches no pod on other hosts: is 8472/udp open?"), ("meta length gt 1400", "loses packets of full size from ")],
    ids=["all packets", "large packets"],
)
def test_a_host_with_dns_drops_packets_of_the_tunnel(here, limit, match, expected):
    hosts = {pod["spec"]["nodeName"] for pod in here.cluster().pods("k8s-app=kube-dns", "kube-system")}
    machine = here.site.lab.machines[max(hosts)]
    chain = "add chain ip fault input { type filter hook input priority -10; }"
    machine.exec(f"nft 'add table ip fault; {chain}; add rule ip fault input udp dport 8472 {match} drop'")
    try:
        message = named_fault(here, limit)
    finally:
        machine.exec("nft delete table ip fault")
    assert expected.format(host=machine.name) in message
    assert machine.name in message
    here.ready(seconds=120)


def test_flanneld_crashes(here, limit):
    cluster, flannel = here.cluster(), ("-n", "kube-flannel")

    def configure(text):
        cluster.kubectl(*flannel, "patch", "configmap", "kube-flannel-cfg", "-p", json.dumps({"data": {"net-conf.json": text}}))
        cluster.kubectl(*flannel, "delete", "pod", "--field-selector", "spec.nodeName=m2")

    working = cluster.get(*flannel, "configmap", "kube-flannel-cfg")["data"]["net-conf.json"]
    configure(working.replace("vxlan", "pigeon"))
    try:
        message = named_fault(here, limit)
    finally:
        configure(working)
    assert "on m2 keeps crashing (exit code 1): " in message
    assert "pigeon" in message
    here.ready(seconds=120)


def test_the_daemon_set_is_deleted_and_a_host_reboots(here, limit):
    cluster, machine = here.cluster(), here.site.lab.machines["m3"]
    cluster.kubectl("-n", "kube-flannel", "delete", "daemonset", "kube-flannel-ds")
    assert "kube-flannel/kube-flannel-ds is gone" in named_fault(here, limit)
    faults.reboot(here.site.lab, machine)
    here.kubectl("annotate", "sealcluster", "ha", "sealcluster.io/retry=1")
    wait_for("the DaemonSet", lambda: cluster.kubectl("-n", "kube-flannel", "get", "daemonset", "-o", "name"), 120, every=2)
    cluster.kubectl("run", "afterwards", f"--image={HELLO}", "--overrides", json.dumps({"spec": {"nodeName": "m3"}}))
    cluster.kubectl("wait", "--for=condition=Ready", "--timeout=180s", "pod/afterwards", timeout=190)
    cluster.kubectl("delete", "pod", "afterwards", "--grace-period=1")
    here.ready(seconds=180)


def test_a_reboot_and_a_maintenance_raise_no_alarm(here):
    aside = document(here)
    aside["spec"]["hosts"][1]["maintenance"] = True
    here.apply(aside)
    ready_without_alarm(here)
    faults.reboot(here.site.lab, here.site.lab.machines["m2"])
    faults.reboot(here.site.lab, here.site.lab.machines["m3"])
    here.apply(document(here))
    ready_without_alarm(here)
    assert here.condition("NetworkHealthy")["message"] == "pod traffic, Services and DNS work on 3 hosts"


def assert_services_answer_at_once(here):
    for machine in here.site.lab.machines.values():
        address = here.cluster().get("service", "kubernetes")["spec"]["clusterIP"]
        assert machine.exec(f"curl -s -k -m 5 https://{address}/livez").stdout == b"ok"


def test_all_hosts_move_and_a_snapshot_from_before_is_restored(here):
    lab = here.site.lab
    earlier = here.get()["status"].get("snapshots")
    here.kubectl("annotate", "sealcluster", "ha", "sealcluster.io/snapshot=before-the-move")
    here.told("the snapshot", lambda: here.get()["status"].get("snapshots") != earlier, 120)
    snapshot = here.get()["status"]["snapshots"][0]["name"]
    for machine in lab.machines.values():
        machine.exec("sync")
        faults.power_off(lab, machine)
    faults.change_network(lab)
    for machine in lab.machines.values():
        faults.power_on(lab, machine)
    here.apply(document(here))
    ready_without_alarm(here)
    assert_services_answer_at_once(here)

    here.kubectl("annotate", "sealcluster", "ha", f"sealcluster.io/restore={snapshot}")
    here.told("the restore to begin", lambda: not here.is_ready(), 120)
    ready_without_alarm(here)
    nodes = here.cluster().get("nodes")["items"]
    known = {node["metadata"]["name"]: node["metadata"]["annotations"]["flannel.alpha.coreos.com/public-ip"] for node in nodes}
    assert known == {name: machine.address for name, machine in lab.machines.items()}
    assert_services_answer_at_once(here)
    assert_pods_connected(here.cluster(), WORKERS)
