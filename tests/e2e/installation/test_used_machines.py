"""The README's command makes a cluster of machines that have a past. What cannot work there is named by preflight, with a remedy that works."""

import json
import re
import time

import pytest
import yaml

from labkit import own_wheel
from labkit.add_ons import pretend_queue
from labkit.cluster import Cluster
from labkit.firmware import firmware
from labkit.first_run import resolve_and_write, workstation
from labkit.machines import numbered
from labkit.manifests import ROOT
from sealab import faults
from sealab.machines.systems import USED
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]  # the add-ons may have to be built first

NODES = ["default-m1", "default-w1"]

FORMER_CLUSTER = """
# kubeadm reset has left the bridge, the tunnel and the routes of Flannel, and kube-proxy's rule for an API server that is gone.
ip link add cni0 type bridge
ip address add 10.244.0.1/24 dev cni0
ip link add flannel.1 type vxlan id 1 dev eth0 dstport 8472 nolearning
ip address add 10.244.0.0/32 dev flannel.1
ip link set cni0 up
ip link set flannel.1 up
ip route add 10.244.1.0/24 via 10.244.1.0 dev flannel.1 onlink
iptables -t nat -N KUBE-SERVICES
iptables -t nat -A OUTPUT -j KUBE-SERVICES
iptables -t nat -A KUBE-SERVICES -d 10.96.0.1 -p tcp --dport 443 -j DNAT --to-destination 127.0.0.1:9
iptables-legacy -N KUBE-FIREWALL
iptables-legacy -A OUTPUT -j KUBE-FIREWALL
iptables-legacy -A KUBE-FIREWALL -d 10.96.0.0/12 -j DROP

# Its packages were removed and not purged. That keeps their configuration, and masks their units.
mkdir -p /etc/containerd /etc/cni/net.d
echo 'disabled_plugins = ["cri"]' >/etc/containerd/config.toml
echo 'KUBELET_EXTRA_ARGS=' >/etc/default/kubelet
ln -s /dev/null /etc/systemd/system/containerd.service
echo '{"name": "cbr0", "cniVersion": "0.3.1", "plugins": [{"type": "flannel"}]}' >/etc/cni/net.d/10-flannel.conflist

# It had the same names as ours, and the last line of the file does not end.
printf '127.0.0.9 apiserver.cluster.local\\n127.0.0.9 sealos.hub' >>/etc/hosts

# Docker is gone too, but its bridge stays until the next boot.
ip link add docker0 type bridge
ip address add 172.17.0.1/16 dev docker0
"""

TAILSCALE = """
ip tuntap add tailscale0 mode tun
ip address add 100.101.102.103/32 dev tailscale0
ip link set tailscale0 up
iptables -N ts-input
iptables -I INPUT -j ts-input
iptables -A ts-input -s 100.101.102.103 -i lo -j ACCEPT
iptables -A ts-input -s 100.64.0.0/10 ! -i tailscale0 -j DROP
"""


def follow_remedies(desk, hosts):
    """Does on each host what preflight's report says to run or to remove there."""
    report = json.loads(own_wheel.attempt(desk.program, "preflight", "-o", "json").stdout)
    for check in (check for check in report["checks"] if not check["ok"]):
        if command := check["remedy"].partition("as root: ")[2]:
            hosts[check["host"]].exec(f"set -e; {command}")
        elif "remove what is named" in check["remedy"]:
            hosts[check["host"]].exec(f"rm -r {' '.join(re.findall(r'/[^ ,]+', check['message']))}")


def assert_pods_reach_a_service(cluster: Cluster, line: str):
    assert cluster.ready_nodes() == set(NODES)
    for node in NODES:
        assert resolve_and_write(cluster, node, line)[-1] == line
    cluster.kubectl("delete", "pod", *NODES)  # they have no controller, so a reboot would end them for good


def reboot_in_turn(desk, lab):
    """Lets the system of each host ask for a reboot, and allows that."""
    for machine in lab.machines.values():
        machine.exec("touch /run/reboot-required")
    manifest = yaml.safe_load((desk.program.parents[2] / ".sealcluster/default/cluster.yaml").read_text())
    manifest["spec"]["rollout"]["reboot"] = "IfRequired"
    file = desk.program.parents[2] / "cluster.yaml"
    file.write_text(yaml.safe_dump(manifest))
    with firmware(lab, faults) as booted:
        desk.command("apply", "-f", str(file), "--yes")
    assert booted == list(lab.machines)


@pytest.mark.parametrize("user", ["root", "ops"])
def test_run_names_what_cannot_work_and_then_makes_a_cluster_that_outlasts_a_reboot(machines, tmp_path, limit, user):
    lab = machines(*numbered(2, system=USED, user=user))
    control_plane, worker = lab.machines.values()
    pretend_queue(lab.machines.values())
    for machine in (control_plane, worker):
        machine.exec(f"set -e; {FORMER_CLUSTER}")
    worker.exec(f"set -e; {TAILSCALE}")

    with workstation(tmp_path, KUBERNETES) as desk:
        began = time.monotonic()
        refused = own_wheel.attempt(desk.program, *desk.run_words(control_plane, "--nodes", worker.address))
        took = time.monotonic() - began
        print(f"run was refused after {took:.0f} s", refused.stdout, refused.stderr)  # noqa: T201 -- a measurement
        assert refused.returncode == 3
        said = " ".join((refused.stdout + refused.stderr).split())
        expected = ["cni0", "flannel.1", "KUBE-", "10-flannel.conflist", "maxPerCore"]
        assert [word for word in expected if word not in said] == []
        assert [word for word in ("docker0", "100.101.102.103", "--pod-subnet") if word in said] == []
        limit(took, 30)

        follow_remedies(desk, dict(zip(NODES, (control_plane, worker), strict=True)))
        for_containers = ["--config-file", str(ROOT / "hack/lab/kubeadm.yaml")]
        cluster = desk.run(control_plane, "--nodes", worker.address, *for_containers)
        assert_pods_reach_a_service(cluster, "created")
        assert desk.is_ready()

        reboot_in_turn(desk, lab)
        assert_pods_reach_a_service(cluster, "rebooted")
        for machine in (control_plane, worker):
            assert b"LIMIT" in machine.exec("ufw status").stdout
