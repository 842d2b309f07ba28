"""Overlapping operations on a running cluster: a sample of `make sim`, and every scenario that has found a defect."""

from dataclasses import replace
from pathlib import Path

import pytest

from sampling import rotating
from simulator import run as command
from simulator.day_two import runner
from simulator.day_two.drawing import drawn
from simulator.day_two.scenario import Scenario, scenarios_in
from simulator.day_two.table import OPERATIONS, Operation

REGRESSIONS = scenarios_in(Path(__file__).with_name("regressions.txt").read_text())


@pytest.mark.parametrize("manager", ["outside-operator", "command-line", "own-operator"])
def test_overlapping_operations_end_well(manager):
    assert runner.run(Scenario.parse(f"1+0 plain {manager} 1 rotate-key,power-loss,restore")).problems == []


@pytest.mark.thorough
@pytest.mark.parametrize("scenario", REGRESSIONS, ids=str)
@pytest.mark.regression
def test_a_stored_scenario_ends_well(scenario):
    assert runner.run(replace(scenario, takes_every_way=False)).problems == []


@pytest.mark.thorough
@pytest.mark.parametrize("seed", rotating(range(10)))
def test_a_drawn_scenario_ends_well(seed):
    assert runner.run(drawn(seed)).problems == [], drawn(seed)


@pytest.mark.thorough
def test_a_scenario_runs_alike_alone_and_after_others():
    first, second = (Scenario.parse(f"1+0 plain outside-operator {seed} setting,power-loss") for seed in (1, 2))
    assert list(runner.run_all([first, second]))[1].trace == runner.run(second).trace


@pytest.mark.thorough
def test_a_failure_is_printed_as_the_shortest_line_that_fails(monkeypatch, capsys):
    async def fail(_admin):
        raise AssertionError("it went wrong")

    monkeypatch.setitem(OPERATIONS, "snapshots", Operation(fail))
    assert command.main(["--scenario", "1+0 plain outside-operator 7 pdb,snapshots,new-pod", "--shrink", "--trace"]) == 1
    assert "\n1+0 plain outside-operator 7 snapshots\n#   it went wrong\n" in capsys.readouterr().out
