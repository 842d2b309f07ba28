"""When a restore may begin, and which one is proposed. The rows follow docs/disaster-recovery.md."""

from unittest.mock import ANY

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import written_for
from sealcluster.core.etcd.data_identity import DataLoss
from sealcluster.core.journal_steps import INIT_SCRIPT, JOIN_JOB
from sealcluster.core.plan import Action, ActionType, Problem, Stops
from sealcluster.core.state.requests import Refusal
from sealcluster.rules import waits
from sealcluster.rules.etcd.restore_checks import (
    Obstacle,
    leaving_source_problems,
    lost_host_problems,
    lost_quorum_problems,
    obstacle,
    reason_to_await_join,
    reason_to_await_kubelets,
    remedy_for_damage,
    remedy_for_unknown_restore,
    second_cluster_problems,
)
from sealcluster.rules.names import ETCD_RESTORE
from tables import in_words, table
from unit.core import views
from unit.core.situations import (
    ADOPTED,
    ALL_HOSTS,
    COMMAND_LINE,
    CONTROL_PLANE,
    INSIDE,
    NEWER,
    NO_API,
    OLDER,
    RESTORING,
    VERSION,
    Says,
    annotated,
    api,
    cluster,
    damaged,
    etcd,
    etcd_stopped,
    facts,
    given_up,
    host,
    image,
    job,
    member_list,
    node,
    not_joined,
    on,
    other_machine,
    ran,
    record,
    removed,
    runs_version,
    snapshot,
    snapshots,
    started_empty,
    state,
    treatment,
    unclaimed,
    under_way,
    unreachable,
    wanted,
)

SNAPSHOT = snapshots("m1", snapshot(100))
OLD_SNAPSHOT = snapshots("m1", snapshot(100, version=OLDER))
STRANGER = etcd("m1", members=member_list("m1 m2 m3 m9"))
REFUSED_BEFORE = [annotated(RESTORE_ANNOTATION, "m1/100"), state(refusals={RESTORE_ANNOTATION: Refusal("m1/100", "why")})]
RETURNING = [RESTORING, record("restore", version=OLDER)]
RAN_OLDER = facts(CONTROL_PLANE, previous_versions=frozenset({OLDER}))


def lost(names):
    return unreachable(names, 300)


def of_cluster(reason, message, remedy):
    return (Problem(reason, message, "", ETCD_RESTORE, remedy, cluster=True),) if remedy else ()


@table(
    "situation, why",
    {
        "all answer": ([], None),
        "the operator runs inside": (INSIDE, "would stop its own API"),
        "an adopted cluster": (ADOPTED, None),
        "it has an unknown member": ([ADOPTED, STRANGER], "member m9 is not in spec.hosts"),
        "the same while a restore runs": ([ADOPTED, STRANGER, RESTORING], None),
        "our own cluster has one": (STRANGER, None),
        "a member was not observed": (host("m3", facts=None), "m3 does not answer"),
        "another machine has its address": (other_machine("m3"), "m3 does not answer"),
        "it is only acknowledged": ([lost("m3"), given_up("m3")], "still in spec.hosts"),
        "it is also removed": ([lost("m3"), given_up("m3"), removed("m3"), REFUSED_BEFORE], None),
        "it is back while the request waits": ([given_up("m3"), REFUSED_BEFORE], "answers again"),
        "it is back before a new request": (given_up("m3"), None),
        "the snapshot is gone": (snapshots("m1"), "no such snapshot"),
        "its host has not joined": (not_joined("m1"), "no such snapshot"),
        "its host leaves": (removed("m1"), "m1 leaves the cluster"),
        "its host has started empty": (started_empty("m1"), None),
        "it is of a newer Kubernetes": (runs_version(CONTROL_PLANE, OLDER), "cannot read"),
        "one host runs that version": (runs_version("m1 m2", OLDER), None),
        "that host leaves": ([runs_version("m1 m2", OLDER), removed("m3")], "cannot read"),
        "it is of an older Kubernetes": (OLD_SNAPSHOT, None),
        "the spec returns to that version": ([OLD_SNAPSHOT, wanted(image(OLDER)), RAN_OLDER], None),
        "the hosts have never run it": ([OLD_SNAPSHOT, wanted(image(OLDER))], "has never run"),
        "it fits a return that has begun": ([OLD_SNAPSHOT, RETURNING, RAN_OLDER], None),
        "it is newer than that return": (RETURNING, "cannot read"),
        "it is older than that return": ([snapshots("m1", snapshot(100, version="v1.32.1")), RETURNING], "is returning to"),
        "that return has ended": (record("restore", version=OLDER), None),
    },
)
def test_what_keeps_a_restore_from_beginning(situation, why):
    assert obstacle(cluster(SNAPSHOT, situation), "m1/100") == (why and Obstacle(Says(why), ANY))


@table(
    "situation, is_refused",
    {
        "it has the cluster's data": ([], False),
        "it has gone back on purpose": (host("m1", lost_data=DataLoss.OLDER_DATA), False),
        "it is empty, and another member is not": (started_empty("m1"), True),
        "all are empty, and there is a snapshot": ([started_empty(CONTROL_PLANE), SNAPSHOT], True),
        "nothing better is left": (started_empty(CONTROL_PLANE), False),
    },
)
def test_an_empty_member_replaces_no_better_data(situation, is_refused):
    assert obstacle(cluster(situation), "m1/data") == (Obstacle(Says("lost its data on m1"), ANY) if is_refused else None)


RESTARTS = "the API server on m2 to answer again"


@table(
    "situation, wait",
    {
        "a kubelet has a newer minor version": (node("w1", version=NEWER), f"the kubelet on w1 to return to {VERSION}"),
        "it has only a newer patch": (node("w1", version="v1.34.9"), None),
        "the API is down for good": ([NO_API, ran("m2", INIT_SCRIPT, ago=120)], None),
        "its host was just updated": ([NO_API, ran("m2", INIT_SCRIPT)], RESTARTS),
        "that update has failed": ([NO_API, ran("m2", INIT_SCRIPT, outcome="failed")], None),
        "its host is being updated": ([NO_API, under_way(Action("rollout", ActionType("update", "", Stops.ETCD), "m2"))], RESTARTS),
        "something harmless runs there": ([NO_API, under_way(views.action("firewall", host="m2"))], None),
        "another API server answers": (ran("m2", INIT_SCRIPT), None),
    },
)
def test_kubelets_return_first_while_they_can(situation, wait):
    assert in_words(reason_to_await_kubelets(cluster(situation))) == wait


FROM_M1 = Says("remove them from spec.hosts", "from the data of m1", "restore=m1/data")


@table(
    "situation, remedy",
    {
        "two of three are lost": (lost("m2 m3"), FROM_M1),
        "they may be rebooting": (unreachable("m2 m3", 299), None),
        "a person says that they are lost": ([unreachable("m2 m3"), given_up("m2 m3")], FROM_M1),
        "they answer all the same": (given_up("m2 m3"), None),
        "other machines have their addresses": (other_machine("m2 m3"), FROM_M1),
        "the API still answers": ([lost("m2 m3"), api(reachable=True)], None),
        "our own network may be down": (lost(ALL_HOSTS), None),
        "one of three is lost": (lost("m3"), None),
        "one of two is lost": ([unclaimed("m2"), lost("m3")], FROM_M1),
        "one is lost, and one damaged": ([lost("m3"), damaged("m2")], FROM_M1),
        "one is lost, and one being replaced": ([lost("m3"), treatment("m2", member="2")], FROM_M1),
        "one is lost, and one has left etcd": ([lost("m3"), removed("m2"), host("m2", etcd_down_for=300)], FROM_M1),
        "one is lost, and one has yet to leave": ([lost("m3"), removed("m2")], None),
        "one is lost, and one only down": ([lost("m3"), host("m2", etcd_down_for=300)], None),
        "two are damaged, and none is lost": (damaged("m2 m3"), None),
        "the survivor is stopped": ([lost("m2 m3"), etcd_stopped("m1")], Says("restore a snapshot", "restore=m1/100")),
        "it has no snapshot either": ([lost("m2 m3"), etcd_stopped("m1"), snapshots("m1")], FROM_M1),
        "there is no survivor": (lost(CONTROL_PLANE), Says("no backup is known")),
        "without an operator": ([lost("m2 m3"), COMMAND_LINE], Says("for good, restore", "--acknowledge-lost m2=id-m2,m3=id-m3")),
    },
)
def test_when_the_quorum_counts_as_lost_and_what_is_proposed(situation, remedy):
    assert lost_quorum_problems(cluster(SNAPSHOT, NO_API, situation)) == of_cluster(Reason.ETCD_UNHEALTHY, Says("lost its quorum"), remedy)


@table(
    "situation, remedy",
    {
        "its host stays": ([], Says("sealcluster restore")),
        "its host leaves": (removed("m3"), None),
        "its host has not joined": (facts("m3", journal={}), None),
        "it is being replaced": (treatment("m3", member="3"), None),
    },
)
def test_when_a_second_etcd_needs_a_person(situation, remedy):
    found = second_cluster_problems(cluster(etcd("m3", cluster_id="other"), situation))
    assert found == of_cluster(Reason.ETCD_UNHEALTHY, Says("the one on m3 has"), remedy)


ON_M2 = snapshots("m2", snapshot(110), snapshot(100), snapshot(90))


@table(
    "situation, remedy",
    {
        "all answer": ([], None),
        "another member is lost": (lost("m3"), Says("restore=m1/100")),
        "the restore can still be aborted": ([lost("m3"), record("restore", reversible=True)], Says("as it was")),
        "that member was given up": ([lost("m3"), removed("m3"), given_up("m3")], None),
        "the source is lost": (lost("m1"), Says("restore=m2/100")),
        "only later snapshots are left": ([lost("m1"), snapshots("m2", snapshot(120), snapshot(110))], Says("restore=m2/110")),
        "the source's own data are lost": ([lost("m1"), record("restore", request="m1/data")], Says("restore=m2/110")),
    },
)
def test_what_a_restore_proposes_when_it_loses_hosts(situation, remedy):
    assert lost_host_problems(cluster(RESTORING, ON_M2, situation)) == of_cluster(Reason.RESTORE_FAILED, Says("no answer from"), remedy)


@table(
    "situation, remedy",
    {
        "it stays": ([], None),
        "it leaves": (removed("m1"), "repair etcd on m1"),
        "another host has a snapshot": ([removed("m1"), ON_M2], Says("restore=m2/100")),
        "it may be starting": ([removed("m1"), host("m1", etcd_down_for=299)], None),
        "it is unreachable": ([removed("m1"), unreachable("m1")], None),
    },
)
def test_what_a_restore_proposes_when_etcd_stays_down_on_its_source(situation, remedy):
    found = leaving_source_problems(*on("m1", RESTORING, host("m1", etcd_down_for=300), situation))
    assert found == of_cluster(Reason.RESTORE_FAILED, Says("does not run on m1"), remedy)


ALL_STOPPED = etcd_stopped(CONTROL_PLANE)


@table(
    "situation, source",
    {
        "the member with the newest snapshot": ([], "m2/data"),
        "that one is stopped": (etcd_stopped("m2"), "m1/data"),
        "that one leaves": (removed("m2"), "m1/data"),
        "that one is empty": (started_empty("m2"), "m1/data"),
        "that one has diverged": (facts("m2", etcd_divergence="2 its hash differs"), "m1/data"),
        "that one is being replaced": (treatment("m2", member="2"), "m1/data"),
        "that one is another machine": (other_machine("m2"), "m1/data"),
        "none runs": (ALL_STOPPED, "m2/110"),
        "the newest snapshot's host leaves": ([ALL_STOPPED, removed("m2")], "m1/100"),
        "that host is another machine": ([ALL_STOPPED, other_machine("m2")], "m1/100"),
        "that snapshot is of a newer Kubernetes": ([ALL_STOPPED, snapshots("m2", snapshot(110, version=NEWER))], "m1/100"),
        "nothing is left": ([damaged(CONTROL_PLANE), snapshots("m1 m2")], "no backup is known"),
    },
)
def test_the_newest_intact_data_are_proposed(situation, source):
    assert source in str(remedy_for_damage(cluster(SNAPSHOT, ON_M2, damaged("m3"), situation)))


@table(
    "situation, ending",
    {
        "a host has a snapshot": (SNAPSHOT, f"{RESTORE_ANNOTATION}=m1/100"),
        "none has": (snapshots("m1"), "`sealcluster snapshots` lists"),
    },
)
def test_a_restore_that_the_records_do_not_know_is_offered_again_only_with_a_snapshot(situation, ending):
    assert str(remedy_for_unknown_restore(cluster(situation))).endswith(ending)


@table("value", {"an unknown host": "m9/100", "only a host": "m1", "only the separator": "/"})
def test_a_request_that_names_no_snapshot_is_refused(value):
    assert obstacle(cluster(SNAPSHOT), value) == Obstacle("there is no such snapshot")


@table(
    "change, wait",
    {
        "a control-plane host is joining": (job("m2", JOIN_JOB), waits.etcd_change("m2")),
        "a worker is joining": (job("w1", JOIN_JOB), None),
        "the join was interrupted": (job("m2", JOIN_JOB, "interrupted"), None),
        "another job runs": (job("m2", INIT_SCRIPT), None),
    },
)
def test_a_restore_waits_for_a_join_that_starts_a_member(change, wait):
    assert reason_to_await_join(cluster(change)) == wait


@table("situation, value", {"no such snapshot": ([], "m1/100"), "lost data": (started_empty("m1"), "m1/data")})
def test_only_the_users_of_an_operator_are_told_to_remove_the_annotation(situation, value):
    both = (cluster(situation), cluster(situation, COMMAND_LINE))
    remedies = [written_for(view.managed_by, obstacle(view, value).remedy) for view in both]
    assert ["remove the annotation" in remedy for remedy in remedies] == [True, False]
