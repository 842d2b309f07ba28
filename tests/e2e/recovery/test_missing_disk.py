"""The first control-plane host boots without etcd's disk. Clusters of 1+2 and 3+2 go through that side by side, because most of it is waiting."""

import re
import time

import pytest

from labkit.product import journal
from sealab import faults

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(3600)]

CLUSTERS = {"small": (["m1"], ["m2", "m3"]), "large": (["m4", "m5", "m6"], ["m7", "m8"])}
FIRST = {name: control_plane[0] for name, (control_plane, _) in CLUSTERS.items()}
ADD_DISK = "mkdir -p /var/etcd-disk /var/lib/etcd && echo '/var/etcd-disk /var/lib/etcd none bind,nofail 0 0' >>/etc/fstab"
REMOVE_DISK = r"sed -i '\#/var/lib/etcd#d' /etc/fstab"
AS_BEFORE_RECIPE_5 = "rm /etc/kubernetes-mounts/kubelet"
OUTAGE = 600
"""Seconds without the disk. Every automatic repair and rejoin would have begun by then."""


@pytest.fixture(scope="module")
def fleet(module_managed):
    managed = module_managed(8)
    for name, (control_plane, workers) in CLUSTERS.items():
        managed.site.lab.machines[FIRST[name]].exec(f"{ADD_DISK} && mount /var/lib/etcd")
        managed.apply(managed.site.document(control_plane, workers, name, rollout={"removalApproval": "Always"}))
    for name in CLUSTERS:
        managed.ready(name, 1200)
    return managed


def reboot_after(fleet, command):
    for host in FIRST.values():
        machine = fleet.site.lab.machines[host]
        machine.exec(f"{command} && sync")
        faults.reboot(fleet.site.lab, machine)


def message_with(fleet, name, text):
    def look():
        message = fleet.condition("Ready", name)["message"]
        return message if text in message else None

    message = fleet.told(f"Ready to say {text!r}", look, 300, name)
    print(f"{name}: {message}")  # noqa: T201 - for people
    return message


def objects(fleet, name):
    items = fleet.cluster(name).get("nodes,deployments,configmaps")["items"]
    return {(item["kind"], item["metadata"]["name"], item["metadata"]["uid"]) for item in items}


def journals(fleet, hosts):
    return {host: journal(fleet.site.lab.machines[host]) for host in hosts}


def test_an_empty_etcd_costs_nothing_but_the_mount(fleet, limit):
    for name in CLUSTERS:
        fleet.cluster(name).kubectl("create", "configmap", "after-the-snapshot")
    before = {name: objects(fleet, name) for name in CLUSTERS}
    reboot_after(fleet, f"{REMOVE_DISK} && {AS_BEFORE_RECIPE_5}")
    began = time.monotonic()
    others = journals(fleet, fleet.site.lab.machines.keys() - set(FIRST.values()))
    for name, host in FIRST.items():
        assert "/var/lib/etcd" in message_with(fleet, name, f"etcd has lost its data on {host}")
    print(f"both were named after {time.monotonic() - began:.0f} s")  # noqa: T201 - for people
    limit(time.monotonic() - began, 120, "naming the lost data")

    while time.monotonic() - began < OUTAGE:
        assert [fleet.condition("EtcdHealthy", name)["status"] for name in CLUSTERS] == ["False", "False"]
        time.sleep(10)
    assert journals(fleet, others) == others

    reboot_after(fleet, ADD_DISK)
    for name in CLUSTERS:
        fleet.ready(name)
        assert objects(fleet, name) == before[name]


def test_the_kubelet_waits_for_the_disk_and_the_remedy_does_without_it(fleet):
    before = {name: objects(fleet, name) for name in CLUSTERS}
    reboot_after(fleet, REMOVE_DISK)
    for name, host in FIRST.items():
        machine = fleet.site.lab.machines[host]
        line, file = re.search(r"add the line (\S+) to (\S+)", message_with(fleet, name, "add the line")).groups()
        assert machine.exec("crictl ps -q --name etcd").stdout == b""
        machine.exec(f"echo {line} >>{file}")
    for name, request in (("small", "restore"), ("large", "repair")):
        message = message_with(fleet, name, f"sealcluster.io/{request}=")
        fleet.kubectl("annotate", "sealcluster", name, re.search(r"sealcluster\.io/\w+=[^\s;]+", message)[0])
    for name in CLUSTERS:
        fleet.ready(name, 900)
    assert objects(fleet, "large") == before["large"]
    assert objects(fleet, "small") == {each for each in before["small"] if each[1] != "after-the-snapshot"}
