"""A cluster with both families of addresses, on hosts with firewalls that get IPv6 from router advertisements."""

import json

import pytest

from labkit.built_in import assert_pods_connected
from labkit.cleanliness import Intended, assert_clean, picture
from labkit.cluster import Cluster
from labkit.product import wait_for
from labkit.router import advertisements
from sealab.machines import MachineSpec
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]

NETWORK = {"podSubnetIPv6": "fd00:64::/56", "serviceSubnetIPv6": "fd00:96::/112"}
BOTH = ["m1", "m2"]
INTENDED = (
    Intended("routes6 *expires*", "the time that is left of an advertisement"),
    Intended("files /run/ufw.lock: *", "lock file that every call of ufw leaves until the next boot"),
    Intended("units unit *-wait-online.service: nothing became masked *", "systemd has looked at it for network-online.target"),
)


def has_default_route(machine):
    return "proto ra" in machine.exec("ip -6 route show default").stdout.decode()


def test_pods_and_services_have_both_families_before_and_after_an_upgrade(site):
    specs = MachineSpec("m1", disk_gib=10, system="debian-11", firewall="ufw"), MachineSpec("m2", system="debian-11", firewall="firewalld")
    here = site(*specs, images=[f"kubernetes:{PREVIOUS}", f"kubernetes:{KUBERNETES}", FLANNEL, "hello:v1"])
    machines, cluster = here.lab.machines, Cluster(here.kubeconfig())

    def apply(version, **options):
        return here.apply(here.document(["m1"], ["m2"], images=[f"kubernetes:{version}", FLANNEL, "hello:v1"], network=NETWORK), **options)

    refused = apply(PREVIOUS, check=False)
    assert (refused.returncode, "has no permanent IPv6 address" in refused.stderr) == (3, True)
    with advertisements(here.lab):
        for machine in machines.values():
            usable = "ip -6 addr show scope global -tentative"
            wait_for("IPv6", lambda m=machine, usable=usable: has_default_route(m) and m.exec(usable).stdout, 60)
        before = {name: picture(machine) for name, machine in machines.items()}
        for version in (PREVIOUS, KUBERNETES):
            apply(version, timeout=1200)
            patch = {"spec": {"ipFamilyPolicy": "RequireDualStack"}}
            cluster.kubectl("patch", "service", "hello", "-p", json.dumps(patch))
            assert_pods_connected(cluster, BOTH, families=2)
            for node in cluster.get("nodes")["items"]:
                assert [":" in a["address"] for a in node["status"]["addresses"] if a["type"] == "InternalIP"] == [False, True]
            assert all(map(has_default_route, machines.values()))
        here.cli("delete", "ha", "--reset", "--yes", "--state", str(here.folder / "state"))
        assert_clean(before, {name: picture(machine) for name, machine in machines.items()}, *INTENDED)
        assert all(map(has_default_route, machines.values()))
