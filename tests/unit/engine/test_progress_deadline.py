"""Problems for actions that wait too long. Time is a number here."""

from dataclasses import replace

import pytest

from sealcluster.core.facts import JobFacts
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.engine.progress_deadline import DEADLINE, ProgressDeadline
from sealcluster.phases import PHASES
from sealcluster.rules import waits
from tables import table
from unit.core import situations
from unit.core.drain_situations import by_person
from unit.core.views import spec, view

BY_NAME = {phase.name: phase for phase in PHASES}
DO = ActionType("do", "do it", Stops.NOTHING)
LISTEN = Action("distribute-registry", DO, "m1", waiting_for=waits.for_time("the registry to answer"), watch=("m1",))
FETCH = Action("distribute-rootfs", DO, "w1", waiting_for=waits.for_time("the parts in the registry"))
READY = Action("kubeconfig", DO, waiting_for=waits.for_time("an API server to answer"))
PLANS = {"distribute-rootfs": PhasePlan((FETCH,)), "distribute-registry": PhasePlan((LISTEN,)), "kubeconfig": PhasePlan((READY,))}


def at(seconds):
    """A view at this time."""
    return replace(view(spec(1, 2)), monotonic=seconds)


def overdue(problems=(), running=None, plans=PLANS, view=None):
    """Reason and host of the reported problems at the deadline, if nothing has changed since time 0."""
    deadline = ProgressDeadline()
    assert deadline.exceeded(at(0), BY_NAME, plans, {}, ()) == ()
    return [(p.reason, p.host) for p in deadline.exceeded(view or at(DEADLINE), BY_NAME, plans, running or {}, problems)]


def test_an_action_that_waits_for_an_event_on_a_host_is_reported_first():
    assert overdue() == [("RegistryFailed", "m1")]


def test_otherwise_the_first_waiting_action_is_reported():
    assert overdue(plans={"distribute-rootfs": PhasePlan((FETCH,)), "kubeconfig": PhasePlan((READY,))}) == [("WaitTimedOut", "w1")]
    assert overdue(plans={"node-settings": PhasePlan((replace(READY, phase="node-settings"),))}) == [("WaitTimedOut", "")]


@pytest.mark.parametrize(
    ("problem", "expected"),
    [
        (Problem("ClockSkew", "", "w2", "preflight"), [("RegistryFailed", "m1")]),
        (Problem("HostUnreachable", "", "m1", "connect", terminal=False), []),
        (Problem("ImageNotFound", "", cluster=True), []),
    ],
)
def test_hosts_with_a_problem_of_their_own_are_not_reported_again(problem, expected):
    assert overdue((problem,)) == expected


def test_an_action_of_the_cluster_is_not_reported_if_there_is_any_problem():
    plans = {"kubeconfig": PhasePlan((READY,))}
    assert overdue(plans=plans) == [("WaitTimedOut", "")]
    assert overdue((Problem("HostUnreachable", "", "w2", "connect", terminal=False),), plans=plans) == []


def test_an_action_that_waits_for_a_host_is_not_reported_if_that_host_has_a_problem():
    join = Action("join-control-plane", DO, "m3", waiting_for=waits.for_time("m2 to join").behind("m2"), watch=("m3",))
    plans = {"join-control-plane": PhasePlan((join,))}
    assert overdue(plans=plans) == [("ControlPlaneUnhealthy", "m3")]
    assert overdue((Problem("DiskFull", "", "m2", "preflight"),), plans=plans) == []
    assert overdue((Problem("DiskFull", "", "w1", "preflight"),), plans=plans) == [("ControlPlaneUnhealthy", "m3")]


def test_nothing_is_reported_while_an_action_runs_or_the_cluster_is_paused():
    running = Action("join-workers", DO, "w2")
    assert overdue(running={"w2": running}) == []
    assert overdue(view=at(DEADLINE - 1)) == []
    assert overdue(view=replace(at(DEADLINE), spec=spec(1, 2, paused=True))) == []


def test_nothing_is_reported_while_a_job_runs_on_a_host():
    cluster = at(DEADLINE)
    host = cluster.hosts["w1"]
    facts = replace(host.facts, jobs={"check": JobFacts("check", "d", 1, "running")})
    assert overdue(view=replace(cluster, hosts={**cluster.hosts, "w1": replace(host, facts=facts)})) == []


def test_a_changed_plan_restarts_the_deadline():
    deadline = ProgressDeadline()
    deadline.exceeded(at(0), BY_NAME, PLANS, {}, ())
    other = {**PLANS, "kubeconfig": PhasePlan((replace(READY, waiting_for=waits.for_time("an API server")),))}
    assert deadline.exceeded(at(DEADLINE), BY_NAME, other, {}, ()) == ()
    assert len(deadline.exceeded(at(2 * DEADLINE), BY_NAME, other, {}, ())) == 1


UNREACHABLE = Problem("HostUnreachable", "", "w2", "connect", terminal=False)


@table(
    "phase, problem, is_reported",
    {
        "a rotation of the CAs": ("replace-authorities", UNREACHABLE, True),
        "a rotation of the encryption key": ("replace-encryption-key", UNREACHABLE, True),
        "a restore": ("etcd-restore", UNREACHABLE, True),
        "an approval does not stall the cluster": ("replace-authorities", Problem("AwaitingApproval", "", cluster=True), True),
        "the cluster is stalled already": ("replace-authorities", Problem("DiskFull", "", "w2"), False),
        "nobody has asked for it": ("kubeconfig", UNREACHABLE, False),
    },
)
def test_a_request_never_waits_in_silence(phase, problem, is_reported):
    assert bool(overdue((problem,), plans={phase: PhasePlan((replace(READY, phase=phase),))})) == is_reported


def waiting(host, wait):
    return Action("rollout", DO, host, waiting_for=wait, watch=(host,))


def reported(*actions, **w2):
    """The problems of these actions after the deadline, if w2 has these fields all the time."""
    deadline, plans = ProgressDeadline(), {"rollout": PhasePlan(actions)}
    hosts = {**at(0).hosts, "w2": replace(at(0).hosts["w2"], **w2)}
    deadline.exceeded(replace(at(0), hosts=hosts), BY_NAME, plans, {}, ())
    return deadline.exceeded(replace(at(DEADLINE), hosts=hosts), BY_NAME, plans, {}, ())


@table(
    "wait, host, only_waits",
    {
        "another host": (waits.node("w2"), "w2", False),
        "something on its own host": (waits.ITS_API_SERVER, "w1", False),
        "something on no host": (waits.ETCD, "w1", True),
        "a person's decision on another host": (waits.for_person("w2 to be uncordoned", "w2"), "w1", True),
    },
)
def test_a_wait_that_takes_too_long_blames_only_the_host_that_is_awaited(wait, host, only_waits):
    assert [(each.host, each.only_waits) for each in reported(waiting("w1", wait))] == [(host, only_waits)]


def test_a_host_in_maintenance_is_not_blamed_for_being_down():
    entry = at(0).hosts["w2"].spec.model_copy(update={"maintenance": True})
    assert [(each.host, each.only_waits) for each in reported(waiting("w1", waits.node("w2")), spec=entry)] == [("w1", True)]


SCHEDULED = waiting("w1", waits.shutdown("w2"))
AWAY = {"facts": None, "error": UNREACHABLE, "left_as_announced": True}


@table(
    "actions, w2, hosts",
    {
        "a scheduled reboot": ([SCHEDULED], {}, []),
        "a shutdown that hangs": ([SCHEDULED], {"facts": replace(at(0).hosts["w2"].facts, shutting_down=True)}, ["w2"]),
        "a host that boots": ([waiting("w1", waits.node("w2"))], AWAY, []),
        "it has left without notice": ([waiting("w1", waits.node("w2"))], AWAY | {"left_as_announced": False}, ["w2"]),
        "it stays away": ([waiting("w1", waits.node("w2"))], AWAY | {"unreachable_for": 900}, ["w2"]),
        "it refuses us": ([waiting("w1", waits.node("w2"))], AWAY | {"error": replace(UNREACHABLE, terminal=True)}, ["w2"]),
        "a step behind it": ([SCHEDULED, waiting("m1", waits.registry("m1"))], {}, []),
        "the health of the held host": ([SCHEDULED, waiting("m1", waits.node("w1"))], {}, []),
        "the health of the cluster": ([SCHEDULED, waiting("m1", waits.ETCD)], {}, []),
        "the health of another host": ([SCHEDULED, waiting("m1", waits.ITS_API_SERVER)], {}, ["m1"]),
        "a person": ([SCHEDULED, waiting("m1", waits.for_person("its approval"))], {}, ["m1"]),
    },
)
def test_a_wait_with_a_known_end_is_no_stall_and_hides_no_other(actions, w2, hosts):
    assert [each.host for each in reported(*actions, **w2)] == hosts


@table(
    "changes, is_advised",
    {
        "a person has cordoned it": ([by_person("w2")], True),
        "it is in maintenance": ([by_person("w2"), situations.in_maintenance("w2")], False),
        "SealCluster has cordoned it": ([situations.node("w2", unschedulable=True, cordoned=True)], False),
        "it is also not Ready": ([by_person("w2"), situations.node("w2", ready=False)], False),
        "it is not cordoned": ([], False),
    },
)
def test_a_wait_for_a_node_that_a_person_has_cordoned_ends_with_the_command_that_uncordons_it(changes, is_advised):
    cluster = situations.cluster(*changes)
    deadline, plans = ProgressDeadline(), {"rollout": PhasePlan((waiting("w1", waits.service(cluster, cluster.hosts["w2"])),))}
    deadline.exceeded(cluster, BY_NAME, plans, {}, ())
    (problem,) = deadline.exceeded(replace(cluster, monotonic=cluster.monotonic + DEADLINE), BY_NAME, plans, {}, ())
    assert problem.remedy.endswith(": kubectl uncordon w2") == is_advised
