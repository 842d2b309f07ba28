"""What one build works with: the store, the sources, threads, and the progress that it reports."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from concurrent.futures import Executor
from dataclasses import dataclass, field
from typing import TypeVar, TypeVarTuple

from sealcluster.core.ports import PullAuth
from sealcluster.images.assembly.sources import Sources
from sealcluster.images.limits import Limits
from sealcluster.images.progress import Meter
from sealcluster.images.store.content import ContentStore
from sealcluster.images.threads import to_the_end

T = TypeVar("T")
Ts = TypeVarTuple("Ts")
_PARALLEL_DOWNLOADS = 6


@dataclass(frozen=True, slots=True)
class BuildContext:
    """The means of one build."""

    store: ContentStore
    """Protects everything that the build downloads and writes, until it is released."""
    sources: Sources
    threads: Executor
    limits: Limits
    make_room: Callable[[int], object]
    """Makes room in the store for this many bytes. Blocking."""
    meter: Meter
    auth: PullAuth
    downloads: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(_PARALLEL_DOWNLOADS))

    async def run(self, function: Callable[[*Ts], T], *args: *Ts) -> T:
        """Call a blocking function in a thread."""
        return await to_the_end(self.threads, function, *args)


async def together(work: Iterable[Awaitable[T]]) -> list[T]:
    """Return all results. The first error ends the rest of the work and is raised."""
    tasks = [asyncio.ensure_future(item) for item in work]
    try:
        return await asyncio.gather(*tasks)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


async def in_order(work: Iterable[Awaitable[T]]) -> list[T]:
    """Like `together`, but raises the error that comes first in the list, so that the same fault always gives the same message."""
    tasks = [asyncio.ensure_future(item) for item in work]
    try:
        return [await task for task in tasks]
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
