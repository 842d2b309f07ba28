"""Parsing system information."""

import pytest

from sealcluster.core.facts import Disk
from sealcluster.host import linux


@pytest.mark.parametrize(("said", "meant"), [("x86_64", "amd64"), ("aarch64", "arm64"), ("mips", "mips")])
def test_architectures_get_their_oci_names(said, meant):
    assert linux.oci_arch(said) == meant


@pytest.mark.parametrize(
    ("said", "meant"), [("1700000000.25", 1700000000.25), ("1700000000.%N", 1700000000.0), ("1700000000", 1700000000.0)]
)
def test_timestamps_with_and_without_nanoseconds(said, meant):
    assert linux.timestamp(said) == meant


@pytest.mark.parametrize(("said", "meant"), [("systemd 252 (252.38-1~deb12u1)", 252), ("systemd 257.3", 257), ("", 0), ("nonsense", 0)])
def test_the_version_of_systemd_is_parsed(said, meant):
    assert linux.systemd_version(said) == meant


def test_disks_are_named_by_the_requested_paths():
    lines = [
        "Filesystem 1024-blocks Used Available Capacity Mounted on",
        "/dev/sda1 10485760 1048576 8388608 12% /",
        "/dev/sda1 10485760 1048576 8388608 12% /",
    ]
    assert linux.disks(lines) == {"/": Disk(10240, 8192), "/var/lib": Disk(10240, 8192)}


def test_addresses_from_ip():
    lines = [
        "1: lo    inet 127.0.0.1/8 scope host lo",
        "2: eth0    inet 10.0.0.5/24 brd 10.0.0.255 scope global eth0",
        "2: eth0    inet6 fe80::1/64 scope link",
        "2: eth0    inet6 fd00::5/64 scope global",
    ]
    assert linux.addresses(lines) == {"10.0.0.5", "fd00::5"}


def test_addresses_without_ip():
    assert linux.addresses(["fib 10.0.0.5", "fib 127.0.0.1", "fib nonsense"]) == {"10.0.0.5"}


ROUTES = [
    "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT",
    "eth0\t00000000\t0103420A\t0003\t0\t0\t0\t00000000\t0\t0\t0",
    "eth0\t0003420A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0",
    "cni0\t00F40A0A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0",
]


def test_routes_without_the_default_route():
    assert linux.routes(ROUTES) == ("10.66.3.0/24", "10.10.244.0/24")


def test_ports_are_hexadecimal():
    assert linux.ports(["0016", "1388", "0016"]) == {22, 5000}


def test_units_are_named_as_requested():
    content = "kubelet.service x.mount\nactive\nfailed"
    assert linux.units(content, ("kubelet", "registry", "x.mount")) == {"kubelet": "active", "x.mount": "failed"}


def test_the_ipv6_address_of_a_node_is_one_that_lasts_on_the_same_interface():
    lines = [
        "2: eth0    inet 10.0.0.11/24 scope global dynamic eth0",
        "2: eth0    inet6 fd00::a/64 scope global temporary dynamic",
        "2: eth0    inet6 fd00::b/64 scope global deprecated",
        "2: eth0    inet6 fd00::c/64 scope global dynamic mngtmpaddr",
        "2: eth0    inet6 fd00::d/64 scope global",
        "3: eth1    inet 10.0.1.11/24 scope global eth1",
        "3: eth1    inet6 fe80::1/64 scope link",
    ]
    assert linux.ipv6_beside(lines) == {"10.0.0.11": "fd00::d"}
    assert linux.ipv6_beside(lines[:4]) == {"10.0.0.11": "fd00::c"}
