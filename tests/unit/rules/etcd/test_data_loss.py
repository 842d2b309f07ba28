"""What people are offered when etcd has lost its data. The rows follow "Lost data" in docs/design/recovery.md."""

import re

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.core.etcd.data_identity import DataLoss, DataMark
from sealcluster.core.observed_cluster import BackupView
from sealcluster.core.plan import Problem
from sealcluster.core.state.etcd import DataRecord
from sealcluster.rules.etcd.data_loss import data_loss_problems
from sealcluster.rules.etcd.restore_checks import obstacle, remedy_for_damage
from tables import table
from unit.core.situations import (
    ADOPTED,
    DAY,
    DELETING,
    HOUR,
    NO_API,
    Says,
    backup_store,
    cluster,
    etcd,
    etcd_stopped,
    having,
    host,
    in_maintenance,
    member_list,
    served,
    sized,
    snapshot,
    snapshots,
    spec,
    started_empty,
    state,
)
from unit.rules.etcd.test_backups import backup, stored


def answers(uid, loss):
    return [etcd("m1", data=DataMark(uid, 1)), host("m1", lost_data=loss)]


REVERTED = [
    sized(1, 1),
    NO_API,
    state(data=DataRecord("e7cd", "ours")),
    answers("ours", DataLoss.OLDER_DATA),
    snapshots("m1", snapshot(100, HOUR), snapshot(50, DAY)),
]
EMPTY = [REVERTED, answers("0a1b2c3d-4e5f", DataLoss.OTHER_DATA)]
WITH_STORE = [REVERTED, backup_store()]
SPLIT_OFF = [started_empty("m1"), etcd("m1", members=member_list("m1"))]
AN_HOUR_AGO, A_MINUTE_AGO = "1970-01-12T12:46:40Z", "1970-01-12T13:45:40Z"


@table(
    "situation, offered, words",
    {
        "the others are healthy": (SPLIT_OFF, "m1", "replace the member"),
        "one of them is not": ([SPLIT_OFF, etcd("m3", healthy=False)], "", "add it again"),
        "the cluster is only adopted": ([SPLIT_OFF, ADOPTED], "", "add it again"),
        "the member is not damaged": (started_empty("m1"), "", "add it again"),
        "another member has the data": ([started_empty("m1"), NO_API], "m2/data", "restore"),
        "no other one runs": (
            [started_empty("m1"), NO_API, etcd_stopped("m2 m3"), snapshots("m3", snapshot(7))],
            "m1/data-unknown m3/7",
            "choose",
        ),
        "a reverted machine": (REVERTED, "m1/data m1/100", f"from {AN_HOUR_AGO} or later"),
        "an old copy of the data": ([REVERTED, answers("ours", DataLoss.BEHIND_SNAPSHOT)], "m1/data m1/100", f"from before {AN_HOUR_AGO}"),
        "no snapshot": ([REVERTED, snapshots("m1")], "m1/data", "of an unknown time"),
        "the same again": ([REVERTED, served(RESTORE_ANNOTATION, "m1/data")], "m1/data@again m1/100", f"all writes since {AN_HOUR_AGO}"),
        "other data": (EMPTY, "m1/data-0a1b2c3d m1/100", "only if you have filled it again"),
        "no UID is known": ([REVERTED, state(data=DataRecord()), answers("", DataLoss.OLDER_DATA)], "m1/data-unknown m1/100", "only if"),
        "an empty store": ([WITH_STORE, stored()], "m1/data m1/100", "choose"),
        "the backup is that snapshot": ([WITH_STORE, stored(backup(100))], "m1/data m1/100", f"of {AN_HOUR_AGO}, has nothing newer"),
        "it has a higher revision": ([WITH_STORE, stored(backup(101), backup(100))], "m1/data m1/100 s3://backups/c/101", "reinstall"),
        "it is from a later time": (
            [WITH_STORE, stored(backup(9, 60))],
            "m1/data m1/100 s3://backups/c/9",
            f"all writes since {A_MINUTE_AGO}",
        ),
        "only a backup is left": ([WITH_STORE, stored(backup(9)), snapshots("m1")], "m1/data s3://backups/c/9", "(2) reinstall"),
        "the store was not asked": (WITH_STORE, "m1/data m1/100", "may have a newer backup"),
        "it fails": ([WITH_STORE, having(backups=BackupView(problem=Problem("BackupFailed", "")))], "m1/data m1/100", "may have a newer"),
    },
)
def test_the_ways_on(situation, offered, words):
    view = cluster(situation)
    (problem,) = data_loss_problems(view)
    assert re.findall(r"(?:restore=|repair=|sealcluster recover )([^\s;]+)", str(problem.remedy)) == offered.split()
    assert problem.remedy == Says("which loses nothing", words)
    assert not any(obstacle(view, request) for request in re.findall(r"restore=([^\s;]+)", str(problem.remedy)))


def test_no_removal_is_offered_while_most_members_lack_the_data():
    problems = data_loss_problems(cluster(started_empty("m1"), started_empty("m2")))
    assert [problem.remedy for problem in problems] == [Says("choose", "m1/data"), Says("choose", "m2/data")]


@table(
    "source, is_refused",
    {
        "no confirmation": ("m1/data", True),
        "one for other data": ("m1/data-ffffffff", True),
        "one for these": ("m1/data-0a1b2c3d@now", False),
    },
)
def test_other_data_are_kept_only_by_their_uid(source, is_refused):
    found = obstacle(cluster(EMPTY), source)
    assert (found and found.remedy) == (Says("restore=m1/data-0a1b2c3d") if is_refused else None)


ALLOWED = [SPLIT_OFF, spec(hostRepair={"rebuild": True})]


@table(
    "situation, terminal",
    {
        "nothing is lost": ([], []),
        "the cluster is being deleted": ([SPLIT_OFF, DELETING], []),
        "nobody has allowed a replacement": (SPLIT_OFF, [True]),
        "the spec has": (ALLOWED, [False]),
        "the others do not serve": ([ALLOWED, NO_API], [True]),
        "there is only one other": ([sized(2, 0), ALLOWED], [True]),
        "the host is in maintenance": ([ALLOWED, in_maintenance("m1")], [True]),
    },
)
def test_when_a_person_is_needed(situation, terminal):
    assert [problem.terminal for problem in data_loss_problems(cluster(situation))] == terminal


@table(
    "situation, ending",
    {
        "a newer backup": ([backup_store(), stored(backup(101))], "s3://backups/c/101 --identity FILE --signed-by FILE --rebuild"),
        "the same": ([backup_store(), stored(backup(100))], "has nothing newer"),
        "no store": ([], "restore=m1/100"),
    },
)
def test_the_snapshot_for_a_damaged_member_is_compared_with_the_newest_backup(situation, ending):
    view = cluster(sized(1, 1), NO_API, etcd_stopped("m1"), snapshots("m1", snapshot(100, HOUR)), situation)
    assert str(remedy_for_damage(view)).endswith(ending)


def test_no_backup_is_offered_beside_the_data_of_a_running_member():
    assert str(remedy_for_damage(cluster(backup_store(), stored(backup(101))))).endswith("/data")
