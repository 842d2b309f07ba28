"""The oldest built-in Kubernetes, which sealos' first command names, with the real containerd 1.7."""

import pytest
import yaml

from labkit.built_in import HELLO, assert_pods_connected, mirror_of
from labkit.cluster import Cluster
from labkit.machines import install_conntrack
from labkit.manifests import ROOT
from sealab import conda
from sealab.machines.systems import SUDO_USER

pytestmark = [
    pytest.mark.lab,
    pytest.mark.timeout(1800),
    pytest.mark.skipif(not conda.available(), reason="this version comes from conda-forge, which needs micromamba"),
]

VERSION = "v1.23.6"
NODES = ["default-m1", "default-w1"]


@pytest.fixture(scope="module")
def mirror():
    with mirror_of(VERSION) as served:
        yield served


@pytest.fixture(scope="module")
def here(mirror, module_site):
    return module_site(2, images=["hello:v1"])


def test_one_command_makes_it_ready_after_the_remedies_of_preflight(here, mirror):
    first, second = (machine.address for machine in here.lab.machines.values())
    settings = here.folder / "kubeadm.yaml"
    # This kubelet accepts cgroup v1 unasked, and has no field for it.
    lab_settings = (ROOT / "hack/lab/kubeadm.yaml").read_text()
    settings.write_text(lab_settings.replace("failCgroupV1: false", ""))
    hosts = ["--user", SUDO_USER, "--masters", first, "--nodes", second, "--config-file", str(settings)]
    run = ("run", f"kubernetes:{VERSION}", *hosts, "--mirror", mirror.url, "--timeout", "6m", *here.flags())

    refused = here.cli(*run, check=False)
    assert refused.returncode == 3
    assert "apt-get install conntrack" in refused.stderr
    assert "dnf install conntrack-tools" in refused.stderr
    assert "default-m1 has systemd-resolved and default-w1 does not" in refused.stderr

    for machine in here.lab.machines.values():
        install_conntrack(machine)
    refused = here.cli(*run, check=False)
    assert refused.returncode == 3
    assert "set resolvConf" in refused.stderr
    for machine in here.lab.machines.values():
        machine.exec("test ! -e /etc/kubernetes")

    for machine in here.lab.machines.values():
        machine.exec(f"echo nameserver {here.lab.bridge_address} >/etc/pods.conf")
    settings.write_text(lab_settings.replace("failCgroupV1: false", "resolvConf: /etc/pods.conf"))
    here.cli(*run)
    cluster = Cluster(here.kubeconfig("default"))
    assert cluster.ready_nodes() == set(NODES)
    for node in cluster.get("nodes")["items"]:
        assert node["status"]["nodeInfo"]["kubeletVersion"] == VERSION
        assert node["status"]["nodeInfo"]["containerRuntimeVersion"].startswith("containerd://1.7.")


def test_pods_resolve_a_service_by_its_name(here):
    document = yaml.safe_load(here.cli("gen", here.registry.ref("hello:v1"), "--state", str(here.folder / "state")).stdout)
    # The image's own manifest has fields that this version does not know.
    create = f"kubectl create deployment hello --image {HELLO} && kubectl expose deployment hello --port 80 --target-port 8080"
    document["spec"]["images"][-1]["args"] = [create]
    here.apply(document, timeout=180)
    assert_pods_connected(Cluster(here.kubeconfig("default")), NODES)
