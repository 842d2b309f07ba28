"""Pages and event streams: safe headers, one rendering for all viewers, bounded memory, fast with many clusters and hosts."""

import asyncio
import json
import time
import tracemalloc
from contextlib import AsyncExitStack
from unittest import mock

import aiohttp
import pytest
from hatchling.builders.wheel import WheelBuilder

from eventually import eventually
from labkit.live_page import FAILING, StaticReader, cluster, served
from labkit.manifests import ROOT
from sealcluster.core.errors import TransientError
from sealcluster.ui import server
from sealcluster.ui.clusters import VisibleClusters

STREAM = {"Accept": "text/event-stream"}


async def event(stream: aiohttp.ClientResponse) -> str:
    """The next content of a stream."""
    async with asyncio.timeout(20):
        while not (line := await stream.content.readuntil(b"\n")).startswith(b"data: "):
            assert line
        return str(json.loads(line[6:]))


@pytest.fixture(autouse=True)
def _no_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(server, "REFRESH_INTERVAL", 0.01)


@pytest.mark.parametrize(
    "path", ["", "clusters/team/demo", "clusters/team/demo/preflight", "clusters/team/demo/failures", "none", "static/page.js"]
)
async def test_every_answer_forbids_whatever_is_not_from_here(path: str) -> None:
    async with served(StaticReader(cluster("demo"))) as url, aiohttp.ClientSession() as session, session.get(url + path) as answer:
        assert answer.status == (404 if path == "none" else 200)
        policy = answer.headers["Content-Security-Policy"]
        assert "default-src 'none'" in policy
        assert "unsafe" not in policy
        assert "frame-ancestors 'none'" in policy
        assert answer.headers["Cache-Control"] == "no-store"


async def test_a_change_reaches_every_viewer_and_is_rendered_once() -> None:
    reader = StaticReader(cluster("demo", busy=True))
    async with served(reader) as url, AsyncExitStack() as viewers:
        session = await viewers.enter_async_context(aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0), read_bufsize=1 << 22))
        streams = [await viewers.enter_async_context(session.get(f"{url}clusters/team/demo", headers=STREAM)) for _ in range(100)]
        assert {">Provisioning<" in text for text in await asyncio.gather(*map(event, streams))} == {True}
        with mock.patch.object(server, "render", wraps=server.render) as render:
            reader.snapshot = reader.snapshot.updated([cluster("demo", version="2")])
            assert {">Ready<" in text for text in await asyncio.gather(*map(event, streams))} == {True}
            assert render.call_count == 1


@pytest.mark.thorough
async def test_100_viewers_of_500_hosts_cost_little_memory() -> None:
    reader = StaticReader(cluster("large", 497))
    async with served(reader) as url, AsyncExitStack() as viewers:
        session = await viewers.enter_async_context(aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0), read_bufsize=1 << 10))
        tracemalloc.start()
        try:
            for _ in range(100):  # they never read, so that the server has to keep what it sends
                await viewers.enter_async_context(session.get(f"{url}clusters/team/large", headers=STREAM))
            session = await viewers.enter_async_context(aiohttp.ClientSession(read_bufsize=1 << 22))
            stream = await viewers.enter_async_context(session.get(f"{url}clusters/team/large", headers=STREAM))
            for number in range(20):
                reader.snapshot = reader.snapshot.updated([cluster("large", 497, version=str(number), busy=bool(number % 2))])
                while (">Provisioning<" in await event(stream)) != bool(number % 2):
                    pass
            assert tracemalloc.get_traced_memory()[0] < 64 << 20
        finally:
            tracemalloc.stop()


async def test_200_clusters_and_500_hosts_are_rendered_in_a_fraction_of_a_second(limit) -> None:
    many = [cluster(f"c{n}", namespace=f"team-{n % 20}") for n in range(200)]
    async with served(StaticReader(*many, cluster("large", 497))) as url, aiohttp.ClientSession() as session:
        for path, count in (("", 201), ("clusters/team/large", 500)):
            start = time.process_time()
            async with session.get(url + path) as answer:
                text = await answer.text()
            limit(time.process_time() - start, 0.8)
            assert text.count('class="card') >= count


async def test_a_viewer_is_told_that_nothing_new_can_be_read() -> None:
    reader = StaticReader(cluster("demo"))
    async with served(reader) as url, aiohttp.ClientSession() as session, session.get(url, headers=STREAM) as stream:
        assert "demo" in await event(stream)
        with mock.patch.object(reader, "clusters", side_effect=TransientError("no answer from the API server")):
            assert await event(stream) == "showing the last known state: no answer from the API server"
            async with session.get(url) as answer:
                assert answer.status == 503
        assert "demo" in await event(stream)


async def test_streams_of_viewers_who_left_end() -> None:
    async with served(StaticReader(cluster("demo"))) as url, aiohttp.ClientSession() as session:
        with mock.patch.object(server, "MAX_STREAMS", 1):
            async with session.get(url, headers=STREAM), session.get(url, headers=STREAM) as refused:
                assert refused.status == 503

            async def free() -> bool:
                async with session.get(url, headers=STREAM) as answer:
                    return answer.status == 200

            await eventually(free, "the place of the first viewer")


async def test_connections_without_a_request_are_limited() -> None:
    async with served(StaticReader()) as url, aiohttp.ClientSession() as session:
        with mock.patch.object(server, "MAX_CONNECTIONS", 1):
            port = int(url.rsplit(":", 1)[1].strip("/"))
            _, idle = await asyncio.open_connection("127.0.0.1", port)
            reader, second = await asyncio.open_connection("127.0.0.1", port)
            assert await asyncio.wait_for(reader.read(), 10) == b"", "closed"
            second.close()
            idle.close()

            async def free() -> bool:
                try:
                    async with session.get(url) as answer:
                        return answer.status == 200
                except aiohttp.ClientConnectionError:
                    return False

            await eventually(free, "the place of the first client")


async def test_a_snapshot_shares_what_viewers_with_equal_rights_see() -> None:
    snapshot = VisibleClusters([cluster("a", namespace="x"), cluster("b", namespace="y", **FAILING)])
    assert snapshot.only(frozenset("x")) is snapshot.only(frozenset("x"))
    assert list(snapshot.only(frozenset("xz")).clusters) == [("x", "a")]
    assert snapshot.only(frozenset("xy")) is snapshot
    assert snapshot.updated([cluster("a", namespace="x"), cluster("b", namespace="y")]) is snapshot
    changed = snapshot.updated([cluster("a", namespace="x", version="2"), cluster("b", namespace="y")])
    assert changed.clusters["y", "b"] is snapshot.clusters["y", "b"]
    assert snapshot.updated([]).clusters == {}


def test_templates_and_static_files_are_in_the_wheel() -> None:
    wheel = {file.distribution_path for file in WheelBuilder(str(ROOT)).recurse_included_files()}
    files = {
        path.relative_to(ROOT / "operator").as_posix() for path in (ROOT / "operator/sealcluster/ui").rglob("*.*") if path.suffix != ".pyc"
    }
    assert len(files) > 15
    assert files <= wheel
