"""Writes down every pass of the engine, one file per scenario, for `simulator.run --record`.

A change that is meant to alter no behaviour gives the same files as the commit before it, which `diff -r` shows.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from sealcluster.api.remedies import written_for
from sealcluster.api.status import SealClusterStatus
from sealcluster.core.plan import Action
from sealcluster.engine.polling import watched_hosts
from sealcluster.status.builder import status_of
from sealcluster.status.report import Report


@dataclass
class Recorder:
    """Appends to the file of the current scenario. Of each pass it writes the time, and the parts that differ from the pass before."""

    directory: Path | None = None
    """None: nothing is recorded."""
    _file: Path | None = None
    _parts: dict[str, list[str]] = field(default_factory=dict)

    def begin(self, scenario: object) -> None:
        """Begin the file of this scenario."""
        if self.directory is not None:
            self.directory.mkdir(parents=True, exist_ok=True)
            self._file, self._parts = self.directory / f"{str(scenario).replace(' ', '_')}.txt", {}
            self._file.write_text("")

    def note(self, report: Report) -> None:
        """Record one pass."""
        if self._file is None:
            return
        before, self._parts = self._parts, dict(_parts_of(report))
        lines = [f"pass at {report.view.monotonic:.3f}"]
        for name in before | self._parts:
            if before.get(name) != self._parts.get(name):
                lines += [f"  {name}:", *(f"    {line}" for line in self._parts.get(name, ()))]
        with self._file.open("a") as file:  # a forked copy of the process ends without flushing
            file.write("\n".join(lines) + "\n")


RECORDER = Recorder()
"""The one recorder of this process. Forked copies inherit it."""


def _parts_of(report: Report) -> Iterator[tuple[str, list[str]]]:
    view = report.view
    for name, plan in report.plans.items():
        yield f"plan of {name}", [f"{plan.done} of {plan.total}", *map(_planned, plan.actions)]
    yield "running", [action.key for action in report.running.values()]
    yield "watched", sorted(watched_hosts(view, report.plans))
    yield "watched often", sorted(watched_hosts(view, report.plans, recent=view.hosts.keys()))
    problems = (*report.problems, *report.housekeeping_problems)
    yield "problems", [f"{each.reason} {each.host}: {each.message}; {written_for(view.managed_by, each.remedy)}" for each in problems]
    for name, value in status_of(report, SealClusterStatus()).model_dump(mode="json", exclude_none=True).items():
        # Without an earlier status, each condition bears the time of this pass.
        entries = [each | {"lastTransitionTime": ""} for each in value] if name == "conditions" else [value]
        yield f"status.{name}", list(map(json.dumps, entries))


def _planned(action: Action) -> str:
    text, awaited = f"{action.key} because {action.why}", action.awaited
    if awaited is None:
        return text
    return f"{text}; waits for {action.waiting_for} ({awaited.kind} {awaited.phase}/{awaited.host}/{awaited.action})"
