"""Shows the progress of a command on standard error: live on a terminal, else one line per event."""

from __future__ import annotations

import time
from contextlib import AbstractContextManager
from types import TracebackType
from typing import Self

from rich.console import Console

from sealcluster.cli.output.colors import styled
from sealcluster.cli.output.heartbeat import Heartbeat
from sealcluster.cli.output.report_changes import Line, ReportChanges, StatusChanges, awaited, waiting_for
from sealcluster.cli.output.status_tree import StatusView
from sealcluster.engine import Report

REMINDER = 25.0
"""Seconds of silence after which a report without news says that the command still waits. If none arrives, the heartbeat says it."""


class ProgressLines(AbstractContextManager["ProgressLines", None]):
    """Prints one line per event, with the seconds since the start."""

    def __init__(self, console: Console) -> None:
        self._console = console
        self._started = time.monotonic()
        self._changes, self._status_changes = ReportChanges(), StatusChanges()
        self._spoke_at: float | None = None
        self._awaited = "connecting"
        self._heartbeat = Heartbeat(self._remind)

    def __enter__(self) -> Self:
        """Starts the heartbeat."""
        self._heartbeat.__enter__()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        """Stops the heartbeat."""
        self._heartbeat.__exit__(kind, error, trace)

    def update(self, report: Report) -> None:
        """Prints what changed since the last report."""
        self._tell(self._changes.next(report), waiting_for(report), report.view.monotonic)

    def follow(self, shown: StatusView, now: float) -> None:
        """Prints what changed since the last status."""
        self._tell(self._status_changes.next(shown), awaited(shown), now)

    def _tell(self, lines: list[Line], state: str, now: float) -> None:
        """Prints the lines or, after a long silence, what is still going on."""
        self._awaited = state or "finishing"
        if not lines and state and self._spoke_at is not None and now - self._spoke_at >= REMINDER:
            lines = [Line("step", f"still: {state}", "dim")]
        if lines or self._spoke_at is None:
            self._spoke_at = now
        for line in lines:
            self.print(line.text, line.style)

    def _remind(self) -> None:
        self._spoke_at = None  # the next report starts to count again
        self.print(f"still: {self._awaited}", "dim")

    def print(self, text: str, style: str = "") -> None:
        """Prints a line."""
        self._heartbeat.reset()
        self._console.print(styled(f"{time.monotonic() - self._started:6.1f}s {text}", style))
