"""A value that is read again at an interval, and the one policy for a reading that fails."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from typing import Generic, TypeVar

from sealcluster.core.errors import SealError
from sealcluster.core.unknown import UNKNOWN, Unknown
from sealcluster.engine.async_utils import monotonic

log = logging.getLogger("sealcluster.engine")

T = TypeVar("T")


async def attempt(doing: str, reading: Awaitable[T]) -> T | Unknown:
    """Return the result of a reading. If it fails, log that and return UNKNOWN, so that the other observations go on."""
    try:
        return await reading
    except SealError as error:
        log.warning("%s: %s", doing, error)
        return UNKNOWN


class Polled(Generic[T]):
    """A value that is read every `interval` seconds. It is UNKNOWN until it was read, and after a reading has failed.

    `doing` names the reading in the log. After a failure, the next one waits for `retry` seconds.
    """

    def __init__(self, doing: str, interval: float, *, retry: float = 0.0) -> None:
        self.interval = interval
        self._doing, self._retry = doing, retry
        self._value: T | Unknown = UNKNOWN
        self._inputs: object = None
        self._read_at = float("-inf")

    def expire(self) -> None:
        """Make the next `get` read the value again."""
        self._read_at = float("-inf")

    async def get(self, read: Callable[[], Awaitable[T]], inputs: object = None) -> T | Unknown:
        """Return the value, and read it first if that is due. A value only holds for the `inputs` with which it was read."""
        if inputs != self._inputs:
            self._inputs, self._value = inputs, UNKNOWN
            self.expire()
        pause = self._retry if self._value is UNKNOWN else self.interval
        if monotonic() - self._read_at < pause:
            return self._value
        self._read_at = monotonic()
        value = await attempt(self._doing, read())
        if inputs == self._inputs:  # an observation that began later may have brought others
            self._value = value
        return value
