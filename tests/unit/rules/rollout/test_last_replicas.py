"""The rows follow "The last working pod" in docs/design/drains.md."""

from dataclasses import replace

from sealcluster.api import ACCEPT_UNAVAILABLE_ANNOTATION, Reason
from sealcluster.core.disruption.drains import AWAIT_PLACE, AWAIT_REPLICAS
from sealcluster.core.plan import Failure, Problem
from sealcluster.rules.rollout.last_replicas import (
    awaits_replicas,
    gives_way_for_room,
    hosts_expected_back,
    outage_warnings,
    reason_to_await_replicas,
    update_before_drain,
)
from tables import table
from unit.core.situations import INSTALLED, annotated, cluster, entry, having, in_maintenance, node, outdated


def held(name, step, *, terminal=False, reason=Reason.DRAIN_BLOCKED):
    failure = Failure(1, Problem(reason, "", name, terminal=terminal), 0.0, step=step)
    return lambda view: replace(view, failures={**view.failures, name: failure})


def cordoned(name):
    return node(name, cordoned=True, unschedulable=True)


@table(
    "situation, expected",
    {
        "all take pods": ([], []),
        "we have cordoned one": (cordoned("w2"), ["w2"]),
        "for its maintenance": ([cordoned("w2"), in_maintenance("w2")], []),
        "a person has": (node("w2", unschedulable=True), []),
        "one is not Ready": (node("w2", ready=False), ["w2"]),
        "it is the drained host itself": (cordoned("w1"), []),
    },
)
def test_the_hosts_that_replicas_without_a_place_wait_for(situation, expected):
    view = cluster(situation)
    assert hosts_expected_back(view, view.cluster.nodes, "w1") == expected


@table(
    "situation, giving_way",
    {
        "each waits for the other": ([held("w2", AWAIT_PLACE), held("w1", AWAIT_PLACE)], ["w2"]),
        "one is a maintenance": ([held("w1", AWAIT_PLACE), held("w2", AWAIT_PLACE), in_maintenance("w2")], ["w1"]),
        "a PDB blocks the other": ([held("w1", "drain"), held("w2", AWAIT_PLACE)], ["w1"]),
        "the other fails for another reason": ([held("w1", "drain", reason=Reason.ENDPOINT_UNREACHABLE), held("w2", AWAIT_PLACE)], []),
        "none needs a place": ([held("w1", "drain"), held("w2", AWAIT_REPLICAS)], []),
    },
)
def test_which_blocked_drain_makes_room(situation, giving_way):
    view = cluster(situation)
    assert [name for name in ("w1", "w2") if gives_way_for_room(view, view.hosts[name])] == giving_way


@table(
    "situation, waits",
    {
        "replicas start": (held("w2", AWAIT_REPLICAS), True),
        "they keep failing": (held("w2", AWAIT_REPLICAS, terminal=True), False),
        "they have no place": (held("w2", AWAIT_PLACE, terminal=True), True),
        "a PDB blocks the other drain": (held("w2", "drain"), False),
        "it is the host's own drain": (held("w1", AWAIT_PLACE), False),
        "its drain has begun": ([held("w2", AWAIT_PLACE), cordoned("w1")], False),
        "its Node is not Ready": ([held("w2", AWAIT_PLACE), node("w1", ready=False)], False),
    },
)
def test_an_update_begins_beside_a_drain_that_keeps_a_pod(situation, waits):
    view = cluster(situation)
    assert (reason_to_await_replicas(view, view.hosts["w1"]) is not None) is waits


STOPPED = held("w2", AWAIT_REPLICAS, terminal=True)


@table(
    "situation, host, gives_way",
    {
        "an update is pending": ([STOPPED, outdated("w1")], "w2", True),
        "none is": (STOPPED, "w2", False),
        "its host is in maintenance": ([STOPPED, outdated("w1"), in_maintenance("w1")], "w2", False),
        "the replicas may still start": ([held("w2", AWAIT_REPLICAS), outdated("w1")], "w2", False),
        "a PDB blocks the drain": ([held("w2", "drain", terminal=True), outdated("w1")], "w2", False),
        "an old acceptance is still set": ([STOPPED, outdated("w1"), annotated(ACCEPT_UNAVAILABLE_ANNOTATION, "p1")], "w2", True),
        "updates wait for a control-plane host": ([held("m1", AWAIT_REPLICAS, terminal=True), outdated("w1")], "m1", False),
    },
)
def test_a_stopped_maintenance_lets_an_update_go_first(situation, host, gives_way):
    view = cluster(INSTALLED, in_maintenance(host), situation)
    assert (update_before_drain(view, view.hosts[host]) is not None) is gives_way


@table("step, is_awaited", {"replicas do not work": (AWAIT_REPLICAS, True), "a PDB blocks it": ("drain", False)})
def test_the_workloads_are_watched_during_a_drain_that_waits_for_them(step, is_awaited):
    assert awaits_replicas(cluster(held("w1", step))) is is_awaited


@table(
    "situation, workloads, warns",
    {
        "the host is being drained": (cordoned("w1"), ("db",), True),
        "it is drained": (entry("w1", drained="boot"), ("db",), True),
        "it is back": ([], ("db",), False),
        "a later drain has spared all": (cordoned("w1"), (), False),
    },
)
def test_the_warning_of_an_outage_lasts_as_long_as_the_drain(situation, workloads, warns):
    view = cluster(situation, having(evicted_last_replicas={"w1": workloads, "gone": ("db",)}))
    assert len(list(outage_warnings(view))) == warns
