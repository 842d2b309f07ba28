"""Uploads over a line that is slower than the compressor, with the real script behind a real sshd."""

import asyncio
import gzip
import hashlib
import os
from dataclasses import replace

import pytest

from sealcluster.core.errors import TransientError
from sealcluster.host import upload
from sealcluster.host.adapter import SshHosts
from sealcluster.host.uplink import Uplink
from sshkit.line import line_to
from sshkit.machine import OURS, machine
from sshkit.sandbox import small_disk, wait_for

MIB = 1 << 20
THIN = 3 * MIB


@pytest.fixture
async def m1(tmp_path):
    with machine(tmp_path) as made:
        yield made
        await made.close()


@pytest.fixture
def always_compress(monkeypatch):
    monkeypatch.setattr(Uplink, "level", 1)


def through(m1, line):
    hosts = SshHosts(layout=m1.box.layout)
    m1.hosts.append(hosts)
    return hosts.host(replace(m1.target, port=line.port))


def part(tmp_path, mib):
    """A part that gzip shrinks to an eighth."""
    file = tmp_path / "part"
    file.write_bytes(b"".join(os.urandom(512) * 8 for _ in range(256 * mib)))
    return hashlib.sha256(file.read_bytes()).hexdigest(), file


def stored(m1, digest):
    return (m1.box.state / "store" / digest).read_bytes()


@pytest.mark.sshd
async def test_a_thin_line_carries_a_part_compressed(m1, tmp_path):
    digest, file = part(tmp_path, 24)
    async with line_to(m1.sshd.port, rate=THIN) as line:
        assert await through(m1, line).send(digest, file, OURS.cluster_id) == 24 * MIB
    assert stored(m1, digest) == file.read_bytes()
    assert line.sent < 12 * MIB


@pytest.mark.sshd
async def test_a_fast_link_carries_a_part_as_it_is(m1, tmp_path, monkeypatch):
    monkeypatch.setattr("sealcluster.host.transfer.Uplink", lambda: Uplink(lambda: 0.0))  # it stays fast on a busy computer
    digest, file = part(tmp_path, 24)
    async with line_to(m1.sshd.port) as line:
        await through(m1, line).send(digest, file, OURS.cluster_id)
    assert stored(m1, digest) == file.read_bytes()
    assert line.sent > 24 * MIB


@pytest.mark.sshd
async def test_a_host_without_gzip_gets_a_part_as_it_is(m1, tmp_path):
    m1.box.hide("gzip")
    digest, file = part(tmp_path, 6)
    async with line_to(m1.sshd.port, rate=THIN) as line:
        await through(m1, line).send(digest, file, OURS.cluster_id)
    assert stored(m1, digest) == file.read_bytes()
    assert line.sent > 6 * MIB


@pytest.mark.usefixtures("always_compress")
async def test_what_is_compressed_already_is_not_compressed_again(m1, tmp_path):
    m1.box.tool("gzip", "#!/bin/sh\nexit 1\n")
    file = tmp_path / "layer"
    file.write_bytes(os.urandom(3 * MIB))
    assert await m1.port().send(hashlib.sha256(file.read_bytes()).hexdigest(), file, OURS.cluster_id) == 3 * MIB


@pytest.mark.usefixtures("always_compress")
@pytest.mark.sshd
async def test_an_interrupted_compressed_upload_resumes(m1, tmp_path):
    digest, file = part(tmp_path, 48)
    partial = m1.box.state / "store" / f"{digest}.part"
    async with line_to(m1.sshd.port, rate=MIB // 2) as line:
        port = through(m1, line)
        sending = asyncio.ensure_future(port.send(digest, file, OURS.cluster_id))
        await asyncio.to_thread(wait_for, lambda: partial.exists() and partial.stat().st_size > 2.5 * MIB, "frames arrive")
        m1.sshd.cut()
        with pytest.raises(TransientError) as caught:
            await sending
        assert caught.value.reason == "HostUnreachable"
        line.rate = 0
        assert 0 < await port.send(digest, file, OURS.cluster_id) < 45.5 * MIB
    assert stored(m1, digest) == file.read_bytes()


DAMAGE = {
    "other content": lambda data: gzip.compress(data[::-1]),
    "a wrong byte": lambda data: (packed := gzip.compress(data))[:5000] + bytes([packed[5000] ^ 0xFF]) + packed[5001:],
    "cut off": lambda data: gzip.compress(data)[:-5000],
    "no gzip at all": lambda data: data,
}


@pytest.mark.parametrize("damage", DAMAGE)
async def test_damaged_compressed_data_are_refused(m1, tmp_path, monkeypatch, damage):
    digest, file = part(tmp_path, 4)
    port = m1.port()
    with monkeypatch.context() as patch:
        patch.setattr(upload, "_pack", lambda source, at, count, _level: ("gzip", DAMAGE[damage](source.read_bytes()[at : at + count])))
        with pytest.raises(TransientError, match="do not match the digest"):
            await port.send(digest, file, OURS.cluster_id)
    assert not list((m1.box.state / "store").glob("[!.]*"))
    assert await port.send(digest, file, OURS.cluster_id) == 4 * MIB


@pytest.mark.usefixtures("always_compress")
@pytest.mark.privileged
async def test_a_disk_that_fills_while_frames_are_unpacked_is_named(m1, tmp_path):
    digest, file = part(tmp_path, 5)
    with small_disk(m1.box.state, "2m"):
        m1.own()
        with pytest.raises(TransientError) as caught:
            await m1.port().send(digest, file, OURS.cluster_id)
    assert caught.value.reason == "DiskFull"


@pytest.mark.sshd
async def test_more_parts_travel_side_by_side_to_a_distant_host(m1):
    async with line_to(m1.sshd.port, delay=0.05) as line:
        port = through(m1, line)
        assert port.parallel_sends == 2
        await port.missing(["0" * 64])
        assert port.parallel_sends == 6
