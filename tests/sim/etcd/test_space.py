"""Members are defragmented one at a time, and a full etcd is named and repaired."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.conditions import Reason
from sealcluster.core.facts import Disk, EtcdAlarm
from sealcluster.core.journal_steps import DEFRAGMENT_JOB
from sim.etcd.common import restore, snapshot, stalled
from sim.simulate import cluster, job_runs, simulate
from simulator.model.etcd import MIB

THREE = ("m1", "m2", "m3")


def fragment(etcd, mib):
    """Objects come and go, and the API servers drop their history."""
    etcd.write(mib * MIB)
    etcd.delete(mib * MIB)
    etcd.compact()
    etcd.write(0)


def sizes(etcd):
    return {member.name: etcd.database(member).size // MIB for member in etcd.members.values()}


def defragmentations(sim):
    return {name: steps.count(DEFRAGMENT_JOB) for name, steps in sim.work().items() if DEFRAGMENT_JOB in steps}


def test_a_full_etcd_is_named_and_is_ready_again_once_objects_are_deleted():
    async def scenario(sim):
        await sim.settled()
        etcd = sim.kube.etcd
        etcd.alarm = True
        await sim.until(lambda r: r.conditions[C.ETCD_HEALTHY].reason is Reason.ETCD_FULL, 90)
        stalled = (await sim.until(lambda r: r.blocked, 300)).conditions[C.STALLED]
        assert "m1 still uses 90% or more of its quota of 2048 MiB; Delete objects" in stalled.message
        await asyncio.sleep(600)
        assert defragmentations(sim) == {"m1": 1}, "nothing is repeated in vain"

        etcd.delete(1000 * MIB)
        await job_runs(sim, "m2", DEFRAGMENT_JOB)
        await sim.operators[-1].kill()
        sim.start()
        await sim.settled(400)
        assert (etcd.alarm, sizes(etcd)) == (False, dict.fromkeys(THREE, 1048))

    simulate(cluster(*THREE), scenario)


def test_a_full_etcd_is_repaired_while_a_host_is_off_and_again_when_it_returns():
    async def scenario(sim):
        await sim.settled()
        etcd = sim.kube.etcd
        sim.model.power_off(sim.machine("m1"))
        etcd.alarm = True
        etcd.alarm = False
        await sim.until(lambda _: not etcd.alarm, 400)
        sim.model.power_on(sim.machine("m1"))
        await sim.until(lambda r: "m1" in r.view.cluster.ready_control_plane)
        etcd.write(0)
        await sim.until(lambda r: r.ready and not etcd.alarm, 400)
        assert sizes(etcd) == dict.fromkeys(THREE, 8)

    simulate(cluster(*THREE), scenario)


def test_fragmented_members_take_turns_and_wait_while_one_is_down():
    async def scenario(sim):
        await sim.settled()
        etcd = sim.kube.etcd
        sim.model.power_off(sim.machine("m3"))
        await sim.until(lambda r: not r.ready)
        fragment(etcd, 500)
        await asyncio.sleep(400)
        assert defragmentations(sim) == {}
        sim.model.power_on(sim.machine("m3"))
        await sim.until(lambda r: r.ready and set(sizes(etcd).values()) == {8}, 900)
        assert defragmentations(sim) == dict.fromkeys(THREE, 1)

    simulate(cluster(*THREE), scenario)


@pytest.mark.sampled
def test_the_only_member_is_interrupted_only_near_its_quota():
    async def scenario(sim):
        await sim.settled()
        fragment(sim.kube.etcd, 500)
        await asyncio.sleep(400)
        assert defragmentations(sim) == {}
        fragment(sim.kube.etcd, 1700)
        await sim.until(lambda r: r.ready and sizes(sim.kube.etcd) == {"m1": 8}, 300)

    simulate(cluster("m1"), scenario)


@pytest.mark.thorough
def test_a_member_without_disk_space_holds_up_neither_the_others_nor_ready():
    async def scenario(sim):
        await sim.settled()
        sim.machine("m1").hardware.disks["/var/lib"] = Disk(100_000, 50)  # pods still start
        fragment(sim.kube.etcd, 500)
        told = set()
        sim.each.append(lambda report: told.update(problem.reason for problem in report.housekeeping_problems))
        await sim.until(lambda r: r.ready and sizes(sim.kube.etcd) == {"m1": 508, "m2": 8, "m3": 8}, 900)
        assert told == {Reason.DEFRAGMENTATION_FAILED}
        assert defragmentations(sim) == dict.fromkeys(THREE, 1)

    simulate(cluster(*THREE), scenario)


@pytest.mark.sampled
def test_damaged_data_are_named_and_no_alarm_is_cleared():
    async def scenario(sim):
        await sim.settled()
        etcd = sim.kube.etcd
        (member,) = etcd.members
        etcd.alarms |= {EtcdAlarm("CORRUPT", member), EtcdAlarm("NOSPACE", member)}
        sim.work()
        found = (await sim.until(lambda r: r.blocked, 90)).conditions[C.ETCD_HEALTHY]
        assert (found.reason, "the data of m1" in found.message) == (Reason.ETCD_CORRUPT, True)
        await asyncio.sleep(120)
        assert sim.work() == {}

    simulate(cluster("m1"), scenario)


@pytest.mark.parametrize("filling", ["history", "objects"])
def test_the_snapshot_of_a_full_etcd_comes_back_writable_or_the_status_names_the_quota(filling):
    async def scenario(sim):
        await sim.settled()
        request = await snapshot(sim)
        content = sim.machine("m1").snapshot_contents[int(request.partition("/")[2])]
        alarms = frozenset({EtcdAlarm("NOSPACE", "1")})
        content["space"] = replace(content["space"], size=2048 * MIB, alarms=alarms, **{filling: 2048 * MIB})
        await restore(sim, request)
        assert sim.kube.etcd.alarm is (filling == "objects")
        if filling == "objects":
            await stalled(sim, "Or raise quota-backend-bytes")
            sim.kube.etcd.alarm = False
        await sim.settled()

    simulate(cluster(*THREE), scenario)
