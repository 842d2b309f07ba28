"""When a snapshot is taken, and which ones stay. The rows follow "Snapshots" in docs/design/recovery.md."""

from sealcluster.api import SNAPSHOT_ANNOTATION
from sealcluster.core.digest import digest
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB, RETURN_JOB, UPGRADE_JOB
from sealcluster.core.plan import Action, action_key
from sealcluster.core.state.add_ons import GuestRecord
from sealcluster.core.unknown import Answer
from sealcluster.rules.etcd.snapshots import (
    BEFORE_UPDATE_JOB,
    KEYS_JOB,
    REQUESTED_JOB,
    SCHEDULED_JOB,
    TAKE,
    TAKE_FIRST,
    TIMER_JOB,
    is_before_first_snapshot,
    keys_awaiting_snapshot,
    may_roll_back,
    ready_waits_for,
    reason_for_snapshot,
    spared_snapshots,
    spared_until,
    timer_failed,
    without_snapshot,
)
from sealcluster.rules.names import ETCD_SNAPSHOTS, NEW_MEMBER_JOB
from sealcluster.rules.records.generations import keys_digest
from tables import table
from unit.core.situations import (
    APPLICATION,
    CONTROL_PLANE,
    DAY,
    HOUR,
    INSTALLED,
    KEYS,
    NEWER,
    NO_IMAGES,
    NOW,
    OLDER,
    RECORDS_IN_DOUBT,
    WITH_KEYS,
    Says,
    annotated,
    backup_store,
    cluster,
    etcd_stopped,
    facts,
    failed,
    having,
    in_maintenance,
    job,
    names_of,
    no_quorum,
    node,
    on,
    outdated,
    ran,
    record,
    removed,
    runs_version,
    served,
    snapshot,
    snapshots,
    spec,
    started_empty,
    state,
    unclaimed,
    under_way,
    unreachable,
    wanted,
)

NONE, OLD, ASKED, UPDATE = "there is none", "the newest one is old", "it was requested", "the host is about to be updated"
REQUEST = annotated(SNAPSHOT_ANNOTATION, "now")
BEFORE_UPDATE = [INSTALLED, outdated("m1")]
UNFINISHED = node("w1", ready=False)
EVERY_MINUTE = spec(etcd={"snapshots": {"interval": "1m"}})


def newest(ago):
    return snapshots("m1", snapshot(100, ago), snapshot(50, DAY))


def joined(ago):
    return [snapshots("m1"), ran("m1", JOIN_JOB, ago=ago)]


def taken_for_update(ago=0):
    return ran("m1", BEFORE_UPDATE_JOB, lambda view, m1: digest("before", view.updates.revision(m1).digest), ago=ago)


def has_failed(kind=TAKE):
    return failed(action_key(ETCD_SNAPSHOTS, "m1", kind))


@table(
    "situation, why",
    {
        "within the interval": (newest(6 * HOUR - 1), None),
        "the interval is over": (newest(6 * HOUR), OLD),
        "the operator has just started": ([newest(DAY), having(observed_for=239)], None),
        "it has run for four minutes": ([newest(DAY), having(observed_for=240)], OLD),
        "it has run for a shorter interval": ([EVERY_MINUTE, having(observed_for=60)], OLD),
        "the clock was slightly ahead": (newest(-30), None),
        "the clock was wrong": (newest(-31), OLD),
        "the host is unreachable": ([REQUEST, unreachable("m1")], None),
        "it joined within the hour": ([joined(HOUR - 1), UNFINISHED], None),
        "it joined an hour ago": ([joined(HOUR), UNFINISHED], NONE),
        "it founded the cluster an hour ago": ([facts("m1", journal={}, snapshots=()), ran("m1", INIT_JOB, ago=HOUR), UNFINISHED], NONE),
        "its clock was set back since the join": ([joined(-DAY), UNFINISHED], NONE),
        "it has just joined a finished cluster": (joined(0), NONE),
        "an adopted one": ([joined(0), state(adopted=True)], None),
        "which has asked for the timer": ([joined(0), state(adopted=True, safeguards=True)], NONE),
        "its member was replaced": ([ran("m1", SCHEDULED_JOB), ran("m1", NEW_MEMBER_JOB)], "its member was replaced"),
        "an attempt has failed since": ([ran("m1", NEW_MEMBER_JOB), ran("m1", TIMER_JOB, outcome="failed")], "its member was replaced"),
        "the timer takes one": (job("m1", TIMER_JOB), "it is being taken"),
        "another job runs": (job("m1", UPGRADE_JOB), None),
        "a new request": (REQUEST, ASKED),
        "the request is on record": ([REQUEST, state(snapshot_request="now")], ASKED),
        "these records are in doubt": ([REQUEST, state(snapshot_request="now"), RECORDS_IN_DOUBT], None),
        "the host has served it": ([REQUEST, ran("m1", REQUESTED_JOB, digest("now"))], None),
        "Git has put an older request back": ([REQUEST, served(SNAPSHOT_ANNOTATION, "now")], None),
        "before an update": (BEFORE_UPDATE, UPDATE),
        "that update is held": ([BEFORE_UPDATE, RECORDS_IN_DOUBT], None),
        "it has one for that update": ([BEFORE_UPDATE, taken_for_update(DAY - 1)], None),
        "that one is a day old": ([BEFORE_UPDATE, taken_for_update(DAY)], UPDATE),
        "it has one for another update": ([BEFORE_UPDATE, ran("m1", BEFORE_UPDATE_JOB)], UPDATE),
        "it was rolled back since": ([BEFORE_UPDATE, taken_for_update(), ran("m1", RETURN_JOB)], UPDATE),
        "the keys have changed": ([backup_store(), WITH_KEYS, state(backed_up_keys="former")], Says("change of the keys")),
    },
)
def test_why_a_host_takes_a_snapshot(situation, why):
    assert reason_for_snapshot(*on("m1", newest(60), situation)) == why


@table(
    "situation, lacks_it, is_awaited",
    {
        "the cluster is otherwise finished": ([], True, True),
        "it has one": (newest(60), False, False),
        "it is unreachable": (unreachable("m1"), False, False),
        "it leaves": (removed("m1"), False, False),
        "a Node is not Ready": (node("w1", ready=False), False, False),
        "an application is not installed": (wanted(APPLICATION), False, False),
        "it has failed": ([wanted(APPLICATION), state(guests={"shop": GuestRecord("d", 1)})], False, False),
        "it is installed": ([wanted(APPLICATION), state(guests={"shop": GuestRecord("d", 0)})], True, True),
        "its member is stopped": (etcd_stopped("m1"), True, False),
        "its member is empty": (started_empty("m1"), True, False),
        "the records are in doubt": (RECORDS_IN_DOUBT, True, False),
        "it is in maintenance": (in_maintenance("m1"), True, False),
        "the first attempt runs": (ran("m1", SCHEDULED_JOB, outcome="started"), True, True),
        "the first attempt has failed": (has_failed(TAKE_FIRST), True, False),
        "only the journal knows that": (ran("m1", SCHEDULED_JOB, outcome="failed"), True, False),
        "a later attempt has failed": (has_failed(), True, False),
        "a later attempt runs": (under_way(Action(ETCD_SNAPSHOTS, TAKE, "m1")), True, False),
    },
)
def test_ready_waits_for_one_attempt_at_the_first_snapshot(situation, lacks_it, is_awaited):
    view, m1 = on("m1", situation)
    assert ("m1" in without_snapshot(view), ready_waits_for(view, m1)) == (lacks_it, is_awaited)


@table(
    "situation, is_before", {"none has one": ([], True), "one has one": (newest(60), False), "one may have one": (unreachable("m1"), False)}
)
def test_whether_a_cluster_is_before_its_first_snapshot(situation, is_before):
    assert is_before_first_snapshot(cluster(situation)) is is_before


FAILED_TIMER = ran("m1", TIMER_JOB, outcome="failed")


@table(
    "situation, is_reported",
    {
        "it has never run": ([], False),
        "it has succeeded": (ran("m1", TIMER_JOB), False),
        "it has failed": ([ran("m1", REQUESTED_JOB), FAILED_TIMER], True),
        "a command has taken one since": ([FAILED_TIMER, ran("m1", REQUESTED_JOB)], False),
        "that has failed too": ([FAILED_TIMER, ran("m1", REQUESTED_JOB, outcome="failed")], True),
        "the host is unreachable": (unreachable("m1"), False),
    },
)
def test_when_a_failure_of_the_timer_is_reported(situation, is_reported):
    assert timer_failed(cluster(situation).hosts["m1"]) is is_reported


UPGRADED_LONG_AGO = ran("m1", UPGRADE_JOB, ago=7 * DAY)


@table(
    "situation, may, spared, until",
    {
        "there was no upgrade": ([], Answer.NO, (), 0),
        "within a week of the upgrade": (ran("m1", UPGRADE_JOB, ago=7 * DAY - 1), Answer.YES, (2,), NOW + 1),
        "a week after it": (UPGRADED_LONG_AGO, Answer.NO, (), NOW),
        "a worker has yet to be updated": ([UPGRADED_LONG_AGO, outdated("w1")], Answer.YES, (2,), 0),
        "a host is ahead of the spec": ([UPGRADED_LONG_AGO, runs_version("m2", NEWER)], Answer.YES, (2, 3), 0),
        "the images are unknown": (NO_IMAGES, Answer.UNKNOWN, (2,), 0),
        "a host is unreachable": (unreachable("m2"), Answer.UNKNOWN, (2,), 0),
        "a new host is unreachable": ([unclaimed("w1"), unreachable("w1")], Answer.NO, (), 0),
    },
)
def test_the_newest_snapshot_of_a_former_version_stays_while_a_rollback_is_possible(situation, may, spared, until):
    kept = snapshots("m1", snapshot(30, number=3), snapshot(20, version=OLDER, number=2), snapshot(10, version=OLDER))
    view, m1 = on("m1", INSTALLED, kept, situation)
    assert (may_roll_back(view), spared_snapshots(view, m1), spared_until(view, m1)) == (may, spared, until)


NO_STORE = spec(etcd={})
ROTATED = [NO_STORE, record("rotation", unfinished=True)]


@table(
    "situation, names",
    {
        "the keys have changed": ([], "m1"),
        "they are in a backup": (state(backed_up_keys=keys_digest(KEYS)), ""),
        "there was no backup yet": (state(backed_up_keys=""), ""),
        "they cannot be read": (having(pki=None), ""),
        "the records are in doubt": ([RECORDS_IN_DOUBT, record("rotation", unfinished=True)], ""),
        "there is no store": (NO_STORE, ""),
        "a rotation of all keys ends": (ROTATED, "m1"),
        "it still runs": ([ROTATED, record("rotation", running=True)], ""),
        "the first is unreachable": (unreachable("m1"), "m2"),
        "the first is in maintenance": (in_maintenance("m1"), "m2"),
        "the first has failed": (has_failed(), "m1 m2"),
        "no member is healthy": (no_quorum(CONTROL_PLANE), ""),
        "another host has taken it": (ran("m3", KEYS_JOB, keys_digest(KEYS)), ""),
        "that host leaves": ([ran("m3", KEYS_JOB, keys_digest(KEYS)), removed("m3")], "m1"),
    },
)
def test_who_takes_the_snapshot_for_new_keys(situation, names):
    view = cluster(backup_store(), WITH_KEYS, state(backed_up_keys="former"), situation)
    assert names_of(each for each in view.control_plane if keys_awaiting_snapshot(view, each)) == names
