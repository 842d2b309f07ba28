"""A copy of the process that crashes at an effect ends exactly as a run from the start does."""

import pytest

from sim.simulate import cluster
from simulator import scenarios
from simulator.effects import SIDES


def test_a_copy_ends_as_a_run_from_the_start():
    spec = cluster("m1")
    smooth, crashes = scenarios.crashes(lambda crash_at: scenarios.create(spec, 3, crash_at), lambda effect: SIDES if effect == 12 else ())
    assert smooth == scenarios.create(spec, 3)
    assert [crashed.outcome for crashed in crashes] == [scenarios.create(spec, 3, 12, side) for side in SIDES]
    assert all(len(crashed.outcome.effects) < len(smooth.effects) for crashed in crashes)


def test_an_error_in_a_copy_fails_the_test():
    def scenario(crash_at):
        outcome = scenarios.create(cluster("m1"), 3, crash_at)
        if len(outcome.effects) == 2:
            raise KeyError("only after the crash")
        return outcome

    with pytest.raises(AssertionError, match=r"(?s)before effect 2: .*only after the crash"):
        scenarios.crashes(scenario, lambda effect: ["before"] if effect == 2 else ())
