"""The watch of Secrets and ConfigMaps costs nothing while a cluster is healthy."""

import asyncio
from types import SimpleNamespace

from sealcluster.engine.reference_watch import INTERVAL, ReferenceWatch
from simulator import clock, specs


def test_the_watch_wakes_only_from_a_failure_until_its_end():
    checks, failing = [], [specs.spec(), specs.spec()]

    def failing_spec():
        checks.append(bool(failing))
        return failing.pop() if failing else None

    async def main():
        watch = ReferenceWatch(None, SimpleNamespace(sleep=asyncio.sleep), {})
        task = asyncio.create_task(watch.watch(failing_spec, lambda: None))
        await asyncio.sleep(20 * INTERVAL)
        assert checks == []
        watch.resume()
        await asyncio.sleep(20 * INTERVAL)
        task.cancel()
        assert checks == [True, True, False]

    clock.run(main(), limit=1000)
