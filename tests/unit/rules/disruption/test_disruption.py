"""May m1 be stopped now? One table: a situation, and what each kind of disruption waits for in it."""

from dataclasses import replace

import pytest

from sealcluster.core.facts import JobFacts
from sealcluster.core.journal_steps import JOIN_JOB, TASK_JOB, UPGRADE_JOB
from sealcluster.core.paths import ETCD_MANIFEST
from sealcluster.core.plan import Action, ActionType, Failure, Problem, Stops
from sealcluster.core.repair.symptoms import KUBELET, Part
from sealcluster.core.state.hosts import MAINTENANCE
from sealcluster.core.state.power import Outage, OutageStep
from sealcluster.core.waits import for_person
from sealcluster.phases import certificates, rollout
from sealcluster.rules.disruption.disruption import is_stopping, reason_not_to_disrupt, reason_to_keep_quorum, third_member
from tables import in_words, table
from unit.core import situations as s
from unit.core import views
from unit.core.drain_situations import fails_test, sick
from unit.core.views import running_view
from unit.rules.admitting import admit

UPGRADE = Action("rollout", rollout.UPGRADE, "m2")
RESTART = Action("certificates", certificates.RESTART_API, "m2", parallel="certificates")


def changed(view, name, **values):
    return replace(view, hosts={**view.hosts, name: replace(view.hosts[name], **values)})


def unreachable(name, hosts=3):
    return changed(running_view(hosts, unreachable=(name,)), name, error=Problem("HostUnreachable", "no answer", name))


def running(action):
    return running_view(running={action.queue: action})


def drained(name, why="boot", **facts):
    view = running_view()
    host = view.hosts[name]
    spec = host.spec.model_copy(update={"maintenance": why == MAINTENANCE})
    return changed(view, name, spec=spec, entry=replace(host.entry, drained=why), facts=replace(host.facts, **facts))


def going_down(name, seconds=0, view=None):
    view = view or running_view()
    host = view.hosts[name]
    sign = {"shutdown_at": view.clock_of(host) + seconds} if seconds else {"shutting_down": True}
    return changed(view, name, facts=replace(host.facts, **sign))


def two_members_and_a_new_host():
    view, three = running_view(2), views.spec(3)
    return replace(view, spec=three, hosts={**view.hosts, "m3": views.host(three.hosts[2])})


GO = None
API_3, ETCD_3, API_2, ETCD_2 = "the API server on m3", "etcd on m3 to be healthy", "the API server on m2", "etcd on m2"
FEW, BACK, JOIN = "more healthy etcd members", "the control plane on m2 to be back", "m3 to join"
UPGRADES, RESTARTS = "m2 to finish its step: upgrade", "m2 to finish its step: restart"
UPDATED, ASIDE = "m2 to be updated", "the maintenance of m2 to end"
DOWN_1, DOWN_2 = "the reboot or shutdown of m1", "the reboot or shutdown of m2"
ORPHAN = {"os-task": JobFacts("os-task", "d", 1, "running")}

COLUMNS = (
    (Stops.CONTROLLERS, {}),
    (Stops.API_SERVER, {}),
    (Stops.API_SERVER, {"urgent": True}),
    (Stops.ETCD, {}),
    (Stops.ETCD, {"begins": True}),
    (Stops.MEMBER, {}),
    (Stops.HOST, {}),
)
# fmt: off
TABLE = {
    # situation:                                                        controllers, API, urgent API, etcd, update, member, host
    "all is well":                 (running_view(),                     GO, GO, GO, GO, GO, GO, GO),
    "it is the only one":          (running_view(1),                    GO, GO, GO, GO, GO, GO, FEW),
    "the spec has only two":       (running_view(2),                    GO, GO, GO, GO, GO, GO, FEW),
    "a third is about to join":    (two_members_and_a_new_host(),       GO, GO, GO, JOIN, JOIN, GO, FEW),
    "m3's pods are down":          (running_view(unhealthy=("m3",)),    API_3, API_3, GO, ETCD_3, ETCD_3, GO, FEW),
    "m3 is unreachable":           (unreachable("m3"),                  GO, GO, GO, ETCD_3, ETCD_3, GO, FEW),
    "m3 of five is unreachable":   (unreachable("m3", 5),               GO, GO, GO, GO, ETCD_3, GO, GO),
    "m2 of two is unreachable":    (unreachable("m2", 2),               GO, API_2, GO, ETCD_2, ETCD_2, GO, FEW),
    "its own pods are down":       (running_view(unhealthy=("m1",)),    GO, GO, GO, GO, GO, GO, GO),
    "it and m3 of five are down":  (running_view(5, unhealthy=("m1", "m3")), GO, GO, GO, GO, ETCD_3, GO, GO),
    "the quorum is lost":          (running_view(unhealthy=("m1", "m2", "m3")), GO, GO, GO, GO, API_2, GO, FEW),
    "m2 has it with m1 or m3":     (running_view(unhealthy=("m1", "m3")), GO, GO, GO, ETCD_3, ETCD_3, GO, FEW),
    "m2 is drained":               (drained("m2"),                      GO, GO, GO, GO, GO, GO, UPDATED),
    "m2's upgrade has begun":      (running(UPGRADE),                   *[UPGRADES] * 7),
    "m2's API server restarts":    (running(RESTART),                   *[RESTARTS] * 7),
    "m2 runs an orphaned task":    (drained("m2", jobs=ORPHAN),         *[BACK] * 6, UPDATED),
    "m2 is in maintenance":        (drained("m2", MAINTENANCE),         GO, GO, GO, ASIDE, ASIDE, GO, FEW),
    "m2 shuts down":               (going_down("m2"),                   DOWN_2, DOWN_2, GO, *[DOWN_2] * 4),
    "m2 reboots in a minute":      (going_down("m2", 60),               DOWN_2, DOWN_2, GO, *[DOWN_2] * 4),
    "m2 reboots tonight":          (going_down("m2", 7200),             *[GO] * 7),
    "m2's reboot never came":      (going_down("m2", -600),             *[GO] * 7),
    "m2's script has rebooted it": (drained("m2", shutting_down=True),  *[BACK] * 6, UPDATED),
    "it is down, m2 reboots soon": (going_down("m2", 600, running_view(unhealthy=("m1",))), *[GO] * 7),
    "it reboots in a minute":      (going_down("m1", 60),               GO, GO, GO, DOWN_1, DOWN_1, GO, GO),
}
# fmt: on


@pytest.mark.parametrize("situation", TABLE)
def test_what_each_disruption_waits_for(situation):
    view, *expected = TABLE[situation]
    found = [in_words(reason_not_to_disrupt(view, view.hosts["m1"], stops, **how)) for stops, how in COLUMNS]
    assert [text[: len(start)] if start else text for text, start in zip(found, expected, strict=True)] == expected


def test_workers_do_not_wait_for_the_control_plane():
    view = running_view(workers=1, unhealthy=("m3",))
    assert {reason_not_to_disrupt(view, view.hosts["w1"], stops) for stops in Stops} == {GO}


def waits(view, *actions):
    plans = admit(view, *actions)
    return [in_words(plan.actions[0].waiting_for) for plan in plans.values()]


def test_a_new_action_passes_the_gate_without_asking():
    action = Action("new", ActionType("defragment", "defragment", Stops.ETCD), "m1")
    assert waits(running_view(), action) == [GO]
    assert waits(running_view(unhealthy=("m3",)), action) == [ETCD_3]


@pytest.mark.parametrize("kind", [rollout.UPGRADE, rollout.CONFIGURE, rollout.RUN, rollout.TASK, rollout.REBOOT])
def test_no_step_of_a_begun_update_starts_while_another_member_is_down(kind):
    assert waits(running_view(unhealthy=("m3",)), Action("rollout", kind, "m1")) == [ETCD_3]


def test_of_two_actions_in_one_pass_only_the_first_starts():
    first, second = waits(running_view(), RESTART, replace(UPGRADE, host="m1"))
    assert first == GO
    assert second.startswith(RESTARTS)


def test_an_action_that_cannot_start_takes_no_turn():
    upgrade = replace(UPGRADE, host="m1")
    failed = Failure(1, Problem("CertificateFailed", "it failed", "m2"), retry_at=60.0)
    assert waits(running_view(failures={RESTART.key: failed}), RESTART, upgrade) == [GO, GO]
    held = replace(upgrade, waiting_for=for_person("a Secret"))
    assert waits(running_view(), held, RESTART) == ["a Secret", GO]


def test_a_new_operator_attaches_to_a_job_whatever_has_failed_since():
    view = running_view(unhealthy=("m3",))
    view = changed(view, "m1", facts=replace(view.hosts["m1"].facts, jobs=ORPHAN))
    assert waits(view, Action("rollout", rollout.TASK, "m1", job="os-task")) == [GO]


NEW_MEMBER = s.treatment("m1", member="1")
STARTS_NONE = "m1 to start containers again"
TWO_VOTERS = [s.unclaimed("m3"), s.etcd("m1 m2", members=s.member_list("m1 m2"))]
ONE_VOTER = [s.unclaimed("m2 m3"), s.etcd("m1", members=s.member_list("m1"))]
BEGINS = {"begins": True}


@table(
    "job, changes, wait",
    {
        "it starts no pod": (UPGRADE_JOB, fails_test("m1"), STARTS_NONE),
        "only its pod network fails": (UPGRADE_JOB, fails_test("m1", Part.POD_NETWORK), GO),
        "its API server is down anyway": (UPGRADE_JOB, [fails_test("m1"), s.serving("m2 m3")], GO),
        "a script may cure it": (TASK_JOB, fails_test("m1"), GO),
    },
)
def test_static_pods_are_replaced_only_where_new_ones_can_start(job, changes, wait):
    assert waits(s.cluster(changes), replace(UPGRADE, host="m1", job=job)) == [wait]


@table(
    "changes, stops, how, wait",
    {
        "its pods are aside": (NEW_MEMBER, Stops.ETCD, {}, "the new etcd member on m1"),
        "they are back": ([NEW_MEMBER, s.facts("m1", manifests={ETCD_MANIFEST: "d"})], Stops.ETCD, {}, GO),
        "the replacement itself": (NEW_MEMBER, Stops.MEMBER, {}, GO),
        "its power": (NEW_MEMBER, Stops.POWER, {}, GO),
        "its move": ([NEW_MEMBER, s.entry("m1", moved_from="10.0.9.1")], Stops.ETCD, {}, GO),
        "another member is replaced": (s.treatment("m2", member="2"), Stops.MEMBER, {}, "the new etcd member on m2"),
        "and its own is down": ([s.treatment("m2", member="2"), s.no_quorum("m1")], Stops.MEMBER, {}, GO),
        "no cluster yet": ([NEW_MEMBER, s.NOT_CREATED], Stops.ETCD, {}, GO),
        "it starts no container": (sick("m1"), Stops.API_SERVER, {"urgent": True}, STARTS_NONE),
        "it recovers": (s.treatment("m1", cause=KUBELET), Stops.CONTROLLERS, {}, STARTS_NONE),
        "another symptom": (sick("m1", Part.PROXY), Stops.API_SERVER, {}, GO),
        "its API server is down anyway": ([sick("m1"), s.serving("m2 m3")], Stops.API_SERVER, {}, GO),
        "a reboot may repair it": (sick("m1"), Stops.ETCD, {}, GO),
        "urgent controllers": (s.under_way(UPGRADE), Stops.CONTROLLERS, {"urgent": True}, GO),
        "its own action": (s.under_way(replace(UPGRADE, host="m1")), Stops.ETCD, {}, GO),
        "a worker's action": (s.under_way(replace(UPGRADE, host="w1")), Stops.ETCD, {}, GO),
        "a join": (s.under_way(views.action("join", host="m2", job=JOIN_JOB)), Stops.ETCD, {}, "m2 to finish"),
        "only m2's member is down": (s.no_quorum("m2"), Stops.CONTROLLERS, {}, "the etcd member on m2"),
        "a learner": (s.etcd("m1 m2 m3", members=s.member_list("m1 m2", "m3")), Stops.ETCD, BEGINS, ETCD_3),
        "new members first": (ONE_VOTER, Stops.ETCD, BEGINS, "m2 to join"),
        "they wait for its upgrade": ([s.INSTALLED, ONE_VOTER, s.outdated("m1")], Stops.ETCD, BEGINS, GO),
        "they replace it": ([ONE_VOTER, s.removed("m1")], Stops.ETCD, BEGINS, GO),
        "power beside a maintenance": (s.in_maintenance("m2"), Stops.POWER, {}, "end the maintenance of m2 first"),
        "power beside an upgrade": (s.under_way(UPGRADE), Stops.POWER, {}, UPGRADES),
    },
)
def test_each_further_guard_decides_alone(changes, stops, how, wait):
    assert reason_not_to_disrupt(*s.on("m1", changes), stops, **how) == (wait and s.Says(wait))


@table(
    "changes, expected",
    {
        "a repair reboots it": (s.treatment("m2", boot_id="boot"), True),
        "its power is cut": (s.outage("m2", Outage("off", OutageStep.BOOT)), True),
        "it is seen to be off": ([s.outage("m2", Outage("off", OutageStep.BOOT)), s.unreachable("m2")], False),
        "it boots in its update": ([s.entry("m2", drained="boot"), s.unreachable("m2")], True),
        "it was dropped since": ([s.entry("m2", drained="boot"), s.unreachable("m2"), s.removed("m2")], False),
        "a person reboots it": (s.facts("m2", shutting_down=True), False),
    },
)
def test_whether_our_work_is_stopping_a_host(changes, expected):
    assert is_stopping(*s.on("m2", changes)) is expected


OTHER_VERSION = [s.outdated("m1"), s.api(kubeadm_version=s.OLDER)]


@table(
    "changes, joins_first",
    {
        "it can join": ([], True),
        "a member leaves": (s.removed("m2"), False),
        "it is in maintenance": (s.in_maintenance("m3"), False),
        "its join fails": (s.failed("join/m3/join", 2), False),
        "it is silent": (s.unreachable("m3"), True),
        "kubeadm has the new version": (s.outdated("m1"), True),
        "kubeadm has the old one": (OTHER_VERSION, False),
        "and a member was lost": ([OTHER_VERSION, s.given_up("m4")], True),
        "a rollback": (s.runs_version("m1", s.NEWER), False),
    },
)
def test_whether_two_members_wait_for_a_third(changes, joins_first):
    assert (third_member(s.cluster(s.INSTALLED, TWO_VOTERS, changes)) is not None) is joins_first


@table("name, wait", {"a member": ("m1", s.Says(FEW)), "a worker": ("w1", GO)})
def test_only_a_member_stays_on_for_the_quorum(name, wait):
    assert reason_to_keep_quorum(*s.on(name, s.no_quorum("m2 m3"))) == wait


def test_no_update_starts_in_the_pass_in_which_a_restore_does():
    restore = Action("restore", ActionType("stop", "stop", Stops.CLUSTER))
    assert waits(running_view(), UPGRADE, restore) == ["the restore of etcd to end", GO]
    assert waits(running_view(), UPGRADE, replace(restore, waiting_for=for_person("a snapshot")))[0] == GO
