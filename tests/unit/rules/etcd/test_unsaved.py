"""What people are told to save before they reinstall a control-plane host."""

from dataclasses import replace

from sealcluster.core.facts import Owner
from sealcluster.core.observed_cluster import BackupView
from sealcluster.rules.etcd.unsaved import saving_first
from tables import table
from unit.core import situations as s
from unit.core.situations import HOUR, Says
from unit.rules.etcd.test_backup_copies import NEW, OFF, copy, free, in_directory

DOWN = [NEW, s.no_quorum(s.CONTROL_PLANE), s.snapshots(s.CONTROL_PLANE, s.snapshot(100, HOUR))]
BY_HAND = Says("m1 has a snapshot of", "first copy its /var/lib/sealcluster/snapshots")


def stored(revision, ago):
    return s.facts("w1", backups=(copy(revision, ago),))


@table(
    "situation, words",
    {
        "the backup is older": (
            [DOWN, stored(99, 2 * HOUR)],
            Says("m1 has a snapshot of 1970-01-12T12:46:40Z", "snapshots c -n", "--take"),
        ),
        "it has that revision": ([DOWN, stored(100, 2 * HOUR)], ""),
        "it has a higher one": ([DOWN, stored(101, 2 * HOUR)], ""),
        "it is from after a step back": ([DOWN, stored(5, 60)], ""),
        "the S3 store has it": ([DOWN, s.having(backups=BackupView("s3://b/c", (copy(100, HOUR),)))], ""),
        "the host has no snapshot": ([DOWN, s.snapshots("m1")], ""),
        "it does not answer": ([DOWN, s.unreachable("m1")], ""),
        "it belongs to another cluster": ([DOWN, s.facts("m1", owner=Owner("other", "m1"))], ""),
        "its etcd runs": ([NEW, stored(100, HOUR)], Says("m1 has a running etcd", "--take")),
        "that was just saved": ([NEW, stored(100, 60)], ""),
        "no worker has room": ([DOWN, free("w1 w2 w3", 1)], Says("backup FILE")),
        "the state directory has": ([DOWN, free("w1 w2 w3", 1), in_directory()], Says("`sealcluster snapshots c --take`")),
        "the cluster keeps no copies": ([DOWN, OFF], Says("backup FILE")),
        "but has an S3 store": ([DOWN, free("w1 w2 w3", 1), s.backup_store()], Says("--take")),
        "no command reads a member without its data": ([DOWN, s.started_empty("m1")], BY_HAND),
        "or with records in doubt": ([DOWN, s.RECORDS_IN_DOUBT], BY_HAND),
        "or in a restore": ([DOWN, s.RESTORING], BY_HAND),
        "a rebuild uses no other backup": ([DOWN, stored(100, HOUR), s.REBUILDING], BY_HAND),
    },
)
def test_what_must_be_saved_and_how(situation, words):
    view = s.cluster(situation)
    assert saving_first(view, [view.hosts["m1"]]) == words


def test_of_several_hosts_the_one_with_the_newest_data_is_named():
    view = s.cluster(DOWN, s.snapshots("m2", replace(s.snapshot(100, HOUR), revision=101)))
    assert saving_first(view, view.control_plane) == Says("m2 has a snapshot", "--take")
