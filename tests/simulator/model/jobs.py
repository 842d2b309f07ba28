"""Detached jobs of one machine. Each (step, digest, attempt) has a directory, runs once, and leaves its exit code and log."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field

from sealcluster.core.facts import JobFacts
from sealcluster.core.ops import JobResult

Key = tuple[str, str, int]
"""Step, digest, attempt."""


@dataclass
class JobRun:
    """One attempt of a job."""

    key: Key
    kind: str
    """Class name of its operation."""
    step: str = field(default="", kw_only=True)
    """The step that a job of several has reached."""
    is_listed: bool = field(default=True, kw_only=True)
    """False if its directory has only the lock, so that no observation shows it."""
    task: asyncio.Task[None] | None = None
    result: JobResult | None = None
    ended: asyncio.Event = field(default_factory=asyncio.Event)
    """Set when the job has ended or was interrupted."""

    @property
    def state(self) -> str:
        """``running``, ``interrupted`` or ``ended``."""
        if self.result is not None:
            return "ended"
        return "running" if self.task is not None else "interrupted"


@dataclass
class JobTable:
    """All attempts whose directory still exists."""

    runs: dict[Key, JobRun] = field(default_factory=dict)

    def running(self) -> list[JobRun]:
        """Running attempts."""
        return [run for run in self.runs.values() if run.state == "running"]

    def interrupt(self) -> list[JobRun]:
        """Stop all running jobs without a result and keep their directories, as after a power loss."""
        cut = self.running()
        for run in cut:
            task, run.task = run.task, None
            if task is not None:
                task.cancel()
            run.ended.set()
        return cut

    def facts(self) -> dict[str, JobFacts]:
        """By step, the newest attempt if it has no result."""
        unfinished = [run for run in self.runs.values() if run.state != "ended" and run.is_listed]
        found: dict[str, JobFacts] = {}
        for run in sorted(unfinished, key=lambda r: r.key[2]):
            step, digest, attempt = run.key
            newest = max(r.key[2] for r in self.runs.values() if r.key[0] == step)
            if attempt == newest:
                found[step] = JobFacts(step, digest, attempt, run.state)
        return found
