"""The rows follow "When a host takes pods again" in docs/design/drains.md."""

from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.journal_steps import SETTINGS_JOB
from sealcluster.core.plan import Action
from sealcluster.phases import rollout
from sealcluster.rules.disruption.drains import Absence, Budget, absence_of, has_abandoned_drain
from sealcluster.rules.disruption.trial import awaits_verdict, fails_trial, keeps_cordon_of_repair, reason_to_keep_cordon
from tables import table
from unit.core.drain_situations import blocked, by_person, cordoned, cut_off, drained, fails_test, untested
from unit.core.situations import ALL_HOSTS, NOW, PAUSED, in_maintenance, node, on, ran, removed, treatment, under_way, unreachable

PRESSURE = node("w1", pressure=("DiskPressure",))


@table(
    "situation, stays",
    {
        "it has passed": ([], False),
        "no test pod has started yet": (untested("w1"), True),
        "it starts no pod": (fails_test("w1"), True),
        "the probes blame it": (cut_off("w1"), True),
        "its Node is not Ready": (node("w1", ready=False), True),
        "its Node keeps pods off by itself": (PRESSURE, False),
        "but it is not tested yet": ([PRESSURE, untested("w1")], True),
        "all hosts share its fault": (fails_test(ALL_HOSTS), False),
        "all but one do": (fails_test("m1 m2 m3 w1"), True),
        "that one is in maintenance": ([fails_test("m1 m2 m3 w1"), in_maintenance("w2")], False),
        "it may be the first that is cured": ([fails_test("m1 m2 m3 w2"), untested("w1")], True),
    },
)
def test_a_host_stays_cordoned_until_pods_work_on_it(situation, stays):
    assert (reason_to_keep_cordon(*on("w1", cordoned("w1"), situation)) is not None) is stays


@table(
    "situation, fails",
    {
        "it starts no pod": (fails_test("w1"), True),
        "it is cut off": (cut_off("w1"), True),
        "it is still being tested": (untested("w1"), False),
        "it is uncordoned because all fail": (fails_test(ALL_HOSTS), False),
        "its update goes on": ([fails_test("w1"), drained("w1")], False),
        "its drain runs": ([fails_test("w1"), under_way(Action("rollout", rollout.DRAIN, "w1", drains=True))], False),
        "its drain is blocked": ([fails_test("w1"), blocked("w1")], False),
        "it is being drained for maintenance": ([fails_test("w1"), in_maintenance("w1")], False),
        "the cordon is a person's": ([fails_test("w1"), by_person("w1")], False),
    },
)
def test_when_a_host_has_failed_its_trial(situation, fails):
    assert fails_trial(*on("w1", cordoned("w1"), situation)) is fails


def test_such_a_host_holds_up_working_hosts_but_not_the_cure_of_a_broken_one():
    view, host = on("w1", cordoned("w1"), fails_test("w1 m3"))
    assert absence_of(view, host) is Absence.DOWN
    assert Budget(view).reason_to_wait(view.hosts["w2"], Purpose.UPDATE) is not None
    assert Budget(view).reason_to_wait(view.hosts["m3"], Purpose.REPAIR) is None


@table(
    "steps, stays",
    {"it was rebooted": ({"booted": NOW}, True), "by an earlier repair": ({"booted": NOW - 900}, False), "never": ({}, False)},
)
def test_a_sick_host_keeps_the_cordon_of_its_repair_only_after_a_reboot(steps, stays):
    repair = treatment("w1", cordoned=True, interrupted_at=NOW - 100, steps=steps)
    assert (keeps_cordon_of_repair(*on("w1", cordoned("w1"), fails_test("w1"), repair)) is not None) is stays


@table("situation, returns", {"it works": ([], True), "it is not tested": (untested("w1"), False), "it is sick": (fails_test("w1"), False)})
def test_a_dropped_host_takes_pods_until_its_removal_only_if_they_work(situation, returns):
    assert has_abandoned_drain(*on("w1", cordoned("w1"), removed("w1"), situation)) is returns


@table(
    "situation, stays",
    {
        "its test pod is due": (untested("w1"), True),
        "it has failed": (fails_test("w1"), False),
        "its test waits for a broken network": ([untested("w1"), cut_off("w2")], False),
        "the cluster is paused": ([untested("w1"), PAUSED], False),
        "it does not answer": (unreachable("w1"), False),
        "the cordon is a person's": ([untested("w1"), by_person("w1")], False),
        "its kubelet has just restarted": ([node("w1", ready=False), ran("w1", SETTINGS_JOB, ago=10)], True),
        "that was long ago": ([node("w1", ready=False), ran("w1", SETTINGS_JOB, ago=600)], False),
    },
)
def test_a_command_stays_for_the_verdict_of_a_trial(situation, stays):
    assert awaits_verdict(*on("w1", cordoned("w1"), situation)) is stays
