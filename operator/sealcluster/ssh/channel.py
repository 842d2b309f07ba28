"""One command on a host: bounded output, lines as they arrive, input with back pressure."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import suppress

import asyncssh

STDERR_LIMIT = 64 << 10
PACE = 1 << 20
"""Bytes of unread output from which a paced command has to wait."""

Clock = Callable[[], float]


class TooMuchOutput(Exception):
    """The command exceeded its output limit; its channel was closed."""


class Channel(asyncssh.SSHClientSession[bytes]):
    """Collects the output that a command prints after its mark line. asyncssh creates it and calls its callbacks."""

    def __init__(self, mark: bytes, clock: Clock, output_limit: int, noise_limit: int) -> None:
        self._mark = b"\n" + mark + b"\n"
        self._clock = clock
        self._output_limit = output_limit
        self._noise_limit = noise_limit
        self._out = bytearray()
        self._read = 0
        self._changed = asyncio.Event()
        self._writable = asyncio.Event()
        self._writable.set()
        self.closed = False
        """Whether the command has ended or the connection is lost."""
        self._aborted = False
        self._excess = False
        self._paced = False
        self._chan: asyncssh.SSHClientChannel[bytes] | None = None
        self.stderr = bytearray()
        self.started_at: float | None = None
        """Time at which the mark arrived; None if the script has not started."""
        self.rc: int | None = None
        """Exit code; negative if a signal killed the command; None after the end if the connection was lost."""

    # Callbacks of asyncssh --------------------------------------------------------------------------------------------------------

    def connection_made(self, chan: asyncssh.SSHClientChannel[bytes]) -> None:
        """Called when the channel is open."""
        self._chan = chan
        if self._aborted:
            chan.close()

    def data_received(self, data: bytes, datatype: asyncssh.DataType) -> None:
        """Called for each piece of output."""
        if datatype == asyncssh.EXTENDED_DATA_STDERR:
            self.stderr += data
            if len(self.stderr) > 2 * STDERR_LIMIT:
                del self.stderr[: len(self.stderr) - STDERR_LIMIT]
            self._changed.set()
            return
        self._out += data
        if self.started_at is None:
            self._find_mark()
        limit = self._noise_limit if self.started_at is None else self._output_limit
        if self._paced:
            if len(self._out) >= PACE and self._chan is not None:
                self._chan.pause_reading()
        elif len(self._out) > limit and not self._excess:
            self._excess = True
            self.abort()
        self._changed.set()

    def _find_mark(self) -> None:
        at = self._out.find(self._mark)
        if at >= 0:
            self.started_at = self._clock()
            del self._out[: at + len(self._mark)]

    def exit_status_received(self, status: int) -> None:
        """Called when the command exited."""
        self.rc = status

    def exit_signal_received(self, signal: str, core_dumped: bool, msg: str, lang: str) -> None:
        """Called when a signal killed the command."""
        self.stderr += f"killed by signal {signal}\n".encode()
        self.rc = -1

    def pause_writing(self) -> None:
        """Called when the send buffer is full."""
        self._writable.clear()

    def resume_writing(self) -> None:
        """Called when the send buffer has room again."""
        self._writable.set()

    def connection_lost(self, exc: Exception | None) -> None:
        """Called when the channel closed, either after the command's end or because the connection broke."""
        self.closed = True
        self._changed.set()
        self._writable.set()

    # Methods for callers ----------------------------------------------------------------------------------------------------------

    async def write(self, data: bytes) -> None:
        """Send input; waits while the send buffer is full. Drops input for a command that has ended: its exit code tells the reason."""
        await self._writable.wait()
        self.send(data)
        await self._writable.wait()

    def send(self, data: bytes) -> None:
        """Send input as `write` does, but without waiting."""
        if not self.closed and self._chan is not None:
            with suppress(OSError):  # the host has closed the channel, which its reader learns
                self._chan.write(data)

    def end_input(self) -> None:
        """Send end-of-file."""
        if not self.closed and self._chan is not None:
            with suppress(OSError):  # the host has closed the channel, which its reader learns
                self._chan.write_eof()

    async def line(self) -> bytes | None:
        """The next output line of the script without its line break; None at the end of the output."""
        while True:
            if self.started_at is not None:
                at = self._out.find(b"\n", self._read)
                if at >= 0:
                    line = bytes(self._out[self._read : at])
                    self._read = at + 1
                    return line
            if self.closed:
                return None
            self._changed.clear()
            await self._changed.wait()

    def pace(self) -> None:
        """From now on, the command may print without limit, but only as fast as `blocks` is read."""
        self._paced = True

    async def blocks(self) -> AsyncIterator[bytes]:
        """The rest of the output, in blocks as they arrive."""
        while True:
            if block := bytes(self._out[self._read :]):
                self._out.clear()
                self._read = 0
                if self._chan is not None:
                    self._chan.resume_reading()
                yield block
            elif self.closed:
                return
            else:
                self._changed.clear()
                await self._changed.wait()

    def count_before_start(self, text: bytes) -> int:
        """How often this text was printed before the script started."""
        return self.stderr.count(text) + (self._out.count(text) if self.started_at is None else 0)

    async def wait_before_start(self, condition: Callable[[], bool]) -> None:
        """Wait until the condition is true, the script starts, or the command ends."""
        while not self.closed and self.started_at is None and not condition():
            self._changed.clear()
            await self._changed.wait()

    async def wait_until_closed(self) -> None:
        """Wait until the channel is closed. Raises TooMuchOutput."""
        while not self.closed:
            self._changed.clear()
            await self._changed.wait()
        if self._excess:
            raise TooMuchOutput

    def output(self) -> bytes:
        """The script's output that `line` has not returned."""
        return bytes(self._out[self._read :]) if self.started_at is not None else b""

    def noise(self) -> bytes:
        """The output of a command whose script never started."""
        return bytes(self._out) if self.started_at is None else b""

    def abort(self) -> None:
        """Close without waiting. This does not kill the remote command: SSH has no reliable way to do so.

        A channel that the host has yet to confirm is closed then, before its command starts.
        """
        self._aborted = True
        if self._chan is not None:
            self._chan.close()
