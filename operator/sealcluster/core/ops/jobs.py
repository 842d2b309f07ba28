"""A job is one run of an operation."""

from __future__ import annotations

from dataclasses import dataclass, field

from sealcluster.core.facts import HostFacts
from sealcluster.core.ops.declaration import Op

OWN_FAILURE = "own-failure"
"""Output of a job that runs a script of an image and has failed in one of our steps around it."""


@dataclass(frozen=True, slots=True)
class Job:
    """One operation and its identity in the host's journal: `step` and `digest`. The digest covers all inputs of the result."""

    step: str
    digest: str
    op: Op
    timeout: float = 600.0
    """Seconds after which the host stops the job (RuntimeMaxSec)."""


@dataclass(frozen=True, slots=True)
class JobResult:
    """Result of a job that ended."""

    rc: int
    """Exit code; 0: success."""
    log: str = ""
    """Last lines of the log."""
    output: str = ""
    """Data that the operation returns (see `GenerateCSRs`). Unlike the logs, it is not masked."""
    seconds: float = 0.0
    unit: str = ""
    """Systemd unit whose log may explain the failure; empty: none."""
    unit_log: str = ""
    """Last lines of the unit's log, if the job failed."""
    disk_full: bool = False
    """True if the log tells of a full disk."""
    facts: HostFacts | None = field(default=None, repr=False)
    """The host's facts after a success, if they were asked for and could be gathered."""
    facts_age: float = 0.0
    """The most seconds that can have passed since their gathering began."""
