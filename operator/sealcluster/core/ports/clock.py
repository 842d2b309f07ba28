"""The port for time."""

from __future__ import annotations

from typing import Protocol


class Clock(Protocol):
    """Time. Tests replace it by a virtual clock."""

    def now(self) -> float:
        """Return the seconds since the epoch."""

    async def sleep(self, seconds: float) -> None:
        """Wait."""
