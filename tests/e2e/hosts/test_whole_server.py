"""A user's exact situation: the README's first command, on a server with its own kernel, cgroup v2 and real boot services.

The cluster gets none of the lab's settings for kubeadm. The tests share it and run in order, because an emulated machine is slow.
For the same reason it has only one of the standard add-ons.
"""

from dataclasses import dataclass

import pytest

from labkit.cluster import Cluster
from labkit.first_run import VERSION, Workstation, resolve_and_write, workstation
from labkit.product import touched, wait_for
from sealab import faults
from sealab.machines import Lab, MachineSpec

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(7200)]  # Kubernetes may have to be built first

NODE = "default-m1"
PATIENCE = 1200
SWAP_FILE = """set -e
fallocate -l 64M /swap.img && chmod 600 /swap.img && mkswap /swap.img
echo '/swap.img none swap sw 0 0' >>/etc/fstab && systemctl daemon-reload && swapon -a
"""
"""What Ubuntu's installer sets up."""


@dataclass
class Server:
    lab: Lab
    desk: Workstation
    cluster: Cluster

    @property
    def machine(self):
        return self.lab.machines["v1"]

    def run(self, command):
        return self.machine.exec(command, timeout=PATIENCE).stdout.decode().split()

    def swap_areas(self):
        return sorted(self.run("swapon --noheadings --show=NAME"))

    def wait_until_ready(self):
        """Only observes, so the host has to recover by itself."""
        wait_for("the cluster to be Ready", self.desk.is_ready, PATIENCE, every=20)

    def write(self, line):
        return resolve_and_write(self.cluster, NODE, line, PATIENCE)


@pytest.fixture(scope="module")
def server(module_machines, tmp_path_factory):
    with workstation(tmp_path_factory.mktemp("home")) as desk:
        lab = module_machines(MachineSpec("v1", kind="vm", system="like-ubuntu-vm", firewall="ufw", memory_mib=4096, disk_gib=16))
        machine = lab.machines["v1"]
        machine.exec("systemctl is-system-running --wait", timeout=PATIENCE)
        machine.exec(SWAP_FILE, timeout=PATIENCE)
        yield Server(lab, desk, desk.run(machine, add_ons="local-path"))


def test_a_pod_resolves_a_service_and_writes_to_a_pvc(server):
    assert server.cluster.get("node", NODE)["status"]["nodeInfo"]["kubeletVersion"] == VERSION
    assert server.run("stat -fc %T /sys/fs/cgroup") == ["cgroup2fs"]
    assert server.write("created") == ["created"]


def test_swap_stays_off_when_systemd_starts_a_unit(server):
    server.run("systemd-run --wait --property After=dev-zram0.swap --property After=swap.img.swap true")
    assert server.swap_areas() == []


def test_netplan_and_needrestart_leave_it_ready_and_the_pods_in_place(server):
    pods, networkd = "crictl pods -q --state Ready | sort", "systemctl show --value -p MainPID systemd-networkd"
    before = server.run(pods)
    server.run("netplan apply")
    former_networkd = server.run(networkd)
    # An upgrade of the C library replaces its file, and needrestart then restarts nearly every service.
    server.run("cd /usr/lib/x86_64-linux-gnu && cp -p libc.so.6 new && sync new && mv new libc.so.6 && needrestart -l -r a")
    assert server.run(networkd) != former_networkd
    server.wait_until_ready()
    assert server.write("restarted")[-1] == "restarted"
    assert server.run(pods) == before


def test_a_restart_of_networkd_spares_the_routes_and_rules_of_a_pod_network(server):
    default_route = server.run("ip route show default")
    device = default_route[default_route.index("dev") + 1]
    # As Calico's and Cilium's. A route through the device would go with its address, which this networkd removes and adds again.
    route, rule = "blackhole 198.51.100.0/24 proto bird", "fwmark 0x7357 table 7357"
    server.run(f"ip route add {route} && ip rule add {rule}")
    server.run(f"systemctl restart systemd-networkd && /usr/lib/systemd/systemd-networkd-wait-online --interface {device}")
    assert server.run("ip route show 198.51.100.0/24") != []
    assert server.run("ip rule show table 7357") != []
    server.run(f"ip route del {route} && ip rule del {rule}")


def test_it_is_ready_after_a_power_cut_although_cloud_init_rewrites_the_hosts_file(server):
    server.run("echo '192.0.2.1 by-hand' >>/etc/hosts && sync /etc/hosts")
    written = server.write("confirmed")
    server.cluster.kubectl("create", "configmap", "confirmed")
    faults.reboot(server.lab, server.machine)
    server.wait_until_ready()
    assert "by-hand" not in server.run("cat /etc/hosts")
    assert server.cluster.get("configmap", "confirmed")
    assert server.write("booted") == [*written, "booted"]
    assert server.swap_areas() == []


def test_the_reset_gives_the_host_its_swap_back(server):
    server.desk.command("delete", "default", "--reset", "--yes")
    assert touched(server.machine) == ""
    assert server.swap_areas() == ["/dev/zram0", "/swap.img"]
