"""Rules for etcd membership changes."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sealcluster.core.etcd.quorum import (
    EtcdState,
    etcd_state,
    etcd_works,
    may_vote,
    members_of_other_etcd,
    reason_not_to_add,
    reason_not_to_remove,
    split_off,
)
from sealcluster.core.facts import ObservedMember
from sealcluster.core.unknown import Answer
from tables import in_words, table
from unit.core.situations import (
    CONTROL_PLANE,
    NO_API,
    NOT_CREATED,
    RESTORING,
    cluster,
    entry,
    etcd,
    etcd_stopped,
    facts,
    host,
    member_list,
    no_quorum,
    removed,
    started_empty,
    unclaimed,
    unreachable,
)
from unit.core.views import running_view


def etcd_of(voters, unhealthy=(), learners=()):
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
    assert (reason_not_to_add(etcd_of(voters, unhealthy, learners)) is None) is allowed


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
    assert (reason_not_to_remove(etcd_of(voters, unhealthy), removed) is None) is allowed


def test_the_reason_contains_the_numbers():
    assert (
        reason_not_to_remove(etcd_of(3, ("m2",)), "m1")
        == "removing etcd member m1 would leave 1 healthy of 2 members, 2 are needed for quorum"
    )


@given(st.integers(1, 9), st.sets(st.integers(1, 9)), st.integers(1, 9))
def test_quorum_remains_after_every_allowed_removal(voters, unhealthy, removed):
    before = etcd_of(voters, tuple(f"m{n}" for n in unhealthy))
    if reason_not_to_remove(before, f"m{removed}") is None and before.member(f"m{removed}"):
        rest = [m for m in before.voters if m.name != f"m{removed}"]
        healthy = sum(1 for m in rest if m.name in before.healthy)
        assert healthy >= len(rest) // 2 + 1


def test_the_member_list_comes_from_a_healthy_member():
    found = etcd_state(running_view(3, unhealthy=("m2",)))
    assert len(found.voters) == 3
    assert found.healthy == {"m1", "m3"}
    assert (found.quorum, found.healthy_voters) == (2, 2)


@table("voters, quorum, redundant", {"one": (1, 1, False), "two": (2, 2, False), "three": (3, 2, True), "four": (4, 3, True)})
def test_a_majority_of_the_voters_is_the_quorum(voters, quorum, redundant):
    found = etcd_of(voters, learners=["m9"])
    assert (found.quorum, found.redundant) == (quorum, redundant)


STARTED = ObservedMember("1", "m1", False, ("https://10.0.0.1:2380",))
NEVER_STARTED = ObservedMember("2", "", True, ("https://10.0.0.2:2380", "https://10.9.0.2:2380"))


@table(
    "name, address, member",
    {
        "by its name": ("m1", "", STARTED),
        "one that never started, by any of its addresses": ("m2", "10.9.0.2", NEVER_STARTED),
        "the address is that of a member with another name": ("m2", "10.0.0.1", None),
        "no member has the address": ("m2", "10.0.0.22", None),
        "the address is unknown": ("m2", "", None),
    },
)
def test_how_the_member_of_a_host_is_found(name, address, member):
    assert EtcdState((STARTED,), (NEVER_STARTED,)).member(name, address) == member


def test_a_member_that_never_started_gets_the_name_of_the_joining_host():
    urls = EtcdState((STARTED,), (NEVER_STARTED,)).peer_urls("m2")
    assert urls == (("m1", "https://10.0.0.1:2380"), ("m2", "https://10.0.0.2:2380"), ("m2", "https://10.9.0.2:2380"))


@table(
    "before, wait",
    {
        "no member answers": (etcd_of(0), "etcd to answer"),
        "there is a learner": (etcd_of(3, learners=["m4"]), "etcd member m4 to become a voter"),
        "one of three is down": (
            etcd_of(3, ["m2"]),
            "more healthy etcd members: 2 of 3 are healthy, one more member needs 3 of 4 (unhealthy: m2)",
        ),
        "one of four is down": (etcd_of(4, ["m2"]), None),
    },
)
def test_what_a_new_member_waits_for(before, wait):
    assert in_words(reason_not_to_add(before)) == wait


@table(
    "before, name, why",
    {
        "a learner has no vote": (etcd_of(3, ["m1", "m2"], ["m4"]), "m4", None),
        "the last member": (etcd_of(1), "m1", "removing the last etcd member m1 would destroy the cluster"),
    },
)
def test_a_learner_may_always_go_and_the_last_voter_never(before, name, why):
    assert reason_not_to_remove(before, name) == why


ALONE = etcd("m1", members=member_list("m1"))


@table(
    "situation, names",
    {
        "all list each other": ([], ""),
        "it lists only itself, and two others list it": (ALONE, "m1"),
        "it lists one more": (etcd("m1", members=member_list("m1 m2")), ""),
        "one witness is unreachable": ([ALONE, unreachable("m2")], ""),
        "one witness is stopped": ([ALONE, etcd_stopped("m2")], ""),
        "one witness leaves": ([ALONE, removed("m2")], ""),
        "one witness is of another etcd": ([ALONE, etcd("m2", cluster_id="other")], ""),
        "one witness does not list the other": ([ALONE, etcd("m2", members=member_list("m1 m2"))], ""),
        "a restore begins with one member": ([ALONE, RESTORING], ""),
    },
)
def test_which_member_has_founded_a_cluster_of_its_own(situation, names):
    assert split_off(cluster(situation)) == set(names.split())


RESTORED_BY_HAND = [etcd("m1 m2", cluster_id="b"), etcd("m3", cluster_id="a")]


@table(
    "situation, names",
    {
        "all have the recorded ID": ([], ""),
        "the record outweighs a majority": (etcd("m1 m2", cluster_id="b"), "m1 m2"),
        "none has the recorded ID": (RESTORED_BY_HAND, "m3"),
        "hosts that leave have no say": ([RESTORED_BY_HAND, entry("m1 m2", leaving=True)], "m1 m2"),
        "only an empty member has the recorded ID": ([etcd("m2 m3", cluster_id="b"), started_empty("m1")], ""),
        "nothing is on record yet": ([NOT_CREATED, host(CONTROL_PLANE, entry=None)], ""),
        "one has split off with the same ID": (ALONE, "m1"),
    },
)
def test_which_members_belong_to_another_etcd(situation, names):
    assert members_of_other_etcd(cluster(situation)) == set(names.split())


@table(
    "situation, voters, learners, healthy",
    {
        "one is unreachable": (unreachable("m1"), CONTROL_PLANE, "", "m2 m3"),
        "one has lost its data": (started_empty("m1"), CONTROL_PLANE, "", "m2 m3"),
        "one is of another etcd": (etcd("m1", cluster_id="b", members=member_list("m1 m7 m8 m9")), CONTROL_PLANE, "", "m2 m3"),
        "one knows of a learner": (etcd("m2", members=member_list(CONTROL_PLANE, "m4")), CONTROL_PLANE, "m4", CONTROL_PLANE),
        "an unhealthy one has an old list": (etcd("m1", healthy=False, members=member_list("m1 m2 m3 m4")), CONTROL_PLANE, "", "m2 m3"),
        "only unhealthy ones have a list": ([etcd("m1", members=()), etcd("m2 m3", healthy=False)], CONTROL_PLANE, "", "m1"),
        "none has a list": (no_quorum(CONTROL_PLANE), "", "", ""),
    },
)
def test_whose_answers_make_the_state(situation, voters, learners, healthy):
    assert etcd_state(cluster(situation)) == EtcdState(member_list(voters), member_list("", learners), frozenset(healthy.split()))


@table(
    "name, situation, votes",
    {
        "it answers": ("m1", no_quorum("m1"), True),
        "it only listens": ("m1", facts("m1", etcd=None, listening=frozenset({2379})), True),
        "it is stopped": ("m1", etcd_stopped("m1"), False),
        "its host is unreachable": ("m1", unreachable("m1"), False),
        "something listens on a worker": ("w1", facts("w1", listening=frozenset({2379})), False),
    },
)
def test_where_a_member_is_seen_to_run(name, situation, votes):
    assert may_vote(cluster(situation).hosts[name]) is votes


DOWN = [NO_API, no_quorum(CONTROL_PLANE)]


@table(
    "situation, works",
    {
        "only the API answers": (unreachable(CONTROL_PLANE), Answer.YES),
        "only the members answer": (NO_API, Answer.YES),
        "all are seen without a quorum": (DOWN, Answer.NO),
        "a member is out of sight": ([DOWN, unreachable("m3")], Answer.UNKNOWN),
        "a worker is out of sight": ([DOWN, unreachable("w1")], Answer.NO),
        "a new host is out of sight": ([DOWN, unclaimed("m3"), unreachable("m3")], Answer.NO),
    },
)
def test_whether_etcd_works(situation, works):
    assert etcd_works(cluster(situation)) is works
