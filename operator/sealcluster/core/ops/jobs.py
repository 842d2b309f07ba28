"""A job is one run of an operation."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from sealcluster.core.facts import HostFacts
from sealcluster.core.ops.declaration import Op, is_repeatable, loss_of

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
    preceded_by: tuple[Job, ...] = ()
    """Steps that the same job runs first, in this order and within `timeout`. Each has journal entries of its own.

    The first one that fails ends the job, whose output is then that step's name.
    """

    @property
    def steps(self) -> tuple[Job, ...]:
        """All steps in the order in which they run."""
        return (*self.preceded_by, self)

    def after(self, *earlier: Job) -> Job:
        """Return one job that runs these steps and then its own. Raises ValueError unless all are harmless to repeat.

        The journal has the job's own step as started from the beginning, and as failed if an earlier one fails.
        """
        for each in (*earlier, self):
            if not is_repeatable(each.op) or loss_of(each.op) or each.preceded_by:
                raise ValueError(f"merging {each.step} into one job: it must be a single step that is repeatable and destroys nothing")
        return replace(self, preceded_by=earlier, timeout=self.timeout + sum(each.timeout for each in earlier))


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
