"""Events without spam: what is events once, what again, and what never."""

from dataclasses import replace

from sealcluster.controller.events import MILESTONE, QUIET, EventLog
from sealcluster.core.plan import PhasePlan, Problem
from sealcluster.status.report import make_report
from unit.core.views import BY_NAME, action, running_view, spec, view

FULL = Problem("DiskFull", "w1: 3 MiB free", "w1", "preflight", "free space")
SILENT = Problem("HostUnreachable", "connecting to w2: timed out", "w2", "connect", "check it", terminal=False)


def report(at, *problems, plans=None, ready=None):
    model = replace(view(spec(1, 2)), monotonic=float(at))
    found = make_report(model, BY_NAME, {"preflight": PhasePlan(problems=problems), **(plans or {})}, {}, {})
    return found if ready is None else type("Report", (), {**found.__dict__, "ready": ready})()


def texts(events):
    return [(t.reason, t.warning) for t in events]


def test_a_problem_is_events_when_it_begins_with_its_hint_and_not_while_it_lasts():
    log = EventLog()
    (first,) = log.new(report(0, FULL))
    assert (first.reason, first.text, first.warning) == ("DiskFull", "w1: 3 MiB free; free space", True)
    assert [t for at in range(1, 5000, 13) for t in log.new(report(at, FULL))] == []


def test_other_words_are_no_news():
    log = EventLog()
    assert len(log.new(report(0, FULL))) == 1
    assert log.new(report(1, replace(FULL, message="w1: 2 MiB free"))) == []
    assert texts(log.new(report(2, replace(FULL, host="w2")))) == [("DiskFull", True)]
    assert texts(log.new(report(3, replace(FULL, reason="ClockSkew")))) == [("ClockSkew", True)]


def test_what_comes_and_goes_is_events_once_until_it_was_away_for_long():
    log = EventLog()
    events = [t for at in range(0, 3000, 20) for t in log.new(report(at, *([SILENT] if at % 100 < 60 else [])))]
    assert texts(events) == [("HostUnreachable", True)]
    log.new(report(3000, SILENT))
    assert texts(log.new(report(3000 + QUIET + 1, SILENT))) == [("HostUnreachable", True)]


def test_one_problem_does_not_hide_another():
    log = EventLog()
    assert texts(log.new(report(0, FULL, SILENT))) == [("DiskFull", True), ("HostUnreachable", True)]


def test_what_is_in_the_way_of_a_new_spec_is_news():
    log = EventLog()
    log.new(report(0, FULL))
    log.forget()
    assert texts(log.new(report(1, FULL))) == [("DiskFull", True)]


def left(*names, done=0, total=2):
    return {name: PhasePlan((action(name),), done=done, total=total) for name in names}


def ended(*names, total=2):
    return {name: PhasePlan(done=total, total=total) for name in names}


def test_a_milestone_is_events_when_it_is_reached_and_only_then():
    log = EventLog()
    assert log.new(report(0, plans=left("join-workers", "hosts-file"))) == []
    (events,) = log.new(report(1, plans=ended("join-workers", "hosts-file")))
    assert (events.reason, events.text, events.warning) == (MILESTONE, "joining workers: done (2 of 2)", False)
    assert log.new(report(2, plans=ended("join-workers", "hosts-file"))) == []


def test_what_was_done_before_is_no_milestone_of_ours():
    assert EventLog().new(report(0, plans=ended("join-workers", "application-images"))) == []


def test_a_phase_with_a_problem_is_not_done():
    log = EventLog()
    log.new(report(0, plans=left("join-workers")))
    stuck = {"join-workers": PhasePlan(problems=(FULL,), done=1, total=2)}
    assert texts(log.new(report(1, plans=stuck))) == [("DiskFull", True)]


def test_ready_is_events_each_time_it_becomes_so():
    log = EventLog()
    events = [t.reason for at, ready in enumerate((False, True, True, False, True)) for t in log.new(report(at, ready=ready))]
    assert events == ["ClusterReady", "ClusterReady"]
    log.forget()
    assert [t.reason for t in log.new(report(9, ready=True))] == ["ClusterReady"]


def test_an_acknowledgement_without_effect_is_an_event_only_while_the_host_is_out_of_reach():
    here = running_view(1, 2)
    lost = replace(here.hosts["w1"], facts=None, error=SILENT)

    def events(value, **hosts):
        model = replace(here, annotations={"sealcluster.io/acknowledge-lost": value}, hosts={**here.hosts, **hosts})
        return [e.text for e in EventLog().new(make_report(model, BY_NAME, {}, {}, {})) if "acknowledge-lost" in e.text]

    assert "use w1=id-w1" in events("w1=wrong, w9=gone", w1=replace(lost, spec=None))[0]
    assert "w1 is still in spec.hosts" in events("w1=id-w1", w1=lost)[0]
    assert events("w1=id-w1", w1=replace(lost, spec=None)) == []
    assert events("w1=old-machine") == []
