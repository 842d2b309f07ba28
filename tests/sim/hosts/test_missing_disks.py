"""A host that boots without a disk is named and left alone, until the disk is back or a person gives it up."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import REPAIR_ANNOTATION, RESTORE_ANNOTATION
from sealcluster.api.conditions import ConditionType as C
from sealcluster.core.facts import Disk
from sealcluster.core.paths import IGNORED_MOUNTS
from sealcluster.rules.etcd.safeguards import safeguards_job
from sim.etcd.common import annotate, command_in
from sim.simulate import cluster, simulate
from simulator import scenarios
from simulator.model import data_disks
from simulator.model.data_disks import ETCD, KUBELET, OURS, RUNTIME
from simulator.simulation import released

SMALL = cluster("m1", "w1", "w2", hostRepair={"rebuild": True})
LARGE = cluster("m1", "m2", "m3", "w1", hostRepair={"rebuild": True})


async def give_disk(sim, name, point):
    sim.machine(name).mounts[point] = None
    await sim.until(lambda report: point in report.view.state.inventory[name].mounts, 120)


async def lose_disk(sim, name, point, **how):
    await give_disk(sim, name, point)
    sim.work()
    data_disks.boot_without(sim.model, sim.machine(name), point, **how)
    await sim.until(lambda report: f"{name}: the disk that held data is not mounted at {point}" in report.conditions[C.READY].message, 75)


def changes(sim):
    return [(host, step) for host, steps in sim.work().items() for step in steps if not step.startswith("etcd-snapshot")]


@pytest.mark.parametrize("units_wait", [False, True], ids=["units start", "units wait"])
@pytest.mark.parametrize(
    ("spec", "name", "point"),
    [
        (LARGE, "m2", ETCD),
        (LARGE, "m2", OURS),
        (SMALL, "m1", ETCD),
        (SMALL, "m1", OURS),
        (SMALL, "m1", "/var/lib/sealos"),
        (SMALL, "w1", RUNTIME),
        (SMALL, "w1", KUBELET),
        (SMALL, "w1", OURS),
    ],
)
def test_a_missing_disk_is_named_and_mounting_it_is_the_whole_repair(spec, name, point, units_wait):
    async def scenario(sim):
        await sim.settled()
        members = set(sim.kube.etcd.members)
        await lose_disk(sim, name, point, units_wait=units_wait)
        await asyncio.sleep(900)
        assert [change for change in changes(sim) if change[0] == name] == []
        stalled = sim.last.conditions[C.STALLED].message
        assert f"not mounted at {point}" in stalled and "reboot the host" in stalled, sim.why()
        assert not any("reset" in problem.remedy.lower() for problem in sim.last.problems)
        data_disks.mount_and_reboot(sim.model, sim.machine(name), point)
        await sim.until(lambda report: report.ready, 600)
        assert set(sim.kube.etcd.members) == members

    simulate(spec, scenario)


def test_recording_a_mount_needs_no_job_and_no_new_copy_of_the_records():
    async def scenario(sim):
        await sim.settled()
        await asyncio.sleep(120)
        before = sim.last.view
        assert "mounts" not in before.state.dumps()
        sim.work()
        await give_disk(sim, "m1", ETCD)
        assert sim.last.ready and not changes(sim)
        old, new = (safeguards_job(view, view.hosts["m1"]) for view in (before, replace(before, state=sim.last.view.state)))
        assert old.digest == new.digest and ETCD in new.op.records
        await sim.assert_new_operator_is_idle()

    simulate(SMALL, scenario)


def test_a_member_is_replaced_once_a_person_gives_its_disk_up():
    async def scenario(sim):
        await sim.settled()
        await lose_disk(sim, "m2", ETCD, units_wait=True)
        sim.submit(LARGE, annotations={REPAIR_ANNOTATION: "m2"})
        report = await sim.until(lambda report: REPAIR_ANNOTATION in report.view.state.refusals, 60)
        assert "mount it first" in report.view.state.refusals[REPAIR_ANNOTATION].why
        assert any(f"add the line {ETCD} to {IGNORED_MOUNTS}" in problem.remedy for problem in report.problems)
        data_disks.ignore(sim.model, sim.machine("m2"), ETCD)
        await sim.until(lambda report: report.ready, 1200)
        assert not sim.last.view.state.inventory["m2"].mounts

    simulate(LARGE, scenario)


def test_a_restore_begins_only_once_a_person_gives_the_disk_up():
    async def scenario(sim):
        await sim.settled()
        snapshot = await scenarios.take_snapshots(sim)
        await lose_disk(sim, "m1", ETCD, units_wait=True)
        sim.submit(SMALL, annotations={RESTORE_ANNOTATION: snapshot})
        await asyncio.sleep(300)
        assert not sim.last.view.restoring
        data_disks.ignore(sim.model, sim.machine("m1"), ETCD)
        await sim.until(lambda report: report.ready, 1200)

    simulate(SMALL, scenario)


def test_a_host_without_its_disk_can_be_removed():
    async def scenario(sim):
        await sim.settled()
        await lose_disk(sim, "w2", RUNTIME)
        await sim.apply(cluster("m1", "w1", hostRepair={"rebuild": True}))
        assert sim.inventory() == ["m1", "w1"]

    simulate(SMALL, scenario)


@pytest.mark.parametrize(
    ("before", "name", "after"),
    [(SMALL, "w1", cluster("m1", "w2")), (cluster("m1", "m2", "m3"), "m2", cluster("m1", "m3", "m4"))],
    ids=["worker", "member"],
)
def test_a_dropped_host_without_our_disk_does_not_count_as_cleaned(before, name, after):
    async def scenario(sim):
        await sim.settled()
        voters = set(sim.voters())
        await lose_disk(sim, name, OURS)
        sim.submit(after)
        await asyncio.sleep(200)
        assert name in sim.nodes() and voters <= set(sim.voters())
        assert f"not mounted at {OURS}" in sim.last.conditions[C.STALLED].message
        data_disks.mount_and_reboot(sim.model, sim.machine(name), OURS)
        await sim.settled(600)
        assert "clean" in sim.work()[name]

    simulate(before, scenario)


@pytest.mark.sampled
def test_a_deletion_waits_for_a_host_without_our_disk():
    async def scenario(sim):
        await sim.settled()
        await lose_disk(sim, "w1", OURS)
        sim.submit(SMALL, deleting=True)
        await sim.until(lambda report: any("w1 cannot be cleaned" in problem.message for problem in report.problems), 120)
        data_disks.mount_and_reboot(sim.model, sim.machine("w1"), OURS)
        await sim.until(released, 600)
        assert sim.machine("w1").owner is None

    simulate(SMALL, scenario)


def test_the_repair_that_several_missing_nodes_offer_is_for_a_host_with_its_disks():
    async def scenario(sim):
        await sim.settled()
        await lose_disk(sim, "w1", KUBELET)
        del sim.kube.nodes["w1"], sim.kube.nodes["w2"]
        await asyncio.sleep(120)
        (problem,) = (problem for problem in sim.last.problems if "Nodes are missing" in problem.message)
        annotate(sim, command_in(problem.remedy))
        await sim.until(lambda _: "w2" in sim.kube.nodes, 400)

    simulate(SMALL, scenario)


def test_a_rejoin_waits_for_room_for_etcds_data_and_then_for_its_disk():
    async def scenario(sim):
        await sim.settled()
        await give_disk(sim, "m2", ETCD)
        machine = sim.machine("m2")
        machine.hardware.disks["/var/lib"] = Disk(1000, 400)
        del sim.kube.nodes["m2"]
        await asyncio.sleep(260)
        assert "for a copy of etcd's data" in sim.why() and not sim.last.view.leaving
        machine.hardware.disks["/var/lib"] = Disk(100_000, 80_000)
        await sim.until(lambda report: not report.view.joined(report.view.hosts["m2"]), 300)
        data_disks.boot_without(sim.model, machine, ETCD)
        await asyncio.sleep(120)
        assert "m2" not in sim.voters() and f"not mounted at {ETCD}" in sim.why()
        data_disks.mount_and_reboot(sim.model, machine, ETCD)
        await sim.settled(600)

    simulate(LARGE, scenario)
