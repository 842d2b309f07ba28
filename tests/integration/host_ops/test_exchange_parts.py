"""Hosts download parts from one another, piece by piece, and verify each piece."""

import asyncio
import contextlib
import hashlib
import os
import socket

import pytest

from sealcluster.core.ops import PIECE, CommitRegistry, ExchangeParts, OfferParts, Pieces
from sealcluster.core.ports import FactsQuery
from sshkit.machine import machine
from sshkit.ops import do, done
from sshkit.sandbox import small_disk, wait_for

TOKEN = "swordfish"
PORT = 5901
WORKER = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))


def pieces(data):
    cut = [data[at : at + PIECE] for at in range(0, len(data), PIECE)]
    return Pieces(hashlib.sha256(data).hexdigest(), len(data), tuple(hashlib.sha256(piece).hexdigest() for piece in cut))


def address(number):
    """Every host has an address of its own on the loopback interface, which no test in another process has."""
    return f"127.{WORKER}.1.{number}"


@pytest.fixture
async def hosts(tmp_path):
    """Four claimed hosts. The first one has no part to download."""
    with contextlib.ExitStack() as stack:
        made = [stack.enter_context(machine(tmp_path / f"m{n}")) for n in range(4)]
        for one in made:
            one.port_, one.attempt = one.port(), 0
        yield made
        for one in made:
            await one.close()


def offering(number, token=TOKEN):
    return OfferParts(address(number), PORT, token)


def download(number, data, *sources, token=TOKEN):
    return ExchangeParts(offering(number, token), tuple(map(pieces, data)), tuple(map(address, sources)))


async def parts(host):
    return (await host.port_.facts(FactsQuery())).parts


async def test_hosts_download_from_one_another(hosts):
    data = [os.urandom(n) for n in (3 * PIECE + 17, 10, 6 * PIECE)]
    for one in data:
        seed(hosts[0], one)
    await done(hosts[0], offering(0))
    results = await asyncio.gather(
        done(hosts[1], download(1, data, 0)), done(hosts[2], download(2, data, 1)), done(hosts[3], download(3, data, 2))
    )
    for host, result in zip(hosts[1:], results, strict=True):
        assert await parts(host) == {hashlib.sha256(one).hexdigest() for one in data}
        assert TOKEN not in result.log
        assert not list((host.box.state / "store").glob("*.get"))


def seed(host, data, name=None):
    """Put this content into the host's store, under its digest or another name."""
    store = host.box.state / "store"
    store.mkdir(parents=True, exist_ok=True)
    part = store / (name or hashlib.sha256(data).hexdigest())
    part.with_suffix(".new").write_bytes(data)
    part.with_suffix(".new").rename(part)  # as a real store does: nobody reads half a part under its name


async def sent(host, piece):
    """Wait until this host has begun to send such a piece."""
    begun = host.box.state / "offers/sent"
    await asyncio.to_thread(wait_for, lambda: any(begun.glob(piece)), f"{piece} to be sent", 60)


async def test_a_part_that_is_still_being_received_is_offered(hosts):
    data = os.urandom(3 * PIECE + 5)
    digest = hashlib.sha256(data).hexdigest()
    seed(hosts[0], data[: 2 * PIECE + 9], f"{digest}.part")
    await done(hosts[0], offering(0))
    download_ends = asyncio.create_task(done(hosts[1], download(1, [data], 0)))
    pieces_of = hosts[1].box.state / "store/.pieces" / digest
    await asyncio.to_thread(wait_for, lambda: {"0", "1"} <= {f.name for f in pieces_of.glob("*")}, "the first two pieces to arrive", 30)
    seed(hosts[0], data)
    await download_ends
    assert await parts(hosts[1]) == {digest}


async def test_blobs_of_the_registry_are_offered_also_if_they_arrive_later(hosts):
    data = os.urandom(PIECE + 5)
    digest = hashlib.sha256(data).hexdigest()
    await done(hosts[0], OfferParts(address(0), PORT, TOKEN, "/tree"))
    seed(hosts[0], data)
    await done(hosts[0], CommitRegistry("/tree", (digest,), ()))
    assert await parts(hosts[0]) == frozenset()
    await done(hosts[1], download(1, [data], 0))
    assert await parts(hosts[1]) == {digest}


async def test_the_only_source_stalls_once_and_is_asked_again(hosts):
    data = os.urandom(2 * PIECE)
    digest = hashlib.sha256(data).hexdigest()
    await done(hosts[0], offering(0))
    seed(hosts[0], data[: PIECE + 9], digest)  # the second piece never comes to its end
    download_ends = asyncio.create_task(done(hosts[1], download(1, [data], 0)))
    await sent(hosts[0], f"{digest}.1")
    seed(hosts[0], data)
    await download_ends
    assert await parts(hosts[1]) == {digest}


async def test_a_host_that_sends_something_else_is_left_out(hosts):
    data = os.urandom(2 * PIECE)
    digest = hashlib.sha256(data).hexdigest()
    await done(hosts[0], offering(0))
    await done(hosts[2], offering(2))
    seed(hosts[2], os.urandom(2 * PIECE), digest)  # after its store was verified
    download_ends = asyncio.create_task(done(hosts[1], download(1, [data], 2, 0)))
    await sent(hosts[2], f"{digest}.*")
    seed(hosts[0], data)
    result = await download_ends
    assert await parts(hosts[1]) == {digest}
    assert f"{address(2)} sent a wrong piece" in result.log


async def test_nobody_gets_anything_without_the_token(hosts):
    data = os.urandom(10)
    seed(hosts[0], data)
    await done(hosts[0], offering(0))
    result = await done(hosts[1], download(1, [data], 0, token="another"))
    assert "no other host has offered anything" in result.log
    assert await parts(hosts[1]) == frozenset()
    assert [f.name for f in (hosts[1].box.state / "store").iterdir() if not f.name.startswith(".")] == []


async def test_a_host_whose_port_is_taken_offers_nothing_but_downloads(hosts):
    data = os.urandom(10)
    seed(hosts[0], data)
    await done(hosts[0], offering(0))
    with contextlib.closing(socket.create_server((address(1), PORT))) as taken:
        taken.settimeout(0)
        result = await done(hosts[1], download(1, [data], 0))
        assert "this host offers no parts" in result.log
        assert await parts(hosts[1]) == {hashlib.sha256(data).hexdigest()}


@pytest.mark.privileged
async def test_a_disk_without_room_is_named(hosts):
    with small_disk(hosts[1].box.state, "3m"):
        hosts[1].own()
        result = await do(hosts[1], download(1, [os.urandom(4 * PIECE)], 0))
        assert result.rc == 1
        assert "No space left on device" in result.log
        assert not list((hosts[1].box.state / "store").glob("*.get"))
