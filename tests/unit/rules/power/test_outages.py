"""The rows follow "The power of a host" in docs/design/fencing.md."""

from unittest.mock import ANY

from sealcluster.api import POWER_ANNOTATION
from sealcluster.core.ports.power import Power, System
from sealcluster.core.ports.workload import OFF_FOR_NOW, OUT_OF_SERVICE
from sealcluster.core.state.hosts import MAINTENANCE
from sealcluster.core.state.power import Cause, OutageStep
from sealcluster.core.unknown import UNKNOWN
from sealcluster.rules.names import REACHABLE_API_SERVER, READ_RECORD_STEP
from sealcluster.rules.power.outages import (
    AWAIT_OFF,
    CALL_OFF,
    FORGET,
    FREE,
    LEAVE_OFF,
    SKIP_FREE,
    SWITCH_OFF,
    SWITCH_ON,
    TAKE_BACK,
    NextStep,
    Reading,
    is_coming_on,
    needs_taint_removed,
    next_step,
    with_pods_back,
)
from tables import in_words, table
from unit.core.situations import (
    COMMAND_LINE,
    CONTROL_PLANE,
    DAY,
    DELETING,
    NO_API,
    NOW,
    RECORDS_IN_DOUBT,
    Says,
    annotated,
    cluster,
    entry,
    facts,
    failed,
    having,
    host,
    in_maintenance,
    no_node,
    no_quorum,
    node,
    not_joined,
    on,
    removed,
    spec,
    state,
)
from unit.rules.power.bmcs import REPAIRS, RUNS_ON_W1, UNPROVEN, UUID, WITH_BMCS, dead, during, silent

ASKED = [WITH_BMCS, REPAIRS, annotated(POWER_ANNOTATION, "asked"), state(power_request="asked")]
IS_ON, IS_OFF = (Reading(System("/1", UUID, power), None) for power in Power)
CUT = NextStep(SWITCH_OFF, order=Power.OFF)
DRAINED = [entry("w1", drained=MAINTENANCE), node("w1", unschedulable=True)]
ETCD_DOWN = [NO_API, no_quorum(CONTROL_PLANE)]
TAINTED = node("w1", taints=((OUT_OF_SERVICE, OFF_FOR_NOW, "NoExecute"),))
WITH_KUBELET = facts("w1", kubelet_server="https://apiserver.cluster.local:6443")
DEAD, REBOOTED = dead("w1"), facts("w1", boot_id="new")


def step_of(situation, reading=UNKNOWN, name="w1"):
    view, found = on(name, ASKED, situation)
    return next_step(view, found, view.state.outages[name], reading)


def cutting(cause=Cause.CYCLE, **fields):
    return during(cause, OutageStep.SWITCH_OFF, **fields)


def called_off(why):
    return NextStep(CALL_OFF, Says(why), then=OutageStep.ENDED)


def held(wait):
    return NextStep(SWITCH_OFF, wait=Says(wait))


@table(
    "situation, step",
    {
        "the host is dead": (DEAD, CUT),
        "it is drained": ([cutting(drains=True), DRAINED], CUT),
        "it is not drained yet": (cutting(drains=True), held("its drain")),
        "it has no Node to drain": ([cutting(drains=True), no_node("w1")], CUT),
        "it was reverted, and its Node is left": ([cutting(drains=True), facts("w1", journal={})], held("its drain")),
        "no API shows its Node": ([cutting(drains=True), NO_API], held("its drain")),
        "no API answers, but it is bare": ([NO_API, not_joined("w1")], CUT),
        "it only looks bare since its drain began": ([cutting(drains=True), NO_API, not_joined("w1")], held("its drain")),
        "no API answers in its join": ([NO_API, not_joined("w1"), WITH_KUBELET], held("a reachable API server")),
        "it has died in its drain": ([cutting(drains=True), DEAD], CUT),
        "it was dead, and works again": ([], called_off("come back")),
        "it has rebooted": ([cutting(drains=True), DRAINED, REBOOTED], called_off("come back")),
        "the cluster is being deleted": ([DEAD, DELETING], called_off("being deleted")),
        "somebody wants it on": ([DEAD, cutting(Cause.ON)], called_off("power it on")),
        "a maintenance has begun since": ([DEAD, in_maintenance("w1")], called_off("into maintenance")),
        "it was asked for in that maintenance": ([DEAD, in_maintenance("w1"), cutting(asked_in_maintenance=True)], CUT),
        "the annotation is removed": ([DEAD, having(annotations={})], called_off("withdrawn")),
        "a newer request is open": ([DEAD, annotated(POWER_ANNOTATION, "on:w1")], held("a newer request")),
        "another command runs": ([DEAD, COMMAND_LINE, annotated(POWER_ANNOTATION, "on:w2")], called_off("has ended")),
        "its BMC is no longer verified": ([DEAD, UNPROVEN], called_off("not proven")),
        "it has become the jump host": ([DEAD, spec(ssh={"bastion": {"address": "10.0.1.1"}})], called_off("jump host")),
        "the operator runs there": ([DEAD, RUNS_ON_W1], held("the operator to move")),
        "the records are in doubt": ([DEAD, RECORDS_IN_DOUBT, COMMAND_LINE], held("the records")),
        "a command's urgent cycle needs no records": ([cutting(urgent=True), ETCD_DOWN, RECORDS_IN_DOUBT, COMMAND_LINE], CUT),
        "an operator's does": ([cutting(urgent=True), ETCD_DOWN, RECORDS_IN_DOUBT], held("the records")),
        "etcd has gone down since the request": (ETCD_DOWN, held("a reachable API server")),
        "etcd has recovered since the request": ([cutting(urgent=True), NO_API], held("a reachable API server")),
        "a repair needs no request": ([DEAD, cutting(Cause.REPAIR), having(annotations={})], CUT),
        "the host of a repair is back": (cutting(Cause.REPAIR), called_off("no longer needs a repair")),
        "repairs were turned off": ([DEAD, cutting(Cause.REPAIR), spec(hostRepair=None)], called_off("may not have one")),
        "the absent BMC of a repair is back": (
            [DEAD, cutting(Cause.REPAIR), failed("power/w1/switch-off", 3)],
            called_off("may be booting"),
        ),
        "that of a request is back": ([DEAD, failed("power/w1/switch-off", 3)], CUT),
        "no order is repeated after a withdrawal": ([DEAD, cutting(orders=1), having(annotations={})], NextStep(SWITCH_OFF)),
        "nor during a wait": ([DEAD, cutting(orders=1), RECORDS_IN_DOUBT], NextStep(SWITCH_OFF)),
        "nor a fifth time": ([DEAD, cutting(orders=4)], NextStep(AWAIT_OFF)),
    },
)
def test_each_order_to_cut_the_power_needs_all_conditions(situation, step):
    assert step_of([cutting(), situation], IS_ON) == step


def test_the_cut_of_a_member_waits_for_the_quorum():
    assert step_of([dead("m3"), cutting(name="m3"), no_quorum("m2")], IS_ON, "m3") == held("more healthy etcd members")


@table(
    "situation, then",
    {
        "the API answers": (cutting(orders=1), OutageStep.FREE),
        "a cycle without an API": ([cutting(orders=1), NO_API], OutageStep.SWITCH_ON),
        "off without an API": ([cutting(Cause.OFF, orders=1), NO_API], OutageStep.OFF),
        "a repair without an API": ([cutting(Cause.REPAIR, orders=1), NO_API], OutageStep.FREE),
    },
)
def test_what_follows_once_the_bmc_says_off(situation, then):
    assert step_of([DEAD, situation], IS_OFF) == NextStep(AWAIT_OFF, then=then)


UNREADABLE = failed("power/w1/await-off")
FREEING = during(Cause.CYCLE, OutageStep.FREE, 180)
GIVES_UP = NextStep(SKIP_FREE, "it must not stay off", then=OutageStep.SWITCH_ON)
AWAITS_API, AWAITS_HOST = NextStep(FREE, wait=REACHABLE_API_SERVER), NextStep(TAKE_BACK, wait="w1 to answer")
IS_BACK = NextStep(TAKE_BACK, "it runs again", then=OutageStep.ENDED)
ENDED = during(Cause.CYCLE, OutageStep.ENDED, drains=True)


@table(
    "situation, step",
    {
        "before the first order": ([DEAD, cutting()], NextStep(SWITCH_OFF)),
        "after an order": ([cutting(orders=1, ago=180), REBOOTED], NextStep(AWAIT_OFF)),
        "for three minutes only the host answers": ([cutting(orders=1, ago=180), UNREADABLE], called_off("it still answers")),
        "the same for less": ([cutting(orders=1, ago=179), UNREADABLE], NextStep(AWAIT_OFF)),
        "it answers, and has left the spec": ([cutting(orders=1, ago=180), removed("w1")], called_off("it still answers")),
        "it is silent, and has left the spec": (
            [DEAD, cutting(orders=1, ago=180), removed("w1")],
            NextStep(AWAIT_OFF, wait="w1 to answer"),
        ),
        "its pods fail over": (FREEING, NextStep(FREE)),
        "that has lacked the API for three minutes": ([FREEING, NO_API], GIVES_UP),
        "that has lacked it for less": ([during(Cause.CYCLE, OutageStep.FREE, 179), NO_API], AWAITS_API),
        "the host is to stay off anyway": ([during(Cause.OFF, OutageStep.FREE, 180), NO_API], AWAITS_API),
        "the failover keeps failing": ([FREEING, failed("power/w1/free")], GIVES_UP),
        "only the records have not answered": ([FREEING, failed("power/w1/free", step=READ_RECORD_STEP)], NextStep(FREE)),
        "it lacks confirmed records": ([FREEING, RECORDS_IN_DOUBT], GIVES_UP),
        "a deletion needs the host": ([during(Cause.CYCLE, OutageStep.FREE), DELETING], GIVES_UP),
        "its BMC has left the spec": ([FREEING, removed("w1")], AWAITS_HOST),
        "it is to be powered on": (during(Cause.CYCLE, OutageStep.SWITCH_ON), NextStep(SWITCH_ON)),
        "a maintenance has begun": (
            [during(Cause.CYCLE, OutageStep.SWITCH_ON), in_maintenance("w1")],
            NextStep(LEAVE_OFF, ANY, then=OutageStep.OFF),
        ),
        "that maintenance goes on": ([during(Cause.CYCLE, OutageStep.OFF), in_maintenance("w1")], None),
        "that maintenance has ended": (during(Cause.CYCLE, OutageStep.OFF), NextStep(SWITCH_ON, ANY, then=OutageStep.SWITCH_ON)),
        "it has left the spec meanwhile": ([during(Cause.CYCLE, OutageStep.OFF), removed("w1")], None),
        "it is meant to be off": (during(Cause.OFF, OutageStep.OFF), None),
        "it boots": ([DEAD, during(Cause.CYCLE, OutageStep.BOOT, 599)], AWAITS_HOST),
        "its boot is overdue": ([DEAD, during(Cause.CYCLE, OutageStep.BOOT, 600)], None),
        "it has booted": ([during(Cause.CYCLE, OutageStep.BOOT, 60), REBOOTED], IS_BACK),
        "these facts are no newer than the order": (
            [during(Cause.CYCLE, OutageStep.BOOT, 60), REBOOTED, host("w1", facts_age=60)],
            AWAITS_HOST,
        ),
        "it was said to be off, and is dead": ([during(Cause.IS_OFF, OutageStep.OFF), DEAD], None),
        "it was said to be off, and answers": ([during(Cause.IS_OFF, OutageStep.OFF), node("w1", ready=False)], IS_BACK),
        "it was said to be off, and its Node is Ready": ([during(Cause.IS_OFF, OutageStep.OFF), silent("w1")], IS_BACK),
        "it is at work again": (ENDED, NextStep(FORGET)),
        "it still has the taint": ([ENDED, TAINTED], None),
        "the same during a deletion": ([ENDED, TAINTED, DELETING], NextStep(FORGET)),
        "it is still drained": ([ENDED, DRAINED], None),
        "it is still cordoned": ([ENDED, node("w1", cordoned=True)], None),
        "that is for an update": ([ENDED, node("w1", cordoned=True), entry("w1", drained="boot")], NextStep(FORGET)),
        "that is for a maintenance": ([ENDED, DRAINED, in_maintenance("w1")], NextStep(FORGET)),
        "that is for its removal": ([ENDED, DRAINED, removed("w1")], NextStep(FORGET)),
        "the outage has drained nothing": ([during(Cause.REPAIR, OutageStep.ENDED), DRAINED], NextStep(FORGET)),
    },
)
def test_the_step_in_the_plan(situation, step):
    assert in_words(step_of(situation)) == in_words(step)


@table(
    "situation, removes",
    {
        "the host runs": ([], True),
        "its outage has not ended yet": (during(Cause.CYCLE, OutageStep.BOOT), True),
        "it is dead": (DEAD, False),
        "its pods are failing over": (FREEING, False),
        "it leaves": (removed("w1"), False),
        "the cluster is being deleted": (DELETING, False),
        "the taint is a person's": (node("w1", taints=((OUT_OF_SERVICE, "theirs", "NoExecute"),)), False),
        "it has no Node": (no_node("w1"), False),
    },
)
def test_when_the_taint_is_removed(situation, removes):
    assert needs_taint_removed(*on("w1", TAINTED, situation)) is removes


@table(
    "situation, comes_on",
    {
        "it has no outage": ([], False),
        "it boots, although it has left the spec": ([during(Cause.CYCLE, OutageStep.BOOT), removed("w1")], True),
        "its boot is overdue": (during(Cause.CYCLE, OutageStep.BOOT, 600), False),
        "it is meant to be off": (during(Cause.OFF, OutageStep.OFF), False),
        "a maintenance keeps it off": ([during(Cause.CYCLE, OutageStep.OFF), in_maintenance("w1")], False),
        "a long maintenance has ended": (during(Cause.CYCLE, OutageStep.OFF, DAY), True),
        "it is off without a BMC": ([during(Cause.CYCLE, OutageStep.OFF), removed("w1")], False),
    },
)
def test_which_host_is_expected_back(situation, comes_on):
    assert is_coming_on(*on("w1", situation)) is comes_on


@table(
    "cause, step, with_pods, after",
    {
        "its BMC can confirm that it is off": (Cause.OFF, OutageStep.OFF, "w1", during(Cause.OFF, OutageStep.FREE)),
        "only a person has said so": (Cause.IS_OFF, OutageStep.OFF, "w1", during(Cause.IS_OFF, OutageStep.OFF)),
        "it boots": (Cause.CYCLE, OutageStep.BOOT, "w1", []),
        "the pods are on another host": (Cause.OFF, OutageStep.OFF, "w2", []),
    },
)
def test_which_host_is_fenced_again_after_a_restore(cause, step, with_pods, after):
    before = during(cause, step, freed=True)
    assert with_pods_back(cluster(before).state, [with_pods], NOW) == cluster(before, after).state
