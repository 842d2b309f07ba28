"""The way from this computer to one host, as its uploads see it: how much may be under way, and whether to compress.

The host confirms every frame of an upload. If that takes long, frames queue up before the link, and the time is better spent compressing
them. If the compressor cannot keep up, the queue drains, and the next frames travel as they are. So no speed has to be configured.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections import deque

from sealcluster.ssh.channel import Clock

SMALLEST_FRAME = 1 << 20
LARGEST_FRAME = 4 << 20
"""Each frame costs the host a process, so a fast link gets larger ones."""
FRAMES_PER_SECOND = 32

QUEUE = 0.25
"""Seconds. If a frame waited this long for its confirmation, there is time for gzip's quickest level."""
LONG_QUEUE = 0.6
"""From here on, there is time for gzip's usual level, which takes three times as long and saves another tenth."""
LONG_LINE = 0.05
"""Seconds. If no frame was confirmed sooner, sshd's window of 2 MiB keeps an upload slower than the compressor, however wide the link is."""

NEAR_UPLOADS = 2
FAR_UPLOADS = 6
"""Each upload has a window of its own, and a small part is nothing but round trips. Two channels stay free for other commands."""


class Uplink:
    """Shared by all uploads to one host."""

    def __init__(self, clock: Clock = time.monotonic) -> None:
        self.slots = asyncio.Semaphore(FAR_UPLOADS)
        self._clock = clock
        self._under_way = 0
        self._waited = 0.0
        self._quickest = math.inf
        self._confirmed: deque[tuple[float, int]] = deque()
        self._changed = asyncio.Event()

    @property
    def level(self) -> int:
        """The level of gzip for the next frame; 0 if the link is faster than the compressor."""
        if self._waited >= LONG_QUEUE:
            return 6
        if self._waited >= QUEUE:
            return 1
        return 1 if LONG_LINE <= self._quickest < math.inf else 0

    async def admit(self) -> Frame:
        """Wait until another frame may leave. About a second's worth is under way, because other commands queue up behind it."""
        while self._under_way >= max(2 * SMALLEST_FRAME, self._last_second()):
            self._changed.clear()
            await self._changed.wait()
        return Frame(self, min(LARGEST_FRAME, max(SMALLEST_FRAME, self._last_second() // FRAMES_PER_SECOND)))

    def _last_second(self) -> int:
        """Return the bytes that the host has confirmed within the last second."""
        since = self._clock() - 1.0
        while self._confirmed and self._confirmed[0][0] < since:
            self._confirmed.popleft()
        return sum(size for _, size in self._confirmed)

    def _confirm(self, size: int, left_at: float) -> None:
        now = self._clock()
        self._waited = now - left_at
        self._quickest = min(self._quickest, self._waited)
        self._confirmed.append((now, size))
        self._count(-size)

    def _count(self, more: int) -> None:
        self._under_way += more
        self._changed.set()


class Frame:
    """The place of one frame on the link, until `confirmed` or `lost`."""

    def __init__(self, uplink: Uplink, most: int) -> None:
        self.most = most
        """Bytes of the part that the frame may carry."""
        self.end = 0
        """Bytes of the part that the host has with this frame."""
        self._uplink, self._size, self._left_at = uplink, most, 0.0
        uplink._count(most)

    def leaves(self, size: int, end: int) -> None:
        """Record that the frame leaves now, with this size on the link."""
        self._uplink._count(size - self._size)
        self._size, self.end, self._left_at = size, end, self._uplink._clock()

    def confirmed(self) -> None:
        """Record that the host has stored the frame."""
        self._uplink._confirm(self._size, self._left_at)

    def lost(self) -> None:
        """Give up the place, because the upload has ended."""
        self._uplink._count(-self._size)
