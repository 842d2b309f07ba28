"""Calls blocking functions in threads."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import Executor
from contextlib import suppress
from typing import TypeVar, TypeVarTuple

T = TypeVar("T")
Ts = TypeVarTuple("Ts")


async def to_the_end(threads: Executor, function: Callable[[*Ts], T], *args: *Ts) -> T:
    """Return the function's result. A cancellation waits for it, so that the caller's cleanup sees every file that it opened or locked."""
    future = asyncio.get_running_loop().run_in_executor(threads, function, *args)
    try:
        return await asyncio.shield(future)
    finally:
        while not future.done():
            with suppress(asyncio.CancelledError):  # the first cancellation is on its way
                await asyncio.wait([future])
        future.exception()  # an error after the cancellation concerns nobody, and asyncio would log it
