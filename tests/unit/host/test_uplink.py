"""How much is under way to a host, and when it is compressed."""

import asyncio

import pytest

from sealcluster.host.uplink import Uplink

MIB = 1 << 20


class Link:
    def __init__(self):
        self.now = 0.0
        self.uplink = Uplink(lambda: self.now)

    async def carry(self, seconds):
        frame = await self.uplink.admit()
        frame.leaves(frame.most, 1)
        self.now += seconds
        frame.confirmed()
        return frame.most


@pytest.mark.parametrize(("seconds", "level"), [(0.01, 0), (0.11, 1), (0.4, 1), (1.0, 6)])
async def test_the_longer_frames_wait_the_harder_they_are_compressed(seconds, level):
    link = Link()
    assert link.uplink.level == 0
    await link.carry(seconds)
    assert link.uplink.level == level


async def test_compression_ends_when_the_link_has_caught_up():
    link = Link()
    await link.carry(1.0)
    await link.carry(0.02)
    assert link.uplink.level == 0


async def test_a_short_stall_of_a_fast_link_starts_no_compression():
    link = Link()
    await link.carry(0.01)
    await link.carry(0.2)
    assert link.uplink.level == 0


async def test_only_a_fast_link_gets_large_frames():
    slow, fast = Link(), Link()
    assert {await slow.carry(0.4) for _ in range(100)} == {MIB}
    assert [await fast.carry(0.005) for _ in range(100)][-1] == 4 * MIB


@pytest.mark.parametrize("end", ["confirmed", "lost"])
async def test_a_frame_waits_until_an_earlier_one_has_left_the_link(end):
    uplink = Link().uplink
    first, _second = await uplink.admit(), await uplink.admit()
    third = asyncio.ensure_future(uplink.admit())
    await asyncio.sleep(0)
    assert not third.done()
    getattr(first, end)()
    assert (await third).most == MIB
