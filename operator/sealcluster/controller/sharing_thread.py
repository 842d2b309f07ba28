"""Takes part in the sharing in a thread with its own event loop and its own connections.

So a busy engine cannot delay the renewal of the Lease, and a hung one cannot keep the process alive after it has lost its shards.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from dataclasses import dataclass
from typing import Any

from sealcluster.controller.sharing import REQUEST_SECONDS, Sharing
from sealcluster.kube.client import KubeClient
from sealcluster.kube.lease import LeaseStore
from sealcluster.kube.transport import Transport


@dataclass(eq=False, repr=False)
class SharingThread:
    """Use it in `async with`. `connect` and `lost` are called in the thread, `assign` in the loop that created this (see `Sharing`)."""

    connect: Callable[[], Awaitable[Transport]]
    lease: tuple[str, str]
    instance: str
    assign: Callable[[frozenset[int]], bool]
    lost: Callable[[str], None]
    stretch: int = 1
    watched: Sequence[str] = ()

    def __post_init__(self) -> None:
        self._transport: Transport | None = None
        self._sharing: Sharing | None = None
        self._main_loop = asyncio.get_running_loop()
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="sharing", daemon=True)

    @property
    def problem(self) -> str:
        """Why this process could not take over work now; empty if it could."""
        return self._sharing.problem if self._sharing is not None else "the Lease was not read yet"

    @property
    def stands_by(self) -> bool:
        """Whether this process waits for the end of an operator that does not share."""
        return self._sharing is not None and self._sharing.stands_by

    async def join(self) -> None:
        """Return when this process takes part. From then on, `assign` is called with its shards, and `lost` if it must end."""
        await self._call(self._join())

    async def leave(self) -> None:
        """Let other operators take over at once. Call it after all work has stopped."""
        if self._sharing is not None:
            await self._call(self._sharing.leave())

    async def __aenter__(self) -> SharingThread:
        self._thread.start()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._call(self._end())
        self._loop.call_soon_threadsafe(self._loop.stop)
        await asyncio.to_thread(self._thread.join)
        self._loop.close()

    async def _call(self, work: Coroutine[Any, Any, None]) -> None:
        """Run this in the thread."""
        await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, self._loop))

    # --- in the thread -----------------------------------------------------------------------------------------
    async def _join(self) -> None:
        self._transport = await self.connect()
        client = KubeClient(self._transport, timeout=REQUEST_SECONDS * self.stretch, attempts=1)
        self._sharing = Sharing(
            LeaseStore(client, *self.lease, self.watched), self.instance, self._assign_in_main_loop, self.lost, self.stretch
        )
        await self._sharing.join()

    async def _assign_in_main_loop(self, shards: frozenset[int]) -> bool:
        async def assign() -> bool:
            return self.assign(shards)

        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(assign(), self._main_loop))

    async def _end(self) -> None:
        tasks = asyncio.all_tasks() - {asyncio.current_task()}
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        if self._transport is not None:
            await self._transport.close()
