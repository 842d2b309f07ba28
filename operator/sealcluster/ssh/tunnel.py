"""TCP connections that start on a host and arrive here through its SSH connection, as with `ssh -L`."""

from __future__ import annotations

import asyncio
import logging
import socket
from collections.abc import Awaitable

import asyncssh

from sealcluster.ssh.errors import LINK_ERRORS, forwarding_failure
from sealcluster.ssh.link import Link

BLOCK = 256 << 10

Reader = asyncio.StreamReader | asyncssh.SSHReader[bytes]
Writer = asyncio.StreamWriter | asyncssh.SSHWriter[bytes]
Stream = tuple[Reader, Writer]

log = logging.getLogger(__name__)
_relays: set[asyncio.Task[None]] = set()
"""The event loop keeps no task alive by itself. Each one ends with its socket or its SSH connection."""


async def open_tunnel(link: Link, address: str, port: int) -> socket.socket:
    """Return a socket that is connected to this address as the host sees it. No local port is opened for that.

    Raises ConnectionRefusedError if the host cannot connect to the address, and SealError if SSH fails.
    """
    with link.used():
        live = await link.connected()
        ours, theirs = socket.socketpair()
        # A channel whose opening is cancelled would stay open. So the relay always gets it, and finds our socket closed.
        opening = asyncio.ensure_future(live.open_connection(address, port))
        relay = asyncio.create_task(_relay(link, ours, opening))
        _relays.add(relay)
        relay.add_done_callback(_relays.discard)
        try:
            await asyncio.shield(opening)
        except LINK_ERRORS as error:
            theirs.close()
            raise forwarding_failure(link.name, f"{address}:{port}", error) from error
        except asyncio.CancelledError:
            theirs.close()
            raise
        return theirs


async def _relay(link: Link, ours: socket.socket, opening: Awaitable[Stream]) -> None:
    with link.used(), ours:
        try:
            remote = await opening
        except LINK_ERRORS as error:
            log.debug("opening a tunnel through host %s: %s", link.name, error)
            return
        reader, writer = await asyncio.open_connection(sock=ours)
        try:
            await splice((reader, writer), remote)
        finally:
            # After a cancellation, data that nobody reads would keep the transport open. One that has ended cannot be aborted.
            if writer.transport.get_write_buffer_size():
                writer.transport.abort()


async def splice(first: Stream, second: Stream) -> None:
    """Copy data in both directions until one side ends, then close both. TLS has no use for a connection that is half closed."""
    copies = [asyncio.create_task(_copy(first[0], second[1])), asyncio.create_task(_copy(second[0], first[1]))]
    try:
        await asyncio.wait(copies, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for copy in copies:
            copy.cancel()
        first[1].close()
        second[1].close()
    for _, writer in (first, second):
        try:
            await writer.wait_closed()  # until the last data is written
        except LINK_ERRORS as error:
            log.debug("closing a tunnel: %s", error)


async def _copy(source: Reader, sink: Writer) -> None:
    try:
        while data := await source.read(BLOCK):
            sink.write(data)
            await sink.drain()
    except LINK_ERRORS as error:
        log.debug("copying through a tunnel: %s", error)
