"""The rows follow "The built-in gate" in docs/design/rollouts.md."""

from dataclasses import replace

from sealcluster.api import ACCEPT_UNAVAILABLE_ANNOTATION, Reason
from sealcluster.core.add_ons.add_on import AddOnFacts
from sealcluster.core.plan import Failure, Problem
from sealcluster.core.rollout.applications import ApplicationVerdict, Shortfall
from sealcluster.core.state.rollout import MovedRecord, MovedWorkload
from sealcluster.core.waits import Kind
from sealcluster.rules.disruption.health_gates import reason_to_await_gates
from sealcluster.rules.records.generations import spec_parts
from sealcluster.rules.rollout.applications import (
    KEPT_AVAILABLE,
    MOST_WORKLOADS,
    acceptance_of,
    gives_way_to_cure,
    is_accepted,
    may_end_stop,
    stopped_by_applications,
    with_drain,
)
from sealcluster.rules.rollout.approval import hosts_digest
from tables import table
from unit.core import views
from unit.core.situations import (
    APPLICATION,
    INSTALLED,
    annotated,
    api,
    cluster,
    entry,
    having,
    host_spec,
    image,
    in_maintenance,
    node,
    outdated,
    record,
    spec,
    state,
    under_way,
    wanted,
)

GATED = spec(rollout={})
TURNED_OFF = spec(rollout={"gates": [{"builtIn": "Applications", "enabled": False}]})


def workload(available=2, time=1.0, uid="a"):
    return MovedWorkload("apps/v1", "Deployment", "web", "shop", uid, available, time)


def drained(present="w2", former="", began=1.0, workloads=None):
    """These hosts were drained for the present spec, and those for the one before it."""

    def change(view):
        hosts = dict.fromkeys(present.split(), hosts_digest(view)) | dict.fromkeys(former.split(), "former")
        moved = MovedRecord(began, "former" if former else hosts_digest(view), hosts, workloads or {"shop": workload()})
        return state(moved=moved)(view)

    return change


def checked(*shortfalls, postponed=()):
    return lambda view: replace(view, moved_workloads=ApplicationVerdict(view.state.moved, frozenset(), shortfalls, frozenset(postponed)))


def fails_on(*nodes, has_lasted=True):
    return checked(Shortfall("shop", "shop has 1 of 2 pods available", "it crashes", frozenset(nodes), has_lasted))


def stop(view):
    return next(stopped_by_applications(view, [view.hosts["w1"]], "rollout"), None)


def accepted(view):
    return annotated(ACCEPT_UNAVAILABLE_ANNOTATION, stop(view).remedy.rpartition("=")[2])(view)


BLOCKED = having(failures={"drain": Failure(1, Problem(Reason.DRAIN_BLOCKED, "", "w1"), 0.0)})
FAILS = [drained(), fails_on("w2")]
HELD = [host_spec("w2", labels={"a": "b"}), spec(rollout={"hold": {"a": "b"}})]
EDITED = [drained("", "w2"), fails_on("w2")]


@table(
    "situation, kind, stops",
    {
        "nothing was moved": ([], None, False),
        "the workloads were not read": (drained(), Kind.TIME, False),
        "they are available": ([drained(), checked()], None, False),
        "that was before the last drain": ([drained(), checked(), drained("w2 m1")], Kind.TIME, False),
        "or before another one ended": ([drained(), checked(), entry("w2", drained="boot")], Kind.TIME, False),
        "one has just begun to fail": ([drained(), fails_on("w2", has_lasted=False)], Kind.HEALTH, False),
        "one keeps failing": (FAILS, Kind.HEALTH, True),
        "it fails on this host, and nothing was edited": ([drained(), fails_on("w1")], Kind.HEALTH, True),
        "the gate was turned off": ([*FAILS, TURNED_OFF], None, False),
        "its entry only tunes it": ([*FAILS, spec(rollout={"gates": [{"builtIn": "Applications", "settle": "5s"}]})], Kind.HEALTH, True),
        "a person has accepted that": ([*FAILS, accepted], None, False),
        "in an earlier rollout": ([*FAILS, accepted, drained(began=2.0), fails_on("w2")], Kind.HEALTH, True),
        "the host's drain has begun": ([*FAILS, node("w1", cordoned=True, unschedulable=True)], None, False),
        "the host is rolled back": ([*FAILS, state(version="v1.34.4"), node("w1", version="v1.99.0")], None, False),
        "an edit may cure the host": ([drained("", "w1"), fails_on("w1")], None, False),
        "or give it room for a missing pod": ([drained("", "w1"), fails_on()], None, False),
        "the edit has not cured the others yet": ([drained("", "w2"), fails_on("w2")], Kind.HEALTH, True),
        "pods fail only where the edit has arrived": ([drained("w2", "w1"), fails_on("w2")], Kind.HEALTH, True),
        "the host has joined with the fault": ([drained("", "w2"), fails_on("w1")], None, False),
        "a pod only starts there": ([drained("", "w2"), fails_on("w1", has_lasted=False)], Kind.HEALTH, False),
    },
)
def test_an_update_waits_for_the_moved_workloads(situation, kind, stops):
    view = cluster(GATED, situation)
    wait = reason_to_await_gates(view, views.action("rollout", host="w1", gated=True), ())
    assert (wait and wait.kind, stop(view) is not None) == (kind, stops)


@table(
    "situation, phase, host, waits",
    {
        "the control plane waits like a worker": (FAILS, "rollout", "m1", True),
        "but not before the workers that an edit may cure": ([*INSTALLED, outdated("w2"), *EDITED], "rollout", "m1", False),
        "unless the edit does not concern them": ([*INSTALLED, outdated("w1"), *EDITED], "rollout", "m1", True),
        "or they are held": ([*INSTALLED, outdated("w2"), *HELD, *EDITED], "rollout", "m1", True),
        "or they are in maintenance": ([*INSTALLED, outdated("w2"), in_maintenance("w2"), *EDITED], "rollout", "m1", True),
        "a maintenance": (FAILS, "maintenance", "w1", False),
        "a removal": (FAILS, "remove-hosts", "w1", False),
        "a repair": (FAILS, "repair-hosts", "w1", False),
        "a second host at a time": (under_way(views.action("rollout", host="w2", gated=True)), "rollout", "w1", False),
    },
)
def test_other_drains(situation, phase, host, waits):
    assert (reason_to_await_gates(cluster(GATED, situation), views.action(phase, host=host, gated=True), ()) is not None) is waits


@table(
    "now, available",
    {"it has lost a pod": (workload(1), 2), "it was scaled up": (workload(5), 5), "it was created again": (workload(1, uid="b"), 1)},
)
def test_later_drains_cannot_lower_what_a_workload_needs(now, available):
    view = cluster(GATED, drained())
    assert with_drain(view, view.state.moved, "w1", {"shop": now}).workloads["shop"].available == available


@table(
    "situation, kept",
    {
        "all are available": (checked(), KEPT_AVAILABLE),
        "the oldest is not": (checked(Shortfall("0", "")), KEPT_AVAILABLE + 1),
        "its host is not back": (checked(postponed={"0"}), KEPT_AVAILABLE + 1),
        "none was read": (having(moved_workloads=None), MOST_WORKLOADS + 1),
        "all fail": (checked(*(Shortfall(str(number), "") for number in range(MOST_WORKLOADS + 1))), MOST_WORKLOADS + 1),
    },
)
def test_the_record_drops_only_workloads_that_were_found_available(situation, kept):
    many = {str(number): workload(time=number) for number in range(MOST_WORKLOADS + 1)}
    view = cluster(GATED, drained(), record("moved", workloads=many), situation)
    workloads = with_drain(view, view.state.moved, "w1", {}).workloads
    assert (len(workloads), str(MOST_WORKLOADS) in workloads) == (kept, True)


@table("count, begins", {"there is room": (MOST_WORKLOADS - 1, True), "they have filled the record": (MOST_WORKLOADS, False)})
def test_a_drain_beside_others_that_have_just_begun(count, begins):
    view = cluster(GATED)
    others = with_drain(view, MovedRecord(), "w2", {str(number): workload() for number in range(count)})
    assert (with_drain(view, others, "w1", {"shop": workload()}) is not None) is begins


POD = {"metadata": {"uid": "1"}}


@table(
    "situation, later, key, pod, is_valid",
    {
        "in an update": (drained("w1"), [], "shop", POD, True),
        "for the workload's next pod": (drained("w1"), [], "shop", {"metadata": {"uid": "2"}}, True),
        "for another workload": (drained("w1"), [], "blog", POD, False),
        "in a later rollout": (drained("w1"), drained("w1", began=2.0), "shop", POD, False),
        "in a maintenance": ([drained("w1"), in_maintenance("w1")], state(moved=MovedRecord()), "shop", POD, True),
        "in a later maintenance": (in_maintenance("w1"), [], "shop", {"metadata": {"uid": "2"}}, False),
    },
)
def test_what_the_acceptance_of_a_last_pod_is_valid_for(situation, later, key, pod, is_valid):
    view = cluster(situation)
    token = acceptance_of(view, view.hosts["w1"], "shop", POD)
    assert is_accepted(cluster(situation, annotated(ACCEPT_UNAVAILABLE_ANNOTATION, token), later), key, pod) is is_valid


@table(
    "situation, other, gives_way",
    {
        "another worker awaits its cure": ([drained("w1", "w2"), BLOCKED], "w2", True),
        "the drain is not blocked": (drained("w1", "w2"), "w2", False),
        "nothing was edited": ([drained("w1 w2"), BLOCKED], "w2", False),
        "only this host has the former update": ([drained("", "w1"), BLOCKED], "w2", False),
        "the other host has another place in the queue": ([drained("w1", "m1"), BLOCKED], "m1", False),
    },
)
def test_a_blocked_drain_gives_way(situation, other, gives_way):
    view = cluster(GATED, situation)
    assert gives_way_to_cure(view, view.hosts["w1"], [view.hosts["w1"], view.hosts[other]]) is gives_way


def first_drain(view):
    return state(moved=with_drain(view, MovedRecord(), "w2", {"shop": workload()}))(view)


def shop_with(**fields):
    return spec(images=[{"name": "shop", "ref": "registry.example/shop:v1", **fields}])


@table(
    "situation, goes_first",
    {
        "it was edited before the rollout": (fails_on("w2"), False),
        "it was edited since": ([shop_with(values={"a": 1}), fails_on("w2")], True),
        "the workloads may still recover": ([shop_with(values={"a": 1}), fails_on("w2", has_lasted=False)], False),
        "it lacks pods itself": ([api(add_ons={"shop": AddOnFacts(None, unready=("it crashes",))}), fails_on("w2")], True),
    },
)
def test_a_changed_application_does_not_wait_for_a_rollout_that_it_may_cure(situation, goes_first):
    view = cluster(GATED, wanted(image(), APPLICATION), shop_with(), first_drain, situation)
    assert may_end_stop(view, APPLICATION) is goes_first


def test_a_manifest_with_an_entry_for_the_gate_fits_a_cluster_that_was_made_without_one():
    assert spec_parts(cluster(TURNED_OFF).spec) == spec_parts(cluster().spec)
