"""Which places keep copies of backups, and what the status says of them. The rows follow "Copies" in docs/design/recovery.md."""

from dataclasses import replace

from sealcluster.core.etcd import backup_content
from sealcluster.core.facts import Disk, Owner
from sealcluster.core.observed_cluster import BackupView
from sealcluster.core.plan import Action, Problem
from sealcluster.core.rotation.service_account_keys import with_successor, with_successor_signing
from sealcluster.phases.backups import SAVE, StoreBackups, copying_backups, renewing_store
from sealcluster.pki.backup_key import backup_keys
from sealcluster.rules.etcd.backup_copies import DIRECTORY, usable_copies
from sealcluster.rules.etcd.backup_places import COPY, missing_copies, needless_copies, reserve_mib
from sealcluster.rules.etcd.snapshots import KEYS_JOB
from sealcluster.rules.records.generations import keys_digest
from sealcluster.rules.rotation.all_keys import reason_to_keep_signing_key
from sealcluster.status.backups import backup_warnings, newest_backup_stored
from tables import table
from unit.core.situations import (
    COMMAND_LINE,
    CONTROL_PLANE,
    DAY,
    HOUR,
    INSIDE,
    KEYS,
    NOW,
    PAUSED,
    REBUILDING,
    RECORDS_IN_DOUBT,
    RESTORING,
    VERSION,
    Says,
    backup_store,
    cluster,
    facts,
    failed,
    having,
    in_maintenance,
    no_quorum,
    not_joined,
    ran,
    removed,
    sized,
    snapshot,
    snapshots,
    spec,
    started_empty,
    state,
    unreachable,
)

ACCEPTED = replace(KEYS, sa=with_successor(KEYS.sa, ("new", "new key")))
SIGNING = replace(KEYS, sa=with_successor_signing(ACCEPTED.sa))


def copy(revision, ago=None, pki=KEYS):
    time = NOW - (60 + 100 - revision if ago is None else ago)
    return backup_content.copy_of(f"{backup_keys(pki)[0].id}-{keys_digest(pki)}-{time:.0f}-{revision}-{VERSION}.age", 1, time)


def holding(names, *revisions):
    return facts(names, backups=tuple(map(copy, revisions)))


def in_directory(*revisions):
    return [COMMAND_LINE, having(own_backups=tuple(map(copy, revisions)))]


def free(names, mib):
    return facts(names, disks={"/var/lib": Disk(100_000, mib)})


def refused(name, revision):
    return state(refused_backups=(f"{name}/{copy(revision).file}",))


def failed_copy(names):
    return [failed(f"backups/{name}/copy") for name in names.split()]


def workers(count):
    names = " ".join(f"w{number}" for number in range(1, count + 1))
    return [sized(3, count), having(pki=KEYS), snapshots(CONTROL_PLANE, snapshot(100)), free(names, 80_000)]


def keys_changed(pki=ACCEPTED):
    return [holding("w1 w2", 100), having(pki=pki)]


NEW = workers(3)
STORED = holding("w1 w2", 100, 99)
OFF, ON = spec(etcd={"automaticBackups": False}), spec(etcd={"automaticBackups": True})
EARLIER_RELEASE = state(unknown={"backs_up": False})
KEYS_SNAPSHOT = ran("m1", KEYS_JOB, keys_digest(ACCEPTED))
NO_SNAPSHOT = [failed(f"etcd-snapshots/{name}/take") for name in CONTROL_PLANE.split()]
ON_M1 = [having(own_boot_id="here"), facts("m1", boot_id="here")]
ONE_AND_ONE = [sized(1, 1), having(pki=KEYS), snapshots("m1", snapshot(100)), free("w1", 80_000), holding("w1", 100), in_directory(100)]


@table(
    "situation, places",
    {
        "a new cluster": ([], ["w1", "w2"]),
        "a command": (in_directory(), [DIRECTORY, "w1", "w2"]),
        "no worker": ([workers(0), in_directory()], [DIRECTORY]),
        "an operator with a single machine": ([workers(0), having(own_backups=())], [DIRECTORY]),
        "it has got workers": (having(own_backups=(copy(99),)), [DIRECTORY, "w1", "w2"]),
        "one of them has the newest": ([having(own_backups=(copy(99),)), holding("w1", 100)], ["w2"]),
        "a cluster of an earlier release": (EARLIER_RELEASE, ["w1", "w2"]),
        "an adopted cluster": (state(adopted=True), ["w1", "w2"]),
        "it is turned on": (ON, ["w1", "w2"]),
        "it is turned off": (OFF, []),
        "the records are in doubt": (RECORDS_IN_DOUBT, []),
        "there is no snapshot": (snapshots(CONTROL_PLANE), []),
        "both have it": (STORED, []),
        "copies stay where they are": (holding("w2 w3", 99), ["w2", "w3"]),
        "a worker with an old copy returns": ([holding("w1", 99), holding("w2 w3", 100)], []),
        "a worker is dead": ([STORED, unreachable("w1")], ["w3"]),
        "a worker leaves": ([STORED, removed("w1")], ["w3"]),
        "a worker is in maintenance": ([STORED, in_maintenance("w1")], ["w3"]),
        "a worker has not joined": (not_joined("w1"), ["w2", "w3"]),
        "a worker just has room": (free("w1", 15_004), ["w1", "w2"]),
        "a worker has none": (free("w1", 15_003), ["w2", "w3"]),
        "it has the newest backup already": ([STORED, free("w1", 15_003)], []),
        "an attempt has failed": (failed_copy("w1"), ["w1", "w2", "w3"]),
        "all attempts fail": ([workers(6), failed_copy("w1 w2 w3 w4")], ["w1", "w2", "w3", "w4"]),
        "a copy was refused": ([STORED, refused("w1", 100)], ["w1"]),
        "a worker claims a future backup": (facts("w1", backups=(copy(10**9, -DAY),)), ["w2"]),
        "new keys wait for their snapshot": (keys_changed(), []),
        "that was taken": ([keys_changed(), KEYS_SNAPSHOT], ["w1", "w2"]),
    },
)
def test_the_places_that_get_the_newest_backup(situation, places):
    assert list(missing_copies(cluster(NEW, situation))) == places


SURPLUS = holding("w1", 100, 99, 98)


def daily(name, *revisions):
    """Backups of 10 MiB, one day apart for each revision."""
    return facts(name, backups=tuple(replace(copy(each, 60 + (100 - each) * DAY), size=10 << 20) for each in revisions))


@table(
    "situation, needless",
    {
        "two stay on a worker": (SURPLUS, {"w1": [98]}),
        "so does one for each day of a week": (daily("w1", *range(100, 90, -1)), {"w1": [91]}),
        "the oldest of those makes room for the next": ([daily("w1", 100, 99, 98, 97), free("w1", 15_003)], {"w1": [97]}),
        "a former holder keeps the days that the others lack": (
            [daily("w1", 100, 99), daily("w2", 100), daily("w3", 99, 98)],
            {"w3": [99]},
        ),
        "until they have a week": ([daily("w1 w2", *range(100, 91, -1)), daily("w3", 91)], {"w3": [91]}),
        "or its disk is too full": ([STORED, daily("w3", 98), free("w3", 14_000)], {"w3": [98]}),
        "one stays in the state directory": (in_directory(100, 99), {DIRECTORY: [99]}),
        "so does the last one from before a step back": ([SURPLUS, state(steps_back=(copy(98).time,))], {}),
        "the next one needs the room": ([STORED, free("w1", 15_003)], {"w1": [99]}),
        "two others have the newest": ([STORED, holding("w3", 99)], {"w3": [99]}),
        "only one other has it": ([holding("w1", 100), holding("w3", 99), free("w3", 15_003)], {}),
        "that suffices if the disk is too full": ([holding("w1", 100), holding("w3", 99), free("w3", 14_000)], {"w3": [99]}),
        "the last copy stays even there": ([holding("w3", 99), free("w3", 14_000)], {}),
        "a refused one has a successor": ([STORED, refused("w1", 99)], {"w1": [99]}),
        "one of a retired key has none": (keys_changed(SIGNING), {}),
        "it has one": ([having(pki=SIGNING), facts("w1", backups=(copy(100, pki=SIGNING), copy(99)))], {"w1": [99]}),
        "it is turned off": ([holding("w1", 100), in_directory(100), OFF], {DIRECTORY: [100], "w1": [100]}),
        "the worker is in maintenance": ([SURPLUS, in_maintenance("w1")], {}),
        "the control plane is lost": ([SURPLUS, OFF, unreachable(CONTROL_PLANE)], {}),
        "it has no quorum": ([SURPLUS, no_quorum(CONTROL_PLANE)], {}),
        "it is being rebuilt": ([SURPLUS, REBUILDING], {}),
        "a member has lost its data": ([SURPLUS, started_empty("m2")], {}),
        "the records are in doubt": ([SURPLUS, RECORDS_IN_DOUBT], {}),
    },
)
def test_the_copies_that_go(situation, needless):
    found = needless_copies(cluster(NEW, situation))
    assert {place: [backup.revision for backup in backups] for place, backups in found.items()} == needless


@table(
    "kubelet, mib",
    {
        "the defaults": ({}, 15_000),
        "a lower threshold": ({"evictionHard": {"nodefs.available": "1%", "imagefs.available": "1%"}}, 15_000),
        "a higher one": ({"evictionHard": {"nodefs.available": "30%"}}, 35_000),
        "one for images": ({"evictionHard": {"imagefs.available": "20Gi"}}, 25_480),
        "a soft one": ({"evictionSoft": {"nodefs.available": "25%"}, "evictionSoftGracePeriod": {"nodefs.available": "1m"}}, 30_000),
    },
)
def test_the_space_that_stays_free_on_a_worker(kubelet, mib):
    assert reserve_mib(cluster(NEW, spec(kubeadm={"kubelet": kubelet})), "w1") == mib


@table(
    "situation, copies",
    {
        "the newest come first": ([holding("w1", 99, 97), holding("w2", 100, 98)], "w2/100 w1/99 w2/98 w1/97"),
        "the state directory is the nearest": ([holding("w1", 100), in_directory(100)], "/100 w1/100"),
        "a clock was set back": (facts("w1", backups=(copy(100, DAY), copy(99))), "w1/100 w1/99"),
        "the control plane is lost": ([holding("w1", 100), unreachable(CONTROL_PLANE)], "w1/100"),
        "the worker does not answer": ([holding("w1", 100), unreachable("w1")], ""),
        "it belongs to another cluster": ([holding("w1", 100), facts("w1", owner=Owner("other", "w1"))], ""),
        "one was refused": ([STORED, refused("w1", 100)], "w2/100 w1/99 w2/99"),
        "a rotation has begun": (keys_changed(ACCEPTED), "w1/100 w2/100"),
        "it has retired the key": (keys_changed(SIGNING), ""),
    },
)
def test_the_copies_that_can_be_used(situation, copies):
    assert " ".join(f"{each.place}/{each.backup.revision}" for each in usable_copies(cluster(NEW, situation))) == copies


SHORT_COMMAND = [in_directory(99), holding("w1 w2", 99), having(observed_for=1.0)]


@table(
    "situation, waits",
    {
        "only the timer has taken a newer snapshot": ([], False),
        "the command runs for long": (having(observed_for=61.0), True),
        "its backup is old": (having(own_backups=(copy(99, DAY),)), True),
        "the state directory has none": (in_directory(), True),
        "that has failed": ([in_directory(), failed("backups//copy")], False),
        "it has the newest one, and the workers lack that": (in_directory(100), True),
        "etcd went back after the last backup": (state(steps_back=(copy(99).time + 0.5,)), True),
        "it went back before": (state(steps_back=(copy(99).time - 1,)), False),
        "the cluster is paused": ([in_directory(), PAUSED], False),
        "it is being restored": ([in_directory(), RESTORING], False),
        "the keys are new": ([having(pki=ACCEPTED), KEYS_SNAPSHOT], True),
    },
)
def test_whether_a_command_waits_for_a_copy(situation, waits):
    assert copying_backups(cluster(NEW, SHORT_COMMAND, situation)) is waits


def test_an_operator_copies_a_new_snapshot_at_once():
    view = cluster(NEW, holding("w1 w2", 99), having(observed_for=1.0))
    assert [action.host for action in StoreBackups().plan(view).actions] == ["w1", "w2"]


@table(
    "situation, waits",
    {
        "the snapshot is due": ([], True),
        "it fails everywhere, and the last one serves": (NO_SNAPSHOT, True),
        "that cannot be stored either": ([NO_SNAPSHOT, failed_copy("w1 w2")], False),
        "the copies are due": (KEYS_SNAPSHOT, True),
        "they have failed": ([KEYS_SNAPSHOT, failed_copy("w1 w2")], False),
        "they are stored": ([KEYS_SNAPSHOT, facts("w1 w2", backups=(copy(100, pki=ACCEPTED),))], False),
        "the cluster keeps none": (OFF, False),
    },
)
def test_whether_a_rotation_keeps_the_key_of_the_present_copies(situation, waits):
    assert (reason_to_keep_signing_key(cluster(NEW, keys_changed(), situation), ACCEPTED) is not None) is waits


OLD_SNAPSHOT = snapshots(CONTROL_PLANE, snapshot(100, 3600))
STORING = having(running={"backups/w1/copy": Action("backups", COPY, "w1", why="", housekeeping=True)})


def aged(seconds):
    return facts("w1", backups=(copy(99, seconds),))


def in_s3(seconds):
    return [backup_store(), having(backups=BackupView("s3://b/c", (copy(99, seconds),)))]


@table(
    "situation, waits",
    {
        "its backup is recent": (in_s3(HOUR), False),
        "it is old": (in_s3(DAY), True),
        "the attempt has failed": ([in_s3(DAY), failed(Action("backups", SAVE, why="", subject="m1").key)], False),
        "the cluster is paused": ([in_s3(DAY), PAUSED], False),
        "it is being restored": ([in_s3(DAY), RESTORING], False),
    },
)
def test_whether_a_command_waits_for_the_s3_store(situation, waits):
    view = cluster(NEW, SHORT_COMMAND, situation)
    assert renewing_store(view) is waits
    assert not waits or SAVE in [action.type for action in StoreBackups().plan(view).actions]


@table(
    "situation, warning",
    {
        "workers have copies": (STORED, None),
        "the first snapshot is still to come": ([workers(0), snapshots(CONTROL_PLANE)], None),
        "the first copy is on its way": (OLD_SNAPSHOT, None),
        "a command is about to store it": (in_directory(), None),
        "no command runs": ([in_directory(), OLD_SNAPSHOT], Says("sealcluster snapshots", "--take")),
        "it has failed": (failed_copy("w1 w2 w3"), Says("has failed", "kubectl seal snapshots")),
        "it is turned off": (OFF, Says("set spec.etcd.automaticBackups to true")),
        "it has an S3 store": ([workers(0), backup_store()], None),
        "that never answered": ([workers(0), backup_store(), having(backups=BackupView(problem=Problem("BackupFailed", "")))], Says()),
        "no worker under an operator": (workers(0), Says("add a worker, or set spec.etcd.backup")),
        "no worker in a self-managed cluster": ([workers(0), INSIDE], Says("state directory", "--take")),
        "no worker under the command line": ([workers(0), in_directory(100)], None),
        "that runs on a control-plane host": ([workers(0), in_directory(100), ON_M1], Says("add a worker")),
        "other control-plane hosts have the keys too": ([STORED, in_directory(100), ON_M1], None),
        "the keys are only on that host": ([ONE_AND_ONE, ON_M1], Says("would be lost with m1", "state directory")),
        "an S3 store has them too": ([ONE_AND_ONE, ON_M1, backup_store()], None),
        "they are on a workstation": (ONE_AND_ONE, None),
        "they are on the worker": ([ONE_AND_ONE, having(own_boot_id="here"), facts("w1", boot_id="here")], None),
        "an operator runs on that host": ([ONE_AND_ONE, ON_M1, INSIDE], None),
        "no room": (free("w1 w2 w3", 14_000), Says("eviction threshold")),
        "no room for the next": ([holding("w1", 99), free("w1 w2 w3", 14_000)], Says("no longer renewed", "eviction threshold")),
        "an S3 store gets the next": ([holding("w1", 99), free("w1 w2 w3", 14_000), backup_store()], None),
        "the newest is two intervals old": (aged(12 * HOUR), None),
        "it is older": (aged(12 * HOUR + 1), Says("backup is old: that on w1 is of 1970-01-12T01:46:39Z", "--take")),
        "that suits the interval": ([aged(DAY), spec(etcd={"snapshots": {"interval": "1d"}})], None),
        "a short interval leaves some time": ([aged(1800), spec(etcd={"snapshots": {"interval": "1m"}})], None),
        "another worker has a new one": ([aged(DAY), holding("w2", 100)], None),
        "another claims one from the future": ([aged(DAY), facts("w2", backups=(copy(100, -DAY),))], Says("backup is old")),
        "it is old for want of room": ([aged(DAY), free("w1 w2 w3", 14_000)], Says("backup is old", "eviction threshold")),
        "a command is storing the next": ([aged(DAY), in_directory(), STORING], None),
        "an operator may be at it for ever": ([aged(DAY), STORING], Says("backup is old")),
        "the S3 store has a new one": ([aged(DAY), in_s3(60)], None),
        "only the S3 store is behind": ([STORED, in_s3(DAY)], Says("backup is old: that in the S3 store")),
        "old ones are about to be deleted": ([aged(DAY), OFF], None),
        "it was just turned off": ([STORED, OFF], None),
        "no worker answers": (unreachable("w1 w2 w3"), Says("in service")),
        "the control plane is lost": ([OFF, unreachable(CONTROL_PLANE)], None),
        "a copy was refused": ([STORED, refused("w1", 100)], Says(f"{copy(100).file} on w1 was refused")),
    },
)
def test_the_warning(situation, warning):
    assert list(backup_warnings(cluster(NEW, situation))) == ([] if warning is None else [warning])


@table(
    "situation, time",
    {
        "workers have copies": (STORED, NOW - 60),
        "they have none": ([], 0.0),
        "there is no worker": (workers(0), None),
        "the cluster keeps none": (OFF, None),
        "its S3 store is empty": ([STORED, backup_store(), having(backups=BackupView())], 0.0),
    },
)
def test_the_time_for_the_alert(situation, time):
    assert newest_backup_stored(cluster(NEW, situation)) == time


@table(
    "situation, is_deleted",
    {
        "a worker has the newest backup": (holding("w1", 100), True),
        "it has an older one": (holding("w1", 99), False),
        "the command line keeps its own anyway": ([holding("w1", 100), COMMAND_LINE], False),
    },
)
def test_when_an_operator_gives_up_the_backup_in_its_store(situation, is_deleted):
    assert (DIRECTORY in needless_copies(cluster(NEW, having(own_backups=(copy(100),)), situation))) is is_deleted
