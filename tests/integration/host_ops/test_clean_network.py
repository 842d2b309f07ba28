"""Cleaning removes what network plugins and load balancers leave in the kernel, or says that it is left."""

import shutil
import subprocess
import sys

import pytest

from sealcluster.core.ops import CleanHost
from sshkit.ops import ROOT, do, done

VIP = {"defaultVIP": "10.103.97.2"}
SERVERS = "Prot LocalAddress:Port Scheduler Flags\nTCP  0A000009:01BB rr\nTCP  0A676102:192B rr\n  -> 0A000001:192B Masq 1 0 0\n"


@pytest.fixture
def ip(needs_privileged, cleanable):
    """The real `ip`, for the test and for the scripts, in a network namespace of their own."""
    with subprocess.Popen(["unshare", "--net", "sh", "-c", "echo && exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        holder.stdout.readline()
        command = f"nsenter --net=/proc/{holder.pid}/ns/net {shutil.which('ip')}"
        cleanable.box.tool("ip", f'#!/bin/sh\nexec {command} "$@"\n')
        yield lambda words: subprocess.run(f"{command} {words}".split(), check=True, capture_output=True, text=True).stdout


async def test_routes_into_the_pod_network_go_whatever_their_type(cleanable, ip):
    ip("link set lo up")
    for route in ("blackhole 100.64.1.0/26 proto bird", "100.64.2.0/26 dev lo", "blackhole 192.0.2.0/24"):
        ip(f"route add {route}")
    await done(cleanable, CleanHost(ROOT, subnets=("100.64.0.0/10",)))
    assert ip("route show").split() == ["blackhole", "192.0.2.0/24"]


async def test_programs_and_mounts_of_cilium_go_and_those_of_others_stay(cleanable, mount):
    m1, filters = cleanable, cleanable.file("/filters")
    pins = [m1.file(f"/sys/fs/bpf/{path}") for path in ("cilium/socketlb/links/connect4", "tc/globals/cilium_lxc", "tc/globals/theirs")]
    for pin in pins:
        pin.parent.mkdir(parents=True, exist_ok=True)
        pin.touch()
    m1.file("/sys/class/net/eth0").mkdir(parents=True)
    theirs = "filter protocol all pref 7 bpf chain 0 handle 0x1 firewall.o:[main] direct-action\n"
    filters.write_text("filter protocol all pref 1 bpf chain 0 handle 0x1 cil_from_netdev-eth0 direct-action\n" + theirs)
    m1.box.tool("tc", f'#!/bin/sh\ncase $2 in show) [ $5 = egress ] || cat {filters} ;; del) sed -i "/pref $7 /d" {filters} ;; esac\n')
    mount(m1.file("/run/cilium/cgroupv2"), "-t", "tmpfs", "tmpfs")
    await done(m1, CleanHost(ROOT))
    assert [pin.exists() for pin in pins] == [False, False, True]
    assert filters.read_text() == theirs
    assert not m1.file("/run/cilium").exists()


async def test_without_ipvsadm_the_kernel_is_asked_directly_and_a_server_that_stays_is_told(cleanable):
    m1 = cleanable
    m1.box.hide("ipvsadm")
    m1.port_ = m1.port()
    m1.file("/proc/net").unlink()
    m1.file("/proc/net").mkdir()
    m1.file("/proc/net/ip_vs").write_text(SERVERS)
    m1.box.tool("perl", f'#!/bin/sh\necho "$3 $4" >{m1.file("/option")}\n')
    result = await do(m1, CleanHost(ROOT, env=VIP))
    assert (result.rc, result.output) == (1, "1 IPVS virtual servers (install ipvsadm, or reboot the host)\n")
    option, value = m1.file("/option").read_text().split()
    service = (6).to_bytes(4, sys.byteorder) + bytes([10, 103, 97, 2]) + (6443).to_bytes(2, "big")
    assert (option, bytes.fromhex(value)) == ("1156", service.ljust(44, b"\0"))
    m1.file("/proc/net/ip_vs").write_text(SERVERS.partition("TCP  0A6761")[0])
    await done(m1, CleanHost(ROOT, env=VIP))
