"""The newest backup has the newest data, the newest keys, and the spec that fits its snapshot."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION, ROTATE_ENCRYPTION_KEY_ANNOTATION, Reason
from sealcluster.core import backup_content
from sealcluster.core.state import RanRecord, StateRecord
from sim.lives import cluster, live
from sim.test_backups import HOSTS, MINUTE, STORE, backed_up, begin
from sim.updates import images, versions
from simulator import scenarios

OLD, FAR = "v1.34.4", "v1.36.1"


def newest(life):
    """The backup that `recover` takes, and its records."""
    (folder,) = life.sim.store.objects.values()
    backup = backup_content.newest_first(backup for backup, _ in folder.values())[0]
    files = folder[backup.name][1]
    return backup, backup_content.read_records(backup_content.read_manifest(files[backup_content.MANIFEST]), files)


@pytest.mark.thorough
def test_a_stale_snapshot_displaces_no_newer_backup():
    async def scenario(life):
        await begin(life)
        await asyncio.sleep(14 * MINUTE)
        life.machine("m1").damages_snapshots = True
        await asyncio.sleep(31 * MINUTE)
        before, _ = newest(life)
        assert before.revision > life.machine("m1").snapshots[0].revision
        for name in ("m2", "m3"):
            life.world.power_off(life.machine(name))
        await asyncio.sleep(5 * MINUTE)
        assert newest(life)[0] == before

    live(backed_up(*HOSTS, keep=1), scenario)


def test_backups_go_on_after_etcd_went_back_to_a_lower_revision():
    async def scenario(life):
        await begin(life)
        await asyncio.sleep(14 * MINUTE)
        (folder,) = life.sim.store.objects.values()
        backup, files = folder.popitem()[1]
        ahead = replace(backup, revision=backup.revision + 10**9)  # as if somebody had restored etcd by hand since
        folder[ahead.name] = ahead, files
        await asyncio.sleep(20 * MINUTE)
        backup, _ = newest(life)
        assert (backup.series, backup.revision, len(folder)) == (1, life.machine("m1").snapshots[0].revision, 1)

    live(backed_up("m1", keep=1), scenario)


@pytest.mark.parametrize("snapshots", ["work", "fail"])
@pytest.mark.parametrize(
    "annotations",
    [{ROTATE_AUTHORITIES_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"}, {ROTATE_ENCRYPTION_KEY_ANNOTATION: "1"}],
    ids=["authorities", "encryption key"],
)
def test_a_backup_follows_a_change_of_the_keys(annotations, snapshots):
    async def scenario(life):
        await begin(life)
        await scenarios.take_snapshots(life.sim)
        await life.until(lambda _: bool(life.sim.store.objects))
        first, before = newest(life)
        life.machine("m1").damages_snapshots = snapshots == "fail"
        life.sim.wish(life.sim.desired.spec, annotations=annotations)
        await life.until(lambda r: r.view.pki != before.pki and r.ready)
        await asyncio.sleep(5 * MINUTE)
        backup, records = newest(life)
        assert records.pki == life.sim.management.pki
        assert (backup.revision > first.revision) == (snapshots == "work")
        uploads = life.sim.store.uploads
        await asyncio.sleep(20 * MINUTE)
        assert life.sim.store.uploads == uploads

    live(backed_up("m1", "w1", interval="6h"), scenario)


def test_old_records_become_no_backup_and_delete_none():
    async def scenario(life):
        await begin(life)
        state, spec = life.sim.management.state, life.sim.desired.spec
        await life.wish(backed_up("m1", keep=5))
        await asyncio.sleep(25 * MINUTE)
        await life.sim.operators[-1].kill()
        (folder,) = life.sim.store.objects.values()
        stored, taken = set(folder), life.machine("m1").snapshots[0].number
        life.sim.management.state = state
        life.sim.wish(spec)
        life.begin()
        await asyncio.sleep(25 * MINUTE)
        assert (set(folder), len(stored)) == (stored, 2)
        assert life.machine("m1").snapshots[0].number > taken
        assert [p.reason for p in life.last.housekeeping_problems] == [Reason.BACKUP_FAILED]

    live(backed_up("m1", keep=1), scenario)


def waiting(version):
    return cluster("m1", "w1", images=images(version), rollout={"approval": "Manual"}, etcd={"backup": STORE})


async def lose_it_while_an_upgrade_waits(life):
    await begin(life)
    life.sim.wish(waiting(FAR))
    await life.until(lambda r: r.conditions["Reconciling"].reason == Reason.AWAITING_APPROVAL and bool(life.sim.store.objects))
    await life.sim.operators[-1].kill()
    await scenarios.lose_control_plane(life.sim)


def test_a_backup_holds_what_ran_and_a_rebuild_starts_it():
    async def scenario(life):
        await lose_it_while_an_upgrade_waits(life)
        backup, records = newest(life)
        assert (backup.version, records.cluster["spec"]) == (OLD, waiting(OLD).dump())
        assert records.state.accepted == waiting(FAR).dump()
        life.begin()  # with the wanted spec, as Git has it
        await life.until(lambda r: r.view.initialized and r.conditions["Reconciling"].reason == Reason.AWAITING_APPROVAL)
        assert versions(life) == {"m1": {OLD}, "w1": {OLD}}

    live(waiting(OLD), scenario)


def test_a_rebuild_refuses_another_version_if_nobody_knows_what_ran():
    async def scenario(life):
        await lose_it_while_an_upgrade_waits(life)
        management = life.sim.management
        management.state = replace(StateRecord.loads(management.state), ran=RanRecord()).dumps()  # of an earlier release
        life.work()
        life.begin()
        report = await life.until(lambda r: r.blocked)
        assert f"set spec.images to an image of {OLD}" in report.conditions["Stalled"].message
        assert life.work() == {}
        spec = life.sim.desired.spec
        await life.wish(spec.model_copy(update={"images": waiting(OLD).images}))
        assert versions(life) == {"m1": {OLD}, "w1": {OLD}}

    live(waiting(OLD), scenario)
