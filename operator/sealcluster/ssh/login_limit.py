"""Limits the unfinished logins at one SSH server. Beyond ten of them, sshd drops connections at random (MaxStartups)."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

AT_ONCE = 8
"""This leaves room for other users of the server."""


class LoginLimit:
    """Lets `AT_ONCE` logins run, and makes further ones wait."""

    def __init__(self) -> None:
        self._places = asyncio.Semaphore(AT_ONCE)

    @asynccontextmanager
    async def place(self) -> AsyncIterator[Callable[[], None]]:
        """Wait for a place, and hold it inside this context. Yields a function that gives it up earlier."""
        await self._places.acquire()
        is_held = True

        def leave() -> None:
            nonlocal is_held
            if is_held:
                is_held = False
                self._places.release()

        try:
            yield leave
        finally:
            leave()
