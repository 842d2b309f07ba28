"""The gate denies by default, and what it denies stays in the plan as a named wait."""

from dataclasses import replace

import pytest

from sealcluster.api.conditions import Reason
from sealcluster.core.etcd.data_identity import DataLoss
from sealcluster.core.facts import DataFacts
from sealcluster.core.plan import Action, ActionType, Hold, PhasePlan, Problem, Stops
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import CLUSTER_WORK, HOST_WORK, UPKEEP, Input, Permit
from sealcluster.core.state.etcd import RestoreRecord
from sealcluster.core.state.keys import EncryptionRecord, RotationRecord
from sealcluster.core.state.power import Cause, Outage, OutageStep
from sealcluster.core.state.repair import Treatment
from sealcluster.rules import waits
from sealcluster.rules.safety.gate import Gate
from tables import in_words, table
from unit.core.situations import INSIDE, RECORDS_IN_DOUBT, RESTORING, cluster, facts, having, in_maintenance, record
from unit.core.views import running_view
from unit.rules.admitting import admission

WORK = Action("phase", ActionType("work", "work", Stops.NOTHING), "m2")
NOTHING = Permit(frozenset(), frozenset())


def with_state(**values):
    view = running_view()
    return replace(view, state=replace(view.state, **values))


def with_host(view=None, *, spec=None, entry=None, **values):
    view = view or running_view()
    host = view.hosts["m2"]
    host = replace(host, spec=host.spec.model_copy(update=spec), entry=replace(host.entry, **(entry or {})), **values)
    return replace(view, hosts={**view.hosts, "m2": host})


BUSY = {
    Activity.DELETION: lambda: replace(running_view(), deleting=True),
    Activity.RESTORE: lambda: with_state(restore=RestoreRecord("m1/1", running=True)),
    Activity.DATA_LOSS: lambda: with_host(lost_data=DataLoss.OTHER_DATA),
    Activity.AFTER_RESTORE: lambda: with_state(restore=RestoreRecord("m1/1", pending=("secrets",))),
    Activity.REBUILD: lambda: with_state(rebuild="digest"),
    Activity.CA_ROTATION: lambda: with_state(rotation=RotationRecord("1", running=True)),
    Activity.KEY_ROTATION: lambda: with_state(encryption=EncryptionRecord("1", key="key2")),
    Activity.MAINTENANCE: lambda: with_host(spec={"maintenance": True}),
    Activity.OUTAGE: lambda: with_host(outage=Outage(Cause.REPAIR, OutageStep.BOOT)),
    Activity.REMOVAL: lambda: with_host(entry={"leaving": True}),
    Activity.MOVE: lambda: with_host(entry={"moved_from": "10.9.9.9"}),
    Activity.UPDATE: lambda: with_host(entry={"drained": "a boot ID"}),
    Activity.REPAIR: lambda: with_host(treatment=Treatment(running="reboot")),
    Activity.PREPARATION: lambda: with_host(entry={"preparing": True}, facts=None),
    Activity.MISSING_DATA: lambda: cluster(facts("m2", data=DataFacts("token", missing={"/var/lib/etcd": "etcd"}))),
}


def admitted(view, permit, *actions, problems=()):
    plan = PhasePlan(actions or (WORK,), problems, total=1)
    return admission(view, plan.actions, permit).plans({WORK.phase: plan})[WORK.phase]


@pytest.mark.parametrize("activity", Activity)
def test_an_activity_holds_back_what_does_not_name_it(activity):
    view = BUSY[activity]()
    assert Gate(view).conflicts(NOTHING, "m2") == [activity]
    assert admitted(view, NOTHING).actions[0].waiting_for
    assert admitted(view, NOTHING.also_during(activity)).actions == (WORK,)


def test_the_activity_of_one_host_does_not_hold_back_another():
    assert Gate(BUSY[Activity.OUTAGE]()).wait_of(NOTHING, "m1") is None


def test_work_for_a_host_in_maintenance_alone_is_postponed_with_its_problems():
    plan = admitted(BUSY[Activity.MAINTENANCE](), HOST_WORK, problems=(Problem("DriftFound", "drift", "m2"),))
    assert plan == PhasePlan()


def test_work_for_the_cluster_names_the_maintenance_that_it_waits_for():
    behind = replace(WORK, host="m1", waiting_for=waits.certificates("m2"))
    plan = admitted(BUSY[Activity.MAINTENANCE](), CLUSTER_WORK, WORK, behind)
    assert in_words([action.waiting_for for action in plan.actions]) == ["the maintenance of m2 to end"] * 2
    assert [problem.message for problem in plan.problems] == ["working cannot finish while m2 is in maintenance"]


def test_an_action_without_a_host_is_work_for_the_cluster():
    plan = admitted(BUSY[Activity.MAINTENANCE](), HOST_WORK, replace(WORK, host="", waiting_for=waits.answer("m2")))
    assert [problem.reason for problem in plan.problems] == ["HostInMaintenance"]


def test_a_restore_gets_the_hosts_in_maintenance_too():
    view = with_host(BUSY[Activity.RESTORE](), spec={"maintenance": True})
    assert admitted(view, UPKEEP.also_during(Activity.RESTORE)).actions == (WORK,)


@pytest.mark.parametrize(
    ("lack", "missing", "wait"),
    [
        ({"hold": Hold(waits.for_person("a take-over"))}, Input.CONFIRMED_RECORDS, "a take-over"),
        ({"problems": (Problem("PKIMissing", "no keys", cluster=True),)}, Input.KEYS, "the cluster's records (no keys)"),
        (
            {"problems": (Problem("SecretMissing", "no text", cluster=True, missing=Input.HOST_FILES),)},
            Input.HOST_FILES,
            "a Secret or ConfigMap (no text)",
        ),
    ],
)
def test_a_missing_input_holds_back_only_what_needs_it(lack, missing, wait):
    view = replace(running_view(), **lack)
    assert in_words(admitted(view, HOST_WORK).actions[0].waiting_for) == wait
    assert admitted(view, HOST_WORK.without(missing)).actions == (WORK,)


UNREADABLE = Problem(Reason.PKI_MISSING, "no keys", cluster=True)
UNKNOWN_IMAGE = having(unavailable={"amd64": {"kubernetes": "offline"}})


@table(
    "situation, lacking",
    {
        "nothing is missing": ([], []),
        "the records are in doubt": (RECORDS_IN_DOUBT, [Input.CONFIRMED_RECORDS]),
        "the same for an operator inside": ([RECORDS_IN_DOUBT, INSIDE], [Input.CONFIRMED_RECORDS, Input.CONFIRMED_IF_INSIDE]),
        "a problem that is retried": (having(problems=(replace(UNREADABLE, terminal=False),)), []),
        "a problem of one application": (having(problems=(replace(UNREADABLE, cluster=False),)), []),
        "an image for the hosts is unknown": (UNKNOWN_IMAGE, [Input.ALL_IMAGES]),
        "a restore has brought former Nodes back": (record("restore", pending=("nodes",)), [Input.KUBEADM_CONFIG]),
    },
)
def test_which_inputs_are_missing(situation, lacking):
    assert Gate(cluster(situation)).lacking(NOTHING.needing(*Input)) == lacking


@table(
    "situation, permit, of_cluster, stays",
    {
        "its host is in service": ([], HOST_WORK, False, True),
        "it concerns more than a host in maintenance": (in_maintenance("m2"), HOST_WORK, True, True),
        "it may follow from a restore": (RESTORING, HOST_WORK, True, False),
        "the restore needs that work": (RESTORING, HOST_WORK.also_during(Activity.RESTORE), False, True),
    },
)
def test_which_problems_are_reported(situation, permit, of_cluster, stays):
    problems = (Problem(Reason.TASK_FAILED, "", "m2", cluster=of_cluster),)
    assert admitted(cluster(situation), permit, problems=problems).problems == (problems if stays else ())


@table(
    "permit, awaited",
    {
        "it waits for another host": (CLUSTER_WORK, "m3"),
        "it concerns only its own host": (HOST_WORK, "m2"),
        "it goes on during a maintenance": (CLUSTER_WORK.also_during(Activity.MAINTENANCE), "m2"),
    },
)
def test_which_wait_is_not_blamed_on_a_maintenance(permit, awaited):
    action = replace(WORK, host="m1", waiting_for=waits.certificates(awaited))
    assert admitted(cluster(in_maintenance("m2")), permit, action) == PhasePlan((action,), total=1)
