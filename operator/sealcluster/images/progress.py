"""Reports the progress of a pull as short lines, at most one a second."""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Callable

from sealcluster.core.ports import Progress

_INTERVAL = 1.0

OnBytes = Callable[[int], None]
"""Called with the number of bytes that were received; negative if they have to be downloaded again."""


class Meter:
    """Progress of one image. Thread-safe; calls `progress` in the event loop."""

    def __init__(self, progress: Progress | None, name: str, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._progress = progress
        self._name = name
        self._total = 0
        self._done = 0
        self._last = 0.0
        self._mutex = threading.Lock()

    def expect_more(self, count: int) -> None:
        """Add to the number of bytes to pull."""
        self._total += count

    def add(self, count: int) -> None:
        """Count received bytes and report the total."""
        self._done += count
        self.report(f"{self._done >> 20} of {self._total >> 20} MiB")

    def report(self, text: str) -> None:
        """Report a line, unless the last one is less than a second old."""
        with self._mutex:
            now = time.monotonic()
            if self._progress is None or now - self._last < _INTERVAL:
                return
            self._last = now
        self._loop.call_soon_threadsafe(self._progress, f"{self._name}: {text}")
