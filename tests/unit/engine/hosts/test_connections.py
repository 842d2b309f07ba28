"""The cache for Secrets that many hosts share."""

import asyncio

import pytest

from sealcluster.core.errors import TerminalError, TransientError
from sealcluster.engine.hosts.connections import CACHE_SECONDS, _Cache
from simulator import clock


class FakeSecrets:
    """Answers each read after a second, unless a test sets another time."""

    def __init__(self):
        self.reads = []
        self.error = None
        self.seconds = 1

    async def read(self, key):
        self.reads.append(key)
        await asyncio.sleep(self.seconds)
        if self.error is not None:
            raise self.error
        return f"{key}-{len(self.reads)}"


def run(test):
    """Run `test` with fake Secrets and their cache in virtual time."""

    async def main():
        secrets = FakeSecrets()
        await test(secrets, _Cache(secrets.read))

    clock.run(main())


def test_thousands_of_readers_share_one_read_and_get_its_result_at_once():
    async def test(secrets, cache):
        done = 0

        async def one():
            nonlocal done
            value = await cache.get("ssh")
            done += 1
            return value

        tasks = [asyncio.create_task(one()) for _ in range(2000)]
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        await asyncio.sleep(0)
        assert done == 2000
        assert {task.result() for task in tasks} == {"ssh-1"}

    run(test)


def test_two_secrets_are_read_in_parallel():
    async def test(secrets, cache):
        began = asyncio.get_running_loop().time()
        await asyncio.gather(cache.get("a"), cache.get("b"))
        assert asyncio.get_running_loop().time() - began == pytest.approx(1)

    run(test)


def test_a_secret_is_read_again_after_expiry_and_after_forget():
    async def test(secrets, cache):
        assert await cache.get("a") == "a-1"
        cache.forget()
        assert await cache.get("a") == "a-2"
        await asyncio.sleep(CACHE_SECONDS + 1)
        assert await cache.get("a") == "a-3"

    run(test)


def test_a_read_that_takes_longer_than_the_cache_keeps_it_still_counts():
    async def test(secrets, cache):
        secrets.seconds = CACHE_SECONDS + 1
        assert await asyncio.wait_for(asyncio.gather(cache.get("a"), cache.get("a")), 600) == ["a-1", "a-1"]

    run(test)


def test_errors_are_shared_and_cached():
    async def test(secrets, cache):
        secrets.error = TransientError("no answer")
        found = await asyncio.gather(*(cache.get("a") for _ in range(3)), return_exceptions=True)
        assert [type(error) for error in found] == [TransientError] * 3
        with pytest.raises(TransientError):
            await cache.get("a")
        assert secrets.reads == ["a"]

    run(test)


def test_cancelling_one_reader_does_not_fail_the_others():
    async def test(secrets, cache):
        first = asyncio.create_task(cache.get("a"))
        await asyncio.sleep(0.5)
        second = asyncio.create_task(cache.get("a"))
        await asyncio.sleep(0)
        first.cancel()
        assert await second == "a-1"

    run(test)


def test_the_last_value_stays_while_the_management_api_does_not_answer():
    async def test(secrets, cache):
        assert await cache.get("a") == "a-1"
        secrets.error = TransientError("no answer")
        await asyncio.sleep(CACHE_SECONDS + 1)
        assert await cache.get("a") == "a-1"
        cache.forget()
        assert await cache.get("a") == "a-1"
        with pytest.raises(TransientError):
            await cache.get("never read")
        secrets.error = TerminalError("the Secret is gone", reason="SecretMissing")
        cache.forget()
        with pytest.raises(TerminalError):
            await cache.get("a")

    run(test)
