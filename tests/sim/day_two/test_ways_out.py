"""The judge of remedies takes the ways out of a stop, and notices those that do not work."""

import re
from pathlib import Path

import pytest

from sampling import rotating
from sealcluster.api.reasons.catalog import CATALOGUE, Nature
from sealcluster.rules import commands
from sealcluster.rules.rollout import approval
from simulator.day_two import runner
from simulator.day_two.scenario import Scenario, scenarios_in
from simulator.day_two.table import OPERATIONS
from simulator.day_two.ways import judge
from simulator.day_two.ways.reasons import STOPS, Drawn, Scripted

STORED = scenarios_in(Path(__file__).with_name("ways.txt").read_text())
APPROVAL = "1+0 plain command-line 1 approval,setting"


def ways_taken(result):
    return [line.partition(" WAY ")[2] for line in result.trace if " WAY " in line]


def test_a_stop_is_judged_once_and_a_scenario_without_one_is_not_forked():
    stops, passes = runner.run_all(map(Scenario.parse, (APPROVAL, "1+0 plain command-line 1 snapshots")))
    assert (stops.problems, len(ways_taken(stops)), ways_taken(passes)) == ([], 1, [])


@pytest.mark.cheap
def test_the_table_has_every_reason_that_needs_a_person():
    assert {reason for reason, entry in CATALOGUE.items() if entry.nature in (Nature.TERMINAL, Nature.AWAITED)} <= STOPS.keys()
    assert {row.operation for row in STOPS.values() if isinstance(row, Drawn)} <= OPERATIONS.keys()
    assert [row for row in STOPS.values() if isinstance(row, Scripted) and not (Path(__file__).parents[2] / row.file).exists()] == []


@pytest.mark.thorough
@pytest.mark.parametrize("seed", rotating(range(len(STORED))))
def test_every_way_of_a_stored_scenario_works(seed):
    result = runner.run(STORED[seed])
    assert result.problems == [], STORED[seed]
    assert ways_taken(result)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "complaint"),
    [("sealcluster retry demo --approve", "the command is refused"), ("sealcluster retry demo", "changes nothing")],
)
def test_a_command_that_does_not_help_is_noticed(monkeypatch, command, complaint):
    monkeypatch.setattr(approval, "request_command", lambda *asked: f"{commands.request_command(*asked)}; or: {command}")
    (problem,) = runner.run(Scenario.parse(APPROVAL)).problems
    assert complaint in problem


@pytest.mark.thorough
def test_a_loss_that_no_text_names_is_noticed(monkeypatch):
    monkeypatch.setattr(judge, "_NAMES_LOST_WRITES", re.compile("words that no remedy has"))
    assert "loses writes" in runner.run(Scenario.parse("1+0 plain outside-operator 2 unmounted-etcd")).problems[0]
