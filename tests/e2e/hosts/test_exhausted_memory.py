"""A pod takes all memory of a worker. That must be a virtual machine, because the others use the memory of the computer."""

import time

import pytest

from labkit.kubelets import start_pod
from labkit.product import wait_for
from sealab.machines import MachineSpec

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(1800)]

MEMORY_MIB = 1280
TAKE_ALL = "python3 -c \"pages = [b'x' * (8 << 20) for _ in range(1000)]\""
PODS_LIMIT = "cat /sys/fs/cgroup/kubepods.slice/memory.max"


def test_the_pod_is_ended_while_ssh_answers_and_the_node_stays_ready(managed):
    here = managed(1, MachineSpec("v1", kind="vm", memory_mib=MEMORY_MIB, disk_gib=8))
    worker = here.site.lab.machines["v1"]
    document = here.site.document(["m1"], ["v1"])
    # An emulated processor has no time for CoreDNS and the probes of other pods.
    document["spec"]["hosts"][0]["taints"] = []
    document["spec"]["hosts"][1]["taints"] = [{"key": "emulated", "effect": "NoSchedule"}]
    here.apply(document)
    here.ready(seconds=1200)
    cluster = here.cluster()
    total = int(worker.exec("grep MemTotal /proc/meminfo").stdout.split()[1]) << 10
    assert total - int(worker.exec(PODS_LIMIT).stdout) == 512 << 20

    def ready_since():
        (ready,) = (each for each in cluster.get("node", "v1")["status"]["conditions"] if each["type"] == "Ready")
        return ready["status"], ready["lastTransitionTime"]

    def services():
        return worker.exec("systemctl show -p MainPID kubelet containerd ssh").stdout

    node_before, services_before, logins = ready_since(), services(), []

    def has_ended():
        began = time.monotonic()
        worker.ssh("true", timeout=60)
        logins.append(time.monotonic() - began)
        status = cluster.get("pod", "greedy")["status"]
        return status if status["phase"] == "Failed" else None

    began = time.monotonic()
    available = worker.ssh("grep MemAvailable /proc/meminfo").stdout
    print(f"before: a login takes {time.monotonic() - began:.1f} s; {available!r} of {total >> 10} kB")  # noqa: T201 - for people
    start_pod(cluster, "greedy", "v1", TAKE_ALL)
    status = wait_for("the pod to be ended", has_ended, 600, every=1)
    cause = status.get("reason") or status["containerStatuses"][0]["state"]["terminated"]["reason"]
    print(f"{cause}; the slowest of {len(logins)} logins took {max(logins):.1f} s")  # noqa: T201 - for people
    assert cause in ("OOMKilled", "Evicted")
    assert (ready_since(), services()) == (node_before, services_before)
    assert node_before[0] == "True"
