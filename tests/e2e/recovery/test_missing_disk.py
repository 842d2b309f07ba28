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
UNGUARDED = "/etc/systemd/system/kubelet.service.d/05-unguarded.conf"
AS_BEFORE_RECIPE_5 = (
    f"(echo '[Service]' && echo ExecStartPre= && grep ^ExecStartPre /etc/systemd/system/kubelet.service | grep -v wait-for) >{UNGUARDED}"
)
NOT_MOUNTED = "its data are missing in /var/lib/etcd"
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


def reboot_after(fleet, command, names=tuple(CLUSTERS)):
    for name in names:
        machine = fleet.site.lab.machines[FIRST[name]]
        machine.exec(f"{command} && sync")
        faults.reboot(fleet.site.lab, machine)


def message_with(fleet, name, text):
    def look():
        message = fleet.condition("Ready", name)["message"]
        return message if text in message else None

    message = fleet.told(f"Ready to say {text!r}", look, 300, name)
    print(f"{name}: {message}")  # noqa: T201 - for people
    return message


def follow_remedy(fleet, name, request):
    """Wait for Ready, and make this request if the status asks for it. Beside a quorum, an empty member may also catch up by itself."""

    def asked():
        # Nobody has filled the empty member again, so its data are not the way.
        return re.search(rf"sealcluster\.io/{request}=(?!\S+/data-)[^\s;]+", fleet.condition("Stalled", name)["message"])

    found = fleet.told("Ready or a remedy", lambda: asked() or fleet.is_ready(name), 300, name)
    if found is not True:
        print(f"{name}: {found.string}")  # noqa: T201 - for people
        fleet.kubectl("annotate", "sealcluster", name, "--overwrite", found[0])
    fleet.ready(name)


def objects(fleet, name):
    items = fleet.cluster(name).get("nodes,deployments,configmaps")["items"]
    return {(item["kind"], item["metadata"]["name"], item["metadata"]["uid"]) for item in items}


def journals(fleet, hosts):
    """Return the jobs of these hosts, without those by which another host's registry takes the first place."""
    lines = {host: journal(fleet.site.lab.machines[host]) for host in hosts}
    return {host: [step for _, step in lines[host] if not re.search("regist|hosts|keep", step)] for host in hosts}


def test_a_missing_disk_costs_nothing_but_the_mount(fleet, limit):
    for name in CLUSTERS:
        fleet.cluster(name).kubectl("create", "configmap", "after-the-snapshot")
    before = {name: objects(fleet, name) for name in CLUSTERS}
    reboot_after(fleet, f"{REMOVE_DISK} && {AS_BEFORE_RECIPE_5}", ["small"])
    reboot_after(fleet, REMOVE_DISK, ["large"])
    began = time.monotonic()
    others = journals(fleet, fleet.site.lab.machines.keys() - set(FIRST.values()))
    assert "/var/lib/etcd" in message_with(fleet, "small", "etcd has lost its data on m1")
    message_with(fleet, "large", NOT_MOUNTED)
    print(f"both were named after {time.monotonic() - began:.0f} s")  # noqa: T201 - for people
    limit(time.monotonic() - began, 120, "naming the lost data")

    while time.monotonic() - began < OUTAGE:
        assert [fleet.condition("EtcdHealthy", name)["status"] for name in CLUSTERS] == ["False", "False"]
        time.sleep(10)
    assert journals(fleet, others) == others

    reboot_after(fleet, f"rm -f {UNGUARDED}; {ADD_DISK}")
    for name in CLUSTERS:
        fleet.ready(name)
        assert objects(fleet, name) == before[name]


def test_one_of_three_members_gets_its_disk_back_after_it_has_started_empty(fleet):
    before, first = objects(fleet, "large"), fleet.site.lab.machines[FIRST["large"]]
    reboot_after(fleet, f"{REMOVE_DISK} && {AS_BEFORE_RECIPE_5}", ["large"])
    message_with(fleet, "large", NOT_MOUNTED)
    fleet.told("etcd to start", lambda: first.exec("test -d /var/lib/etcd/member/wal", check=False).returncode == 0, 120, "large")
    reboot_after(fleet, f"rm -rf /var/lib/etcd/member {UNGUARDED}; {ADD_DISK}", ["large"])
    follow_remedy(fleet, "large", "repair")
    assert objects(fleet, "large") == before


def test_the_kubelet_waits_for_the_disk_and_the_remedy_does_without_it(fleet):
    before = {name: objects(fleet, name) for name in CLUSTERS}
    reboot_after(fleet, REMOVE_DISK)
    for name, host in FIRST.items():
        machine = fleet.site.lab.machines[host]
        message_with(fleet, name, "acknowledge-data=")
        assert machine.exec("crictl ps -q --name etcd").stdout == b""
        asked = re.search(r"sealcluster\.io/acknowledge-data=[^\s;]+", fleet.condition("Stalled", name)["message"])
        fleet.kubectl("annotate", "sealcluster", name, "--overwrite", asked[0])
    follow_remedy(fleet, "small", "restore")
    follow_remedy(fleet, "large", "repair")
    assert objects(fleet, "large") == before["large"]
    assert objects(fleet, "small") == {each for each in before["small"] if each[1] != "after-the-snapshot"}
