"""Which snapshot is stored, and which backups go. The rows follow "Backups" in docs/design/recovery.md."""

from unittest.mock import ANY

from sealcluster.core.etcd.data_identity import DataMark
from sealcluster.core.facts import Backup
from sealcluster.core.observed_cluster import BackupView
from sealcluster.core.plan import action_key
from sealcluster.rules.etcd.backups import NextBackup, newest_source, next_backup, outdated_backups
from sealcluster.rules.etcd.snapshots import KEYS_JOB, SCHEDULED_JOB, TAKE
from sealcluster.rules.names import ETCD_SNAPSHOTS, NEW_MEMBER_JOB
from sealcluster.rules.records.generations import keys_digest
from tables import table
from unit.core.situations import (
    CONTROL_PLANE,
    DAY,
    HOUR,
    KEYS,
    NOW,
    VERSION,
    WITH_KEYS,
    backup_store,
    cluster,
    etcd,
    etcd_stopped,
    facts,
    failed,
    having,
    in_maintenance,
    job,
    names_of,
    no_quorum,
    ran,
    removed,
    snapshot,
    snapshots,
    started_empty,
    state,
    treatment,
    unreachable,
)


def backup(revision, ago=HOUR, stored_ago=None, series=0):
    return Backup(str(revision), NOW - ago, revision, VERSION, 1, NOW - (ago if stored_ago is None else stored_ago), series)


def stored(*newest_first, locked=()):
    return having(backups=BackupView("s3://backups/c", newest_first, locked=frozenset(locked)))


def failed_snapshot(names):
    return [failed(action_key(ETCD_SNAPSHOTS, name, TAKE)) for name in names.split()]


def taken_with_new_keys(name):
    return ran(name, KEYS_JOB, keys_digest(KEYS))


def member_at(revision):
    return etcd("m1", data=DataMark("ours", revision))


NEWEST = {"m1": snapshot(100), "m2": snapshot(101), "m3": snapshot(102)}
AFTER_A_ROUND = [backup_store(), stored(), [snapshots(name, each, snapshot(50, DAY)) for name, each in NEWEST.items()]]
NEW_KEYS = [WITH_KEYS, state(backed_up_keys="former")]
NOT_STORED, KEYS_CHANGED = "the store does not have the newest snapshot", "the cluster's keys have changed"
ETCD_DOWN = no_quorum(CONTROL_PLANE)


@table(
    "situation, source",
    {
        "all are healthy": ([], "m1"),
        "the first is unreachable": (unreachable("m1"), "m2"),
        "the first is unhealthy": (no_quorum("m1"), "m2"),
        "the first is in maintenance": (in_maintenance("m1"), "m2"),
        "the first has failed to take one": (failed_snapshot("m1"), "m2"),
        "the first has none": ([snapshots("m1"), failed_snapshot("m1")], "m2"),
        "the first has diverged": (facts("m1", etcd_divergence="1 its hash differs"), "m2"),
        "the first is being replaced": (treatment("m1", member="1"), "m2"),
        "the first has taken none since its replacement": (ran("m1", NEW_MEMBER_JOB), "m2"),
        "the first has taken one since": ([ran("m1", NEW_MEMBER_JOB), ran("m1", SCHEDULED_JOB)], "m1"),
        "a newer one is being taken": (job("m1", SCHEDULED_JOB), None),
        "the first round has not ended": (snapshots("m3"), None),
        "without a healthy member, the highest revision": (ETCD_DOWN, "m3"),
        "not even then from a host that leaves": ([ETCD_DOWN, removed("m3")], "m2"),
        "not even then from a member without its data": ([ETCD_DOWN, started_empty("m3")], "m2"),
        "no host has one": (snapshots(CONTROL_PLANE), None),
    },
)
def test_whose_snapshot_is_stored(situation, source):
    assert next_backup(cluster(AFTER_A_ROUND, situation)) == (source and NextBackup(source, NEWEST[source], 0, NOT_STORED))


@table(
    "situation, source",
    {
        "none was taken since": ([], None),
        "one host has taken one since": (taken_with_new_keys("m2"), "m2"),
        "that was for other keys": (ran("m2", KEYS_JOB, "other"), None),
        "only a host without snapshots can take one": ([no_quorum("m1 m2"), snapshots("m3")], None),
        "no member is healthy": (ETCD_DOWN, "m3"),
        "the only healthy one is in maintenance": ([no_quorum("m2 m3"), in_maintenance("m1")], "m3"),
    },
)
def test_new_keys_wait_for_a_new_snapshot_while_one_can_be_taken(situation, source):
    assert next_backup(cluster(AFTER_A_ROUND, NEW_KEYS, situation)) == (source and NextBackup(source, NEWEST[source], 0, KEYS_CHANGED))


@table(
    "newest, situation, series",
    {
        "the store has a lower revision": (backup(99, ago=0, series=2), [], 2),
        "the store has the same revision from earlier": (backup(100), [], 0),
        "the store has this snapshot": (backup(100, ago=60), [], None),
        "the store has a higher revision": (backup(200), [], None),
        "etcd was restored by hand": (backup(200, series=2), member_at(200), 3),
        "the member is ahead of the backup again": (backup(200), member_at(201), None),
        "the hosts' clocks deny that order": (backup(200, ago=60, stored_ago=HOUR), member_at(100), None),
        "the store's clock denies that order": (backup(200, stored_ago=60), member_at(100), None),
        "the host takes no snapshots": (backup(200), [member_at(100), failed_snapshot("m1")], None),
        "the member is stopped": (backup(200), etcd_stopped("m1"), None),
        "only the keys are new": (backup(100, ago=60), [NEW_KEYS, ETCD_DOWN], 1),
        "new keys, and a snapshot with them at a lower revision": (backup(200), [NEW_KEYS, taken_with_new_keys("m1")], 1),
        "new keys, and only an older snapshot": (backup(200), [NEW_KEYS, ETCD_DOWN], None),
    },
)
def test_older_data_never_displace_newer(newest, situation, series):
    view = cluster(AFTER_A_ROUND, snapshots("m2 m3"), failed_snapshot("m2 m3"), stored(newest, backup(1, DAY)), situation)
    assert next_backup(view) == (None if series is None else NextBackup("m1", NEWEST["m1"], series, ANY))


THREE = stored(backup(3, 0), backup(2, DAY), backup(1, DAY + 1))
AFTER_A_STEP_BACK = [backup_store(keep=1), state(steps_back=(NOW - HOUR,))]
FOR_A_DAY = backup_store(maxAge="24h")


@table(
    "situation, names",
    {
        "as many as are kept": ([backup_store(keep=3), THREE], ""),
        "one too many": ([backup_store(keep=2), THREE], "1"),
        "the last one of its day stays": ([backup_store(keep=1), THREE], "1"),
        "unless it is too old": ([backup_store(maxAge="1h"), THREE], "2 1"),
        "one is too old": ([FOR_A_DAY, THREE], "1"),
        "too old only by its host's clock": ([FOR_A_DAY, stored(backup(2, 0), backup(1, 2 * DAY, stored_ago=HOUR))], ""),
        "too old only by the store's clock": ([FOR_A_DAY, stored(backup(2, 0), backup(1, HOUR, stored_ago=2 * DAY))], ""),
        "backups stopped long ago": ([FOR_A_DAY, stored(backup(2, 8 * DAY), backup(1, 9 * DAY))], ""),
        "a member has lost its data": ([backup_store(keep=1), THREE, started_empty("m1")], ""),
        "the last one before a step back": ([backup_store(keep=1, maxAge="1h"), THREE, state(steps_back=(NOW - DAY,))], "1"),
        "the last ones before two": ([backup_store(keep=1), THREE, state(steps_back=(NOW - DAY - 1, NOW - 1))], ""),
        "before it only by its host's clock": ([AFTER_A_STEP_BACK, stored(backup(2, 0), backup(1, HOUR, stored_ago=1))], ""),
        "before it only by the store's clock": ([AFTER_A_STEP_BACK, stored(backup(2, 0), backup(1, 1, stored_ago=HOUR))], ""),
        "after it by both": ([AFTER_A_STEP_BACK, stored(backup(2, 0), backup(1, HOUR - 1))], "1"),
        "one is locked": ([backup_store(keep=1), stored(backup(3, 0), backup(2), backup(1), locked=["2"])], "1"),
        "the store has left the spec": (THREE, ""),
        "the store was not observed": (backup_store(), ""),
        "the store is empty": ([backup_store(), stored()], ""),
    },
)
def test_which_backups_are_deleted(situation, names):
    assert names_of(outdated_backups(cluster(situation))) == names


@table(
    "situation, name",
    {
        "the highest revision": ([], "m2"),
        "the later of two with that revision": (snapshots("m3", snapshot(9, ago=1)), "m3"),
        "its host leaves": (removed("m2"), "m1"),
        "its host does not answer": (unreachable("m2"), "m1"),
        "its host has lost its data": (started_empty("m2"), "m1"),
        "its member was replaced since": (ran("m2", NEW_MEMBER_JOB), "m1"),
        "no host has one": (snapshots("m1 m2"), None),
    },
)
def test_which_snapshot_goes_into_a_file(situation, name):
    host = newest_source(cluster(snapshots("m1", snapshot(5)), snapshots("m2", snapshot(9)), snapshots("m3"), situation))
    assert (host and host.name) == name
