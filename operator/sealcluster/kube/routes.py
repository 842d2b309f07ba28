"""Chooses how to connect to an API server: directly, or through a tunnel.

The direct way gets a head start. The way that completes the TLS handshake first is kept until it fails. The handshake counts because
another machine may have the same private address in our own network.
"""

from __future__ import annotations

import asyncio
import logging
import socket
import ssl
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

import aiohttp
from aiohttp.client_proto import ResponseHandler

from sealcluster.core.errors import SealError
from sealcluster.tunnelling import Connect, TunnellingConnector

HEAD_START = 1.0
"""Seconds without an answer on the direct way, after which the tunnel is tried too."""

log = logging.getLogger(__name__)


class TunnelFailed(aiohttp.ClientConnectionError):
    """The tunnel could not be opened, so the state of the API server is unknown."""


class ServerDown(aiohttp.ClientConnectionError):
    """Not even its own host can connect to the API server."""


@dataclass(slots=True)
class Route:
    """The ways to one API server."""

    tunnel: Callable[[], Awaitable[socket.socket]] | None = None
    """Returns a connected socket. Raises ConnectionRefusedError if the server is down, and SealError if the tunnel fails."""
    tunnelled: bool | None = None
    """The way that worked last; None if that is not known."""
    obstacle: str = ""
    """Why the tunnel failed when both ways were tried last."""

    async def connect(self, direct: Connect, through_tunnel: Connect) -> ResponseHandler:
        """Connect on the known way, or find one."""
        if self.tunnelled is None:
            return await self._race(direct, through_tunnel)
        try:
            return await (through_tunnel if self.tunnelled else direct)()
        except ServerDown:
            raise  # the way is still the right one
        except asyncio.CancelledError:  # the request ran out of time; a tunnel may only be slow because of an upload beside it
            self.tunnelled = self.tunnelled or None
            raise
        except Exception:
            self.tunnelled = None
            raise

    async def _race(self, direct: Connect, through_tunnel: Connect) -> ResponseHandler:
        first = asyncio.ensure_future(direct())
        attempts, winner = [first], None
        try:
            await asyncio.wait(attempts, timeout=HEAD_START)
            if not _succeeded(first):
                attempts.append(asyncio.ensure_future(self._noting_obstacle(through_tunnel)))
            winner = await _first_success(attempts)
            self.tunnelled, self.obstacle = winner is not first, ""
            return winner.result()
        finally:
            for attempt in attempts:
                if attempt is not winner:
                    attempt.cancel()
                    attempt.add_done_callback(_discard)

    async def _noting_obstacle(self, through_tunnel: Connect) -> ResponseHandler:
        self.obstacle = ""
        try:
            return await through_tunnel()
        except TunnelFailed as error:
            self.obstacle = str(error)
            raise


Attempt = asyncio.Future[ResponseHandler]


def _succeeded(attempt: Attempt) -> bool:
    return attempt.done() and attempt.exception() is None


async def _first_success(attempts: Sequence[Attempt]) -> Attempt:
    """Return the first attempt that succeeds. If all fail, raise the error of the direct one, which comes first."""
    while True:
        if winner := next(filter(_succeeded, attempts), None):
            return winner
        errors = [attempt.exception() for attempt in attempts if attempt.done()]
        running = [attempt for attempt in attempts if not attempt.done()]
        if not running or any(isinstance(error, ServerDown) for error in errors):
            assert errors[0] is not None
            raise errors[0]
        await asyncio.wait(running, return_when=asyncio.FIRST_COMPLETED)


def _discard(attempt: Attempt) -> None:
    if attempt.cancelled():
        return
    if (error := attempt.exception()) is not None:
        log.debug("connecting to an API server: %s", error)
    else:
        attempt.result().close()


class RoutingConnector(TunnellingConnector):
    """A connection pool that follows `routes`, which are by address and port. All other servers are reached directly."""

    def __init__(self, routes: dict[tuple[str, int], Route], tls: ssl.SSLContext, limit: int) -> None:
        super().__init__(tls, limit=limit)
        self._routes = routes

    async def choose_way(self, request: aiohttp.ClientRequest, direct: Connect) -> ResponseHandler:
        """Connect on the server's route, or directly if it has no tunnel."""
        route = self._routes.get((request.url.host or "", request.url.port or 0))
        if route is None or (tunnel := route.tunnel) is None:
            return await direct()

        async def through_tunnel() -> ResponseHandler:
            try:
                connected = await tunnel()
            except ConnectionRefusedError as error:
                raise ServerDown(str(error)) from error
            except SealError as error:
                raise TunnelFailed(error.with_remedy()) from error
            return await self.handshake(connected, request.server_hostname or request.url.host)

        return await route.connect(direct, through_tunnel)
