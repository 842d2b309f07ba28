"""Preflight finds what kubeadm, the kubelet, the load balancer or the cleaning would fail at later."""

from dataclasses import replace

import pytest

from sealcluster.core.facts import Owner
from sealcluster.host import linux
from sealcluster.rules.preflight.checks import preflight
from simulator.model import catalog
from unit.core import situations
from unit.core.views import CLUSTER_ID, facts, host, spec, view


def image(version="v1.34.4", **more):
    return replace(catalog.rootfs("kubernetes", version=version).info, **more)


def failed(rootfs=None, settings=None, **worker_facts):
    """Checks that a fresh worker with these facts fails, by ID."""
    cluster = spec(1, 1, **settings or {})
    control_plane, worker = cluster.hosts
    seen = facts("w1", "10.0.1.1", **worker_facts)
    hosts = {"m1": host(control_plane), "w1": replace(host(worker), facts=seen)}
    checks = preflight(view(cluster, hosts, images={"amd64": (rootfs,)} if rootfs else {}))
    return {check.id: check for check in checks if check.host == "w1" and not check.ok}


@pytest.mark.parametrize(
    ("version", "tool", "needed"),
    [("v1.31.9", "iptables", True), ("v1.31.9", "conntrack", True), ("v1.32.0", "iptables", False), ("v1.32.0", "losetup", True)],
)
def test_kubeadm_needs_other_commands_by_version(version, tool, needed):
    found = failed(image(version), tools_missing=frozenset({tool}))
    assert [(check.value, check.blocks) for check in found.values()] == [(tool, True)] * needed


def test_a_command_that_the_image_brings_or_kubeadm_is_told_to_ignore_is_not_needed():
    lacking = frozenset({"conntrack"})
    assert failed(image("v1.31.9", opaque=("bin/conntrack",)), tools_missing=lacking) == {}
    ignoring = {"kubeadm": {"join": {"nodeRegistration": {"ignorePreflightErrors": ["FileExisting-conntrack"]}}}}
    assert failed(image("v1.31.9"), ignoring, tools_missing=lacking) == {}


def test_a_missing_command_is_a_warning_while_the_version_is_unknown():
    assert not failed(tools_missing=frozenset({"iptables"}))["kubeadm-tools"].blocks


def test_only_a_new_host_of_a_cluster_with_backups_must_have_openssl():
    assert failed(lacks_openssl=True)["backup-tools"].blocks
    assert failed(settings={"etcd": {"automaticBackups": False}}, lacks_openssl=True) == {}
    assert failed(lacks_openssl=True, owner=Owner(CLUSTER_ID, "w1")) == {}
    adopted = situations.cluster(situations.ADOPTED, situations.facts("w1", lacks_openssl=True, owner=None))
    assert "backup-tools" not in {check.id for check in preflight(adopted)}


def test_swap_is_a_warning_unless_the_kubelet_accepts_it():
    assert not failed(swap_mib=4096)["swap"].blocks
    assert failed(settings={"kubeadm": {"kubelet": {"failSwapOn": False}}}, swap_mib=4096) == {}


def test_noexec_keeps_a_host_out():
    check = failed(noexec=("/var/lib/sealos",))["noexec"]
    assert check.blocks
    assert "/var/lib/sealos" in check.message


def test_other_data_in_the_directories_of_the_cluster():
    found = failed(occupied=("/var/lib/etcd/default", "/var/lib/containerd/meta.db"))
    assert {name: check.blocks for name, check in found.items()} == {"data-etcd": True, "data-containerd": False}
    assert failed(occupied=("/var/lib/etcd/member",), owner=Owner(CLUSTER_ID, "w1")) == {}


def test_a_kernel_without_ipvs_needs_an_image_of_haproxy():
    tree = image().registry
    without = image(registry=replace(tree, links=tuple(link for link in tree.links if "haproxy" not in link[0])))
    assert "no IPVS" in failed(without, ipvs=False)["load-balancer-image"].message
    assert failed(without, ipvs=True) == failed(image(), ipvs=False) == {}
    assert failed(without, {"endpoint": {"loadBalancerImage": "registry.example/haproxy:3"}}, ipvs=False) == {}


def test_an_address_of_the_host_inside_the_pod_network_is_refused():
    check = failed(addresses=frozenset({"10.0.1.1", "10.75.2.3"}))["podsubnet-routes"]
    assert "has the address 10.75.2.3" in check.message


def test_routes_of_other_tables_count_and_the_halves_of_a_default_route_do_not():
    halves = ["tun0 00000000 0100080A 0003 0 0 0 00000080 0 0 0", "tun0 00000080 0100080A 0003 0 0 0 00000080 0 0 0"]
    tables = ["default dev wg0 table 51820", "100.100.100.100 dev tailscale0 table 52", "local 127.0.0.0/8 dev lo table local"]
    assert linux.routes(halves, tables) == ("100.100.100.100/32",)


@pytest.mark.parametrize(
    ("sources", "warns"), [("files dns", False), ("dns files", True), ("mymachines resolve [!UNAVAIL=return] dns", False), ("", False)]
)
def test_a_host_that_asks_dns_first_gets_a_warning(sources, warns):
    assert ("hosts-file" in failed(dns_before_hosts_file=linux.dns_before_hosts_file(sources))) == warns
