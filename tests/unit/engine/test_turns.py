"""Clusters begin one after another, so that few hold their temporary data at the same time."""

import asyncio

from sealcluster.engine.polling import TURN, Pace


async def test_few_starts_overlap_and_one_that_never_ends_holds_up_no_other():
    pace, starting, overlaps = Pace(), set(), []

    async def hang():
        await pace.await_turn()
        await asyncio.Event().wait()

    async def start(number):
        await pace.await_turn()
        starting.add(number)
        overlaps.append(len(starting))
        for _ in range(3 * TURN):
            await asyncio.sleep(0)
        starting.remove(number)

    hanging = asyncio.create_task(hang())
    await asyncio.gather(*map(start, range(100)))
    hanging.cancel()
    assert max(overlaps) == 3
