"""The kubelet's settings in one new cluster: its defaults, those of single hosts, refused ones, a shutdown, and an upgrade.

The tests run in the order of this file, and each leaves the cluster Ready.
"""

import time

import pytest
import yaml

from labkit.cleanliness import REBOOTED, assert_clean, picture
from labkit.kubelets import running_settings, start_pod
from labkit.product import LAB_KUBEADM, wait_for
from sealab import faults
from sealab.versions import KUBERNETES, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

OTHERS = ("lab-cni:v1", "hello:v1")
OWN = {"m1": {"maxPods": 60}, "m2": {"maxPods": 50}, "m3": {"maxPods": 70}}
PATCHES = "/etc/patches"
STATIC_MEMORY = {
    "memoryManagerPolicy": "Static",
    "systemReserved": {"cpu": "100m", "memory": "924Mi"},
    "reservedMemory": [{"numaNode": 0, "limits": {"memory": "1024Mi"}}],
}


def document(here, version=PREVIOUS, shared=None, **own):
    """Returns the cluster with these settings for all kubelets, and with others than `OWN` for the named hosts."""
    kubeadm = {**LAB_KUBEADM, "kubelet": {**LAB_KUBEADM["kubelet"], **(shared or {})}, "join": {"patches": {"directory": PATCHES}}}
    made = here.site.document(["m1"], ["m2", "m3"], images=(f"kubernetes:{version}", *OTHERS), kubeadm=kubeadm)
    for row in made["spec"]["hosts"]:
        if settings := (OWN | own)[row["name"]]:
            row["kubelet"] = settings
    return made


@pytest.fixture(scope="module")
def bare():
    """The pictures of the machines before the cluster."""
    return {}


@pytest.fixture(scope="module")
def here(module_managed, bare):
    made = module_managed(3, images=(f"kubernetes:{PREVIOUS}", f"kubernetes:{KUBERNETES}", *OTHERS))
    machines = made.site.lab.machines
    for name in ("m2", "m3"):
        machines[name].exec(f"mkdir {PATCHES} && echo '{{containerLogMaxFiles: 9, maxPods: 20}}' >{PATCHES}/kubeletconfiguration.yaml")
    bare.update({name: picture(machine) for name, machine in machines.items()})
    made.apply(document(made))
    made.ready()
    return made


def apply(here, **changes):
    here.apply(document(here, **changes))
    here.ready(seconds=600 if "version" in changes else 240)


def setting(here, field):
    cluster = here.cluster()
    return {name: running_settings(cluster, name).get(field) for name in OWN}


def stored_settings(here):
    return yaml.safe_load(here.cluster().get("configmap", "kubelet-config", "-n", "kube-system")["data"]["kubelet"])


def kubelet_processes(here):
    return {name: machine.exec("systemctl show -p MainPID kubelet").stdout for name, machine in here.site.lab.machines.items()}


def drains(here, node):
    """Returns how often the Node's kubelet has seen it cordoned."""
    events = here.cluster().get("events", "--field-selector", f"reason=NodeNotSchedulable,involvedObject.name={node}")["items"]
    return sum(event.get("count", 1) for event in events)


def refusal(here, seconds=90):
    message = here.stalled("SettingsFailed", seconds=seconds)["message"]
    print(message)  # noqa: T201 - for people
    return message


def test_each_host_has_its_own_settings_and_a_reservation_for_its_size(here):
    assert setting(here, "maxPods") == {"m1": 60, "m2": 50, "m3": 70}
    assert setting(here, "containerLogMaxFiles") == {"m1": 5, "m2": 9, "m3": 9}, "the user's patches apply too"
    assert "maxPods" not in stored_settings(here), "the first host's settings are its own"
    for node in here.cluster().get("nodes")["items"]:
        capacity, allocatable = (int(node["status"][part]["memory"].removesuffix("Ki")) >> 10 for part in ("capacity", "allocatable"))
        assert capacity - allocatable - 100 == pytest.approx(min(max(capacity / 10, 512), 1472), abs=33)
        assert node["status"]["allocatable"]["cpu"].endswith("m")


def test_a_setting_that_cannot_start_is_taken_back_on_the_host_and_in_the_cluster(here):
    before = kubelet_processes(here)
    here.apply(document(here, shared={"imageGCHighThresholdPercent": 10, "imageGCLowThresholdPercent": 20}))
    assert "must be less than imageGCHighThresholdPercent" in refusal(here)
    assert setting(here, "imageGCHighThresholdPercent") == dict.fromkeys(OWN, 85)
    assert "imageGCHighThresholdPercent" not in stored_settings(here)
    assert [name for name, process in kubelet_processes(here).items() if process != before[name]] == ["m1"]
    assert here.cluster().ready_nodes() == set(OWN)
    apply(here)


def test_a_setting_that_fails_late_is_taken_back_and_its_drained_host_takes_pods_again(here):
    """The kubelet checks reservations only after it has opened its health port."""
    here.apply(document(here, m2={"maxPods": 50, "systemReserved": {"memory": "100Ti"}}))
    assert "Failed to start ContainerManager" in refusal(here)
    cluster = here.cluster()
    wait_for("m2 to be uncordoned", lambda: not cluster.get("node", "m2")["spec"].get("unschedulable"), 60)
    assert not running_settings(cluster, "m2").get("systemReserved")
    apply(here)


def test_the_static_cpu_policy_reaches_all_hosts_of_a_running_cluster(here, limit):
    began = time.monotonic()
    apply(here, shared={"cpuManagerPolicy": "static"})
    print(f"all hosts had the static policy after {time.monotonic() - began:.0f} s")  # noqa: T201 - for people
    limit(time.monotonic() - began, 90)
    assert setting(here, "cpuManagerPolicy") == dict.fromkeys(OWN, "static")
    apply(here)
    assert setting(here, "cpuManagerPolicy") == dict.fromkeys(OWN, "none")


def test_the_cpu_and_memory_managers_are_turned_on_and_off_on_a_drained_host(here):
    before, drained = kubelet_processes(here), drains(here, "m2")
    apply(here, m2={"maxPods": 50, "cpuManagerPolicy": "static", **STATIC_MEMORY})
    assert setting(here, "cpuManagerPolicy") == {"m1": "none", "m2": "static", "m3": "none"}
    assert setting(here, "memoryManagerPolicy")["m2"] == "Static"
    assert drains(here, "m2") > drained
    apply(here, m2={})
    assert setting(here, "cpuManagerPolicy")["m2"] == "none"
    assert setting(here, "maxPods")["m2"] == 20, "without the field, the user's patch counts"
    assert [name for name, process in kubelet_processes(here).items() if process != before[name]] == ["m2"]
    apply(here)


def test_a_reboot_by_hand_runs_the_pre_stop_hook_of_a_pod(here):
    lab, cluster = here.site.lab, here.cluster()
    machine = lab.machines["m3"]
    assert "kubelet" in machine.exec("systemd-inhibit --list").stdout.decode()
    hook = {"preStop": {"exec": {"command": ["/usr/bin/sh", "-c", "sleep 3; echo stopped in order >/out/pre-stop"]}}}
    start_pod(cluster, "orderly", "m3", "trap exit TERM; sleep 3600 & wait", lifecycle=hook)
    cluster.kubectl("wait", "--for=condition=Ready", "--timeout=120s", "pod/orderly", timeout=130)
    machine.exec("systemd-run --on-active=1 systemctl reboot")
    wait_for("m3 to shut down", lambda: machine.status == "stopped", 180)
    faults.power_on(lab, machine)
    assert machine.exec("cat /var/tmp/pre-stop && rm /var/tmp/pre-stop").stdout == b"stopped in order\n"
    wait_for("m3 to be back", lambda: "m3" in cluster.ready_nodes(), 180)
    cluster.kubectl("delete", "pod", "orderly")
    here.ready()


def test_an_upgrade_keeps_the_settings_of_each_host_and_brings_the_static_policy_to_all(here):
    reserved = setting(here, "kubeReserved")
    apply(here, version=KUBERNETES, shared={"cpuManagerPolicy": "static"})
    assert {node["status"]["nodeInfo"]["kubeletVersion"] for node in here.cluster().get("nodes")["items"]} == {KUBERNETES}
    assert setting(here, "maxPods") == {"m1": 60, "m2": 50, "m3": 70}
    assert setting(here, "cpuManagerPolicy") == dict.fromkeys(OWN, "static")
    assert setting(here, "kubeReserved") == reserved
    assert "maxPods" not in stored_settings(here)


def test_cleaning_removes_the_patches_and_the_kubelets_file_for_logind(here, bare):
    machines = here.site.lab.machines
    machines["m3"].exec("test -e /etc/systemd/logind.conf.d/99-kubelet.conf")
    here.delete()
    assert_clean(bare, {name: picture(machine) for name, machine in machines.items()}, *REBOOTED)
