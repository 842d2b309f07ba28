"""A thin or long line to a port on loopback."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from dataclasses import dataclass, field


@dataclass
class Line:
    """Forwards `port` to the server. What goes there takes `delay` seconds, and is limited to `rate` bytes per second."""

    server: int
    rate: float = 0.0
    delay: float = 0.0
    port: int = 0
    sent: int = 0
    """Bytes that have gone to the server."""
    tasks: set[asyncio.Task[None]] = field(default_factory=set)

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        self.tasks.add(task)
        answers, requests = await asyncio.open_connection("127.0.0.1", self.server)
        waiting: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue(64)
        parts = [asyncio.create_task(work) for work in (self._take(reader, waiting), self._pass(waiting, requests), _copy(answers, writer))]
        with contextlib.suppress(asyncio.CancelledError):  # asyncio logs a handler that ends by being cancelled
            await asyncio.wait(parts, return_when=asyncio.FIRST_COMPLETED)
        for part in parts:
            part.cancel()
        writer.transport.abort()
        requests.transport.abort()
        await asyncio.gather(*parts, return_exceptions=True)

    async def _take(self, reader: asyncio.StreamReader, waiting: asyncio.Queue[tuple[float, bytes]]) -> None:
        while data := await reader.read(65536):
            await waiting.put((asyncio.get_running_loop().time() + self.delay, data))

    async def _pass(self, waiting: asyncio.Queue[tuple[float, bytes]], writer: asyncio.StreamWriter) -> None:
        while True:
            due, data = await waiting.get()
            await asyncio.sleep(max(0.0, due - asyncio.get_running_loop().time()) + (len(data) / self.rate if self.rate else 0.0))
            self.sent += len(data)
            writer.write(data)
            await writer.drain()


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while data := await reader.read(65536):
        writer.write(data)
        await writer.drain()


@contextlib.asynccontextmanager
async def line_to(server: int, *, rate: float = 0.0, delay: float = 0.0) -> AsyncIterator[Line]:
    """Open a line to this port."""
    line = Line(server, rate, delay)
    async with await asyncio.start_server(line.serve, "127.0.0.1", 0) as listener:
        line.port = listener.sockets[0].getsockname()[1]
        try:
            yield line
        finally:
            for task in line.tasks:
                task.cancel()
            await asyncio.gather(*line.tasks, return_exceptions=True)
