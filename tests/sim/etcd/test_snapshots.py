"""Every control-plane host keeps proven snapshots of etcd. Nothing else changes because of them."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import SNAPSHOT_ANNOTATION, SealClusterStatus
from sealcluster.core.facts import Disk
from sealcluster.rules.etcd import safeguards
from sealcluster.status.builder import status_of
from sim.simulate import cluster, simulate

MINUTE = 60.0
HOSTS = ("m1", "m2", "m3")


def every_ten_minutes():
    return cluster(*HOSTS, "w1", etcd={"snapshots": {"interval": "10m"}})


def numbers(sim):
    return [[s.number for s in sim.machine(name).snapshots] for name in HOSTS]


def disturbances(sim):
    """Every report from now on that does not say Ready, or shows a plan."""
    found = []
    sim.each.append(lambda r: found.append(sim.why()) if not r.ready or any(p.actions for p in r.plans.values()) else None)
    return found


@pytest.mark.thorough
def test_snapshots_are_taken_by_schedule_and_the_oldest_are_deleted():
    async def scenario(sim):
        await sim.settled()
        sim.work()
        disturbed, busy = disturbances(sim), []
        sim.each.append(lambda _: busy.append(sum(any(run.is_listed for run in m.jobs.running()) for m in sim.model.machines.values())))
        await asyncio.sleep(6 * MINUTE)
        assert sim.work() == {}, "an operator that has just started takes none"
        await asyncio.sleep(6 * MINUTE)
        assert sim.work() == {name: ["etcd-snapshot"] for name in HOSTS}
        await asyncio.sleep(63 * MINUTE)
        assert numbers(sim) == [[8, 7, 6, 5, 4]] * 3
        shown = status_of(sim.last, SealClusterStatus()).snapshots
        assert len(shown) == 15
        newest = {f"{name}/{sim.machine(name).snapshots[0].revision}" for name in HOSTS}
        assert {s.name for s in shown[:3]} == newest
        assert disturbed == []
        assert max(busy) == 1, "one host at a time"

    simulate(every_ten_minutes(), scenario)


@pytest.mark.thorough
def test_a_restarted_operator_takes_none_at_once(monkeypatch):
    monkeypatch.setattr(safeguards, "OPERATORS_LEAD", 600)  # or the timers would take it, and nothing would be due

    async def scenario(sim):
        await sim.settled()
        await asyncio.sleep(15 * MINUTE)
        sim.work()
        await sim.operators[-1].kill()
        await asyncio.sleep(6 * MINUTE)  # one is due, and the timers still leave it to the operator
        sim.start()
        await sim.until(lambda r: r.ready)
        await asyncio.sleep(3 * MINUTE)
        assert sim.work() == {}
        await asyncio.sleep(6 * MINUTE)
        assert numbers(sim) == [[3, 2, 1]] * 3

    simulate(every_ten_minutes(), scenario)


def test_a_request_is_served_once_by_every_control_plane_host():
    async def scenario(sim):
        await sim.settled()
        assert numbers(sim) == [[1]] * 3, "Ready comes with the first ones"
        sim.work()
        for number, request in enumerate(("before the upgrade", "again"), 2):
            sim.submit(sim.desired.spec, annotations={SNAPSHOT_ANNOTATION: request})
            await asyncio.sleep(5 * MINUTE)
            third_copy_goes = {"w1": ["backup-copies"]} if number == 3 else {}
            assert sim.work() == {name: ["etcd-snapshot-request"] for name in HOSTS} | third_copy_goes
            assert numbers(sim) == [list(range(number, 0, -1))] * 3

    simulate(cluster(*HOSTS, "w1"), scenario)


def test_a_host_without_space_or_with_a_broken_disk_is_reported_and_keeps_its_older_snapshots():
    async def scenario(sim):
        await sim.settled()
        await asyncio.sleep(15 * MINUTE)
        disturbed = disturbances(sim)
        sim.machine("m1").damages_snapshots = True
        disks = sim.machine("m2").hardware.disks
        disks["/var/lib"] = Disk(100_000, 5000)  # pods still start
        report = await sim.until(lambda r: len(r.housekeeping_problems) == 2, 20 * MINUTE)
        assert {(p.reason, p.host) for p in report.housekeeping_problems} == {("SnapshotFailed", "m1"), ("SnapshotFailed", "m2")}
        assert "database is invalid" in next(p.message for p in report.housekeeping_problems if p.host == "m1")
        status = status_of(report, SealClusterStatus())
        assert status.last_failure.reason == "SnapshotFailed"
        assert {h.state.value for h in status.hosts} == {"Ready"}
        await asyncio.sleep(5 * MINUTE)
        assert numbers(sim) == [[2, 1], [2, 1], [3, 2, 1]]
        sim.machine("m1").damages_snapshots, disks["/var/lib"] = False, Disk(100_000, 80_000)
        await sim.until(lambda r: not r.housekeeping_problems, 20 * MINUTE)
        assert numbers(sim)[:2] == [[3, 2, 1]] * 2
        assert disturbed == []

    simulate(every_ten_minutes(), scenario)


def test_a_dead_host_costs_none_of_the_others():
    async def scenario(sim):
        await sim.settled()
        await asyncio.sleep(15 * MINUTE)
        sim.model.power_off(sim.machine("m1"))
        await asyncio.sleep(20 * MINUTE)
        assert numbers(sim) == [[2, 1], [4, 3, 2, 1], [4, 3, 2, 1]]
        assert {s.name[:2] for s in status_of(sim.last, SealClusterStatus()).snapshots} == {"m2", "m3"}

    simulate(every_ten_minutes(), scenario)


def test_a_clock_that_was_wrong_does_not_end_the_schedule():
    async def scenario(sim):
        await sim.settled()
        await asyncio.sleep(15 * MINUTE)
        machine = sim.machine("m2")
        machine.snapshots = (replace(machine.snapshots[0], time=machine.snapshots[0].time + 1e8),)
        await asyncio.sleep(15 * MINUTE)
        assert [s.number for s in machine.snapshots] == [4, 3, 2]

    simulate(every_ten_minutes(), scenario)
