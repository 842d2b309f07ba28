"""Backups go to an S3 store. Nothing that happens to the store harms the cluster, and the records in a backup are enough to manage it again."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import SNAPSHOT_ANNOTATION, SealClusterSpec, SealClusterStatus
from sealcluster.core.etcd import backup_content
from sealcluster.core.ports import Records
from sealcluster.rules.safety import authorisations
from sealcluster.status.builder import status_of
from sim.simulate import cluster, simulate
from simulator import scenarios
from simulator.fake_management import FakeManagement

MINUTE = 60.0
HOSTS = ("m1", "m2", "m3")
STORE = {
    "endpoint": "https://s3.example.com",
    "bucket": "backups",
    "credentialsSecretRef": {"name": "s3"},
    "recipients": ["age1" + "q" * 58],
}


def backed_up(*names, interval="10m", **more):
    return cluster(*names, etcd={"snapshots": {"interval": interval}, "backup": {**STORE, **more}})


def tell_login(sim):
    sim.management.set("Secret", "s3", {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key"})


async def begin(sim):
    tell_login(sim)
    await sim.settled()


def in_store(sim):
    """Backups in the cluster's folder, the newest first."""
    folders = sim.store.objects
    assert list(folders) in ([], [f"s3://backups/demo/{sim.state_id()}"])
    found = [backup for folder in folders.values() for backup, _ in folder.values()]
    return sorted(found, key=lambda backup: -backup.stored)


def disturbances(sim):
    """Every report from now on that does not say Ready, or shows a plan."""
    found = []
    sim.each.append(lambda r: found.append(sim.why()) if not r.ready or any(p.actions for p in r.plans.values()) else None)
    return found


def test_each_round_of_snapshots_leaves_one_backup_and_old_ones_go():
    async def scenario(sim):
        await begin(sim)
        disturbed = disturbances(sim)
        await asyncio.sleep(14 * MINUTE)
        assert [b.revision for b in in_store(sim)] == [s.revision for s in sim.machine("m1").snapshots]
        await asyncio.sleep(60 * MINUTE)
        newest = [s.revision for s in sim.machine("m1").snapshots]
        assert [b.revision for b in in_store(sim)] == newest[:3]
        assert sim.store.uploads == sim.machine("m1").snapshots[0].number
        shown = status_of(sim.last, SealClusterStatus()).backups
        assert [b.revision for b in shown] == newest[:3]
        assert disturbed == []

    simulate(backed_up(*HOSTS, "w1", keep=3), scenario)


def test_old_backups_are_deleted_by_age_but_never_the_newest():
    async def scenario(sim):
        await begin(sim)
        await asyncio.sleep(60 * MINUTE)
        assert len(in_store(sim)) == 3
        sim.machine("m1").damages_snapshots = True
        await asyncio.sleep(120 * MINUTE)
        assert len(in_store(sim)) == 3, "without new backups, none gets older"

    simulate(backed_up("m1", maxAge="25m"), scenario)


def test_locked_backups_are_no_failure_and_go_once_their_lock_has_ended():
    async def scenario(sim):
        await begin(sim)
        sim.store.lock = 25 * MINUTE
        problems = []
        sim.each.append(lambda report: problems.extend(report.housekeeping_problems))
        await asyncio.sleep(65 * MINUTE)
        assert (len(in_store(sim)), problems) == (3, [])
        assert sim.store.deletions < sim.store.uploads, "one attempt after each backup but the first"

    simulate(backed_up("m1", keep=1), scenario)


@pytest.mark.parametrize("fault", ["full", "unreachable"])
def test_a_store_that_fails_is_reported_within_a_minute_and_harms_nothing(fault):
    async def scenario(sim):
        await begin(sim)
        await asyncio.sleep(14 * MINUTE)
        disturbed = disturbances(sim)
        setattr(sim.store, fault, True)
        if fault == "full":
            sim.submit(sim.desired.spec, annotations={SNAPSHOT_ANNOTATION: "now"})
            await sim.until(lambda r: r.view.hosts["m1"].done("etcd-snapshot-request"))
        report = await sim.until(lambda r: r.housekeeping_problems, MINUTE)
        assert {p.reason for p in report.housekeeping_problems} == {"BackupFailed"}
        await asyncio.sleep(30 * MINUTE)
        assert sim.machine("m2").snapshots[0].number >= 4, "snapshots go on"
        assert len(in_store(sim)) == 2
        setattr(sim.store, fault, False)
        newest = sim.machine("m1").snapshots[0].revision
        await sim.until(lambda r: not r.housekeeping_problems and in_store(sim)[0].revision >= newest, 6 * MINUTE)
        assert disturbed == []

    simulate(backed_up(*HOSTS), scenario)


def test_a_slow_store_delays_nothing_else():
    async def scenario(sim):
        await begin(sim)
        await sim.until(lambda _: in_store(sim))
        first = in_store(sim)
        sim.store.slow = 30 * MINUTE
        await asyncio.sleep(14 * MINUTE)
        assert sim.store.uploads == 2
        await sim.apply(backed_up(*HOSTS, "w1"), 10 * MINUTE)
        assert sim.nodes() == [*HOSTS, "w1"]
        assert in_store(sim) == first
        await asyncio.sleep(30 * MINUTE)
        assert len(in_store(sim)) == 2

    simulate(backed_up(*HOSTS), scenario)


def test_a_missing_secret_is_named_and_the_snapshots_of_another_host_are_stored_while_the_first_one_is_down():
    async def scenario(sim):
        await sim.settled()
        report = await sim.until(lambda r: r.housekeeping_problems)
        assert "Secret default/s3" in report.housekeeping_problems[0].message
        tell_login(sim)
        sim.model.power_off(sim.machine("m1"))
        await asyncio.sleep(15 * MINUTE)
        assert [b.revision for b in in_store(sim)] == [s.revision for s in sim.machine("m2").snapshots]

    simulate(backed_up(*HOSTS), scenario)


def records_of(sim) -> Records:
    """The records in the newest backup."""
    ((folder),) = sim.store.objects.values()
    _, files = max(folder.values(), key=lambda entry: entry[0].stored)
    return backup_content.read_records(backup_content.read_manifest(files[backup_content.MANIFEST]), files)


@pytest.mark.parametrize("names", [("m1", "w1"), (*HOSTS, "w1")], ids=["one master", "three masters"])
def test_with_the_records_of_a_backup_a_new_management_cluster_changes_nothing_on_the_machines(names):
    async def scenario(sim):
        await begin(sim)
        await sim.until(lambda _: in_store(sim) and all(sim.machine(name).snapshots for name in sim.voters()))
        await sim.operators[-1].kill()
        sim.start()  # hosts have seen a higher fencing number than the one in the backup
        await sim.settled()
        await sim.operators[-1].kill()
        records = records_of(sim)
        lost, sim.management = sim.management, FakeManagement(sim.name)
        tell_login(sim)
        sim.management.history = lost.history[:1]
        await sim.management.save_state(records.state, "")
        await sim.management.create_pki(records.pki)
        await sim.management.save_kubeconfig(records.kubeconfig)
        sim.desired = replace(sim.desired, spec=SealClusterSpec.model_validate(records.cluster["spec"]), generation=1)
        sim.work()
        sim.start()
        planned = []
        sim.each.append(lambda r: planned.extend(a.key for p in r.plans.values() for a in p.actions if a.host))
        await sim.settled()
        await asyncio.sleep(5 * MINUTE)
        assert planned == []
        assert {step for done in sim.work().values() for step in done} <= {"fence"}

    simulate(backed_up(*names), scenario)


def test_the_operator_may_die_at_any_effect():
    spec = backed_up("m1", "m2", interval="12h", keep=1)
    bad = [str(crashed) for crashed in scenarios.sweep(lambda effect, side: scenarios.back_up(spec, 1, effect, side)) if crashed.problems]
    assert bad == []


def test_no_backup_is_deleted_without_an_authorisation(monkeypatch):
    async def scenario(sim):
        await sim.until(lambda r: any("deletes old backups is refused" in p.message for p in r.housekeeping_problems))
        assert len(in_store(sim)) == 2

    monkeypatch.setattr(authorisations, "to_prune_backups", lambda _view: None)
    simulate(backed_up("m1", keep=1), scenario, prepare=begin)
