"""The versions that users of sealos run, with an image as harsh as theirs and without internet."""

import ipaddress

import pytest

from sealab import conda
from sealab.machines import MachineSpec
from sealab.machines.systems import EL, UBUNTU

pytestmark = [
    pytest.mark.lab,
    pytest.mark.timeout(3600),
    pytest.mark.skipif(not conda.available(), reason="these versions come from conda-forge, which needs micromamba"),
]


def versions(cluster):
    """Versions of all kubelets and API servers."""
    kubelets = {node["status"]["nodeInfo"]["kubeletVersion"] for node in cluster.get("nodes")["items"]}
    pods = cluster.pods("component=kube-apiserver", "kube-system")
    return kubelets | {pod["spec"]["containers"][0]["image"].rpartition(":")[2] for pod in pods}


def two_alike(system, **options):
    """Before v1.31, kubeadm gives all hosts the resolv.conf that suits the first one. `test_oldest_built_in.py` mixes the systems."""
    return [MachineSpec(name, system=system, **options) for name in ("m1", "m2")]


def drop_outbound_packets(machine):
    """As behind a firewall that drops packets: gateway and resolver are an address at which nobody ever answers."""
    nobody = ipaddress.ip_network(f"{machine.address}/24", strict=False)[250]
    machine.exec(f"ip neigh replace {nobody} lladdr 02:00:00:00:00:fa dev eth0 nud permanent && ip route replace default via {nobody}")
    machine.exec(f"for folder in /etc /run/systemd/resolve; do [ ! -d $folder ] || echo nameserver {nobody} >$folder/resolv.conf; done")


@pytest.mark.parametrize(("version", "system"), [("v1.23.6", EL), ("v1.25.3", UBUNTU)])
def test_a_cluster_of_an_old_version_is_created(managed, version, system):
    images = (f"rough:{version}", "lab-cni:v1")
    here = managed(*two_alike(system), images=images)
    here.apply(here.site.document(["m1"], ["m2"], images=images))
    here.ready(seconds=1200)
    assert versions(here.cluster()) == {version}
    assert here.cluster().ready_nodes() == {"m1", "m2"}


def test_an_upgrade_over_three_minors_needs_no_internet(managed):
    way = ("v1.29.4", "v1.30.3", "v1.31.4", "v1.32.3")
    hosts = two_alike(UBUNTU, disk_gib=12)  # the first one holds the images of all four versions
    here = managed(*hosts, images=(*(f"rough:{version}" for version in way), "lab-cni:v1"))
    machines = here.site.lab.machines
    for machine in machines.values():
        drop_outbound_packets(machine)
    for version in (way[0], way[-1]):
        here.apply(here.site.document(["m1"], ["m2"], images=(f"rough:{version}", "lab-cni:v1")))
        here.ready(seconds=2400)
        assert versions(here.cluster()) == {version}
    pulls = machines["m1"].exec("journalctl -u containerd -o cat | grep PullImage").stdout.decode()
    assert "sealos.hub:5000/kube-apiserver:v1.32.3" in pulls
    assert "registry.k8s.io" not in pulls
    assert "registry.k8s.io" not in machines["m1"].exec("ctr -n k8s.io images ls -q").stdout.decode()
