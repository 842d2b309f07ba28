"""Who counts against maxUnavailable, who waits for whom, and which actions repeat a drain."""

from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.journal_steps import SETTINGS_JOB, TASK_JOB, UNDO_JOIN_JOB
from sealcluster.core.ops import KUBELET_REFUSED
from sealcluster.core.plan import Action, Failure, Problem
from sealcluster.core.repair.symptoms import Part
from sealcluster.core.state.hosts import MAINTENANCE, FirstKey
from sealcluster.core.state.removal import RemovedMachine
from sealcluster.phases import maintenance, remove_hosts, rollout
from sealcluster.rules import waits
from sealcluster.rules.disruption.drains import Absence, Budget, absence_of, max_unavailable, repeats_drain, slot_of
from sealcluster.rules.names import CONVERSION_JOB
from tables import table
from unit.core.drain_situations import (
    begun,
    blocked,
    by_person,
    cordoned,
    cut_off,
    drained,
    emptied,
    fails_test,
    renamed,
    sick,
    uncordoned,
    untested,
)
from unit.core.situations import (
    INSTALLED,
    NEWER,
    NO_API,
    NOW,
    Says,
    api,
    cluster,
    entry,
    facts,
    having,
    host,
    host_spec,
    in_maintenance,
    job,
    no_node,
    node,
    not_joined,
    on,
    outdated,
    ran,
    removed,
    runs_version,
    sized,
    spec,
    state,
    treatment,
    unclaimed,
    unconfigured,
    under_way,
    unreachable,
)
from unit.rules.admitting import admit

TAKEN_OUT, UPDATING, RESTARTING, RESERVED, AWAITING_JOIN, DOWN, CORDONED = Absence
ASIDE = [in_maintenance("w2"), drained("w2", MAINTENANCE)]
WAS_CLEANED = state(removed_machines={"id-w2": RemovedMachine(NOW)})
RETURNS = [unclaimed("w2"), WAS_CLEANED]
REINSTALLED = state(first_keys={"w2": FirstKey("10.0.1.2", 22, "key", reinstalled=True)})
REOPENED = [drained("w2"), uncordoned("w2")]
UNREADY = node("w2", ready=False)
TWO = spec(rollout={"maxUnavailable": 2})
PROMOTED = host_spec("w2", roles=["control-plane"])
REFUSED = Problem(Reason.AUTHENTICATION_FAILED, "denied")
DRAIN = Action("maintenance", maintenance.DRAIN, "w2", takes_slot=Purpose.MAINTENANCE)
RESTART = replace(DRAIN, takes_slot=Purpose.RESTART)
TASK = Action("rollout", rollout.TASK, "w2", job=TASK_JOB)


@table(
    "changes, absence, wait",
    {
        "in service": ([], None, None),
        "cordoned by a person": (by_person("w2"), CORDONED, "w2 to be uncordoned"),
        "a member is cordoned by a person": (by_person("m3"), None, None),
        "it starts no pod": (fails_test("w2"), DOWN, "a pod to work on w2"),
        "it has yet to start one": (untested("w2"), DOWN, "a pod to work on w2"),
        "it is cut off": (cut_off("w2"), DOWN, "the pod network to work on w2 (is 8472/udp open?)"),
        "its disk is full": (node("w2", pressure=("DiskPressure",)), DOWN, "node w2 to lose the condition DiskPressure"),
        "sick before its maintenance": ([in_maintenance("w2"), fails_test("w2")], DOWN, "the maintenance of w2"),
        "reinstalled": ([unclaimed("w2"), unreachable("w2"), REINSTALLED], AWAITING_JOIN, "w2 to join"),
        "reinstalled and claimed": ([not_joined("w2"), entry("w2", reinstalled=True)], AWAITING_JOIN, "w2 to join"),
        "its maintenance has not begun": (in_maintenance("w2"), None, None),
        "in maintenance": (ASIDE, TAKEN_OUT, "the maintenance of w2"),
        "off for a maintenance": ([in_maintenance("w2"), UNREADY], TAKEN_OUT, "the maintenance of w2"),
        "back from maintenance": (drained("w2", MAINTENANCE), UPDATING, "w2 to be updated"),
        "being drained": (cordoned("w2"), UPDATING, "w2 to be updated"),
        "drained under a person's cordon": ([entry("w2", drained="boot"), by_person("w2")], UPDATING, "w2 to be updated"),
        "blocked under a person's cordon": ([blocked("w2"), by_person("w2")], UPDATING, "w2 to be updated"),
        "uncordoned in its update": (REOPENED, RESERVED, "w2 to be updated"),
        "drained for a repair": ([cordoned("w2"), treatment("w2", cordoned=True)], TAKEN_OUT, "the repair of w2"),
        "rebooted for a repair": (treatment("w2", boot_id="boot"), TAKEN_OUT, "the repair of w2"),
        "it reboots soon": (facts("w2", shutdown_at=NOW + 60), TAKEN_OUT, "shutdown of w2"),
        "it reboots tonight": (facts("w2", shutdown_at=NOW + 7200), None, None),
        "not Ready": (UNREADY, DOWN, "node w2 to be Ready"),
        "just gone": (unreachable("w2", 89), DOWN, "w2 to answer"),
        "only SSH is broken": (unreachable("w2", 90), None, None),
        "it refuses the login": (host("w2", facts=None, error=REFUSED), None, None),
        "new": ([unclaimed("w2"), facts("w2", shutting_down=True)], None, None),
        "new and silent": ([unclaimed("w2"), unreachable("w2")], None, None),
        "cleaned to join again": (RETURNS, AWAITING_JOIN, "w2 to join"),
        "its join was undone": ([not_joined("w2"), ran("w2", UNDO_JOIN_JOB)], AWAITING_JOIN, "w2 to join"),
        "the next name of w1": ([renamed("w1", "w2"), ran("w2", UNDO_JOIN_JOB)], None, None),
        "dropped": (removed("w2"), None, None),
        "dropped and sick": ([removed("w2"), fails_test("w2")], None, None),
        "about to get another role": (PROMOTED, None, None),
        "sick, and about to get another role": ([PROMOTED, fails_test("w2")], DOWN, "w2 to leave"),
        "dropped, and it reboots": ([removed("w2"), facts("w2", shutting_down=True)], TAKEN_OUT, "shutdown of w2"),
        "dropped in its update": ([removed("w2"), drained("w2")], AWAITING_JOIN, "w2 to leave"),
        "its removal has begun": (begun("w2"), RESERVED, "w2 to leave"),
        "cordoned for it": ([begun("w2"), cordoned("w2")], TAKEN_OUT, "w2 to leave"),
        "lost then": ([begun("w2"), cordoned("w2"), unreachable("w2")], None, None),
        "emptied": (emptied("w2"), None, None),
        "its Node has gone": ([begun("w2"), no_node("w2")], None, None),
        "gone for another role": ([PROMOTED, no_node("w2")], AWAITING_JOIN, "w2 to leave"),
        "a member that awaits its replacement": ([removed("m3"), drained("m3")], None, None),
        "one that is uncordoned first": ([removed("m3"), cordoned("m3")], None, "m3 to leave"),
        "its drain has just started": (under_way(DRAIN), None, "the maintenance of w2"),
    },
)
def test_whether_w2_takes_the_slot_whatever_w1_needs_it_for(changes, absence, wait):
    view = cluster(changes)
    assert absence_of(view, view.hosts["w2"]) is absence
    for purpose in (Purpose.MAINTENANCE, Purpose.UPDATE, Purpose.REMOVAL, Purpose.REPAIR):
        assert Budget(view).reason_to_wait(view.hosts["w1"], purpose) == (wait and Says(wait, "maxUnavailable is 1"))


@table(
    "name, purpose, changes, goes",
    {
        "a second slot": ("w1", "REMOVAL", [ASIDE, TWO], True),
        "both are taken": ("w1", "REMOVAL", [ASIDE, TWO, sick("m3")], False),
        "it does not count itself": ("w1", "REMOVAL", facts("w1", shutting_down=True), True),
        "its drain has begun": ("w1", "UPDATE", [ASIDE, cordoned("w1")], True),
        "its containers outlive its kubelet": ("w1", "UPDATE", [ASIDE, sick("w1")], False),
        "but not a boot": ("w1", "UPDATE", [ASIDE, sick("w1"), node("w1", stale=True, boot_id="former")], True),
        "two kubelets are broken": ("w1", "UPDATE", sick("w1 w2"), True),
        "its Node is still Ready": ("w1", "UPDATE", [ASIDE, sick("w1"), node("w1", ready=True)], False),
        "the cause may be elsewhere": ("w1", "UPDATE", [ASIDE, sick("w1", Part.PROXY)], False),
        "it is dead": ("w1", "MAINTENANCE", [ASIDE, unreachable("w1"), node("w1", ready=False)], True),
        "it has no Node": ("w1", "UPDATE", [ASIDE, no_node("w1")], True),
        "nobody knows": ("w1", "UPDATE", [ASIDE, NO_API], False),
        "neither is Ready": ("w1", "UPDATE", node("w1 w2", ready=False), True),
        "sick beside a dead host": ("w1", "REPAIR", [fails_test("w1"), unreachable("w2"), UNREADY], True),
        "sick beside a cordon": ("w1", "REPAIR", [fails_test("w1"), by_person("w2")], True),
        "all share a fault": ("w1", "UPDATE", cut_off("m1 m2 m3 w1 w2"), True),
        "but they take turns": ("w1", "UPDATE", [cut_off("m1 m2 m3 w1 w2"), drained("w2")], False),
        "it may be the last that works": ("w1", "UPDATE", [untested("w1"), fails_test("w2")], False),
        "no proof comes without the API": ("w1", "UPDATE", NO_API, True),
        "a person has cordoned it": ("w1", "UPDATE", by_person("w1"), True),
        "and the other one too": ("w1", "UPDATE", by_person("w1 w2"), True),
        "its pods have nowhere to go": ("w1", "UPDATE", [by_person("w1"), UNREADY], False),
        "the control plane beside a cordon": ("m1", "UPDATE", by_person("w2"), True),
        "not Ready beside a join": ("w1", "UPDATE", [RETURNS, node("w1", ready=False)], True),
        "both must join again": ("w1", "REMOVAL", [no_node("w2"), entry("w1", leaving=True, rejoining=True)], True),
        "both have begun": ("w1", "REMOVAL", begun("w1 w2"), True),
        "uncordoned because w1 is dead": ("w2", "UPDATE", [REOPENED, sick("w1")], False),
        "the control plane before a drained worker": ("m1", "UPDATE", drained("w2"), True),
        "before an uncordoned one": ("m1", "UPDATE", REOPENED, True),
        "before a broken one": ("m1", "UPDATE", UNREADY, True),
        "but only for its update": ("m1", "MAINTENANCE", UNREADY, False),
        "and not beside a maintenance": ("m1", "UPDATE", ASIDE, False),
        "nor beside a join": ("m1", "UPDATE", RETURNS, False),
        "the join needs its images": ("m1", "UPDATE", [INSTALLED, RETURNS, outdated("m1")], True),
        "the join needs its settings": ("m1", "UPDATE", [RETURNS, unconfigured("m1")], True),
        "the join needs a rollback": ("w1", "UPDATE", [INSTALLED, RETURNS, runs_version("m1", NEWER)], True),
        "the join awaits a kubelet": ("w1", "UPDATE", [RETURNS, ran("w1", SETTINGS_JOB, outcome="failed", rc=KUBELET_REFUSED)], True),
        "a restart beside a maintenance": ("w1", "RESTART", ASIDE, False),
        "a restart beside an update": ("w1", "RESTART", drained("w2"), False),
        "its drain is blocked": ("w1", "RESTART", [cordoned("w2"), blocked("w2")], True),
        "but that update waits for a conversion": ("w1", "RESTART", [drained("w2"), entry("w1", foreign=True)], True),
        "a restart may cure a broken host": ("w1", "RESTART", fails_test("w2"), True),
        "a join may wait for it": ("w1", "RESTART", RETURNS, True),
        "the restart of a drained host": ("w1", "RESTART", [ASIDE, drained("w1")], True),
        "that of one that is not Ready": ("w1", "RESTART", [ASIDE, node("w1", ready=False)], True),
        "even those take turns": ("w1", "RESTART", [under_way(RESTART), node("w1", ready=False)], False),
        "a drain beside a restart": ("w1", "UPDATE", under_way(RESTART), False),
        "beside one of an earlier operator": ("w1", "RESTART", job("w2", CONVERSION_JOB), False),
        "a rejoin beside a maintenance": ("w1", "REJOIN", [ASIDE, no_node("w1")], True),
        "both lack their Nodes": ("w1", "REJOIN", no_node("w1 w2"), True),
        "the other one has begun": ("w1", "REJOIN", [no_node("w1 w2"), entry("w2", leaving=True, rejoining=True)], False),
        "it is about to join": ("w1", "REJOIN", [no_node("w1"), RETURNS], False),
        "it cannot": ("w1", "REJOIN", [no_node("w1"), RETURNS, host("w2", error=REFUSED)], True),
        "its join waits for an update": ("w1", "REJOIN", [no_node("w1"), RETURNS, unconfigured("m1")], True),
        "no join needs a removal": ("w1", "REMOVAL", [RETURNS, unconfigured("m1")], False),
    },
)
def test_who_goes_although_another_host_is_unavailable(name, purpose, changes, goes):
    view, subject = on(name, changes)
    assert (Budget(view).reason_to_wait(subject, Purpose[purpose]) is None) is goes


@table("value, hosts", {"a number": (7, 7), "rounded down": ("59%", 2), "exactly": ("60%", 3), "at least one": ("1%", 1)})
def test_a_percentage_is_of_the_workers(value, hosts):
    assert max_unavailable(cluster(sized(3, 5), spec(rollout={"maxUnavailable": value}))) == hosts


ALONE = node("m1 m2 m3 w1", taints=(("node-role.kubernetes.io/control-plane", "", "NoSchedule"),))


@table(
    "action, changes, repeats, slot",
    {
        "drained": (TASK, drained("w2"), True, None),
        "uncordoned": (TASK, REOPENED, True, Purpose.UPDATE),
        "the action needs no drain": (replace(TASK, type=rollout.UNCORDON), REOPENED, False, None),
        "settings without a drain": (replace(TASK, type=rollout.CONFIGURE, takes_slot=Purpose.UPDATE), [], False, Purpose.UPDATE),
        "not Ready": (TASK, [REOPENED, UNREADY], False, None),
        "no API": (TASK, [REOPENED, api(reachable=False)], False, None),
        "its job runs": (TASK, [REOPENED, job("w2", TASK_JOB)], False, None),
        "the only worker": (TASK, [REOPENED, ALONE], False, None),
        "the only worker leaves": (replace(TASK, type=remove_hosts.CLEAN), [emptied("w2"), ALONE], True, None),
        "a member leaves": (
            replace(TASK, type=remove_hosts.REMOVE_MEMBER, subject="m3"),
            [emptied("m3"), uncordoned("m3")],
            True,
            Purpose.REMOVAL,
        ),
    },
)
def test_which_action_repeats_the_drain(action, changes, repeats, slot):
    view = cluster(changes)
    assert (repeats_drain(view, action), slot_of(view, action)) == (repeats, slot)


@table(
    "first, changes, second_waits",
    {
        "it starts": (DRAIN, [], True),
        "it waits": (replace(DRAIN, waiting_for=waits.ETCD), [], False),
        "it backs off": (DRAIN, having(failures={DRAIN.key: Failure(1, REFUSED, 60.0)}), False),
        "it counts once": (DRAIN, [TWO, UNREADY], False),
    },
)
def test_the_phases_of_one_pass_share_the_budget(first, changes, second_waits):
    second = Action("rollout", rollout.DRAIN, "w1", takes_slot=Purpose.UPDATE)
    (admitted,) = admit(cluster(changes), first, second)["rollout"].actions
    assert (admitted.waiting_for and admitted.waiting_for.first_host) == ("w2" if second_waits else None)
