"""Sends the content of one part in the frames that `send.sh` reads, and follows the host's confirmations."""

from __future__ import annotations

import asyncio
import gzip
import zlib
from collections import deque
from pathlib import Path

from sealcluster.core.ports import OnStored
from sealcluster.host.uplink import Frame, Uplink
from sealcluster.ssh.connection import INPUT_BLOCK
from sealcluster.ssh.request import Request

SAMPLE = 4 << 10
"""Pieces of this size, from all over a frame, show whether it is worth compressing. The layers of container images are compressed already."""
WORTHWHILE = 0.95


class Upload:
    """One part on its way to the script of a request. `has_gzip`: the host can unpack compressed frames."""

    def __init__(self, request: Request, uplink: Uplink, *, has_gzip: bool) -> None:
        self._request, self._uplink, self._has_gzip = request, uplink, has_gzip
        self._unconfirmed: deque[Frame] = deque()

    async def run(self, source: Path, offset: int, size: int, on_stored: OnStored) -> bytes | None:
        """Send the file from `offset` on. Returns the host's verdict, which may come early, or None if the script has ended without one."""
        writing = asyncio.create_task(self._write(source, offset, size))
        reading = asyncio.create_task(self._read(on_stored))
        try:
            await asyncio.wait((writing, reading), return_when=asyncio.FIRST_COMPLETED)
            if writing.done():
                writing.result()
            return await reading
        finally:
            writing.cancel()
            reading.cancel()
            while self._unconfirmed:
                self._unconfirmed.pop().lost()
            await asyncio.gather(writing, reading, return_exceptions=True)

    async def _read(self, on_stored: OnStored) -> bytes | None:
        while (line := await self._request.line()) == b"got" and self._unconfirmed and self._unconfirmed[0].end:
            frame = self._unconfirmed.popleft()
            frame.confirmed()
            on_stored(frame.end)
        return line

    async def _write(self, source: Path, offset: int, size: int) -> None:
        while offset < size:
            frame = await self._uplink.admit()
            self._unconfirmed.append(frame)
            count = min(frame.most, size - offset)
            kind, data = await asyncio.to_thread(_pack, source, offset, count, self._uplink.level if self._has_gzip else 0)
            offset += count
            frame.leaves(len(data), offset)
            await self._request.write(f"{kind} {len(data)}\n".encode())
            for at in range(0, len(data), INPUT_BLOCK):
                await self._request.write(data[at : at + INPUT_BLOCK])
        await self._request.write(b"end\n")


def _pack(source: Path, offset: int, count: int, level: int) -> tuple[str, bytes]:
    """Read these bytes of the file. Returns the kind of their frame and its data."""
    with source.open("rb") as file:
        file.seek(offset)
        data = file.read(count)
    if level and _compressible(data):
        return "gzip", gzip.compress(data, level, mtime=0)
    return "plain", data


def _compressible(data: bytes) -> bool:
    sample = b"".join(data[at : at + SAMPLE] for at in range(0, len(data), 32 * SAMPLE))
    return len(zlib.compress(sample, 1)) < WORTHWHILE * len(sample)
