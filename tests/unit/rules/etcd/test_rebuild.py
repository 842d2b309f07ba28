"""When the control plane counts as lost, what is offered then, and which confirmation begins a rebuild."""

from dataclasses import replace

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION, Reason
from sealcluster.core.errors import RefusedKey
from sealcluster.core.facts import Backup
from sealcluster.core.journal_steps import INIT_JOB
from sealcluster.core.observed_cluster import BackupView
from sealcluster.core.plan import Problem
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.phases.rebuild import BEGIN, DISMISS, SWITCH, Rebuild
from sealcluster.pki.backup_key import backup_keys
from sealcluster.render.fingerprint import fingerprint
from sealcluster.rules.etcd import rebuild as rules
from sealcluster.rules.joins.init_control_plane import init_digest
from tables import table
from unit.core import situations as s
from unit.core.situations import Says

KEY = "ssh-ed25519 AAAA"
ONE = f"m1=id-m1/{fingerprint(KEY)}"
OF_M2 = f"m2=id-m2/{fingerprint(KEY)}"


def backup(time, revision):
    return Backup(f"{time}-{revision}-{s.VERSION}.age", time, revision, s.VERSION, 1, time, key_id=backup_keys(s.KEYS)[0].id)


def reinstalled(names):
    return s.host(names, facts=None, error=Problem(Reason.HOST_KEY_MISMATCH, "another key"), refused_key=RefusedKey(KEY, ("former",)))


def silent(names):
    return [s.unreachable(names), s.host(names, silent_for=60.0)]


def acknowledged(*values):
    return s.annotated(ACKNOWLEDGE_LOST_ANNOTATION, ",".join(values))


def down(control_plane):
    return [s.sized(control_plane, 1), s.WITH_KEYS, s.facts("w1", backups=(backup(7200, 20), backup(3600, 10))), s.NO_API]


LOST = [down(1), reinstalled("m1")]
CONFIRMED = [LOST, acknowledged(f"{ONE}@backup-7200-20")]
REVERTED = [down(1), s.host("m1", host_key=KEY), s.facts("m1", owner=None, journal={})]
NO_COPIES = s.facts("w1", backups=())
NEWEST_REFUSED = s.state(refused_backups=(f"w1/{backup(7200, 20).file}",))
IN_S3 = [s.backup_store(), s.having(backups=BackupView("s3://b/demo", (backup(3600, 10),)))]
NEWER_ON_M2 = [s.snapshots("m2", s.snapshot(30)), s.no_quorum("m2")]
NEWCOMER = s.facts("m2", journal={}, manifests=frozenset(), kubelet_server="")
MADE_UP = [s.sized(1, 2), LOST[0][1:], LOST[1], s.facts("w2", backups=tuple(backup(time, 30) for time in (9000, 8000, 7500)))]
OF_OTHER_KEYS = s.facts("w1", backups=(replace(backup(7200, 20), key_id="00000000"),))


def refused(*times):
    return s.state(refused_backups=tuple(f"w2/{backup(time, 30).file}" for time in times))


@table(
    "changes, words",
    {
        "the only host is reinstalled": (LOST, ("of 1970-01-01T02:00:00Z, which discards", f"acknowledge-lost={ONE}@backup-7200-20 -n")),
        "it is reverted": (REVERTED, (f"{ONE}@backup-7200-20 ",)),
        "with the command line": ([LOST, s.COMMAND_LINE], (f"sealcluster retry c --acknowledge-lost {ONE}@backup-7200-20",)),
        "in a self-managed cluster": ([LOST, s.INSIDE], (f"sealcluster retry c --acknowledge-lost {ONE}@backup-",)),
        "that value is spent": ([LOST, s.served(ACKNOWLEDGE_LOST_ANNOTATION, f"{ONE}@backup-7200-20")], ("@backup-7200-20.2 ",)),
        "the newest copy was refused": ([LOST, NEWEST_REFUSED], ("the newer one on w1 is damaged", "@backup-3600-10 ")),
        "another host has left the spec": ([down(2), reinstalled("m1"), silent("m2"), s.removed("m2")], (",m2=id-m2@backup-7200-20 ",)),
        "another host has yet to join": ([down(2), reinstalled("m1"), NEWCOMER], (f"={ONE}@backup-7200-20 -n",)),
        "a silent host stays in the spec": ([down(2), reinstalled("m1"), silent("m2")], ("reinstall m2, or",)),
        "a host that left refuses us": ([down(2), reinstalled("m1"), s.unreachable("m2"), s.removed("m2")], ("reinstall m2, or",)),
        "another host answers": ([down(2), reinstalled("m1")], ("reinstall m2, or",)),
        "it has a newer snapshot": ([down(2), reinstalled("m1"), NEWER_ON_M2], ("m2 has a snapshot of", "only then reinstall m2, or")),
        "than the S3 store": (
            [down(2), reinstalled("m1"), NEWER_ON_M2, NO_COPIES, IN_S3],
            ("m2 has a snapshot of", "only then reinstall the"),
        ),
        "and there is no backup": ([down(2), reinstalled("m1"), NEWER_ON_M2, NO_COPIES], ("m2 has a snapshot of", "only then delete")),
        "the API answers": ([LOST, s.api(reachable=True)], ("whose API still answers",)),
        "a worker makes up copies": ([MADE_UP, refused(9000, 8000)], ("@backup-7200-20 ",)),
        "one of its copies was refused": ([MADE_UP, refused(9000)], ("@backup-8000-30 ",)),
        "only that worker has copies": ([MADE_UP, refused(9000, 8000), NO_COPIES], ("@backup-7500-30 ",)),
        "another worker is silent": ([MADE_UP, silent("w2")], ("may be a newer one on w2", "@backup-7200-20 ")),
        "only newer records open the copy": (
            [LOST, OF_OTHER_KEYS],
            ("find the records that open the backup of 1970-01-01T02:00:00Z on w1",),
        ),
        "the only copy was refused": ([LOST, s.facts("w1", backups=(backup(7200, 20),)), NEWEST_REFUSED], ("no backup is known",)),
        "there is no copy": ([LOST, NO_COPIES], ("no backup is known",)),
        "its worker is silent": ([LOST, silent("w1")], ("bring w1 back",)),
        "only the S3 store has one": ([LOST, NO_COPIES, IN_S3], ("sealcluster recover s3://b/demo/3600-10",)),
        "the cluster is adopted": ([LOST, s.ADOPTED], ("has no images", "snapshot of 1970-01-01T02:00:00Z", "backup FILE -c c")),
        "it has no copy": ([LOST, s.ADOPTED, NO_COPIES], ("has no images",)),
    },
)
def test_the_next_step_towards_a_new_control_plane(changes, words):
    way = rules.way_to_rebuild(s.cluster(changes))
    assert way == Says(*words)
    assert ("@backup-" in way) == any("@backup-" in word for word in words)


@table(
    "changes, action",
    {
        "confirmed": (CONFIRMED, BEGIN),
        "confirmed again": ([LOST, acknowledged(f"{ONE}@backup-7200-20.2")], BEGIN),
        "for an older backup": ([LOST, acknowledged(f"{ONE}@backup-3600-10")], BEGIN),
        "for a reverted machine": ([REVERTED, acknowledged(f"{ONE}@backup-7200-20")], BEGIN),
        "for both hosts": ([down(2), reinstalled("m1 m2"), acknowledged(f"{ONE}@backup-7200-20", f"{OF_M2}@backup-7200-20")], BEGIN),
        "for one of two hosts": ([down(2), reinstalled("m1 m2"), acknowledged(f"{ONE}@backup-7200-20")], None),
        "for two backups": ([down(2), reinstalled("m1 m2"), acknowledged(f"{ONE}@backup-7200-20", f"{OF_M2}@backup-3600-10")], None),
        "not confirmed": (LOST, None),
        "without a backup's name": ([LOST, acknowledged(ONE)], None),
        "for an unknown backup": ([LOST, acknowledged(f"{ONE}@backup-1-1")], None),
        "for a refused backup": ([CONFIRMED, NEWEST_REFUSED], None),
        "for another machine": ([CONFIRMED, s.entry("m1", machine_id="other")], None),
        "for another key": ([LOST, acknowledged(f"m1=id-m1/{fingerprint('ssh-ed25519 BBBB')}@backup-7200-20")], None),
        "served before": ([CONFIRMED, s.served(ACKNOWLEDGE_LOST_ANNOTATION, f"{ONE}@backup-7200-20")], None),
        "for a silent host of the spec": ([down(1), silent("m1"), acknowledged("m1=id-m1@backup-7200-20")], None),
        "in a deletion": ([CONFIRMED, s.DELETING], None),
        "in an adopted cluster": ([CONFIRMED, s.ADOPTED], None),
        "while the API answers": ([CONFIRMED, s.api(reachable=True)], DISMISS),
        "while an old host answers": ([down(2), reinstalled("m1"), acknowledged(f"{ONE}@backup-7200-20")], DISMISS),
    },
)
def test_which_confirmation_begins_a_rebuild(changes, action):
    assert [planned.type for planned in Rebuild().plan(s.cluster(changes)).actions] == ([action] if action else [])


BEGUN = [down(1), s.host("m1", host_key=KEY), s.state(rebuild="d", init=InitRecord(1, "m1")), s.record("restore", backup="7200-20")]
STUCK = [BEGUN, NEWEST_REFUSED]
OLDER = acknowledged(f"{ONE}@backup-3600-10")
SUCCEEDED = s.ran("m1", INIT_JOB, init_digest(s.cluster().state.cluster_id, 1))


@table(
    "changes, action, remedy",
    {
        "its backup is intact": (BEGUN, None, None),
        "that was refused": (STUCK, None, Says("the newer one on w1 is damaged", f"={ONE}@backup-3600-10 ")),
        "no other is left": ([BEGUN, NO_COPIES], None, Says("no backup is known")),
        "its worker is away": ([BEGUN, silent("w1")], None, Says("bring w1 back")),
        "no new host is on record": ([STUCK, s.state(init=InitRecord(1)), s.host("m1", entry=None)], None, Says("wait until")),
        "the new host has the snapshot": ([STUCK, s.facts("m1", parts=frozenset("d"))], None, None),
        "but needs keys from the backup": (
            [STUCK, s.facts("m1", parts=frozenset("d")), s.record("restore", own_keys="k")],
            None,
            Says("@backup-"),
        ),
        "the snapshot is the user's own": ([STUCK, s.record("restore", backup="")], None, None),
        "another one is confirmed": ([STUCK, OLDER], SWITCH, None),
        "in place of an intact one": ([BEGUN, OLDER], SWITCH, None),
        "kubeadm runs": ([STUCK, OLDER, s.job("m1", INIT_JOB)], None, None),
        "it has succeeded": ([STUCK, OLDER, SUCCEEDED], None, None),
        "its host is away": ([STUCK, OLDER, silent("m1")], None, None),
        "the cluster is deleted": ([STUCK, OLDER, s.DELETING], None, None),
    },
)
def test_a_rebuild_that_has_begun_can_be_decided_anew(changes, action, remedy):
    plan = Rebuild().plan(s.cluster(changes))
    assert [planned.type for planned in plan.actions] == ([action] if action else [])
    assert [problem.remedy for problem in plan.problems] == ([remedy] if remedy else [])
