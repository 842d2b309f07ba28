"""Whoever manages a cluster, or nobody: after a month, the loss of any one machine costs at most the writes of one interval."""

import asyncio
import re

import pytest

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sealcluster.backup import host_copies
from sealcluster.backup.copies import open_copy
from sealcluster.core.etcd.retention import DAYS
from sealcluster.kube.management import KubeManagement
from sealcluster.rules.etcd.snapshots import SCHEDULED_JOB, TIMER_JOB
from sealcluster.rules.names import SAFEGUARDS_JOB
from sim.planes import simulate_operator
from simulator import specs
from simulator.fake_store import copies_in
from simulator.model.catalog import TLS_RECIPE
from simulator.model.images import CNI
from unit.cli import conftest

HOUR = 3600.0
DAY = 24 * HOUR
INTERVAL = 6 * HOUR
ON_ITS_WAY = 120.0
"""Seconds in which a snapshot is taken and reaches a worker."""
SHAPES = pytest.mark.parametrize("control_plane", [1, 2], ids=["1+1", "2+1"])


def most_lost(model):
    """Return the seconds of writes that the loss of the worst machine would cost now. Without a control-plane host, only backups help."""
    members = [machine for machine in model.machines.values() if machine.snapshots]
    backups = [copy.time for machine in model.machines.values() for copy in copies_in(machine.backups)]
    return model.now() - min(max([*backups, *(other.snapshots[0].time for other in members if other is not lost)]) for lost in members)


async def watch(model, days, spared=0):
    """Let the days pass, and judge every few minutes of the last one. The backup that a rebuild has used is `spared` beside the others."""
    await asyncio.sleep((days - 1) * DAY)
    for _ in range(400):
        await asyncio.sleep(DAY / 400)
        assert most_lost(model) <= INTERVAL + ON_ITS_WAY
    assert max(len(machine.backups) for machine in model.machines.values()) - spared in range(min(days, DAYS), DAYS + 2)


def timers_steps(model):
    """Return the last time that each timer has taken a snapshot, and that it was set."""
    return [(machine.journal.get(TIMER_JOB), machine.journal.get(SAFEGUARDS_JOB)) for machine in model.machines.values()]


def confirmation(text):
    found = re.search(r"([^\s=]+=[^\s=]+@backup-(\d+)-\d+)", text)
    return found and (found[1], int(found[2]))


async def rebuild(plane):
    """Reinstall the only control-plane host, and follow the status. Returns the seconds of writes that are lost."""
    lost = plane.model.now()
    plane.model.reinstall(plane.model.machine("m1"))
    await plane.until(lambda: confirmation(str(plane.object().get("status"))), 1800)
    value, taken = confirmation(str(plane.object()["status"]))
    plane.annotate(**{ACKNOWLEDGE_LOST_ANNOTATION: value})
    await plane.until(plane.ready, 3600)
    return lost - taken


@SHAPES
def test_the_command_line_runs_once(tmp_path, monkeypatch, control_plane):
    monkeypatch.setattr(conftest, "LIMIT", 40 * DAY)
    cli = conftest.CommandLine(tmp_path)
    try:
        machines, model = cli.machines(*"abc"[: control_plane + 1]), cli.environment.model
        assert cli.run(masters=f"10.0.0.11-10.0.0.1{control_plane}", nodes=f"10.0.0.1{control_plane + 1}").code == 0
        cli.environment.run(watch(model, 30))
        if control_plane == 1:
            lost = cli.environment.now()
            cli.environment.run(reinstall(model, machines["a"]))
            value, taken = confirmation(" ".join(cli("status").out.split()))
            assert lost - taken <= INTERVAL + ON_ITS_WAY
            assert cli("retry", "--acknowledge-lost", value).code == 0
            cli.environment.run(watch(model, 2, spared=1))
    finally:
        cli.environment.end()


async def reinstall(model, machine):
    model.reinstall(machine)
    await asyncio.sleep(120)


@SHAPES
@pytest.mark.parametrize("fate", ["pruned", "dead"])
def test_the_operator_is_gone(fate, control_plane):
    spec = specs.spec(control_plane, 1)

    async def scenario(plane):
        await asyncio.sleep(60)
        if fate == "pruned":
            plane.delete()
            await plane.until(lambda: plane.object() is None, 60)
        await plane.processes[-1].kill()
        await watch(plane.model, 30)
        process = plane.start()
        if control_plane == 1:
            plane.submit(spec)
            assert await rebuild(plane) <= INTERVAL + ON_ITS_WAY
            return
        pki, files = await KubeManagement(process.client, *plane.key[-2:]).load_pki(), plane.model.machine("w1").backups
        for copy in copies_in(files):
            assert open_copy(iter([files[copy.file][0]]), pki, copy.name, None).records.pki == pki

    simulate_operator(scenario, spec, ready=True, limit=40 * DAY)


@SHAPES
def test_an_operator_comes_back_and_the_timers_leave_the_work_to_it(control_plane):
    """An operator is costly to simulate, so it has only the last hour of the month, at a short interval."""

    async def scenario(plane):
        await asyncio.sleep(60)
        await plane.processes[-1].kill()
        await asyncio.sleep(30 * DAY - HOUR)
        plane.start()
        plane.submit(specs.spec(control_plane, 1, etcd={"snapshots": {"interval": "15m"}}))
        await asyncio.sleep(600)
        before = timers_steps(plane.model)
        for _ in range(40):
            await asyncio.sleep(60)
            assert most_lost(plane.model) <= 900 + 2 * ON_ITS_WAY
        assert timers_steps(plane.model) == before
        files = plane.model.machine("w1").backups
        assert not any(files[copy.file][0].startswith(host_copies.MARK) for copy in copies_in(files)[:2]), "the worker has fetched none"

    simulate_operator(scenario, specs.spec(control_plane, 1), ready=True, limit=40 * DAY)


@pytest.mark.parametrize("fate", ["dies before its snapshot", "dies before its copy", "is paused before its copy"])
def test_the_timer_finishes_what_an_operator_leaves_undone(fate):
    spec = specs.spec(1, 1, etcd={"snapshots": {"interval": "1h"}})

    async def scenario(plane):
        m1 = plane.model.machine("m1")
        await asyncio.sleep(m1.snapshots[0].time + HOUR - 30 - plane.model.now())
        while fate.endswith("copy") and not any(run.key[0] == SCHEDULED_JOB for run in m1.jobs.running()):  # noqa: ASYNC110 - virtual time
            await asyncio.sleep(0.1)
        if fate.startswith("dies"):
            await plane.processes[-1].kill()
        else:
            plane.submit(spec, paused=True)
        for _ in range(60):
            await asyncio.sleep(20)
            assert most_lost(plane.model) <= HOUR + 2 * ON_ITS_WAY

    simulate_operator(scenario, spec, ready=True)


@pytest.mark.parametrize("recipe", [TLS_RECIPE - 1, TLS_RECIPE], ids=["plain HTTP", "TLS"])
def test_the_operator_is_paused(recipe):
    images = [{"name": "kubernetes", "ref": "kubernetes:v1.34.4", "recipe": recipe}, {"name": "cni", "ref": CNI}]
    spec = specs.spec(1, 1, images=images, etcd={"snapshots": {"interval": "10m"}})

    async def scenario(plane):
        await asyncio.sleep(60)
        plane.submit(spec, paused=True)
        await asyncio.sleep(HOUR / 2)
        assert most_lost(plane.model) <= 600 + ON_ITS_WAY

    simulate_operator(scenario, spec, ready=True)


def test_an_operator_keeps_the_backup_of_a_single_machine_in_its_store_until_a_reset():
    spec = specs.spec(1, 0, etcd={"snapshots": {"interval": "10m"}})

    async def scenario(plane):
        await plane.processes[-1].kill()
        (folder,) = (await started(plane)).values()
        await asyncio.sleep(900)
        assert len(folder.files) == 1
        assert await rebuild(plane) <= 600 + 2 * ON_ITS_WAY
        plane.submit(spec, deletionPolicy="Reset")
        await asyncio.sleep(60)
        plane.delete()
        await plane.until(lambda: plane.object() is None, 1800)
        assert folder.files == {}

    async def started(plane):
        folders = plane.start().adapters.folders
        await plane.until(lambda: any(folder.files for folder in folders.values()), 300)
        return folders

    simulate_operator(scenario, spec, ready=True)
