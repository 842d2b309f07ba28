"""The operator dies at an effect of an edit or a deletion; the next one brings it to the same end.

By default every 9th effect, and another side of it each time; SEALCLUSTER_EVERY_EFFECT=1 tries all of them on all sides.
"""

import os

import pytest

from sim.simulate import cluster
from simulator import scenarios
from simulator.model.images import FAR
from simulator.specs import OS_UPDATES, upgraded

ALL = bool(os.environ.get("SEALCLUSTER_EVERY_EFFECT"))
STRIDE = 9


EDITS = {
    "add and remove workers": (cluster("m1", "w1", "w2"), cluster("m1", "w2", "w3")),
    "replace the first master": (cluster("m1", "m2", "m3", "w1"), cluster("m2", "m3", "m4", "w1")),
    "upgrade Kubernetes": (cluster("m1", "m2", "m3", "w1"), upgraded(cluster("m1", "m2", "m3", "w1"))),
    "upgrade over two minor versions": (cluster("m1", "m2", "m3", "w1"), upgraded(cluster("m1", "m2", "m3", "w1"), FAR)),
    "update operating systems and reboot": (cluster("m1", "m2", "m3", "w1"), cluster("m1", "m2", "m3", "w1", rollout=OS_UPDATES)),
    "change a role": (cluster("m1", "m2", "m3", "w1"), cluster("m1", "m2", "m3", "w1", roles={"m3": ["worker"]})),
}


def sides(stride):
    return scenarios.all_sides() if ALL else scenarios.one_side(stride)


def without_traces(state):
    """The end as people see it: steps that a second try repeats do not count."""
    machines = {name: {k: v for k, v in machine.items() if k not in ("done", "failed")} for name, machine in state["machines"].items()}
    return {**state, "machines": machines}


@pytest.mark.thorough
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("edit", EDITS)
def test_an_edit_survives_the_operators_death_at_any_effect(edit):
    before, after = EDITS[edit]
    smooth, crashes = scenarios.crashes(lambda crash_at: scenarios.edit(before, after, 11, crash_at), sides(STRIDE))
    assert len(smooth.effects) > 15
    for crashed in crashes:
        assert crashed.outcome.problems == [], str(crashed)
        assert scenarios.differences(without_traces(smooth.state), without_traces(crashed.outcome.state)) == [], str(crashed)


@pytest.mark.thorough
@pytest.mark.timeout(3600)
def test_a_deletion_survives_the_operators_death_at_any_effect():
    spec = cluster("m1", "m2", "m3", "w1")
    for crashed in scenarios.crashes(lambda crash_at: scenarios.delete(spec, 12, crash_at), sides(3))[1]:
        assert crashed.outcome.problems == [], str(crashed)
