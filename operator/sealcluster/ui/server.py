"""Serves the pages, and their changes as server-sent events. Answers only GET.

A page and its events have the same address, so that both ask for the same rights. Each page is rendered once per change for all viewers who see the
same.
"""

from __future__ import annotations

import asyncio
import json
import logging
import ssl
import time
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from aiohttp import web

from sealcluster.core.errors import SealError, TerminalError, invalid_spec
from sealcluster.kube.errors import Refused
from sealcluster.status.conditions import moment
from sealcluster.status.preflight_report import loads
from sealcluster.ui import preflight_page
from sealcluster.ui.clusters import Reader
from sealcluster.ui.rendering import STATIC, render
from sealcluster.ui.view import Cluster, by_urgency

HEADERS = {
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "Cache-Control": "no-store",
    "Vary": "Accept",
}
EVENTS = "text/event-stream"
REFRESH_INTERVAL = 1.0
"""Seconds after which a page is checked for changes."""
SECRETS_INTERVAL = 10.0
"""The same for pages whose content is in Secrets, which are read for each viewer."""
TIME_STEP = 10
"""Seconds by which the time on a page moves on."""
KEEPALIVE_INTERVAL = 15.0
"""Seconds without a change after which a comment is sent, to find out whether the viewer is still there."""
SEND_TIMEOUT = 60.0
"""Seconds that a viewer may take to receive one change."""
CERTIFICATE_INTERVAL = 600.0
"""Seconds after which the certificate is loaded again."""
SHUTDOWN_TIMEOUT = 0.5
"""Seconds that open event streams have when the server stops."""
MAX_STREAMS = 500
"""Open event streams. Each one holds at most one page in memory."""
MAX_CONNECTIONS = 1000
"""Open connections, also of clients who have not signed in. The operator needs its memory for clusters."""
HANDSHAKE_TIMEOUT = 10.0
"""Maximum seconds for a TLS handshake."""

log = logging.getLogger(__name__)

Authenticate = Callable[[web.Request], Awaitable[Reader]]
"""Returns what the viewer may read. Raises web.HTTPException for a viewer who may see nothing."""


@dataclass(frozen=True)
class Content:
    """The changing part of a page."""

    title: str
    html: str

    @cached_property
    def event(self) -> bytes:
        """As an event. JSON keeps it in one line, whatever is in the texts of hosts."""
        return f"data: {json.dumps(self.html)}\n\n".encode()


class PageRequest(NamedTuple):
    """What a request asks for."""

    reader: Reader
    namespace: str
    name: str
    root: str
    """Relative address of the start page, so that the pages work below any path."""


class Pages:
    """The application. `now`: the wall clock in seconds."""

    def __init__(self, authenticate: Authenticate, now: Callable[[], float] = time.time) -> None:
        self._authenticate = authenticate
        self._now = now
        self._rendered: WeakKeyDictionary[object, tuple[int, Content]] = WeakKeyDictionary()
        """The last content for each cluster or snapshot, with its time. It is freed with them."""
        self._streams = 0

    def application(self) -> web.Application:
        """For aiohttp."""
        application = web.Application()
        application.on_response_prepare.append(_add_headers)
        cluster = "/clusters/{namespace}/{name}"
        for path, page, root, every in (
            ("/", self._clusters, "./", REFRESH_INTERVAL),
            (cluster, self._cluster, "../../", REFRESH_INTERVAL),
            (f"{cluster}/preflight", self._preflight, "../../../", SECRETS_INTERVAL),
            (f"{cluster}/failures", self._failures, "../../../", SECRETS_INTERVAL),
        ):
            application.router.add_get(path, self._serve(page, root, every), allow_head=False)
        application.router.add_static("/static", STATIC)
        return application

    def _serve(self, page: Callable[[PageRequest], Awaitable[Content]], root: str, every: float) -> Any:
        async def answer(request: web.Request) -> web.StreamResponse:
            namespace, name = (request.match_info.get(key, "") for key in ("namespace", "name"))

            async def load() -> Content:
                """Asks for the viewer's rights again each time."""
                return await page(PageRequest(await self._authenticate(request), "" if namespace == "-" else namespace, name, root))

            try:
                content = await load()
            except SealError as error:
                raise web.HTTPServiceUnavailable(text=error.message) from error
            if EVENTS in request.headers.get("Accept", ""):
                return await self._stream(request, content, load, every)
            whole = render("page", title=content.title, content=content.html, root=root, namespace=namespace, name=name)
            return web.Response(text=whole, content_type="text/html")

        return answer

    async def _stream(
        self, request: web.Request, content: Content, load: Callable[[], Awaitable[Content]], every: float
    ) -> web.StreamResponse:
        if self._streams >= MAX_STREAMS:
            raise web.HTTPServiceUnavailable(text="too many viewers")
        response = web.StreamResponse(headers={"Content-Type": EVENTS, "X-Accel-Buffering": "no"})
        self._streams += 1
        try:
            await response.prepare(request)
            sent: bytes = b""
            sent_at = float("-inf")
            problem = b""
            while request.transport is not None and not request.transport.is_closing():
                event = problem or content.event
                if event != sent or time.monotonic() - sent_at > KEEPALIVE_INTERVAL:
                    async with asyncio.timeout(SEND_TIMEOUT):
                        await response.write(event if event != sent else b":\n\n")
                    sent, sent_at = event, time.monotonic()
                await asyncio.sleep(every)
                try:
                    content, problem = await load(), b""
                except SealError as error:
                    problem = f"event: problem\ndata: {json.dumps(f'showing the last known state: {error.message}')}\n\n".encode()
        except TimeoutError:
            if request.transport is not None:
                request.transport.abort()  # an orderly end would wait for the viewer again
        except (ConnectionError, web.HTTPException):
            return response  # the viewer left, or lost the right to see this
        finally:
            self._streams -= 1
        return response

    # --- contents ----------------------------------------------------------------------------------------------
    async def _clusters(self, wanted: PageRequest) -> Content:
        snapshot = await wanted.reader.clusters()

        def make(_now: datetime) -> Content:
            return Content("SealCluster", render("clusters", clusters=by_urgency(snapshot.clusters.values()), root=wanted.root))

        return self._once(snapshot, make)

    async def _cluster(self, wanted: PageRequest) -> Content:
        cluster = await _find(wanted)

        def make(now: datetime) -> Content:
            return Content(cluster.name, render("cluster", cluster=cluster, now=now, root=wanted.root))

        return self._once(cluster, make)

    def _once(self, source: object, make: Callable[[datetime], Content]) -> Content:
        step = int(self._now()) // TIME_STEP
        found = self._rendered.get(source)
        if found is None or found[0] != step:
            content = make(moment(step * TIME_STEP))
            found = step, content if found is None or found[1] != content else found[1]
            self._rendered[source] = found
        return found[1]

    async def _preflight(self, wanted: PageRequest) -> Content:
        cluster = await _find(wanted)

        async def read() -> str:
            text = await wanted.reader.preflight(cluster)
            if text is None:
                return render("message", title=f"Preflight of {cluster.name}", text="There is no report yet.")
            report = loads(text)
            return preflight_page.content(cluster.name, report.checks, f"{moment(report.time):%Y-%m-%d at %H:%M UTC}")

        return await _from_secret(f"Preflight of {cluster.name}", read)

    async def _failures(self, wanted: PageRequest) -> Content:
        cluster = await _find(wanted)

        async def read() -> str:
            return render("failures", cluster=cluster, entries=(await wanted.reader.evidence(cluster))[::-1])

        return await _from_secret(f"Failed steps of {cluster.name}", read)


async def _from_secret(title: str, read: Callable[[], Awaitable[str]]) -> Content:
    """A page about something that lies in a Secret. Whoever may write the Secret may have put anything there."""
    try:
        return Content(title, await read())
    except Refused as error:
        text = f"You may not read this: {error.message}. The page of the cluster shows its last failure and the hosts with a problem."
    except (ValueError, TypeError, ArithmeticError, OSError) as error:
        text = f"This is unreadable: {type(error).__name__}. The operator writes it again with the next change."
    return Content(title, render("message", title=title, text=text))


async def _find(wanted: PageRequest) -> Cluster:
    """The cluster; web.HTTPNotFound also for one that the viewer may not see, so that nobody finds out names by trying."""
    cluster = (await wanted.reader.clusters()).clusters.get((wanted.namespace, wanted.name))
    if cluster is None:
        raise web.HTTPNotFound(text="There is no such SealCluster, or you may not see it.")
    return cluster


async def _add_headers(_request: web.Request, response: web.StreamResponse) -> None:
    response.headers.update(HEADERS)


class Server:
    """Serves the pages while used as a context manager. `tls`: directory with tls.crt and tls.key; None only for loopback."""

    def __init__(self, pages: web.Application, address: str, port: int, tls: Path | None = None) -> None:
        self._address, self._tls = address, tls
        self.port = port
        """The port on which it listens. 0 selects a free one at the start."""
        self._runner = web.AppRunner(pages, access_log=None, shutdown_timeout=SHUTDOWN_TIMEOUT)
        self._end = AsyncExitStack()

    async def __aenter__(self) -> Server:
        context = None
        if self._tls is not None:
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
            _load_certificate(context, self._tls)
            renewal = asyncio.create_task(_keep_certificate_fresh(context, self._tls), name="certificate of the live page")
            self._end.callback(renewal.cancel)
        await self._runner.setup()
        self._end.push_async_callback(self._runner.cleanup)
        timeout = HANDSHAKE_TIMEOUT if context else None
        listener = await asyncio.get_running_loop().create_server(
            self._accept, self._address, self.port, ssl=context, ssl_handshake_timeout=timeout
        )
        self._end.callback(listener.close)
        self.port = listener.sockets[0].getsockname()[1]
        return self

    def _accept(self) -> asyncio.Protocol:
        handlers = self._runner.server
        return handlers() if handlers is not None and len(handlers.connections) < MAX_CONNECTIONS else _Refusal()

    async def __aexit__(self, *_: object) -> None:
        await self._end.aclose()


class _Refusal(asyncio.Protocol):
    """Closes the connection."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        transport.close()


def _load_certificate(context: ssl.SSLContext, folder: Path) -> None:
    try:
        context.load_cert_chain(folder / "tls.crt", folder / "tls.key")
    except OSError as error:  # ssl.SSLError is one too
        raise invalid_spec(
            f"loading the certificate of the live page from {folder}: {error}", "provide tls.crt and tls.key in PEM"
        ) from error


async def _keep_certificate_fresh(context: ssl.SSLContext, folder: Path) -> None:
    """New connections use the certificate that was loaded last. Whoever issues certificates replaces the files in time."""
    while True:
        await asyncio.sleep(CERTIFICATE_INTERVAL)
        try:
            _load_certificate(context, folder)
        except TerminalError as error:
            log.warning("%s; keeping the last one", error)
