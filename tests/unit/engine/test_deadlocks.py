"""Waits as data, and the cycles among them."""

from dataclasses import replace

import pytest

from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.waits import OWN_HOST, for_connection, for_health, for_person, for_step
from sealcluster.engine.deadlocks import cycle_of_waits
from sealcluster.engine.progress_deadline import DEADLINE, ProgressDeadline
from unit.core.views import spec, view

DO = ActionType("do", "do it", Stops.NOTHING)
MOVE = Action("move", DO, "m1", waiting_for=for_step("its certificates", "sign", OWN_HOST))
SIGN = Action("sign", DO, "m1", waiting_for=for_step("m1 to move", "move", "m1"))
SIGN_WHEN_HEALTHY = replace(SIGN, waiting_for=for_health("its API server", OWN_HOST))


def cycle(*actions, running=()):
    return [action.key for action in cycle_of_waits({"all": PhasePlan(actions)}, {action.queue: action for action in running})]


def test_a_wait_for_the_own_host_is_one_for_the_host_of_its_action():
    assert MOVE.awaited == for_step("its certificates", "sign", "m1")
    assert replace(MOVE, waiting_for=None).awaited is None


def test_a_cycle_is_named_without_those_who_only_wait_behind_it():
    behind = Action("join", DO, "w1", waiting_for=for_step("moves", "move"))
    assert cycle(behind, MOVE, SIGN) == ["move/m1/do", "sign/m1/do"]


@pytest.mark.parametrize("wait", [None, for_person("you"), for_connection("m1 to answer", "m1"), for_step("m2", "move", "m2")])
def test_a_chain_that_ends_elsewhere_is_no_cycle(wait):
    assert cycle(MOVE, replace(SIGN, waiting_for=wait)) == []


def test_an_action_that_runs_or_can_run_may_end_the_wait():
    assert cycle(MOVE, SIGN, running=[SIGN]) == []
    assert cycle(MOVE, SIGN, Action("sign", replace(DO, name="other"), "m1")) == []


def test_health_waits_for_the_action_that_repairs_it():
    assert cycle(MOVE, SIGN_WHEN_HEALTHY) == []
    assert cycle(replace(MOVE, repairs=True), SIGN_WHEN_HEALTHY) == ["move/m1/do", "sign/m1/do"]
    restore = Action("restore", DO, waiting_for=for_step("certificates", "sign"), repairs=True)
    assert cycle(restore, SIGN_WHEN_HEALTHY) == ["restore//do", "sign/m1/do"]


def test_the_progress_deadline_names_the_whole_cycle():
    deadline, plans, start = ProgressDeadline(), {"all": PhasePlan((MOVE, SIGN))}, view(spec(1, 0))
    assert deadline.exceeded(start, {}, plans, {}, ()) == ()
    (problem,) = deadline.exceeded(replace(start, monotonic=start.monotonic + DEADLINE), {}, plans, {}, ())
    assert problem.message == "steps wait for each other: m1: do it waits for its certificates; m1: do it waits for m1 to move"
    assert problem.terminal
    assert problem.remedy
