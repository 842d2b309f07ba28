"""The rows follow "Steps of a restore" in docs/design/recovery.md."""

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.core.facts import Snapshot
from sealcluster.core.journal_steps import JOIN_JOB, RETURN_JOB
from sealcluster.rules.etcd.restore import (
    PREPARE_JOB,
    RESTORE_JOB,
    RESUME_JOB,
    START_JOB,
    STOP_JOB,
    before_restore,
    can_abort,
    is_withdrawn,
    left_stopped,
    members,
    must_resume,
    parse_request,
    restore_digest,
    snapshot_of,
)
from tables import table
from unit.core import views
from unit.core.situations import (
    COMMAND_LINE,
    NO_API,
    NOW,
    OLDER,
    RESTORING,
    VERSION,
    annotated,
    cluster,
    entry,
    given_up,
    host,
    job,
    names_of,
    not_joined,
    on,
    other_machine,
    ran,
    record,
    removed,
    snapshot,
    snapshots,
    unclaimed,
    under_way,
    unreachable,
)


def did(step, **how):
    return ran("m1", step, lambda view, _: restore_digest(view, "m1/100"), **how)


@table(
    "value, revision",
    {
        "a revision": ("m1/1", 1),
        "with a suffix": (" m1/100 @a/2", 100),
        "the member's own data": ("m1/data", 0),
        "zero is not its own data": ("m1/0", -1),
        "a word": ("m1/newest", -1),
        "a digit that is no number": ("m1/²", -1),
        "too long for a revision": ("m1/" + "9" * 20, -1),
    },
)
def test_how_a_request_is_read(value, revision):
    assert parse_request(value) == ("m1", revision)


@table(
    "value, found",
    {
        "an older snapshot": ("m1/50", snapshot(50)),
        "another revision": ("m1/51", None),
        "a member's own data": ("m1/data", Snapshot(0, NOW, 0, 0, VERSION)),
        "a worker has none": ("w1/data", None),
        "an unreachable host": ("m2/data", None),
        "an unknown host": ("m9/50", None),
    },
)
def test_which_snapshot_a_request_names(value, found):
    assert snapshot_of(cluster(snapshots("m1", snapshot(100), snapshot(50)), unreachable("m2")), value) == found


@table(
    "situation, counts",
    {
        "it has joined": ([], True),
        "it has not joined": (not_joined("m3"), False),
        "it was never claimed": ([unclaimed("m3"), unreachable("m3")], False),
        "it was not observed yet": ([host("m3", facts=None), NO_API], True),
        "a blank machine has its address": ([not_joined("m3"), other_machine("m3")], True),
        "it is lost and only removed": ([unreachable("m3"), removed("m3")], True),
        "it is lost and only acknowledged": ([unreachable("m3"), given_up("m3")], True),
        "it is lost, removed and acknowledged": ([unreachable("m3"), removed("m3"), given_up("m3")], False),
        "it answers again after that": ([removed("m3"), given_up("m3")], True),
    },
)
def test_which_host_may_run_etcd(situation, counts):
    assert names_of(members(cluster(situation))) == ("m1 m2 m3" if counts else "m1 m2")


REPLACING = record("restore", replacing=True)


@table(
    "situation, can",
    {
        "it only prepares and stops": ([unreachable("m1"), under_way(views.action("restore", host="m2", job=STOP_JOB))], True),
        "it has ended": (record("restore", running=False), False),
        "an earlier one has replaced data": (record("restore", reversible=False), False),
        "the replacement is being sent": (under_way(views.action("restore", host="m1", job=RESTORE_JOB)), False),
        "the replacement has not reached the host": (REPLACING, True),
        "only that of an earlier restore has": ([REPLACING, ran("m1", RESTORE_JOB)], True),
        "static pods may have been replaced": ([REPLACING, record("restore", version=OLDER)], False),
        "the source cannot be asked": ([REPLACING, unreachable("m1")], False),
        "the source is gone": ([REPLACING, record("restore", request="m9/1")], False),
        "the replacement runs": ([REPLACING, job("m1", RESTORE_JOB)], False),
        "it has succeeded": ([REPLACING, did(RESTORE_JOB)], False),
        "it has failed before any change": ([REPLACING, did(RESTORE_JOB, outcome="failed", rc=66)], True),
        "it was killed": ([REPLACING, did(RESTORE_JOB, outcome="failed", rc=137)], False),
    },
)
def test_a_restore_can_be_aborted_until_data_may_be_replaced(situation, can):
    assert can_abort(cluster(RESTORING, record("restore", reversible=True), situation)) is can


@table(
    "situation, withdrawn",
    {
        "the annotation is removed": ([], True),
        "the next command lacks it": (COMMAND_LINE, False),
        "a command aborts": ([COMMAND_LINE, annotated(RESTORE_ANNOTATION, "")], True),
        "Git has put an older value back": (annotated(RESTORE_ANNOTATION, "m1/1"), False),
    },
)
def test_what_withdraws_a_request(situation, withdrawn):
    assert is_withdrawn(cluster(RESTORING, situation)) is withdrawn


@table(
    "situation, resumes",
    {
        "nothing was done there": ([], False),
        "it was prepared": (did(PREPARE_JOB), True),
        "it was stopped": (did(STOP_JOB), True),
        "the restore was not aborted": ([did(STOP_JOB), record("restore", aborted=False)], False),
        "it has resumed": ([did(STOP_JOB), did(RESUME_JOB)], False),
        "that has failed": ([did(STOP_JOB), did(RESUME_JOB, outcome="failed")], True),
        "that was before the stop": ([did(RESUME_JOB), did(STOP_JOB)], True),
        "it leaves, and this restore has stopped it": ([did(STOP_JOB), entry("m1", leaving=True)], True),
        "it leaves, and an earlier one has": ([ran("m1", STOP_JOB), entry("m1", leaving=True)], False),
        "another machine has its address": ([did(STOP_JOB), other_machine("m1")], False),
        "it is not on record": ([did(STOP_JOB), host("m1", entry=None)], False),
        "it was not observed": (host("m1", facts=None), False),
    },
)
def test_which_host_an_abort_starts_again(situation, resumes):
    assert must_resume(*on("m1", record("restore", request="m1/100", aborted=True), situation)) is resumes


@table(
    "situation, stopped, join_is_earlier",
    {
        "there was no restore": ([], False, False),
        "it was stopped": (did(STOP_JOB), True, True),
        "it was started since": ([did(STOP_JOB), did(START_JOB)], False, True),
        "that start has failed": ([did(STOP_JOB), did(START_JOB, outcome="failed")], True, True),
        "that start was earlier": ([did(START_JOB), did(STOP_JOB)], True, True),
        "it has returned to an earlier version": (did(RETURN_JOB), False, True),
        "it is unreachable": (unreachable("m1"), False, False),
    },
)
def test_what_the_journal_tells_of_a_restore(situation, stopped, join_is_earlier):
    m1 = cluster(situation).hosts["m1"]
    assert (left_stopped(m1), before_restore(m1, JOIN_JOB)) == (stopped, join_is_earlier)
