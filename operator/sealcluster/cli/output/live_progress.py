"""Live progress on a terminal: the current phase with a progress bar, and what each host is doing."""

from __future__ import annotations

import time
from types import TracebackType
from typing import Self

from rich.console import Console, ConsoleOptions, Group, RenderResult
from rich.live import Live
from rich.progress_bar import ProgressBar
from rich.spinner import Spinner
from rich.table import Table

from sealcluster.api import HostState, HostStatus, SealClusterStatus
from sealcluster.cli.output.colors import STATES, make_console, styled
from sealcluster.cli.output.progress import ProgressLines
from sealcluster.cli.output.report_changes import Line, awaited, local_note, waiting_for
from sealcluster.cli.output.status_tree import StatusView
from sealcluster.engine import Report
from sealcluster.status.builder import status_of

FRAMES_PER_SECOND = 4
OTHER_LINES = 4
"""Lines of the terminal that show no host: phase, progress bar, summary of hidden hosts, cursor."""


def make_progress(cluster: str, *, verbose: bool) -> ProgressLines:
    """Returns a live view for a terminal, else lines. With -v, the log goes to the terminal and would destroy a live view."""
    console = make_console(stderr=True, soft_wrap=True)
    if console.is_terminal and not console.is_dumb_terminal and not verbose:
        return LiveProgress(cluster, make_console(stderr=True))
    return ProgressLines(console)


class LiveProgress(ProgressLines):
    """Redraws the newest report in place, and prints important events above it."""

    def __init__(self, cluster: str, console: Console) -> None:
        super().__init__(console)
        self._display = LiveDisplay(cluster)
        self._live = Live(self._display, console=console, refresh_per_second=FRAMES_PER_SECOND, transient=True)

    def __enter__(self) -> Self:
        """Starts to draw."""
        self._live.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        """Removes the display."""
        self._live.stop()

    def update(self, report: Report) -> None:
        """Shows the newest report."""
        self._print_lasting(self._changes.next(report))
        self._display.report = report

    def follow(self, shown: StatusView, now: float) -> None:
        """Shows the newest status of an operator."""
        self._print_lasting(self._status_changes.next(shown))
        self._display.followed = shown

    def _print_lasting(self, lines: list[Line]) -> None:
        for line in lines:
            if line.kind in ("key", "problem", "cleaned"):
                self.print(line.text, line.style)

    def print(self, text: str, style: str = "") -> None:
        """Prints a line above the display, where it stays."""
        # The text carries its own style, because a style for print() would also colour the display below.
        self._console.print(styled(f"{self._display.elapsed():6.1f}s {text}", style), soft_wrap=True)


class LiveDisplay:
    """Content of the live display. rich renders it several times per second."""

    def __init__(self, cluster: str) -> None:
        self.report: Report | None = None
        self.followed: StatusView | None = None
        """Stands for the report if an operator does the work."""
        self._cluster = cluster
        self._started = time.monotonic()
        self._spinner = Spinner("dots")
        self._status: tuple[Report, SealClusterStatus] | None = None
        """Status of the last report, built once per report."""

    def elapsed(self) -> float:
        """Returns the seconds since the start."""
        return time.monotonic() - self._started

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        """Renders the phase, the progress bar and the hosts."""
        head, (title, status) = Table.grid(padding=(0, 1)), self._newest()
        elapsed = f"{int(self.elapsed()) // 60}:{int(self.elapsed()) % 60:02}"
        if status is None:
            head.add_row(
                self._spinner.render(time.monotonic()), styled(f"{self._cluster}: connecting to the hosts"), styled(elapsed, "dim")
            )
            yield head
            return
        heading = styled(title)
        heading.no_wrap, heading.overflow = True, "ellipsis"
        cells = [self._spinner.render(time.monotonic()), styled(self._cluster, "bold"), heading]
        if status.progress and status.progress.total:
            cells.append(ProgressBar(total=status.progress.total, completed=status.progress.done, width=24))
        head.add_row(*cells, styled(elapsed, "dim"))
        yield Group(head, self._hosts(status.hosts, max(3, console.size.height - OTHER_LINES)))

    def _newest(self) -> tuple[str, SealClusterStatus | None]:
        """Returns the title and the status to draw."""
        report = self.report
        if report is None:
            return (awaited(self.followed), self.followed.status) if self.followed else ("", None)
        if self._status is None or self._status[0] is not report:
            self._status = (report, status_of(report, SealClusterStatus()))
        title = str(report.step) if report.step and report.running else waiting_for(report) or str(report.step or "")
        return ": ".join(filter(None, (title, local_note(report)))), self._status[1]

    def _hosts(self, hosts: tuple[HostStatus, ...], room: int) -> Table:
        shown = hosts if len(hosts) <= room else _most_important(hosts, room)
        grid = Table.grid(padding=(0, 2))
        for column in range(4):
            grid.add_column(no_wrap=True, overflow="ellipsis", ratio=1 if column == 3 else None)
        for number, host in enumerate(shown, 1):
            branch = "└─" if number == len(shown) and len(shown) == len(hosts) else "├─"
            state = styled(host.state.value, STATES.get(host.state.value, ""))
            grid.add_row(styled(f"{branch} {host.name}"), ",".join(host.roles or ()), state, styled(host.message or "", "dim"))
        if len(shown) < len(hosts):
            ready = sum(h.state is HostState.READY for h in hosts)
            grid.add_row("└─ …", "", "", styled(f"{len(hosts) - len(shown)} more; {ready} of {len(hosts)} are Ready", "dim"))
        return grid


def _most_important(hosts: tuple[HostStatus, ...], room: int) -> tuple[HostStatus, ...]:
    """Selects hosts with a problem first, then those with work in progress. Keeps the order of the list."""
    rank = {HostState.FAILED: 0, HostState.UNREACHABLE: 0, HostState.EXCLUDED: 0, HostState.JOINING: 1, HostState.LEAVING: 1}
    selected = sorted(hosts, key=lambda host: rank.get(host.state, 2 if host.message else 3))[:room]
    names = {host.name for host in selected}
    return tuple(host for host in hosts if host.name in names)
