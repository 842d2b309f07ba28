"""May m1 be stopped now? One table: a situation, and what each kind of disruption waits for in it."""

from dataclasses import replace

import pytest

from sealcluster.core.facts import JobFacts
from sealcluster.core.plan import Action, ActionType, Failure, PhasePlan, Problem, Stops
from sealcluster.core.state import MAINTENANCE
from sealcluster.phases import certificates, rollout
from sealcluster.rules.disruption import admit, reason_not_to_disrupt
from sealcluster.rules.drains import unavailable_hosts
from unit.core import views
from unit.core.views import running_view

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
    found = [reason_not_to_disrupt(view, view.hosts["m1"], stops, **how) for stops, how in COLUMNS]
    assert [text[: len(start)] if start else text for text, start in zip(found, expected, strict=True)] == expected


def test_workers_do_not_wait_for_the_control_plane():
    view = running_view(workers=1, unhealthy=("m3",))
    assert {reason_not_to_disrupt(view, view.hosts["w1"], stops) for stops in Stops} == {GO}


def waits(view, *actions):
    plans = admit(view, {action.phase: PhasePlan((action,)) for action in actions})
    return [plan.actions[0].waiting_for for plan in plans.values()]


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
    held = replace(upgrade, waiting_for="a Secret")
    assert waits(running_view(), held, RESTART) == ["a Secret", GO]


def test_a_new_operator_attaches_to_a_job_whatever_has_failed_since():
    view = running_view(unhealthy=("m3",))
    view = changed(view, "m1", facts=replace(view.hosts["m1"].facts, jobs=ORPHAN))
    assert waits(view, Action("rollout", rollout.TASK, "m1", job="os-task")) == [GO]


@pytest.mark.parametrize(("name", "seconds", "counted"), [("m2", 0, ["m2"]), ("m2", 60, ["m2"]), ("m2", 7200, []), ("m3", 60, [])])
def test_a_joined_host_that_is_about_to_reboot_is_unavailable(name, seconds, counted):
    assert list(unavailable_hosts(going_down(name, seconds, two_members_and_a_new_host()))) == counted
