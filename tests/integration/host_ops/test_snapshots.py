"""Snapshots of a real etcd: only those that can be restored count."""

import asyncio
import fcntl
import os
import re
import subprocess
from dataclasses import replace

import pytest

from sealab.gobuild import binaries
from sealab.plane.ports import free_port
from sealcluster.core.journal_steps import RETURN_JOB
from sealcluster.core.ops import SetSafeguards, SnapshotSchedule, TakeSnapshot
from sealcluster.core.ports import FactsQuery
from sealcluster.rules.etcd.restore import PREPARE_JOB, RESTORE_JOB, STOP_JOB
from sealcluster.rules.etcd.snapshots import BEFORE_UPDATE_JOB, TIMER_JOB
from sealcluster.rules.names import SAFEGUARDS_JOB
from sshkit.ops import do, done
from sshkit.sandbox import small_disk, wait_for
from sshkit.timers import TREE, offering

TAKE = TakeSnapshot("v1.34.4", 2)
CONTAINER = "5f0c"
CRICTL = f"#!/bin/sh\ncase $1 in ps) echo {CONTAINER} ;; esac\n"
ETCDCTL = """#!/bin/sh
for word; do
	shift
	case $word in --endpoints=* | --cacert=* | --cert=* | --key=*) ;; *) set -- "$@" "$word" ;; esac
done
@REAL@ --endpoints=http://127.0.0.1:@PORT@ "$@" || exit
[ ! -e @ROOT@/damage ] || [ "$1" != snapshot ] || sh @ROOT@/damage "$3"
"""


@pytest.fixture
def etcd(needs_binaries, m1, tmp_path):
    """A running etcd in a container of the host. Returns a function that calls etcdctl, and whose `start_on` gives etcd another data directory."""
    commands = binaries(["etcd", "etcdctl", "etcdutl"])
    port, peer = free_port(), free_port()
    client = f"http://127.0.0.1:{port}"
    running = []

    def ask(*words):
        return subprocess.run([commands["etcdctl"], f"--endpoints={client}", *words], capture_output=True, text=True, check=False)

    def stop():
        for process in running:
            process.kill()
            process.wait()

    def start_on(disk):
        stop()
        running.append(subprocess.Popen(
            [commands["etcd"], "--data-dir", tmp_path / disk, "--listen-client-urls", client, "--advertise-client-urls", client,
             "--listen-peer-urls", f"http://127.0.0.1:{peer}", "--initial-advertise-peer-urls", f"http://127.0.0.1:{peer}",
             "--initial-cluster", f"default=http://127.0.0.1:{peer}"],
            stderr=subprocess.DEVNULL,
        ))  # fmt: skip
        wait_for(lambda: ask("endpoint", "health").returncode == 0, "etcd to answer", 60)

    ask.start_on = start_on
    start_on("etcd")
    m1.box.tool("crictl", CRICTL)
    tools = m1.file("/proc/4711/root/usr/local/bin")
    tools.mkdir(parents=True)
    (tools / "etcdutl").symlink_to(commands["etcdutl"])
    text = ETCDCTL.replace("@REAL@", str(commands["etcdctl"])).replace("@PORT@", str(port)).replace("@ROOT@", str(m1.box.root))
    (tools / "etcdctl").write_text(text)
    (tools / "etcdctl").chmod(0o755)
    m1.file("/proc/4711/cgroup").write_text(f"0::/kubepods/burstable/pod1/{CONTAINER}\n")
    m1.file("/proc/4711/exe").symlink_to("/usr/local/bin/etcd")
    m1.own()
    yield ask
    stop()


async def taken(m1):
    return (await m1.port_.facts(FactsQuery())).snapshots


async def test_only_an_urgent_snapshot_keeps_the_usual_priority(m1, etcd):
    m1.file("/damage").write_text(f"nice >>{m1.file('/priorities')}\n")  # runs after the saving, and damages nothing
    await done(m1, TAKE)
    await done(m1, replace(TAKE, urgent=True))
    assert m1.file("/priorities").read_text().split() == ["19", str(os.nice(0))]


async def test_a_snapshot_is_proven_and_the_oldest_are_deleted(m1, etcd):
    for value in "abc":
        etcd("put", "key", value)
        assert "revision" in (await done(m1, TAKE)).log
    newest, older = await taken(m1)
    assert [(s.number, s.revision, s.version) for s in (newest, older)] == [(3, 4, "v1.34.4"), (2, 3, "v1.34.4")]
    folder = m1.box.state / "snapshots"
    assert sorted(f.name for f in folder.iterdir()) == ["2.db", "2.proof", "3.db", "3.proof", "etcdutl"]
    assert newest.size == (folder / "3.db").stat().st_size
    assert folder.stat().st_mode & 0o777 == 0o700
    assert (folder / "3.db").stat().st_mode & 0o777 == 0o600
    await done(m1, replace(TAKE, spared=(2,)))
    assert [s.number for s in await taken(m1)] == [4, 3, 2]


BROKEN_PAGE = "is damaged: (panic|fatal error)"
"""The tool cannot read the snapshot if the damage hits a page in use. Which pages are in use differs from run to run."""


@pytest.mark.parametrize(
    ("damage", "reason"),
    [
        ('truncate -s -32 "$1"', "cannot be restored: Error: snapshot missing hash"),
        ('truncate -s -5000 "$1"', f"{BROKEN_PAGE}|cannot be restored: Error: snapshot missing hash"),
        ('printf broken | dd of="$1" bs=1 seek=9000 conv=notrunc', f"{BROKEN_PAGE}|cannot be restored: Error: expected sha256"),
        (': >"$1"', "the snapshot is damaged: "),
    ],
)
async def test_a_damaged_snapshot_is_refused_and_replaces_none(m1, etcd, damage, reason):
    await done(m1, TAKE)
    before = await taken(m1)
    m1.file("/damage").write_text(damage)
    failed = await do(m1, TAKE)
    assert failed.rc == 1
    assert re.search(reason, failed.log.splitlines()[-1])
    assert await taken(m1) == before
    assert not (m1.box.state / "snapshots/.work").exists()


async def test_a_file_that_was_cut_off_later_does_not_count(m1, etcd):
    await done(m1, TAKE)
    await done(m1, TAKE)
    os.truncate(m1.box.state / "snapshots/2.db", 100)
    assert [s.number for s in await taken(m1)] == [1]


@pytest.mark.privileged
async def test_a_disk_without_room_for_etcd_gets_no_snapshot(m1, etcd):
    with small_disk(m1.box.state, "60m"):
        m1.own()
        failed = await do(m1, TAKE)
        assert failed.rc == 73
        assert "a tenth of the disk must stay free for etcd" in failed.log
        assert not (m1.box.state / "snapshots").exists()


async def test_without_etcd_there_is_nothing_to_save(m1):
    m1.box.tool("crictl", "#!/bin/sh\n")
    m1.own()
    assert (await do(m1, TAKE)).rc == 69


async def test_without_a_program_that_restores_the_checksum_decides(m1, etcd):
    m1.file("/proc/4711/root/usr/local/bin/etcdutl").unlink()
    etcd("put", "key", "value")
    assert "no binary that restores snapshots" in (await done(m1, TAKE)).log
    m1.file("/damage").write_text('printf broken | dd of="$1" bs=1 seek=9000 conv=notrunc')
    assert "its SHA-256 differs" in (await do(m1, TAKE)).log
    assert [(s.number, s.revision) for s in await taken(m1)] == [(1, 2)]


SCHEDULE = SnapshotSchedule("c1", "first", interval=3600, tick=600, offset=200, version="v1.34.4", keep=1)


def tick(m1, clock=7200):
    """Runs what the timer would at this time, below the host's root. Returns the exit code."""
    script = (m1.box.state / "sealcluster-snapshot.sh").read_text().replace("R=''", f"R='{m1.box.root}'", 1)
    m1.box.tool("renice", "#!/bin/sh\n")  # on a busy machine, the lowest priority takes minutes
    now, copy = m1.file("/clock"), m1.file("/timer.sh")
    now.write_text(f"{clock}\n")
    copy.write_text(f"date() {{ cat {now}; }}\nsleep() {{ echo $(($(date) + $1)) >{now}; }}\n{script}")
    return subprocess.run(["sh", copy], env={"PATH": m1.box.layout.path}, capture_output=True, check=False).returncode


def age(m1):
    """Makes all snapshots due, and of the day on which `tick` runs."""
    for proof in (m1.box.state / "snapshots").glob("*.proof"):
        proof.write_text(f"{proof.stem} {proof.read_text().partition(' ')[2]}")


def note(m1, step, state="done"):
    with (m1.box.state / "journal").open("a") as journal:
        journal.write(f"j1 1000 {state} {step} x 1 0 .\n")


async def test_the_timer_takes_a_snapshot_when_one_is_due_and_commands_see_its_job(m1, etcd):
    await done(m1, SetSafeguards("{}", SCHEDULE))
    assert "OnCalendar=*:03/10:20\n" in m1.file("/etc/systemd/system/sealcluster-snapshot.timer").read_text()
    assert (m1.box.state / "records.json").stat().st_mode & 0o777 == 0o600
    assert (tick(m1), tick(m1), [s.number for s in await taken(m1)]) == (0, 0, [1])
    age(m1)
    m1.file("/damage").write_text(': >"$1"')
    assert (tick(m1), [s.number for s in await taken(m1)]) == (1, [1])
    assert (await m1.port_.facts(FactsQuery())).journal[TIMER_JOB].state == "failed"
    m1.file("/damage").unlink()
    assert (tick(m1), [s.number for s in await taken(m1)]) == (0, [2])
    facts = await m1.port_.facts(FactsQuery())
    assert (facts.done(TIMER_JOB), facts.attempts(TIMER_JOB), facts.jobs) == (True, 3, {})
    await done(m1, SetSafeguards())
    assert not [*m1.box.root.rglob("sealcluster-snapshot*"), *m1.box.root.rglob("records.json")]


def free_space(m1, mib):
    """Gives the host a disk of 10,000 MiB with so much room."""
    m1.box.tool("df", f"#!/bin/sh\necho Filesystem\necho disk 10240000 0 {mib * 1024} 0% /\n")


async def test_daily_snapshots_stay_while_there_is_room_and_never_keep_a_new_one_out(m1, etcd):
    async def after_tick(day, mib):
        free_space(m1, mib)
        return tick(m1, day * 86400), [s.number for s in await taken(m1)]

    await done(m1, SetSafeguards("{}", replace(SCHEDULE, reserve_mib=3000)))
    assert [await after_tick(day, 5000) for day in (1, 2, 3)][-1] == (0, [3, 2, 1])
    assert await after_tick(4, 500) == (73, [3, 2, 1]), "their room would not be enough"
    proof = m1.box.state / "snapshots/1.proof"
    time, revision, _, version = proof.read_text().split()
    proof.write_text(f"{time} {revision} {600 << 20} {version}\n")
    os.truncate(proof.with_suffix(".db"), 600 << 20)
    m1.file("/damage").write_text(': >"$1"')
    assert await after_tick(4, 500) == (1, [3, 2]), "the oldest makes room for the attempt"
    m1.file("/damage").unlink()
    assert await after_tick(4, 2900) == (0, [4]), "the kubelet's threshold is near"


async def test_the_timer_lets_an_operator_go_first_until_it_has_missed_its_turn_and_offers_its_own_snapshots(m1, etcd):
    m1.box.tool("df", "#!/bin/sh\necho disk 100000000 1 90000000 1% /\n")
    m1.file(f"{TREE}/docker/registry/v2").mkdir(parents=True)
    await done(m1, TAKE)
    await done(m1, replace(offering(), schedule=replace(SCHEDULE, lead=600)))
    for seconds, newest, blobs, ends in ((3600, 1, 0, 3600), (3700, 2, 2, 4201), (3002, 2, 2, 3002), (3100, 3, 2, 3100)):
        age(m1)
        assert (tick(m1, seconds), (await taken(m1))[0].number, len(list(m1.file(TREE).rglob("data")))) == (0, newest, blobs)
        assert int(m1.file("/clock").read_text()) == ends, "it waits only for the end of an operator's turn"


async def test_the_timer_rests_beside_a_job_in_a_restore_and_under_another_manager_or_owner(m1, etcd):
    await done(m1, SetSafeguards("{}", SCHEDULE))
    for file, text, before in (("generation", "c1 2 operator", "c1 1 first"), ("owner", "c2 m1", "c1 m1")):
        (m1.box.state / file).write_text(f"{text}\n")
        assert (tick(m1), await taken(m1)) == (0, ())
        (m1.box.state / file).write_text(f"{before}\n")
    other = m1.box.state / "jobs/other"
    other.mkdir()
    (other / "id").write_text("other x 1\n")
    with (other / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert (tick(m1), await taken(m1)) == (0, ())
    for step in (PREPARE_JOB, STOP_JOB, RETURN_JOB):
        note(m1, step)
        assert (tick(m1), await taken(m1)) == (0, ())
    note(m1, RESTORE_JOB)
    assert (tick(m1), len(await taken(m1))) == (0, 1)


async def test_a_job_begins_only_after_the_snapshot_of_the_timer(m1):
    m1.own()
    timed = m1.box.state / f"jobs/{TIMER_JOB}-timer-1"
    timed.mkdir(parents=True)
    with (timed / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        job = asyncio.create_task(done(m1, SetSafeguards("{}")))
        await asyncio.wait([job], timeout=3)
        has_run_beside = (m1.box.state / "records.json").exists()
    await job
    assert (has_run_beside, (m1.box.state / "records.json").exists()) == (False, True)


async def test_the_timer_spares_the_snapshot_from_before_an_update(m1, etcd):
    await done(m1, TAKE)
    await done(m1, SetSafeguards("{}", SCHEDULE))
    note(m1, BEFORE_UPDATE_JOB)  # by a command that was interrupted
    manifest = m1.file("/etc/kubernetes/manifests/kube-apiserver.yaml")
    manifest.parent.mkdir(parents=True)
    manifest.write_text("    image: registry.k8s.io/kube-apiserver:v1.35.1\n")
    age(m1)
    assert (tick(m1), [(s.number, s.version) for s in await taken(m1)]) == (0, [(2, "v1.35.1"), (1, "v1.34.4")])
    note(m1, SAFEGUARDS_JOB)
    for until, left in ((0, [3, 1]), (1, [4])):
        await done(m1, SetSafeguards("{}", replace(SCHEDULE, spared=(1,), spared_until=until)))
        age(m1)
        assert (tick(m1), [s.number for s in await taken(m1)]) == (0, left)


OURS, OTHER = "5d0c1b6e-8f0a-4c43-9d55-0b7a5c1e2f34", "00000000-8f0a-4c43-9d55-0b7a5c1e2f34"


def write_namespace(etcd, uid, times):
    for _ in range(times):
        etcd("put", "/registry/namespaces/kube-system", f"k8s\n\x0bkube-system*${uid}2")


@pytest.mark.parametrize(("uid", "writes"), [(OTHER, 0), (OTHER, 5), (OURS, 1)], ids=["empty", "empty-and-ahead", "older"])
async def test_an_etcd_without_its_data_displaces_no_snapshot(m1, etcd, uid, writes):
    write_namespace(etcd, OURS, 3)
    await done(m1, SetSafeguards("{}", SCHEDULE))
    assert tick(m1) == 0
    age(m1)
    etcd.start_on("root-disk")
    write_namespace(etcd, uid, writes)
    assert tick(m1) == 65
    for op in (TAKE, replace(TAKE, data_uid=OURS, least_revision=4)):
        assert "etcd has lost its data" in (await do(m1, op)).log
    assert [(s.number, s.revision) for s in await taken(m1)] == [(1, 4)]
    etcd.start_on("etcd")
    assert tick(m1) == 0


async def test_the_last_good_snapshot_outlasts_older_data_that_catch_up(m1, etcd):
    take = replace(TAKE, keep=1)
    write_namespace(etcd, OURS, 3)
    await done(m1, take)
    etcd.start_on("old-copy")
    write_namespace(etcd, OURS, 1)
    assert (await do(m1, take)).rc == 65
    write_namespace(etcd, OURS, 5)
    await done(m1, take)
    await done(m1, take)
    assert [s.number for s in await taken(m1)] == [3, 1]
    await done(m1, replace(take, data_uid=OURS))
    assert [s.number for s in await taken(m1)] == [4]
