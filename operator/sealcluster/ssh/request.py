"""One script in a shell on a host: bounded output, lines as they arrive, errors and exit code.

`shell.sh` answers with ``MARK<``, the output, ``MARK=``, the errors, ``MARK>``, the exit code and a line break.
"""

from __future__ import annotations

import re
from collections.abc import AsyncIterator

from sealcluster.ssh.channel import Channel, Clock, append_errors

PACE = 1 << 20
"""Bytes of unread output from which a paced script has to wait."""
KILLED = -1


class Request:
    """Reads the answer to one request. `is_last`: the shell ends with the script, and has its exit code."""

    def __init__(self, channel: Channel, mark: bytes, clock: Clock, output_limit: int, *, is_last: bool = False) -> None:
        self._channel, self._clock, self._output_limit, self._is_last = channel, clock, output_limit, is_last
        self._start_mark, self._end_mark = mark + b"<", mark + b"="
        self._exit_code = re.compile(re.escape(mark) + rb">([0-9]{1,3})\n")
        self._out = bytearray()
        self._read = 0
        self._paced = False
        self._errors: bytearray | None = None
        """What has followed the output; None until then."""
        self._rc: int | None = None
        self.sent_at = clock()
        self.started_at: float | None = None
        """Time at which the first mark arrived; None if the script has not started."""

    def feed(self, data: bytes) -> None:
        """Take a piece of the shell's output."""
        if self.is_answered:
            return
        if self.started_at is None:
            data = self._take_start(data)
        if self.started_at is not None and self._errors is None:
            data = self._take_output(data)
        if self._errors is not None:
            self._take_errors(self._errors, data)

    def _take_start(self, data: bytes) -> bytes:
        """Drop what precedes the first mark, and return what follows it."""
        seen = bytes(self._out) + data
        _, found, rest = seen.partition(self._start_mark)
        if found:
            self.started_at = self._clock()
        self._out[:] = b"" if found else seen[-len(self._start_mark) :]
        return rest

    def _take_output(self, data: bytes) -> bytes:
        """Keep the script's output, and return what follows it."""
        searched = max(0, len(self._out) - len(self._end_mark))
        self._out += data
        end = self._out.find(self._end_mark, searched)
        rest = b""
        if end >= 0:
            rest = bytes(self._out[end + len(self._end_mark) :])
            del self._out[end:]
            self._errors = bytearray()
        if not self._paced and len(self._out) > self._output_limit:
            self._channel.refuse_output()
        elif self._paced and end < 0 and len(self._out) >= PACE:
            self._channel.pause_output()
        return rest

    def _take_errors(self, errors: bytearray, data: bytes) -> None:
        append_errors(errors, data)
        if match := self._exit_code.search(bytes(errors)):
            self._rc = int(match[1])
            del errors[match.start() :]

    @property
    def is_answered(self) -> bool:
        """Whether the whole answer has arrived, so that the shell waits for another request."""
        return self._rc is not None

    @property
    def rc(self) -> int | None:
        """The exit code after the end. It is negative if the shell was killed, and None if the connection was lost."""
        if self._rc is not None:
            return self._rc
        return self._channel.rc if self._is_last or self._channel.rc is None else KILLED

    @property
    def stderr(self) -> bytes:
        """The end of the script's errors. Without an answer, these are the errors of the shell."""
        return bytes(self._channel.stderr if self._errors is None else self._errors)

    async def write(self, data: bytes) -> None:
        """Send input; waits while the send buffer is full. Drops input for a script that has ended."""
        if not self.is_answered:
            await self._channel.write(data)

    async def wait_until_started(self) -> None:
        """Wait until the script has started or the shell has ended."""
        await self._channel.wait_until(lambda: self.started_at is not None)

    async def wait_until_ended(self) -> None:
        """Wait until the script or the shell has ended. Raises TooMuchOutput."""
        await self._channel.wait_until(lambda: self.is_answered)

    async def line(self) -> bytes | None:
        """Return the next output line without its line break; None at the end of the output."""
        await self._channel.wait_until(lambda: self.is_answered or self._out.find(b"\n", self._read) >= 0)
        end = self._out.find(b"\n", self._read)
        if end < 0:
            return None
        line = bytes(self._out[self._read : end])
        self._read = end + 1
        return line

    def pace(self) -> None:
        """From now on, the script may print without limit, but only as fast as `blocks` is read."""
        self._paced = True

    async def blocks(self) -> AsyncIterator[bytes]:
        """Yield the rest of the output, in blocks as they arrive."""
        while True:
            await self._channel.wait_until(lambda: self.is_answered or self._certain_output > self._read)
            end = self._certain_output
            if end <= self._read:
                return
            block = bytes(self._out[self._read : end])
            del self._out[:end]
            self._read = 0
            self._channel.resume_output()
            yield block

    @property
    def _certain_output(self) -> int:
        """The bytes of the buffer that cannot be the beginning of the mark."""
        return len(self._out) if self._errors is not None else len(self._out) - len(self._end_mark)

    def output(self) -> bytes:
        """Return the output that `line` has not returned."""
        return bytes(self._out[self._read :])
