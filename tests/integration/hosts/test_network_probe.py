"""The probe of the pod network, between two network namespaces of its own."""

import os
import subprocess
import sys

import pytest

from sealcluster.core.network_facts import NetworkQuery, Outcome
from sealcluster.host.network_probe import parse_probe, probe_lines
from sealcluster.host.scripts import STRICT, load

pytestmark = pytest.mark.lab

PEER, BEYOND_THE_GATEWAY = "100.64.0.2", "100.64.9.1"
NAME = "kubernetes.default.svc.cluster.local"
SERVERS = r"""
import socket
api = socket.create_server(("", 443))
dns = socket.socket(type=socket.SOCK_DGRAM)
dns.bind(("", 53))
print("listening", flush=True)
while True:
    question, client = dns.recvfrom(512)
    known = question[12:] == b"\x0akubernetes\x07default\x03svc\x07cluster\x05local\0\0\1\0\1"
    header = b"\x81\x80\0\1\0\1" if known else b"\x81\x83\0\1\0\0"
    dns.sendto(question[:2] + header + question[8:], client)
"""
"""Stands in for a Service and for cluster DNS, which knows one name."""


def run(*command, **options):
    return subprocess.run(command, check=True, capture_output=True, text=True, **options).stdout


@pytest.fixture
def pair():
    """Provides the namespaces of a host and of its peer, which is also its default gateway."""
    names = host, peer = [f"probe{os.getpid()}{side}" for side in "ab"]
    servers = None
    try:
        for name in names:
            run("ip", "netns", "add", name)
        run("ip", "-n", host, "link", "add", "eth0", "mtu", "8950", "type", "veth", "peer", "name", "eth0", "mtu", "8950", "netns", peer)
        for name, address in ((host, "100.64.0.1"), (peer, PEER)):
            run("ip", "-n", name, "addr", "add", f"{address}/24", "dev", "eth0")
            run("ip", "-n", name, "link", "set", "eth0", "up")
        run("ip", "-n", peer, "addr", "add", f"{BEYOND_THE_GATEWAY}/32", "dev", "eth0")
        run("ip", "-n", host, "route", "add", "default", "via", PEER)
        servers = subprocess.Popen(["ip", "netns", "exec", peer, sys.executable, "-c", SERVERS], stdout=subprocess.PIPE)
        assert servers.stdout.readline() == b"listening\n"
        yield host, peer
    finally:
        if servers is not None:
            servers.kill()
            servers.communicate()
        for name in names:
            subprocess.run(["ip", "netns", "delete", name], check=False, capture_output=True)


def probe(host, **asked):
    query = NetworkQuery(**asked)
    script = f"{STRICT}R=\n{load('base')}\n{load('network_probe')}\nprobe_network"
    output = run("ip", "netns", "exec", host, "sh", "-c", script, input="".join(f"{line}\n" for line in probe_lines(query)))
    return list(parse_probe(query, output.splitlines()).values())


def drop(namespace, *match):
    run("ip", "netns", "exec", namespace, "iptables", "-A", *match, "-j", "DROP")


def test_a_working_network_answers_again_and_again(pair):
    """The kernel limits its rate of "port unreachable" after a few."""
    host, _ = pair
    assert [probe(host, pods=(PEER,)) for _ in range(9)] == [[Outcome.ANSWERED]] * 9
    assert probe(host, service=PEER) == probe(host, dns=PEER, dns_name=NAME) == [Outcome.ANSWERED]
    assert probe(host, dns=PEER, dns_name="kubernetes.default.svc.other") == [Outcome.WRONG]


def test_nothing_is_sent_to_a_pod_address_that_only_the_default_route_covers(pair):
    assert probe(pair[0], pods=(BEYOND_THE_GATEWAY,)) == [Outcome.UNROUTED]


def test_a_path_that_drops_only_packets_of_full_size_is_told_from_a_firewall_without_icmp(pair):
    host, peer = pair
    run("ip", "-n", peer, "link", "set", "eth0", "mtu", "8900")
    assert probe(host, pods=(PEER,)) == [Outcome.ONLY_SMALL]
    drop(peer, "OUTPUT", "-p", "icmp")
    assert probe(host, pods=(PEER,)) == [Outcome.ANSWERED]


def test_dropped_packets_make_every_probe_silent(pair):
    host, peer = pair
    drop(peer, "INPUT")
    assert probe(host, pods=(PEER,), service="100.64.0.3", dns=BEYOND_THE_GATEWAY, dns_name=NAME) == [Outcome.SILENT] * 3
