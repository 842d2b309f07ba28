"""Measures how long phases take. The start of unfinished phases is in the object's status, so that a new operator counts from there."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum

from sealcluster.api import PhaseStart, SealClusterStatus
from sealcluster.core.plan import PhasePlan
from sealcluster.engine import Report
from sealcluster.phases import PHASES, TEARDOWN
from sealcluster.status.conditions import parse_time, timestamp

KNOWN = frozenset(phase.name for phase in (*PHASES, *TEARDOWN))
BUCKETS = (1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200)
"""Upper bounds in seconds: from one step on one host to sending an image to thousands of hosts."""


class Outcome(StrEnum):
    """How a phase ended."""

    FINISHED = "finished"
    INCOMPLETE = "incomplete"
    """Nothing more can be done, but a host is unreachable or excluded."""
    STALLED = "stalled"
    """A person is needed. The phase starts anew when it resumes."""
    INTERRUPTED = "interrupted"
    """It was paused, its spec became invalid, or the deletion began."""


@dataclass(frozen=True, slots=True)
class Ended:
    """One phase of one cluster that ended."""

    phase: str
    outcome: Outcome
    seconds: float


class PhaseClock:
    """The unfinished phases of one cluster: from their first running action until nothing is left to do."""

    def __init__(self, status: SealClusterStatus) -> None:
        known = (status.progress.under_way if status.progress is not None else None) or ()
        self._since = {start.phase: at for start in known if start.phase in KNOWN and (at := parse_time(start.since)) is not None}
        self._unsure: set[str] = set()
        self.resume()

    @property
    def under_way(self) -> tuple[PhaseStart, ...] | None:
        """For the status; None when there are none."""
        return tuple(PhaseStart(phase=phase, since=timestamp(at)) for phase, at in self._since.items()) or None

    def resume(self) -> None:
        """An engine starts. Until it has the images' metadata, its plans do not tell what is left of the phases that were already under way."""
        self._unsure = set(self._since)

    def seen(self, report: Report, now: datetime) -> list[Ended]:
        """Return the phases that ended with this report, and remember those that began. Times have whole seconds, as in the status."""
        outcomes = {phase: outcome for phase in self._since if (outcome := self._outcome(phase, report)) is not None}
        ended = [self._end(phase, outcome, now) for phase, outcome in outcomes.items()]
        if not report.view.spec.paused and not report.blocked:
            for action in report.running.values():
                if action.phase in report.plans and report.plans[action.phase].actions:
                    self._since.setdefault(action.phase, now.replace(microsecond=0))
        return ended

    def interrupt(self, now: datetime) -> list[Ended]:
        """End all phases: nothing goes on until somebody changes something."""
        return [self._end(phase, Outcome.INTERRUPTED, now) for phase in list(self._since)]

    def _outcome(self, phase: str, report: Report) -> Outcome | None:
        plan: PhasePlan | None = report.plans.get(phase)
        if report.view.spec.paused or plan is None:
            return Outcome.INTERRUPTED
        if report.blocked:
            return Outcome.STALLED
        pulling = any(plan.actions for name, plan in report.plans.items() if report.phases[name].local)
        if plan.actions or (pulling and phase in self._unsure):
            return None
        return Outcome.FINISHED if plan.finished and plan.done >= plan.total else Outcome.INCOMPLETE

    def _end(self, phase: str, outcome: Outcome, now: datetime) -> Ended:
        self._unsure.discard(phase)
        since = self._since.pop(phase)
        return Ended(
            phase, outcome, max(0.0, (now.replace(microsecond=0) - since).total_seconds())
        )  # the clock of the operator that wrote it may have been ahead


@dataclass
class Histogram:
    """Durations of one kind: how many fell into each of BUCKETS and beyond, and their sum."""

    counts: list[int]
    seconds: float = 0.0


class PhaseDurations:
    """Of all clusters of this process, since it started."""

    def __init__(self) -> None:
        self._found: dict[tuple[str, str], Histogram] = {}

    def add(self, ended: Iterable[Ended]) -> None:
        """Count them."""
        for one in ended:
            found = self._found.setdefault((one.phase, one.outcome.value), Histogram([0] * (len(BUCKETS) + 1)))
            found.counts[sum(one.seconds > bound for bound in BUCKETS)] += 1
            found.seconds += one.seconds

    def found(self) -> Mapping[tuple[str, str], Histogram]:
        """By phase and outcome."""
        return self._found
