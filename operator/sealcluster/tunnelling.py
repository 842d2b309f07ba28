"""A connector whose TLS connections can run through a tunnel. It holds all that we use of aiohttp's private interface."""

import socket
import ssl
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

import aiohttp
from aiohttp.client_proto import ResponseHandler

Connect = Callable[[], Awaitable[ResponseHandler]]


class _AbortedOnClose(ResponseHandler):
    """A connection that does not wait for the server's part of the TLS shutdown.

    aiohttp forgets the connection of a request that is given up. With a silent server, it would outlive its pool.
    """

    def close(self) -> None:
        self.abort()


class TunnellingConnector(aiohttp.TCPConnector, ABC):
    """A connection pool that leaves the way of each new connection to `choose_way`."""

    def __init__(self, tls: ssl.SSLContext, **settings: Any) -> None:
        super().__init__(ssl=tls, **settings)
        self._tls = tls
        handler: type[ResponseHandler] = _AbortedOnClose
        self._factory = partial(handler, loop=self._loop)

    @abstractmethod
    async def choose_way(self, request: aiohttp.ClientRequest, direct: Connect) -> ResponseHandler:
        """Return a new connection for the request, from `direct` or from `handshake`."""

    async def handshake(self, tunnel: socket.socket, server_name: str | None) -> ResponseHandler:
        """Return a TLS connection over a socket that is connected already."""
        _, protocol = await self._loop.create_connection(self._factory, sock=tunnel, ssl=self._tls, server_hostname=server_name)
        return protocol

    async def _create_connection(
        self,
        req: aiohttp.ClientRequest,
        traces: list[Any],
        timeout: aiohttp.ClientTimeout,  # noqa: ASYNC109 - the signature is that of aiohttp
    ) -> ResponseHandler:
        return await self.choose_way(req, partial(super()._create_connection, req, traces, timeout))
