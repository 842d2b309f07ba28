"""Execution of one operation on one machine: duration, log and failures."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import TypeVar

from sealcluster.core.ops import Job, Op
from simulator.model.machine import Machine
from simulator.model.model import Model
from simulator.model.timing import RANGES

MODELS: dict[type[Op], Callable[..., Awaitable[None]]] = {}

_Model = TypeVar("_Model", bound=Callable[..., Awaitable[None]])


def simulates(kind: type[Op], *, seconds: tuple[float, float]) -> Callable[[_Model], _Model]:
    """Declare the model of an operation, with its shortest and longest duration."""

    def declare(model: _Model) -> _Model:
        MODELS[kind], RANGES[kind.__name__] = model, seconds
        return model

    return declare


class Failed(Exception):
    """The operation's script ends with this exit code. The message is the last line of its log."""

    def __init__(self, rc: int, message: str) -> None:
        super().__init__(message)
        self.rc = rc


@dataclass
class Execution:
    """Context for the implementation of an operation."""

    model: Model
    machine: Machine
    job: Job
    log: list[str] = field(default_factory=list)
    output: str = ""

    @property
    def kind(self) -> str:
        """Class name of the operation."""
        return type(self.job.op).__name__

    @property
    def now(self) -> float:
        """Correct Unix time in seconds."""
        return self.model.now()

    @property
    def owner(self) -> str:
        """Cluster ID in the machine's owner file. Empty: no owner."""
        return self.machine.owner.cluster_id if self.machine.owner else ""

    async def spend(self, share: float, kind: str = "") -> None:
        """Wait for this share of the operation's duration."""
        seconds = self.model.timing.sample(kind or self.kind, self.machine.name)
        await asyncio.sleep(seconds * share * self.machine.slow)

    async def until(self, limit: float, what: str, holds: Callable[[], bool]) -> None:
        """Wait for a condition. Raises `Failed` with exit code 1 after `limit` seconds."""
        deadline = self.now + limit
        while not holds():
            if self.now >= deadline:
                raise Failed(1, f"{what}: timed out after {limit:.0f}s")
            await asyncio.sleep(1.0)
