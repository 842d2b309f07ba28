"""Boots that write /etc/hosts anew, as cloud-init does: the cluster comes back without a hand, and without an operator."""

from datetime import UTC, datetime

import pytest

from labkit.cluster import Cluster
from labkit.product import wait_for
from sealab.machines import MachineSpec

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

LOST = "192.0.2.9 lost.example"
"""A line of /etc/hosts that does not survive a boot."""


def test_every_machine_of_a_highly_available_cluster_is_rebooted_in_turn(managed, fault):
    names = ["m1", "m2", "m3", "m4"]
    here = managed(*(MachineSpec(name, cloud_hosts=True) for name in names))
    lab, machines = here.site.lab, here.site.lab.machines
    here.apply(here.site.document(names[:3], names[3:]))
    here.ready()
    cluster = here.cluster()
    for name in names:
        boot = machines[name].exec("cat /proc/sys/kernel/random/boot_id; cat /proc/1/stat | cut -d' ' -f22").stdout
        machines[name].exec(f"echo {LOST} >>/etc/hosts")
        fault.reboot(lab, machines[name])
        assert machines[name].exec("cat /proc/sys/kernel/random/boot_id; cat /proc/1/stat | cut -d' ' -f22").stdout != boot
        assert LOST.encode() not in machines[name].exec("cat /etc/hosts").stdout, "the boot rewrote the file"
        wait_for(f"{name}'s entries to be back", lambda m=machines[name]: b"sealos.hub" in m.exec("cat /etc/hosts").stdout, 180)
        wait_for(f"the API server on {name}", lambda: cluster.kubectl("get", "--raw=/readyz", check=False) == "ok", 240)
        here.ready()
        wait_for("every node to be Ready", lambda: cluster.ready_nodes() == set(names), 120)
    assert sorted(m["name"] for m in cluster.etcd_members(here.site, "m1")) == names[:3]
    wait_for("hello to run", lambda: any(p["status"]["phase"] == "Running" for p in cluster.pods("app=hello", "default")), 120)


def test_a_cluster_of_the_command_line_comes_back_after_a_power_cut(site, fault):
    here = site(*(MachineSpec(name, cloud_hosts=True) for name in ("m1", "m2")))
    lab, machines = here.lab, here.lab.machines
    here.apply(here.document(["m1"], ["m2"]))
    before = {name: machine.exec("cat /etc/hosts").stdout for name, machine in machines.items()}
    for machine in machines.values():
        machine.exec(f"echo {LOST} >>/etc/hosts")
        fault.power_off(lab, machine)
    off = datetime.now(UTC).isoformat()
    for machine in machines.values():
        fault.power_on(lab, machine)

    def heartbeats():
        """Whose kubelet has reached the API by its name since the power cut."""
        columns = "jsonpath={range .items[*]}{.metadata.name} {.spec.renewTime}{'\\n'}{end}"
        leases = cluster.kubectl("get", "leases", "-n", "kube-node-lease", "-o", columns, check=False)
        return {name for name, time in (line.split() for line in leases.splitlines()) if time > off}

    cluster = Cluster(here.kubeconfig())
    wait_for("both kubelets to reach the API", lambda: heartbeats() == {"m1", "m2"}, 300)
    wait_for("both nodes to be Ready", lambda: cluster.ready_nodes() == {"m1", "m2"}, 120)
    assert {name: machine.exec("cat /etc/hosts").stdout for name, machine in machines.items()} == before
