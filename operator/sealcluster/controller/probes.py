"""HTTP server for liveness and readiness probes and metrics. It runs in the main event loop, so the probes fail if that loop hangs."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager

from aiohttp import web
from prometheus_client import CONTENT_TYPE_LATEST

Health = Callable[[], str]
"""Returns what is wrong, or an empty string if nothing is."""


@asynccontextmanager
async def serve_probes(address: str, port: int, *, alive: Health, ready: Health, metrics: Callable[[], bytes]) -> AsyncIterator[int]:
    """Serves /healthz, /readyz and /metrics. Yields the port, which the system chooses if `port` is 0."""

    async def serve_metrics(request: web.Request) -> web.Response:
        return web.Response(body=metrics(), headers={"Content-Type": CONTENT_TYPE_LATEST})

    application = web.Application()
    application.router.add_get("/healthz", _probe(alive))
    application.router.add_get("/readyz", _probe(ready))
    application.router.add_get("/metrics", serve_metrics)
    runner = web.AppRunner(application, access_log=None)
    await runner.setup()
    try:
        await web.TCPSite(runner, address, port).start()
        yield int(runner.addresses[0][1])
    finally:
        await runner.cleanup()


def _probe(health: Health) -> Callable[[web.Request], Awaitable[web.StreamResponse]]:
    async def answer(request: web.Request) -> web.StreamResponse:
        problem = health()
        return web.Response(text=problem or "ok", status=503 if problem else 200)

    return answer
