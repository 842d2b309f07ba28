"""Two clusters from the built-in images on different systems, with their firewalls on from the start to the end.

The table of supported systems in docs/choosing.md lists these machines.
"""

import socket

import pytest

from labkit.built_in import assert_pods_connected, mirror_of
from labkit.cleanliness import REBOOTED, Intended, assert_clean, picture
from labkit.cluster import Cluster
from labkit.machines import FIREWALL_IS_ON
from labkit.product import journal, touched, wait_for
from sealab import faults
from sealab.machines import MachineSpec
from sealab.machines.systems import SUDO_USER
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]

API, ETCD, KUBELET, REGISTRY = 6443, 2379, 10250, 5000
RULES = "nft list ruleset 2>/dev/null; ufw status 2>/dev/null; true"

PROXY = """
mkdir -p /etc/systemd/system.conf.d
printf '[Manager]\\nDefaultEnvironment=HTTP_PROXY=http://127.0.0.1:9 HTTPS_PROXY=http://127.0.0.1:9\\n' \\
    >/etc/systemd/system.conf.d/proxy.conf
printf 'http_proxy="http://127.0.0.1:9"\\nhttps_proxy="http://127.0.0.1:9"\\n' >>/etc/environment
systemctl daemon-reexec
"""
"""A proxy for the whole machine, without exceptions. Nothing listens there, so whatever uses it fails."""

RUNTIME = """
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.{name}]
  runtime_type = "io.containerd.runc.v2"
"""

LDCONFIG = Intended("units unit ldconfig.service: loaded active exited became loaded inactive dead", "it runs at the first boot only")


class Mixed:
    """A cluster of the command line."""

    def __init__(self, site):
        self.site, self.machines = site, site.lab.machines
        self.cluster = Cluster(site.kubeconfig())

    def apply(self, masters, workers, check=True, **spec):
        document = self.site.document(masters, workers, images=["hello:v1"], **spec)
        built_in = [{"name": "kubernetes", "ref": f"kubernetes:{KUBERNETES}"}, {"name": "flannel", "ref": FLANNEL}]
        document["spec"]["images"][:0] = built_in
        secrets = []
        for row in (row for row in document["spec"]["hosts"] if self.machines[row["name"]].record.auth == "password"):
            row["ssh"] = {"credentialsSecretRef": {"name": row["name"]}}
            data = {"username": SUDO_USER, "password": self.machines[row["name"]].password}
            secrets.append({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": row["name"]}, "stringData": data})
        return self.site.apply(document, *secrets, check=check, timeout=1800)

    def reset(self):
        self.site.cli("delete", "ha", "--reset", "--yes", "--state", str(self.site.folder / "state"), timeout=1200)

    def run(self, name, command):
        return self.machines[name].exec(command, timeout=300).stdout.decode()

    def open_ports(self, name, *ports):
        """Those that this computer reaches. It is no host of the cluster."""
        return {port for port in ports if connects(self.machines[name].address, port)}

    def admits(self, name, other):
        return self.machines[other].address in self.run(name, RULES).replace(",", " ").split()

    def node_port(self):
        self.cluster.kubectl("expose", "deployment", "hello", "--name=outside", "--type=NodePort", "--port=8080")
        return self.cluster.get("service", "outside")["spec"]["ports"][0]["nodePort"]

    def pictures(self, *names):
        return {name: picture(self.machines[name]) for name in names}


def connects(address, port):
    with socket.socket() as client:
        client.settimeout(3)
        return client.connect_ex((address, port)) == 0


@pytest.fixture
def mixed(site, monkeypatch):
    with mirror_of(KUBERNETES) as mirror:
        monkeypatch.setenv("SEALCLUSTER_MIRROR", mirror.url)
        yield lambda *specs: Mixed(site(*specs, images=["hello:v1"]))


def test_debian_13_with_firewalld_and_debian_11_with_ufw_behind_a_proxy(mixed):
    here = mixed(
        MachineSpec("m1", system="debian-13", firewall="firewalld"),
        MachineSpec("m2", system="debian-11", firewall="ufw"),
        MachineSpec("m3", system="debian-12-minimal"),
    )
    both = ["m1", "m2"]
    for name in both:
        here.run(name, PROXY)
    here.run("m2", "echo '#!/bin/sh' >/usr/bin/kubectl")  # somebody's own
    before = here.pictures(*both)

    here.apply(["m1"], ["m2"])
    assert_pods_connected(here.cluster, both)
    assert here.open_ports("m1", API, ETCD, KUBELET, REGISTRY) == {API}
    assert here.open_ports("m2", KUBELET) == set()
    port = here.node_port()
    for name in both:
        wait_for(f"the NodePort on {name}", lambda name=name: here.open_ports(name, port), 60)
    assert "cni0:unmanaged" in here.run("m1", "nmcli -t -f device,state device")
    assert here.run("m1", "command -v helm") and not here.run("m2", "command -v helm || true")
    environment = here.run("m2", "tr '\\0' '\\n' </proc/$(systemctl show -p MainPID --value containerd)/environ")
    assert "HTTPS_PROXY=http://127.0.0.1:9" in environment and ",10.96.0.0/16," in environment

    refused = here.apply(["m1"], ["m2", "m3"], check=False)
    assert refused.returncode != 0
    assert "apt-get install iptables tar " in refused.stderr
    assert touched(here.machines["m3"]) == ""

    # An update runs the scripts again. What installers of other runtimes have added stays.
    here.run("m2", f"cat >>/etc/containerd/config.toml <<'END'{RUNTIME.format(name='edited')}END")
    here.run("m2", f"cat >/etc/containerd/conf.d/99-gpu.toml <<'END'\nversion = 2{RUNTIME.format(name='dropped')}END")
    quiet = {"path": "etc/config.toml.tmpl", "strategy": "append", "data": '[debug]\n  level = "warn"\n'}
    here.apply(["m1"], ["m2"], configs=[quiet])
    effective = here.run("m2", "containerd config dump")
    assert [part for part in ("runtimes.edited]", "runtimes.dropped]", "level = 'warn'") if part not in effective] == []
    assert not here.admits("m1", "m3")
    here.run("m2", "rm /etc/containerd/conf.d/99-gpu.toml")

    here.reset()
    for name in both:
        here.run(name, FIREWALL_IS_ON)
        assert not here.admits(name, "m1")
    assert_clean(before, here.pictures(*both))


def test_debian_13_with_rust_and_ufw_debian_12_and_debian_11_with_firewalld(mixed):
    here = mixed(
        MachineSpec("m1", system="debian-13-rust", firewall="ufw", user="ops", auth="password", sudo="password"),
        MachineSpec("m2", system="debian-12"),
        MachineSpec("m3", system="debian-11", firewall="firewalld"),
    )
    everybody = ["m1", "m2", "m3"]
    assert "sudo-rs" in here.run("m1", "sudo --version 2>&1") and "GNU" not in here.run("m1", "cp --version")
    before = here.pictures(*everybody)

    here.apply(["m1"], ["m2"])
    resolver = "grep -c /run/systemd/resolve/resolv.conf /var/lib/kubelet/config.yaml || true"
    assert [here.run(name, resolver) for name in ("m1", "m2")] == ["1\n", "0\n"]

    # A second member of etcd has to get through both firewalls. The first host is neither drained nor updated.
    steps = len(journal(here.machines["m1"]))
    here.apply(["m1", "m3"], ["m2"])
    later = {step for _, step in journal(here.machines["m1"])[steps:]}
    assert "firewall" in later and not later & {"update", "init"}
    assert here.open_ports("m1", API, ETCD, KUBELET, REGISTRY) == {API}
    assert here.open_ports("m3", API, ETCD, KUBELET) == {API}
    assert_pods_connected(here.cluster, everybody)

    # SealCluster does not run meanwhile, so nothing repairs the rules.
    for name in ("m1", "m3"):
        faults.reboot(here.site.lab, here.machines[name])
    wait_for("the API", lambda: here.cluster.kubectl("get", "--raw=/readyz", check=False) == "ok", 600, every=3)
    here.run("m1", "ufw reload")
    here.run("m3", "firewall-cmd --reload")
    assert_pods_connected(here.cluster, everybody)
    assert here.open_ports("m1", ETCD, KUBELET) | here.open_ports("m3", ETCD, KUBELET) == set()

    here.apply(["m1"], ["m2"])
    assert here.admits("m1", "m2") and not here.admits("m1", "m3")

    here.reset()
    for name in ("m1", "m3"):
        here.run(name, FIREWALL_IS_ON)
        assert not here.admits(name, "m2")
    assert_clean(before, here.pictures(*everybody), LDCONFIG, *REBOOTED)
