"""Progress of a running command."""

import io
import re
from dataclasses import replace

import pytest
from rich.console import Console

from sealcluster.api import ConditionType, Reason
from sealcluster.cli.output import colors, progress
from sealcluster.cli.output.live_progress import LiveDisplay, LiveProgress, make_progress
from sealcluster.cli.output.progress import ProgressLines
from sealcluster.cli.output.report_changes import ReportChanges, waiting_for
from sealcluster.core.plan import Failure, Problem
from sealcluster.status.conditions import ConditionValue


@pytest.fixture(scope="module")
def scenario(tmp_path_factory):
    """Every report of one creation."""
    from .conftest import CommandLine

    line = CommandLine(tmp_path_factory.mktemp("scenario"))
    line.machines("a", "b")
    reports = []
    real, progress.ProgressLines.update = progress.ProgressLines.update, lambda _self, report: reports.append(report)
    try:
        assert line.run(nodes="10.0.0.12").code == 0
    finally:
        progress.ProgressLines.update = real
    line.environment.end()
    return reports


def terminal(width=100, height=24):
    return Console(
        file=io.StringIO(), force_terminal=True, width=width, height=height, highlight=False, color_system="standard", legacy_windows=False
    )


def drawn(report, height=24):
    console = terminal(height=height)
    picture = LiveDisplay("default")
    picture.report = report
    console.print(picture)
    return [line.rstrip() for line in re.sub(r"\x1b\[[0-9;]*m", "", console.file.getvalue()).splitlines()]


def test_each_event_is_printed_once(scenario):
    changes = ReportChanges()
    lines = [line for report in scenario for line in changes.next(report)]
    texts = [line.text for line in lines]
    assert texts.count("default-w1: join the cluster") == 1
    assert sum("on first use" in text for text in texts) == 2
    assert [text for text in texts if "initialising the control plane" in text] == ["initialising the control plane 0/1"]
    again = ReportChanges()
    again.next(scenario[0])
    assert again.next(scenario[0]) == []


def test_a_finding_of_preflight_is_not_printed_again_after_its_host_was_checked_again(scenario):
    finding = Problem("LeftoversFound", "default-m1: another cluster left cni0", "default-m1", "preflight", "reboot", excludes=True)
    refused, checking = replace(scenario[-1], problems=(finding,)), scenario[-1]
    changes = ReportChanges()
    texts = [line.text for report in (refused, checking, refused) for line in changes.next(report)]
    assert texts.count("LeftoversFound: default-m1: another cluster left cni0") == 1


def with_failure(report, count):
    problem = Problem("GuestFailed", "running guest: exit code 1", "default-m1", "guests", "read its lines", terminal=False)
    failure = Failure(count, problem, retry_at=report.view.monotonic + 5, output="\n".join(f"line {n}" for n in range(9)))
    return replace(report, problems=(problem,), view=replace(report.view, failures={"guests/x": failure}))


def test_a_failure_is_printed_once_with_its_last_lines(scenario):
    changes = ReportChanges()
    before = scenario[-1]
    changes.next(before)
    texts = [line.text for line in changes.next(with_failure(before, 1))]
    assert texts[:7] == ["GuestFailed: running guest: exit code 1", "  remedy: read its lines", *(f"    line {n}" for n in range(4, 9))]
    assert not [line for line in changes.next(with_failure(before, 2)) if line.kind == "problem"]
    changes.next(before)
    assert [line for line in changes.next(with_failure(before, 1)) if line.kind == "problem"]


def test_differences_of_a_cleaned_host_are_printed_once_and_shortened(scenario):
    changes = ReportChanges()
    changes.next(scenario[-1])
    cleaned = replace(scenario[-1], view=replace(scenario[-1].view, differences={"w1": tuple(f"/etc/{n} (new)" for n in range(12))}))
    (line,) = changes.next(cleaned)
    assert line.text.startswith("w1 is clean")
    assert line.text.endswith("/etc/8 (new), /etc/9 (new) and 2 more")
    assert changes.next(cleaned) == []


def noting(report, second, notes):
    return replace(report, notes=notes, view=replace(report.view, monotonic=report.view.monotonic + second))


@pytest.mark.parametrize("queue", ["default-m1", "default-m1/upload"])
def test_an_upload_is_told_every_five_seconds_without_a_terminal(scenario, queue):
    changes = ReportChanges()
    changes.next(scenario[-1])
    reports = [noting(scenario[-1], second, {queue: f"sent {min(second, 10)} of 99 MiB"}) for second in range(20)]
    assert [line.text for report in reports for line in changes.next(report)] == [f"default-m1: sent {n} of 99 MiB" for n in (0, 5, 10)]


def test_the_live_display_shows_an_upload_that_runs_beside_other_work(scenario):
    report = noting(scenario[-1], 0, {"default-m1/upload": "sent 50 of 400 MiB, 5.0 MiB/s, 70 s left"})
    assert any("default-m1" in line and line.endswith("70 s left") for line in drawn(report))


def test_lines_carry_the_time_and_no_markup(scenario):
    console = Console(file=io.StringIO(), width=300)
    with ProgressLines(console) as narrator:
        for report in scenario[:20]:
            narrator.update(report)
        narrator.print("[bold]as it is[/bold]")
    lines = console.file.getvalue().splitlines()
    assert all(re.match(r" {0,4}\d+\.\ds ", line) for line in lines)
    assert lines[-1].endswith("[bold]as it is[/bold]")


def test_the_live_display_shows_phase_bar_and_hosts(scenario):
    busy = next(r for r in scenario if any(a.host == "default-w1" and a.type.name == "join" for a in r.running.values()))
    lines = drawn(busy)
    assert "default" in lines[0]
    assert "joining workers 0/1" in lines[0]
    assert "━" in lines[0]
    assert re.search(r"\d:\d\d$", lines[0])
    assert lines[1].split()[:4] == ["├─", "default-m1", "control-plane", "NotReady"]
    assert re.fullmatch(r"└─ default-w1 +worker +Joining +.*join.*", lines[2])


def test_the_live_display_before_the_first_report(scenario):
    assert "connecting to the hosts" in drawn(None)[0]


def many(report, count):
    """The same report as if there were this many more hosts."""
    template = report.view.hosts["default-w1"]
    extra = {}
    for n in range(count):
        spec = template.spec.model_copy(update={"name": f"x{n}", "address": f"10.9.{n // 250}.{n % 250 + 1}"})
        extra[spec.name] = replace(template, name=spec.name, spec=spec, entry=None, facts=None)
    extra["x777"] = replace(extra["x777"], error=Problem("AuthenticationFailed", "logging in: permission denied", "x777", "connect"))
    view = replace(report.view, hosts={**report.view.hosts, **extra})
    return replace(report, view=view, problems=(extra["x777"].error,))


def test_a_large_cluster_shows_the_most_important_hosts(scenario):
    lines = drawn(many(scenario[-1], 1000), height=12)
    assert len(lines) <= 12
    assert any("x777" in line and "permission denied" in line for line in lines)
    assert "994 more" in lines[-1]
    assert "of 1002 are Ready" in lines[-1]


def test_live_progress_keeps_important_events_and_restores_the_terminal(scenario):
    console = terminal()
    with LiveProgress("default", console) as live:
        for report in scenario:
            live.update(report)
        live.print("done", "green")
    text = console.file.getvalue()
    assert text.count("on first use") == 2
    assert "done" in text
    assert text.rindex("\x1b[?25h") > text.rindex("\x1b[?25l")  # the cursor is back


@pytest.mark.parametrize(
    ("tty", "verbose", "kind"), [(True, False, LiveProgress), (True, True, ProgressLines), (False, False, ProgressLines)]
)
def test_live_progress_needs_a_terminal_without_the_log(monkeypatch, tty, verbose, kind):
    real = progress.Console
    monkeypatch.setattr(colors, "Console", lambda **how: real(**{**how, "file": io.StringIO(), "force_terminal": tty}))
    monkeypatch.setenv("TERM", "xterm")
    assert type(make_progress("default", verbose=verbose)) is kind


def test_an_unhealthy_cluster_reports_what_it_waits_for(scenario):
    """Nothing is left to do and nothing fails, yet a node is not Ready: silence would look like a hang."""
    details = {
        **scenario[-1].assessment.details,
        ConditionType.WORKERS_READY: ConditionValue.false(Reason.NODES_NOT_READY, "0 of 2 nodes are Ready"),
    }
    sick = replace(scenario[-1], step=None, assessment=replace(scenario[-1].assessment, details=details))
    assert "0 of 2 nodes are Ready" in drawn(sick)[0]
    assert "0 of 2 nodes are Ready" in [line.text for line in ReportChanges().next(sick)]
    assert waiting_for(scenario[-1]) == ""
