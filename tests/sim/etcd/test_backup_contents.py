"""The newest backup has the newest data, the newest keys, and the spec that fits its snapshot."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION, ROTATE_ENCRYPTION_KEY_ANNOTATION, Reason
from sealcluster.api.subnets import with_subnets
from sealcluster.core.etcd import backup_content
from sealcluster.core.state import StateRecord
from sealcluster.core.state.rollout import RanRecord
from sim.etcd.test_backups import HOSTS, MINUTE, STORE, backed_up, begin
from sim.simulate import cluster, simulate
from sim.updates.common import images, versions
from simulator import scenarios

OLD, FAR = "v1.34.4", "v1.36.1"


def newest(sim):
    """The backup that `recover` takes, and its records."""
    (folder,) = sim.store.objects.values()
    backup = backup_content.newest_first(backup for backup, _ in folder.values())[0]
    files = folder[backup.name][1]
    return backup, backup_content.read_records(backup_content.read_manifest(files[backup_content.MANIFEST]), files)


@pytest.mark.thorough
def test_a_stale_snapshot_displaces_no_newer_backup():
    async def scenario(sim):
        await begin(sim)
        await asyncio.sleep(14 * MINUTE)
        sim.machine("m1").damages_snapshots = True
        await asyncio.sleep(31 * MINUTE)
        before, _ = newest(sim)
        assert before.revision > sim.machine("m1").snapshots[0].revision
        for name in ("m2", "m3"):
            sim.model.power_off(sim.machine(name))
        await asyncio.sleep(5 * MINUTE)
        assert newest(sim)[0] == before

    simulate(backed_up(*HOSTS, keep=1), scenario)


def test_backups_go_on_after_etcd_went_back_to_a_lower_revision():
    async def scenario(sim):
        await begin(sim)
        await asyncio.sleep(14 * MINUTE)
        (folder,) = sim.store.objects.values()
        backup, files = folder.popitem()[1]
        ahead = replace(backup, revision=backup.revision + 10**9)  # as if somebody had restored etcd by hand since
        folder[ahead.name] = ahead, files
        await asyncio.sleep(20 * MINUTE)
        backup, _ = newest(sim)
        assert (backup.series, backup.revision) == (1, sim.machine("m1").snapshots[0].revision)
        assert set(folder) == {backup.name, ahead.name}, "the last backup from before a step back stays"

    simulate(backed_up("m1", keep=1), scenario)


@pytest.mark.parametrize("snapshots", ["work", "fail"])
@pytest.mark.parametrize(
    "annotations",
    [{ROTATE_AUTHORITIES_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"}, {ROTATE_ENCRYPTION_KEY_ANNOTATION: "1"}],
    ids=["authorities", "encryption key"],
)
@pytest.mark.sampled
def test_a_backup_follows_a_change_of_the_keys(annotations, snapshots):
    async def scenario(sim):
        await begin(sim)
        await scenarios.take_snapshots(sim)
        await sim.until(lambda _: bool(sim.store.objects))
        first, before = newest(sim)
        sim.machine("m1").damages_snapshots = snapshots == "fail"
        sim.submit(sim.desired.spec, annotations=annotations)
        await sim.until(lambda r: r.view.pki != before.pki and r.ready)
        await asyncio.sleep(5 * MINUTE)
        backup, records = newest(sim)
        assert records.pki == sim.management.pki
        assert (backup.revision > first.revision) == (snapshots == "work")
        uploads = sim.store.uploads
        await asyncio.sleep(20 * MINUTE)
        assert sim.store.uploads == uploads

    simulate(backed_up("m1", "w1", interval="6h"), scenario)


def test_old_records_become_no_backup_and_delete_none():
    async def scenario(sim):
        await begin(sim)
        state, spec = sim.management.state, sim.desired.spec
        await sim.apply(backed_up("m1", keep=5))
        await asyncio.sleep(25 * MINUTE)
        await sim.operators[-1].kill()
        (folder,) = sim.store.objects.values()
        stored, taken = set(folder), sim.machine("m1").snapshots[0].number
        sim.management.state = state
        sim.submit(spec)
        sim.start()
        await asyncio.sleep(25 * MINUTE)
        assert (set(folder), len(stored)) == (stored, 3)
        assert sim.machine("m1").snapshots[0].number > taken
        assert [p.reason for p in sim.last.housekeeping_problems] == [Reason.BACKUP_FAILED]

    simulate(backed_up("m1", keep=1), scenario)


def waiting(version):
    return cluster("m1", "w1", images=images(version), rollout={"approval": "Manual"}, etcd={"backup": STORE})


async def lose_it_while_an_upgrade_waits(sim):
    await begin(sim)
    await sim.until(lambda _: bool(sim.store.objects))
    first = newest(sim)[0]
    sim.submit(waiting(FAR))
    await sim.until(lambda r: r.conditions["Reconciling"].reason == Reason.AWAITING_APPROVAL and newest(sim)[0] != first)
    await sim.operators[-1].kill()
    await scenarios.lose_control_plane(sim)


def test_a_backup_holds_what_ran_and_a_rebuild_starts_it():
    async def scenario(sim):
        await lose_it_while_an_upgrade_waits(sim)
        backup, records = newest(sim)
        assert (backup.version, records.cluster["spec"]) == (OLD, with_subnets(waiting(OLD), {}).dump())
        assert records.state.accepted == with_subnets(waiting(FAR), {}).dump()
        sim.start()  # with the wanted spec, as Git has it
        await sim.until(lambda r: r.view.initialized and r.conditions["Reconciling"].reason == Reason.AWAITING_APPROVAL)
        assert versions(sim) == {"m1": {OLD}, "w1": {OLD}}

    simulate(waiting(OLD), scenario)


@pytest.mark.sampled
def test_a_rebuild_refuses_another_version_if_nobody_knows_what_ran():
    async def scenario(sim):
        await lose_it_while_an_upgrade_waits(sim)
        management = sim.management
        management.state = replace(StateRecord.loads(management.state), ran=RanRecord()).dumps()  # of an earlier release
        sim.work()
        sim.start()
        report = await sim.until(lambda r: r.blocked)
        assert f"set spec.images to an image of {OLD}" in report.conditions["Stalled"].message
        assert sim.work() == {}
        spec = sim.desired.spec
        await sim.apply(spec.model_copy(update={"images": waiting(OLD).images}))
        assert versions(sim) == {"m1": {OLD}, "w1": {OLD}}

    simulate(waiting(OLD), scenario)
