"""Rules for etcd membership changes."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sealcluster.core.facts import ObservedMember
from sealcluster.core.quorum import EtcdState, etcd_state, reason_not_to_add, reason_not_to_remove

from .views import running_view


def state(voters, unhealthy=(), learners=()):
    names = [f"m{n}" for n in range(1, voters + 1)]
    members = tuple(ObservedMember(str(n), name, False) for n, name in enumerate(names))
    return EtcdState(
        members, tuple(ObservedMember("9", name, True) for name in learners), frozenset(n for n in names if n not in unhealthy)
    )


@pytest.mark.parametrize(
    ("voters", "unhealthy", "learners", "allowed"),
    [
        (1, (), (), True),
        (1, ("m1",), (), False),
        (2, (), (), True),
        (2, ("m1",), (), False),
        (3, (), (), True),
        (3, ("m1",), (), False),
        (5, ("m1",), (), True),
        (5, ("m1", "m2"), (), False),
        (1, (), ("m2",), False),
        (0, (), (), False),
    ],
)
def test_a_member_is_added_only_if_the_larger_cluster_has_quorum_without_it(voters, unhealthy, learners, allowed):
    assert (reason_not_to_add(state(voters, unhealthy, learners)) is None) is allowed


@pytest.mark.parametrize(
    ("voters", "unhealthy", "removed", "allowed"),
    [
        (3, (), "m1", True),
        (3, ("m1",), "m1", True),
        (3, ("m2",), "m1", False),
        (2, (), "m1", True),
        (2, ("m1",), "m1", True),
        (2, ("m2",), "m1", False),
        (1, (), "m1", False),
        (5, ("m1", "m2"), "m3", False),
        (5, ("m1", "m2"), "m1", True),
        (3, (), "stranger", True),
    ],
)
def test_a_member_is_removed_only_if_the_others_have_quorum(voters, unhealthy, removed, allowed):
    assert (reason_not_to_remove(state(voters, unhealthy), removed) is None) is allowed


def test_the_reason_contains_the_numbers():
    assert (
        reason_not_to_remove(state(3, ("m2",)), "m1")
        == "removing etcd member m1 would leave 1 healthy of 2 members, 2 are needed for quorum"
    )


@given(st.integers(1, 9), st.sets(st.integers(1, 9)), st.integers(1, 9))
def test_quorum_remains_after_every_allowed_removal(voters, unhealthy, removed):
    before = state(voters, tuple(f"m{n}" for n in unhealthy))
    if reason_not_to_remove(before, f"m{removed}") is None and before.member(f"m{removed}"):
        rest = [m for m in before.voters if m.name != f"m{removed}"]
        healthy = sum(1 for m in rest if m.name in before.healthy)
        assert healthy >= len(rest) // 2 + 1


def test_the_member_list_comes_from_a_healthy_member():
    etcd = etcd_state(running_view(3, unhealthy=("m2",)))
    assert len(etcd.voters) == 3
    assert etcd.healthy == {"m1", "m3"}
    assert (etcd.quorum, etcd.healthy_voters) == (2, 2)
