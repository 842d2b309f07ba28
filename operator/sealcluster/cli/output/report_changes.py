"""Compares the reports of the engine and describes what changed, as lines for people. Used by both progress views."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from sealcluster.api import HostKeyPolicy
from sealcluster.api.conditions import ConditionType
from sealcluster.api.ssh import effective_ssh
from sealcluster.cli.input.pod_network import missing_network
from sealcluster.cli.input.ssh_servers import way_to
from sealcluster.cli.output.preflight_warnings import PreflightWarnings
from sealcluster.cli.output.status_tree import StatusView
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import host_of_queue
from sealcluster.engine import Report
from sealcluster.engine.command_end import last_output
from sealcluster.render.fingerprint import fingerprint
from sealcluster.rules.removal.host_removal import differences
from sealcluster.status.outcome import cause_of, is_ready
from sealcluster.status.warnings import warnings

OUTPUT_LINES = 5
"""Last lines of a failed step's output that are shown. `status` and the log show more."""

NOTE_INTERVAL = 5.0
"""Minimum seconds between two lines on the progress of a download, or of the same upload."""


@dataclass(frozen=True, slots=True)
class Line:
    """One event. `kind`: action, problem, cleaned, key or step."""

    kind: str
    text: str
    style: str = ""
    """Style for rich."""


class ReportChanges:
    """Remembers earlier reports, so that each event is shown once."""

    def __init__(self) -> None:
        self._running: set[str] = set()
        self._problems: set[str] = set()
        self._exclusions: set[str] = set()
        """Preflight's findings. They vanish while their host is checked again, and are no news when they return."""
        self._keys: set[str] = set()
        self._differences: set[str] = set()
        self._step = ""
        self._noted_at = -math.inf
        self._host_notes: dict[str, tuple[str, float]] = {}
        self._warnings: set[str] = set()
        self._preflight = PreflightWarnings()

    def next(self, report: Report) -> list[Line]:
        """Returns the events since the last report."""
        lines = [
            *self._new_keys(report),
            *(Line("problem", text, "yellow") for text in self._preflight.next(report.view)),
            *self._new_actions(report),
            *self._new_differences(report),
            *self._new_problems(report),
            *self._new_step(report),
            *self._new_note(report),
            *self._new_host_notes(report),
            *self._new_warnings(report),
        ]
        return [replace(line, text=report.view.mask(line.text)) for line in lines]

    def _new_keys(self, report: Report) -> list[Line]:
        found = []
        for host in report.view.hosts.values():
            if host.host_key and host.name not in self._keys:
                self._keys.add(host.name)
                first = report.view.state.first_keys.get(host.name)
                is_confirmed = first is not None and bool(first.replaced_keys)
                if host.entry is None and not is_confirmed and _trusted_on_first_use(report, host):
                    text = f"{host.name}: accepted the host key of {host.address} on first use: {fingerprint(host.host_key)}"
                    found.append(Line("key", text, "cyan"))
        return found

    def _new_actions(self, report: Report) -> list[Line]:
        started = [a for a in report.running.values() if a.key not in self._running]
        self._running = {a.key for a in report.running.values()}
        return [Line("action", f"{action.host}: {action.title}" if action.host else action.title) for action in started]

    def _new_differences(self, report: Report) -> list[Line]:
        current = differences(report.view)
        found = [Line("cleaned", text) for host, text in current.items() if host not in self._differences]
        self._differences = set(current)
        return found

    def _new_problems(self, report: Report) -> list[Line]:
        found = []
        current = set()
        for problem in report.problems:
            text = f"{problem.reason}: {problem.message}"
            current.add(text)
            if text not in self._problems and text not in self._exclusions:
                found += _problem(text, problem.written_remedy, last_output(report, problem, OUTPUT_LINES), is_terminal=problem.terminal)
            if problem.excludes:
                self._exclusions.add(text)
        self._problems = current
        return found

    def _new_note(self, report: Report) -> list[Line]:
        note = local_note(report)
        if not note or report.view.monotonic - self._noted_at < NOTE_INTERVAL:
            return []
        self._noted_at = report.view.monotonic
        return [Line("action", note)]

    def _new_host_notes(self, report: Report) -> list[Line]:
        now, found = report.view.monotonic, []
        self._host_notes = {queue: shown for queue, shown in self._host_notes.items() if queue in report.notes}
        for queue, note in report.notes.items():
            host = host_of_queue(queue)
            last, shown_at = self._host_notes.get(queue, ("", -math.inf))
            if host and note != last and now - shown_at >= NOTE_INTERVAL:
                self._host_notes[queue] = (note, now)
                found.append(Line("action", f"{host}: {note}"))
        return found

    def _new_warnings(self, report: Report) -> list[Line]:
        current = [missing_network(report.view), *(f"warning: {warning}" for warning in warnings(report.view))]
        new = [text for text in current if text and text not in self._warnings]
        self._warnings.update(new)
        return [Line("problem", text, "yellow") for text in new]

    def _new_step(self, report: Report) -> list[Line]:
        text = str(report.step) if report.step and report.running else waiting_for(report)
        if not text or text == self._step or report.released:
            return []
        self._step = text
        if any(text.startswith(p.message) or p.message in text for p in report.problems):
            return []  # already shown as a problem
        return [Line("step", text, "bold")]


class StatusChanges:
    """The same for the statuses of an operator."""

    def __init__(self) -> None:
        self._shown: set[str] = set()
        self._warnings: set[str] = set()

    def next(self, shown: StatusView) -> list[Line]:
        """Returns the events since the last status."""
        events = {lines[0].text: lines for lines in _events(shown)}
        new = [line for text, lines in events.items() if text not in self._shown | self._warnings for line in lines]
        self._shown = set(events)
        self._warnings.update(f"warning: {warning}" for warning in shown.status.warnings or ())
        return new


def _events(shown: StatusView) -> Iterator[list[Line]]:
    """Yields the lines for each thing that a status tells: what runs, what has failed, warnings, and what is awaited."""
    status, failure = shown.status, shown.status.last_failure
    for step in status.plan.steps if status.plan else ():
        if not step.waiting_for:
            yield [Line("action", f"{step.host}: {step.what}" if step.host else step.what)]
    if failure is not None:
        remedy, output = shown.audience.remedy(failure.reason, failure.remedy), (failure.output or "").rstrip().splitlines()
        yield _problem(f"{failure.reason}: {failure.message}", remedy, output[-OUTPUT_LINES:])
    for host in status.hosts:
        if host.message and not host.reason:
            yield [Line("action", f"{host.name}: {host.message}")]
        elif host.reason and (failure is None or (failure.host, failure.reason) != (host.name, host.reason)):
            yield _problem(f"{host.reason}: {host.message}", shown.audience.remedy(host.reason), [])
    for warning in status.warnings or ():
        yield [Line("problem", f"warning: {warning}", "yellow")]
    if text := awaited(shown):
        yield [Line("step", text, "bold")]


def awaited(shown: StatusView) -> str:
    """Returns what an operator does or waits for; empty if the cluster is Ready."""
    cause = cause_of(shown.status)
    return shown.note or ("" if cause is None or is_ready(shown.status) else cause.message)


def _problem(text: str, remedy: str, output: Sequence[str], *, is_terminal: bool = False) -> list[Line]:
    remedies = [Line("problem", f"  remedy: {remedy}")] if remedy else []
    return [
        Line("problem", text, "red" if is_terminal else "yellow"),
        *remedies,
        *(Line("problem", f"    {line}", "dim") for line in output),
    ]


def local_note(report: Report) -> str:
    """Returns the progress of work that involves no host, such as the download of an image."""
    return "; ".join(report.notes[action.queue] for action in report.running.values() if not action.host and action.queue in report.notes)


def waiting_for(report: Report) -> str:
    """Returns why the cluster is not Ready yet, also while nothing runs: work in progress, a problem, or something unhealthy."""
    cause = report.assessment.working or report.assessment.blocked
    if cause:
        return cause.message
    return "" if report.ready or report.released else report.conditions[ConditionType.READY].message


def _trusted_on_first_use(report: Report, host: HostView) -> bool:
    """Returns True if the key was accepted although no known_hosts lists it."""
    if host.spec is None:
        return False
    keys = effective_ssh(report.view.spec.ssh, host.spec.ssh, host.spec.port).host_keys
    if keys.policy is not HostKeyPolicy.TRUST_ON_FIRST_USE or keys.known_hosts_secret_ref is not None:
        return False
    *_, server = way_to(report.view.spec, host.spec)
    user = server.known_to_user()
    return user.allows_first_use and fingerprint(host.host_key or "") not in (key.get_fingerprint() for key in user.keys)
