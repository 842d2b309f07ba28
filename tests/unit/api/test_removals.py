"""Which edits of spec.hosts count as large removals."""

import pytest

from sealcluster.api import RemovalApproval
from sealcluster.api.removals import departures, is_large_removal, removal_approval
from sim.simulate import cluster, rows
from simulator import specs

HA = "m1 m2 m3 w1 w2"
EIGHT = "m1 " + " ".join(f"w{number}" for number in range(1, 9))


@pytest.mark.parametrize(
    ("before", "after", "is_large"),
    [
        (HA, "m1", True),
        (HA, "m1 m2 w1 w2", True),
        (HA, "m1 m2 m3", True),
        (HA, "m1 m4 m5 w1 w2", True),
        (HA, "m1 m2 m3 w3 w4", True),
        (HA, "m1 m2 m4 w1 w2", False),
        (HA, "m1 m2 m3 w1 w3", False),
        (HA, "m1 m2 m3 w1", False),
        (HA, "w2 w1 m3 m2 m1", False),
        ("m1 w1", "m1", True),
        ("m1 w1", "m1 w2", True),
        ("m1", "m2", True),
        ("m1 m2 m3", "m1 m2 m4", True),
        ("m1 m2 m3", "m1 m2 m3 m4", False),
        (EIGHT, "m1 w1 w2 w3 w4 w5 w6", False),
        (EIGHT, "m1 w1 w2 w3 w4 w5", True),
    ],
)
def test_a_removal_is_large_by_what_it_takes_from_the_cluster(before, after, is_large):
    assert is_large_removal(cluster(*before.split()), cluster(*after.split())) is is_large


def tainted(effect):
    return {"taints": [{"key": "gpu", "effect": effect}]}


@pytest.mark.parametrize(
    ("role", "fields", "is_large"),
    [
        ("worker", {}, False),
        ("worker", tainted("NoSchedule"), True),
        ("worker", tainted("NoExecute"), True),
        ("worker", tainted("PreferNoSchedule"), False),
        ("worker", {"maintenance": True}, True),
        ("worker", {"roles": ["control-plane", "worker"]}, True),
        ("control-plane", {}, True),
        ("control-plane", {"roles": ["control-plane", "worker"]}, False),
        ("control-plane", {"roles": ["control-plane", "worker"], **tainted("NoSchedule")}, True),
        ("control-plane", {"taints": []}, False),
        ("control-plane", tainted("PreferNoSchedule"), True),
    ],
)
def test_one_worker_is_a_large_removal_unless_the_other_host_stays_and_takes_pods(role, fields, is_large):
    other = specs.host("other", 9, role)
    before, after = specs.spec(hosts=[*rows("m1", "w1"), other]), specs.spec(hosts=[*rows("m1"), other | fields])
    assert is_large_removal(before, after) is is_large


def test_workers_that_are_still_being_removed_count():
    before, after = cluster("m1", "w1", "w2"), cluster("m1", "w1")
    assert is_large_removal(before, after, workers_under_way=1)
    assert not is_large_removal(before, before, workers_under_way=5)


def test_another_role_is_a_departure_and_the_role_registry_is_none():
    after = cluster(*HA.split(), roles={"m3": ["worker"], "w1": ["worker", "registry"]})
    assert departures(cluster(*HA.split()), after) == ("m3",)


@pytest.mark.parametrize(
    ("rollout", "policy"),
    [
        ({}, "Large"),
        ({"approval": "Manual"}, "Large"),
        ({"approval": "Manual", "removalApproval": "Never"}, "Never"),
        ({"removalApproval": "Always"}, "Always"),
    ],
)
def test_large_removals_need_an_approval_unless_the_spec_says_otherwise(rollout, policy):
    assert removal_approval(cluster("m1", rollout=rollout)) is RemovalApproval(policy)
