"""Problems in conditions and in the status of hosts."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from sealcluster.api import SealClusterStatus
from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.api.reasons.catalog import CATALOGUE
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.status.builder import make_status
from sealcluster.status.conditions import summarize
from sealcluster.status.problems import first_blocker
from sealcluster.status.report import make_report
from unit.core.situations import image
from unit.core.views import BY_NAME, host, running_view, spec, view

IMAGES = {"amd64": (image(),)}


def report(*problems):
    cluster = view(spec(1, 2))
    return make_report(cluster, BY_NAME, {"preflight": PhasePlan(problems=problems)}, {}, {})


def test_a_condition_shows_the_first_problem_with_its_remedy_and_counts_the_others():
    result = report(
        Problem(Reason.CLOCK_SKEW, "w1: clock is 60 s ahead", "w1", "preflight", "run chrony"),
        Problem(Reason.DISK_FULL, "w2: 3 MiB free", "w2", "preflight", "free space"),
    )
    shown = result.assessment.details[ConditionType.PREFLIGHT_PASSED]
    assert (shown.reason, shown.message) == (Reason.CLOCK_SKEW, "w1: clock is 60 s ahead (and 1 more); run chrony")


def test_the_summary_of_several_problems_ends_with_the_remedy_so_that_its_command_can_be_copied():
    problems = tuple(Problem(Reason.DISK_FULL, f"{name} is full", name, remedy="run: clean up", terminal=True) for name in ("w1", "w2"))
    assert first_blocker(problems).message == "w1 is full (and 1 more); run: clean up"


@pytest.mark.parametrize(
    ("cluster", "endpoint", "applications"),
    [
        (view(spec(1, 0), images=IMAGES), "False", "False"),
        (view(spec(1, 0)), "False", "False"),
        (running_view(1), "True", "Unknown"),
        (running_view(1, images=IMAGES), "True", "True"),
        (replace(running_view(1), state=replace(running_view(1).state, adopted=True)), "True", "Unknown"),
    ],
    ids=["new", "new without images", "running without images", "running", "to be converted without images"],
)
def test_a_phase_that_has_no_plan_is_finished_only_with_a_control_plane_and_images(cluster, endpoint, applications):
    conditions = make_report(cluster, BY_NAME, {}, {}, {}).conditions
    assert conditions[ConditionType.ENDPOINT_REACHABLE].status.value == endpoint
    assert conditions[ConditionType.GUESTS_APPLIED].status.value == applications


@pytest.mark.parametrize(
    ("has_answered", "is_claimed", "expected"), [(False, False, "Unknown"), (True, False, "True"), (False, True, "True")]
)
def test_login_and_preflight_are_not_judged_before_a_host_has_answered(has_answered, is_claimed, expected):
    m1 = host(spec().hosts[0], joined=is_claimed)
    cluster = view(spec(), {"m1": m1 if has_answered else replace(m1, facts=None)})
    conditions = make_report(cluster, BY_NAME, {}, {}, {}).conditions
    assert conditions[ConditionType.CREDENTIALS_VALID].status.value == expected
    assert conditions[ConditionType.PREFLIGHT_PASSED].status.value == expected


def test_terminal_problems_come_before_transient_ones():
    result = report(
        Problem(Reason.CHECK_SCRIPT_FAILED, "running check on w1: exit code 1", "w1", "bootstrap", terminal=False),
        Problem(Reason.CLOCK_SKEW, "w2: clock is 60 s ahead", "w2", "preflight", "run chrony"),
    )
    assert result.assessment.details[ConditionType.PREFLIGHT_PASSED].reason == Reason.CLOCK_SKEW


def test_a_problem_without_a_remedy_gets_the_one_of_its_reason():
    (problem,) = report(Problem(Reason.SUDO_FAILED, "becoming root on host w1: no", "w1", "connect")).problems
    assert problem.remedy == CATALOGUE[Reason.SUDO_FAILED].remedy.for_operator


def test_a_host_shows_its_first_problem_or_its_first_action():
    cluster = view(spec(1, 2))
    problems = (
        Problem(Reason.CLOCK_SKEW, "the clock is wrong", "w1", "preflight", "run chrony"),
        Problem(Reason.DISK_FULL, "the disk is full", "w1", "preflight", "free space"),
    )
    running = {
        "w2": Action("join-workers", ActionType("join", "join", Stops.NOTHING), "w2"),
        "w2/certificates": Action("certificates", ActionType("request", "request", Stops.NOTHING), "w2"),
    }
    result = make_report(cluster, BY_NAME, {"preflight": PhasePlan(problems=problems)}, running, {})
    hosts = {host.name: host for host in make_status(result, SealClusterStatus(), datetime(2026, 1, 31, tzinfo=UTC)).hosts}
    assert hosts["w1"].message == "the clock is wrong"
    assert hosts["w2"].message == "join"


def test_a_duplicate_problem_is_reported_once():
    problem = Problem(Reason.CLOCK_SKEW, "w1: clock is 60 s ahead", "w1", "preflight", "run chrony")
    assert len(report(problem, replace(problem)).problems) == 1


def test_a_terminal_problem_of_the_cluster_sets_stalled():
    conditions = summarize(
        report(Problem(Reason.DUPLICATE_HOSTNAME, "hostname same is shared", "", "preflight", "rename", cluster=True)).assessment
    )
    assert str(conditions[ConditionType.STALLED].status) == "True"
    assert str(conditions[ConditionType.RECONCILING].status) == "False"
    assert conditions[ConditionType.STALLED].message == "hostname same is shared; rename"


def test_only_workers_count_for_workers_ready_and_every_node_for_ready():
    """One master's Node is not Ready; then one worker's."""
    for sick, condition, other in (
        ("m2", ConditionType.CONTROL_PLANE_HEALTHY, ConditionType.WORKERS_READY),
        ("w1", ConditionType.WORKERS_READY, ConditionType.CONTROL_PLANE_HEALTHY),
    ):
        here = running_view(3, 2, images={"amd64": ()})
        nodes = {**here.cluster.nodes, sick: replace(here.cluster.nodes[sick], ready=False)}
        found = make_report(replace(here, cluster=replace(here.cluster, nodes=nodes)), BY_NAME, {}, {}, {})
        assert sick in found.assessment.details[condition].message
        assert str(found.assessment.details[other].status) == "True"
        assert not found.ready
        assert str(summarize(found.assessment)[ConditionType.READY].status) == "False"


def test_a_failed_join_of_a_control_plane_host_says_nothing_about_workers():
    problem = Problem(Reason.KUBEADM_JOIN_FAILED, "running kubeadm-join on m2: exit code 1", "m2", "join-control-plane", terminal=False)
    found = make_report(running_view(3, 1), BY_NAME, {"join-control-plane": PhasePlan(problems=(problem,))}, {}, {}).assessment.details
    assert found[ConditionType.CONTROL_PLANE_HEALTHY].reason == Reason.KUBEADM_JOIN_FAILED
    assert str(found[ConditionType.WORKERS_READY].status) == "True"


def test_an_address_of_the_spec_is_verified_only_while_an_api_server_answers():
    """A user can write the address of another cluster into the spec. Argo CD must never get that one."""
    answering = running_view(2, kubeconfig="server: https://10.0.0.1:6443\n")
    silent = replace(answering, cluster=replace(answering.cluster, ready_control_plane=frozenset()))
    found = [make_report(seen, BY_NAME, {}, {}, {}) for seen in (answering, silent)]
    assert [r.endpoint for r in found] == ["https://10.0.0.1:6443"] * 2
    assert [r.verified_endpoint for r in found] == ["https://10.0.0.1:6443", None]
    assert make_report(replace(silent, kubeconfig=None), BY_NAME, {}, {}, {}).endpoint is None
