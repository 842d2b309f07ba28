"""What the status says about an action that has failed and is tried again."""

from dataclasses import replace

import pytest

from sealcluster.core.plan import Action, PhasePlan
from sealcluster.phases.join_control_plane import JOIN
from sealcluster.rules import waits
from sealcluster.status.problems import all_problems
from sealcluster.status.progress import work_under_way
from unit.rules.installed import failure, view_of

WAIT = waits.maintenance("w1")
ROWS = {
    "it is due and waits": (70.0, "m1", WAIT, f"it failed (attempt 2); the next attempt waits for {WAIT}"),
    "it is not due yet": (50.0, "m1", WAIT, "it failed (attempt 2, next in 10 s)"),
    "it waits for nothing": (70.0, "m1", None, "it failed (attempt 2, next in 0 s)"),
    "another action waits": (70.0, "w1", WAIT, "it failed (attempt 2, next in 0 s)"),
}


@pytest.mark.parametrize(("now", "host", "wait", "expected"), ROWS.values(), ids=ROWS)
def test_a_retry_that_is_held_back_names_its_wait(now, host, wait, expected):
    key = Action("join", JOIN, "m1").key
    view = view_of(failure(key), {"monotonic": now})
    plans = {"join": PhasePlan((Action("join", JOIN, host, waiting_for=wait),))}

    work = work_under_way(view, plans, {}, (view.failures[key].problem,), None, causes=(), waiting_for="", standstill=False)

    assert work.message == expected


@pytest.mark.parametrize(
    ("named", "expected"),
    [
        pytest.param({"host": "m1"}, "it failed (attempt 2, next in 30 s)", id="its retry is the later one"),
        pytest.param({"host": "w1"}, f"it failed (attempt 5); the next attempt waits for {WAIT}", id="its retry waits"),
        pytest.param({"host": "w1", "remedy": "reworded"}, f"it failed (attempt 5); the next attempt waits for {WAIT}", id="its remedy"),
        pytest.param({"host": "w1", "phase": "other"}, "it failed", id="another phase has found it"),
        pytest.param({"host": "w1", "message": "it is odd"}, "it is odd", id="it is another problem of the host"),
    ],
)
def test_the_count_and_the_wait_are_those_of_the_problem_that_is_named(named, expected):
    later, waiting = Action("join", JOIN, "m1"), Action("join", JOIN, "w1", waiting_for=WAIT)
    first = failure(later.key)["failures"][later.key]
    second = replace(first, count=5, problem=replace(first.problem, host="w1"), retry_at=10.0)
    view = view_of({"failures": {later.key: first, waiting.key: second}, "monotonic": 30.0})
    problems = (replace(first.problem, **named),)

    work = work_under_way(view, {"join": PhasePlan((later, waiting))}, {}, problems, None, causes=(), waiting_for="", standstill=False)

    assert work.message == expected


@pytest.mark.parametrize(
    ("terminal", "now", "host", "wait", "is_named"),
    [
        pytest.param(True, 70.0, "m1", WAIT, True, id="it is due and waits"),
        pytest.param(False, 70.0, "m1", WAIT, False, id="the line of progress names it"),
        pytest.param(True, 50.0, "m1", WAIT, False, id="it is not due yet"),
        pytest.param(True, 70.0, "m1", None, False, id="it waits for nothing"),
        pytest.param(True, 70.0, "w1", WAIT, False, id="another action waits"),
    ],
)
def test_the_remedy_of_a_lasting_failure_begins_with_the_wait_of_its_retry(terminal, now, host, wait, is_named):
    key = Action("join", JOIN, "m1").key
    failed = view_of(failure(key)).failures[key]
    failed = replace(failed, problem=replace(failed.problem, terminal=terminal, remedy="mend it"))
    view = view_of({"failures": {key: failed}, "monotonic": now})
    plans = {"join": PhasePlan((Action("join", JOIN, host, waiting_for=wait),))}

    (problem,) = all_problems(view, plans)

    assert problem.remedy == (f"the next attempt waits for {WAIT}; mend it" if is_named else "mend it")
