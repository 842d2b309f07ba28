"""SSH through a jump host is the only way to the hosts: for the command line, for kubectl and for the operator."""

import socket
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from labkit.cleanliness import assert_clean, picture
from labkit.cluster import Cluster
from sealab.machines.systems import SUDO_USER
from sealab.versions import KUBERNETES, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.timeout(2400)]  # the former version may have to be built first

HOSTS = ("m1", "m2")
JUMP = "m3"


def images(version):
    return (f"kubernetes:{version}", "lab-cni:v1")


def shut_out(site):
    """Makes the hosts deaf to TCP from this computer. A rule of routing does that, because a reset cleans iptables."""
    for name in HOSTS:
        site.lab.machines[name].exec(f"ip rule add to {site.lab.bridge_address} ipproto tcp blackhole")
    assert_shut_out(site)


def assert_shut_out(site):
    for name in HOSTS:
        machine = site.lab.machines[name]
        for port in (machine.port, 6443):
            with pytest.raises(TimeoutError):
                socket.create_connection((machine.address, port), timeout=1)


def document(site, version):
    found = site.document(["m1"], ["m2"], images=images(version))
    found["spec"]["ssh"]["bastion"] = {"address": site.lab.machines[JUMP].address, "user": SUDO_USER}
    return found


@contextmanager
def proxy(site, *words):
    """Yields the cluster behind `sealcluster proxy`."""
    command = [str(Path(sys.executable).parent / "sealcluster"), "proxy", *words]
    with subprocess.Popen(command, env=site.environment(), stdout=subprocess.PIPE, text=True) as process:
        try:
            kubeconfig = Path(process.stdout.readline().strip())
            assert "server: https://127.0.0.1:" in kubeconfig.read_text()
            yield Cluster(kubeconfig)
        finally:
            process.terminate()
    assert process.returncode == 0
    assert not kubeconfig.exists()


def kubelets(cluster):
    return {node["metadata"]["name"]: node["status"]["nodeInfo"]["kubeletVersion"] for node in cluster.get("nodes")["items"]}


def test_the_command_line_creates_upgrades_and_resets_a_cluster(site):
    here = site(3, images=(f"kubernetes:{PREVIOUS}", *images(KUBERNETES)))
    state = ("--state", str(here.folder / "state"))
    shut_out(here)
    before = {name: picture(here.lab.machines[name]) for name in HOSTS}

    assert "is ready" in here.apply(document(here, PREVIOUS)).stderr
    assert_shut_out(here)
    here.cli("status", *state)
    with proxy(here, *state) as cluster:
        assert kubelets(cluster) == dict.fromkeys(HOSTS, PREVIOUS)
        here.apply(document(here, KUBERNETES), timeout=900)
        assert kubelets(cluster) == dict.fromkeys(HOSTS, KUBERNETES)
        assert cluster.ready_nodes() == set(HOSTS)
        assert "etcd" in cluster.kubectl("exec", "-n", "kube-system", "etcd-m1", "--", "etcdctl", "version")

    here.cli("delete", "ha", "--reset", "--yes", *state)
    assert_shut_out(here)
    assert_clean(before, {name: picture(here.lab.machines[name]) for name in HOSTS})


def test_the_operator_creates_a_cluster(managed):
    here = managed(3, images=images(KUBERNETES))
    shut_out(here.site)
    here.apply(document(here.site, KUBERNETES))
    here.ready()
    assert_shut_out(here.site)
    with proxy(
        here.site, "--kubeconfig", str(here.plane.kubeconfig), "-n", here.namespace, "--state", str(here.site.folder / "state")
    ) as cluster:
        assert cluster.ready_nodes() == set(HOSTS)
