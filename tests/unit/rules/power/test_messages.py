"""What people are told about dead hosts and their power."""

from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.plan import Problem
from sealcluster.core.power import HeldUp
from sealcluster.core.state.power import Cause, OutageStep
from sealcluster.rules.names import POWER
from sealcluster.rules.power.messages import explained_error, how_to_end_maintenance, not_back, power_warnings
from tables import table
from unit.core.situations import (
    COMMAND_LINE,
    DELETING,
    RECORDS_IN_DOUBT,
    Says,
    api,
    cluster,
    failed,
    host,
    host_spec,
    in_maintenance,
    on,
    removed,
    spec,
)
from unit.rules.power.bmcs import REPAIRS, WITH_BMCS, checked, dead, during


def command(verb):
    return f"kubectl annotate sealcluster c -n ns --overwrite --field-manager=sealcluster sealcluster.io/power={verb}:w1"


POWER_ON = f"to power it on: {command('on')}"
SAY_OFF = f"if you have made sure that it is off, free its pods: {command('is-off')}"
FENCE = f"to power it off, free its pods and power it on: {command('cycle')}; {SAY_OFF}"
STUCK = api(held_up={"w1": HeldUp(("shop/db-0",), ("shop/data",))})
HOLDS = "it holds up the pods shop/db-0, and the volumes of shop/data"
OFF, NO_BMC = during(Cause.OFF, OutageStep.OFF), host_spec("w1", bmc=None)


@table(
    "situation, message, remedy",
    {
        "it is dead": ([], "no answer", f"if it is off, {POWER_ON}"),
        "it has no BMC": (NO_BMC, "no answer", ""),
        "it holds up pods": (STUCK, f"no answer; {HOLDS}", f"{FENCE}; or if it is off, {POWER_ON}"),
        "the same without a BMC": ([STUCK, NO_BMC], f"no answer; {HOLDS}", SAY_OFF),
        "the same while it may be running": ([STUCK, host("w1", silent_for=None)], f"no answer; {HOLDS}", ""),
        "the same while it leaves": ([STUCK, removed("w1")], "no answer", ""),
        "the same during a deletion": ([STUCK, DELETING], "no answer", ""),
        "it only has local data": (
            [NO_BMC, api(held_up={"w1": HeldUp(local_claims=("shop/a",))})],
            "no answer; only it has the data of shop/a",
            "",
        ),
        "its cut is ordered": (during(Cause.OFF, OutageStep.SWITCH_OFF, orders=1), "no answer", ""),
        "its pods are failing over": (
            [STUCK, during(Cause.CYCLE, OutageStep.FREE)],
            Says("being freed", HOLDS),
            "it returns by itself once it has booted",
        ),
        "it is off": (during(Cause.OFF, OutageStep.OFF, freed=True), "w1 is off, and its pods and volumes were freed", POWER_ON),
        "the records are in doubt": ([OFF, RECORDS_IN_DOUBT], "w1 is off", POWER_ON),
        "a restore has put pods back": ([OFF, STUCK], f"w1 is off; {HOLDS}", f"{FENCE}; or {POWER_ON}"),
        "it should be off, and refuses the login": ([OFF, host("w1", silent_for=None)], "no answer", ""),
        "it is said to be off": (
            [during(Cause.IS_OFF, OutageStep.OFF), NO_BMC],
            "w1 was reported to be off",
            "power it on; it then returns by itself",
        ),
    },
)
def test_the_problem_of_a_host_that_does_not_answer(situation, message, remedy):
    view, w1 = on("w1", WITH_BMCS, dead("w1"), situation)
    assert explained_error(view, w1) == replace(w1.error, message=message, remedy=remedy)


BY_REQUEST = "w1 is being powered off, because somebody has asked for that"


@table(
    "situation, warnings",
    {
        "all is well": ([], []),
        "a cut waits": (during(Cause.OFF, OutageStep.SWITCH_OFF), [f"{BY_REQUEST}; to withdraw that: {command('on')}"]),
        "it is ordered": (during(Cause.OFF, OutageStep.SWITCH_OFF, orders=1), [BY_REQUEST]),
        "a repair begins": (
            during(Cause.REPAIR, OutageStep.SWITCH_OFF),
            ["w1 is being powered off, because its kubelet and its SSH server are silent"],
        ),
        "a host is off": (OFF, [f"w1 is off; {POWER_ON}"]),
        "it has left the spec": ([OFF, removed("w1")], [Says("power it on by hand")]),
        "a person knows that it is off": (during(Cause.IS_OFF, OutageStep.OFF), []),
        "a dead host in maintenance holds up pods": (
            [dead("w1"), in_maintenance("w1"), STUCK],
            [f"w1 is dead in its maintenance; {HOLDS}; {FENCE}"],
        ),
        "they are failing over": ([dead("w1"), in_maintenance("w1"), STUCK, during(Cause.IS_OFF, OutageStep.FREE)], []),
        "it holds up none": ([dead("w1"), in_maintenance("w1")], []),
        "it answers again": ([in_maintenance("w1"), STUCK], []),
        "a dead host in service has a problem instead": ([dead("w1"), STUCK], []),
        "BMCs have failed their check": (checked(doubt="why"), [Says("m3: why"), Says("w1: why")]),
        "a BMC cannot be read": ([failed("check-bmcs/w1/check"), failed("firewall/w2/open")], ["it has failed"]),
        "repairs do not cover all hosts": (REPAIRS, [Says("without a bmc: m1", "w2")]),
        "repairs without an operator": ([REPAIRS, COMMAND_LINE], [Says("has no effect")]),
        "repairs that need no BMC": ([host_spec("m3 w1", bmc=None), spec(hostRepair={"rebuild": True})], []),
    },
)
def test_the_warnings(situation, warnings):
    assert list(power_warnings(cluster(WITH_BMCS, situation))) == warnings


@table(
    "situation, remedy",
    {
        "the spec has set it aside": (in_maintenance("w1"), "remove maintenance: true from the entry of w1 in spec.hosts"),
        "it was powered off": (OFF, POWER_ON),
        "a cycle ends by itself": (during(Cause.CYCLE, OutageStep.BOOT), ""),
    },
)
def test_how_a_maintenance_ends(situation, remedy):
    assert how_to_end_maintenance(*on("w1", WITH_BMCS, situation)) == remedy


@table(
    "step, remedy", {"it does not boot": (OutageStep.BOOT, command("cycle")), "it does not come on": (OutageStep.SWITCH_ON, "power supply")}
)
def test_the_remedy_for_a_host_that_is_not_back(step, remedy):
    found = not_back(*on("w1", WITH_BMCS, dead("w1"), during(Cause.REPAIR, step, 600)), 10)
    assert found == Problem(Reason.HOST_NOT_REPAIRED, Says("10 minutes"), "w1", POWER, Says(remedy))
