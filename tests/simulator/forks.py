"""Runs a scenario once, and lets a copy of the process crash at each chosen effect.

All runs are the same until their crash. So a copy ends as a run from the start would, without the work before the crash.
"""

from __future__ import annotations

import asyncio
import gc
import os
import pickle
import signal
import sys
import traceback
import warnings
from collections.abc import Awaitable, Callable, Sequence
from typing import Any, BinaryIO, TypeVar, cast

T = TypeVar("T")
Sides = Callable[[int], Sequence[str]]
"""Returns the sides of an effect on which to crash."""
Ask = Callable[[int], str]
"""Returns the side on which the operator crashes at this effect. Empty: it goes on."""


def with_forks(scenario: Callable[[Ask], T], sides: Sides) -> tuple[T, dict[tuple[int, str], T]]:
    """Return the result without a crash, and those of all crashes by effect and side."""
    forks = _Forks(sides)
    gc.freeze()  # a collection in a copy would otherwise touch, and so copy, all memory of pytest
    try:
        result = scenario(forks.ask)
    except BaseException:
        forks.end_copy(traceback.format_exc(), None)
        raise
    finally:
        gc.unfreeze()
    forks.end_copy("", result)
    results = {}
    for (effect, side), answer in forks.answers.items():
        failure, results[effect, side] = _unpack(answer)
        assert not failure, f"{side} effect {effect}: {failure}"
    return result, results


def failure_in_copy(work: Callable[[], object]) -> str:
    """Run the function in a copy of this process, and return its traceback if it fails, or else an empty string."""
    forks = _Forks()
    gc.freeze()
    try:
        answer = forks.fork()
    finally:
        if not forks.is_copy:
            gc.unfreeze()
    if answer is not None:
        return _unpack(answer)[0]
    ignored: list[str] = []  # pytest fails a test for these, but a copy never returns to it
    sys.unraisablehook = lambda what: ignored.append(f"exception ignored in {what.object!r}: {what.exc_value!r}")
    try:
        work()
    except BaseException:  # noqa: BLE001 - the original gets it
        ignored.append(traceback.format_exc())
    forks.end_copy("\n".join(ignored), None)
    raise AssertionError("a copy has gone on")


async def result_in_copy(work: Callable[[], Awaitable[T]]) -> T:
    """Await the work in a copy of this process, and return its result. No time passes in the original."""
    forks, loop = _Forks(), asyncio.get_running_loop()
    answer = forks.fork()
    if answer is None:
        gc.freeze()
        asyncio._set_running_loop(loop)  # asyncio forgets the loop in a new process
        try:
            forks.end_copy("", await work())
        finally:
            forks.end_copy(traceback.format_exc(), None)
    assert answer is not None
    failure, result = _unpack(answer)
    assert not failure, failure
    return cast("T", result)


def _unpack(answer: bytes) -> tuple[str, Any]:
    """Return the failure and the result of a copy."""
    return pickle.loads(answer) if answer else ("the copy ended without a result", None)


class _Forks:
    def __init__(self, sides: Sides = lambda _effect: ()) -> None:
        self.answers: dict[tuple[int, str], bytes] = {}
        self._sides = sides
        self._to_original: BinaryIO | None = None

    @property
    def is_copy(self) -> bool:
        return self._to_original is not None

    def ask(self, effect: int) -> str:
        """Returns a side in each copy. The original waits for one copy after another."""
        loop = asyncio.get_running_loop()
        for side in self._sides(effect):
            answer = self.fork()
            if answer is None:
                asyncio._set_running_loop(loop)  # asyncio forgets the loop in a new process
                return side
            self.answers[effect, side] = answer
        return ""

    def fork(self) -> bytes | None:
        """Return None in a new copy of the process. The original waits for the copy's end, and returns its answer."""
        read, write = os.pipe()
        with warnings.catch_warnings():
            # The only other threads are pytest's, and a copy never returns to pytest.
            warnings.simplefilter("ignore", DeprecationWarning)
            copy = os.fork()
        if copy == 0:
            os.close(read)
            self._to_original = os.fdopen(write, "wb")
            return None
        os.close(write)
        try:
            with os.fdopen(read, "rb") as pipe:
                return pipe.read()
        finally:
            os.kill(copy, signal.SIGKILL)  # it still runs if the test's time is up
            os.waitpid(copy, 0)

    def end_copy(self, failure: str, result: Any) -> None:
        """In a copy, hand over the result and exit."""
        if self._to_original is None:
            return
        try:
            self._to_original.write(pickle.dumps((failure, result)))
            self._to_original.flush()
        finally:
            os._exit(0)
