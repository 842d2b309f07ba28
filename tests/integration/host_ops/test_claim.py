"""A claim takes a machine, and never another cluster's."""

import pytest

from sealcluster.core.ops import Claim, RunScript
from sshkit.ops import do, done


async def test_a_claim_writes_the_owner_and_can_be_repeated(m1):
    await done(m1, Claim("c1", "m1"))
    assert (m1.box.state / "owner").read_text() == "c1 m1\n"
    await done(m1, Claim("c1", "m1"))


async def test_claim_loses_a_race_with_another_cluster(m1):
    await done(m1, Claim("c1", "m1"))
    result = await do(m1, Claim("c2", "m1"))
    assert result.rc == 77
    assert "belongs to cluster c1 as m1" in result.log
    assert (m1.box.state / "owner").read_text() == "c1 m1\n"


async def test_settings_of_the_kernel_are_on_the_disk_before_the_machine_is_ours(m1):
    m1.free()
    order = m1.file("/order")
    m1.box.tool("sync", f'#!/bin/sh\necho "$@" >>{order}\nexec /bin/sync "$@"\n')
    await done(m1, Claim("c1", "m1"))
    settings = m1.box.state / "settings"
    assert "/proc/sys/vm/overcommit_memory:" in settings.read_text()
    lines = order.read_text().splitlines()
    assert lines.index(f"{settings}.tmp") < lines.index(f"{m1.box.state}/owner.tmp")


async def test_settings_that_a_power_loss_emptied_are_taken_again(m1):
    await done(m1, Claim("c1", "m1"))
    settings = m1.box.state / "settings"
    settings.write_bytes(b"")
    await done(m1, Claim("c1", "m1"))
    assert settings.stat().st_size


PORTS = ("6443", "2379-2381")


@pytest.fixture
def reserved(m1):
    """The kernel's list of reserved ports. Unlike the kernel, a file does not merge ranges."""
    kernel = m1.file("/proc/sys/net/ipv4/ip_local_reserved_ports")
    kernel.parent.mkdir(parents=True)
    kernel.write_text("8080\n")
    return kernel


async def test_outgoing_connections_cannot_take_the_cluster_s_ports(m1, reserved):
    await done(m1, Claim("c1", "m1", ports=PORTS))
    assert reserved.read_text() == "8080,6443,2379-2381\n"
    ours = m1.file("/etc/sysctl.d/zz-sealcluster.conf")
    assert "\nnet.ipv4.ip_local_reserved_ports = 8080,6443,2379-2381\n" in ours.read_text()

    m1.file("/w").mkdir()
    m1.file("/w/init.sh").write_text(f"""
echo 'net.ipv4.ip_local_reserved_ports=30000-32767 # sealos' >{m1.file("/etc/sysctl.conf")}
echo 30000-32767 >{reserved}
""")
    await done(m1, RunScript("/w", "init.sh"))
    assert set(reserved.read_text().strip().split(",")) == {"30000-32767", *PORTS}
    assert reserved.read_text() in ours.read_text()


async def test_a_host_of_an_earlier_release_reserves_the_ports_with_its_next_script(m1, reserved):
    await done(m1, Claim("c1", "m1"))
    (m1.box.state / "ports").unlink()
    reserved.write_text("8080\n")
    m1.file("/w").mkdir()
    m1.file("/w/init.sh").write_text("")
    await done(m1, RunScript("/w", "init.sh", ports=PORTS))
    assert reserved.read_text() == "8080,6443,2379-2381\n"


async def test_a_host_that_cannot_reserve_ports_is_claimed_all_the_same(m1, reserved):
    m1.file("/etc/sysctl.d").write_text("not a directory")
    result = await done(m1, Claim("c1", "m1", ports=PORTS))
    assert "reserving the ports of the cluster" in result.log
