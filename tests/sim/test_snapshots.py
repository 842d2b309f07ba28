"""Every control-plane host keeps proven snapshots of etcd. Nothing else changes because of them."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import SNAPSHOT_ANNOTATION, SealClusterStatus
from sealcluster.status.builder import status_of
from sim.lives import cluster, live

MINUTE = 60.0
HOSTS = ("m1", "m2", "m3")


def every_ten_minutes():
    return cluster(*HOSTS, "w1", etcd={"snapshots": {"interval": "10m"}})


def numbers(life):
    return [[s.number for s in life.machine(name).snapshots] for name in HOSTS]


def disturbances(life):
    """Every report from now on that does not say Ready, or shows a plan."""
    found = []
    life.each.append(lambda r: found.append(life.why()) if not r.ready or any(p.actions for p in r.plans.values()) else None)
    return found


@pytest.mark.thorough
def test_snapshots_are_taken_by_schedule_and_the_oldest_are_deleted():
    async def story(life):
        await life.settled()
        life.work()
        disturbed, busy = disturbances(life), []
        life.each.append(lambda _: busy.append(sum(m.jobs.running() != [] for m in life.world.machines.values())))
        await asyncio.sleep(6 * MINUTE)
        assert life.work() == {}, "an operator that has just started takes none"
        await asyncio.sleep(6 * MINUTE)
        assert life.work() == {name: ["etcd-snapshot"] for name in HOSTS}
        await asyncio.sleep(63 * MINUTE)
        assert numbers(life) == [[7, 6, 5, 4, 3]] * 3
        shown = status_of(life.last, SealClusterStatus()).snapshots
        assert len(shown) == 15
        newest = {f"{name}/{life.machine(name).snapshots[0].revision}" for name in HOSTS}
        assert {s.name for s in shown[:3]} == newest
        assert disturbed == []
        assert max(busy) == 1, "one host at a time"

    live(every_ten_minutes(), story)


@pytest.mark.thorough
def test_a_restarted_operator_takes_none_at_once():
    async def story(life):
        await life.settled()
        await asyncio.sleep(15 * MINUTE)
        life.work()
        await life.sim.operators[-1].kill()
        await asyncio.sleep(60 * MINUTE)
        life.begin()
        await life.until(lambda r: r.ready)
        await asyncio.sleep(3 * MINUTE)
        assert life.work() == {}
        await asyncio.sleep(6 * MINUTE)
        assert numbers(life) == [[2, 1]] * 3

    live(every_ten_minutes(), story)


def test_a_request_is_served_once_by_every_control_plane_host():
    async def story(life):
        await life.settled()
        life.work()
        for number, request in enumerate(("before the upgrade", "again"), 1):
            life.sim.wish(life.sim.desired.spec, annotations={SNAPSHOT_ANNOTATION: request})
            await asyncio.sleep(5 * MINUTE)
            assert life.work() == {name: ["etcd-snapshot-request"] for name in HOSTS}
            assert numbers(life) == [list(range(number, 0, -1))] * 3

    live(cluster(*HOSTS, "w1"), story)


def test_a_host_without_space_or_with_a_broken_disk_is_reported_and_keeps_its_older_snapshots():
    async def story(life):
        await life.settled()
        await asyncio.sleep(15 * MINUTE)
        disturbed = disturbances(life)
        life.machine("m1").damages_snapshots = True
        life.machine("m2").files.full = True
        report = await life.until(lambda r: len(r.housekeeping_problems) == 2, 20 * MINUTE)
        assert {(p.reason, p.host) for p in report.housekeeping_problems} == {("SnapshotFailed", "m1"), ("SnapshotFailed", "m2")}
        assert "database is invalid" in next(p.message for p in report.housekeeping_problems if p.host == "m1")
        status = status_of(report, SealClusterStatus())
        assert status.last_failure.reason == "SnapshotFailed"
        assert {h.state.value for h in status.hosts} == {"Ready"}
        await asyncio.sleep(5 * MINUTE)
        assert numbers(life) == [[1], [1], [2, 1]]
        life.machine("m1").damages_snapshots = life.machine("m2").files.full = False
        await life.until(lambda r: not r.housekeeping_problems, 20 * MINUTE)
        assert numbers(life)[:2] == [[2, 1]] * 2
        assert disturbed == []

    live(every_ten_minutes(), story)


def test_a_dead_host_costs_none_of_the_others():
    async def story(life):
        await life.settled()
        await asyncio.sleep(15 * MINUTE)
        life.world.power_off(life.machine("m1"))
        await asyncio.sleep(20 * MINUTE)
        assert numbers(life) == [[1], [3, 2, 1], [3, 2, 1]]
        assert {s.name[:2] for s in status_of(life.last, SealClusterStatus()).snapshots} == {"m2", "m3"}

    live(every_ten_minutes(), story)


def test_a_clock_that_was_wrong_does_not_end_the_schedule():
    async def story(life):
        await life.settled()
        await asyncio.sleep(15 * MINUTE)
        machine = life.machine("m2")
        machine.snapshots = (replace(machine.snapshots[0], time=machine.snapshots[0].time + 1e8),)
        await asyncio.sleep(15 * MINUTE)
        assert [s.number for s in machine.snapshots] == [3, 2, 1]

    live(every_ten_minutes(), story)
