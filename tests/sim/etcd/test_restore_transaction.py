"""A restore checks everything before it stops anything, can be aborted until data are replaced, and leaves one etcd."""

import asyncio

import pytest

from sealcluster.api import RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus
from sim.etcd.common import MINUTE, annotate, command_in, has, restore, shown, snapshot, snapshot_of, stalled, write
from sim.simulate import cluster, job_runs, simulate
from sim.updates.common import images, versions
from simulator.model import etcd_ops
from simulator.model.etcd import EtcdCluster
from simulator.model.execution import Failed
from simulator.model.machine import ETCD_DATA

HOSTS = ("m1", "m2", "m3")
OLD, NEW = "v1.34.4", "v1.35.2"


def steps(sim):
    return {step for done in sim.work().values() for step in done}


def serving_etcd(sim):
    return sim.model.control_planes.serving_etcd(sim.kube)


async def lose_two(sim):
    """Switch off m2 and m3. Returns the annotations that the status then asks for."""
    await sim.settled()
    await snapshot(sim)
    write(sim, "later")
    for name in ("m2", "m3"):
        sim.model.power_off(sim.machine(name))
    return command_in(await stalled(sim, "lost its quorum"))


def test_lost_hosts_that_are_still_in_the_spec_are_refused_and_their_return_restores_nothing():
    async def scenario(sim):
        annotate(sim, await lose_two(sim))
        await stalled(sim, "m2 is acknowledged as lost but still in spec.hosts")
        for name in ("m2", "m3"):
            sim.model.power_on(sim.machine(name))
        await stalled(sim, "m2 was acknowledged as lost, and answers again")
        await asyncio.sleep(20 * MINUTE)
        assert not sim.last.view.state.restore.request
        assert has(sim, "later")
        assert len(serving_etcd(sim)) == 1

    simulate(cluster(*HOSTS), scenario)


def test_the_edit_of_the_spec_may_follow_the_annotations():
    async def scenario(sim):
        annotations = await lose_two(sim)
        annotate(sim, annotations)
        await asyncio.sleep(3 * MINUTE)
        await sim.apply(cluster("m1"), annotations=annotations)
        assert sim.voters() == ["m1"]
        assert has(sim, "later"), "the survivor has what no snapshot has"

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.parametrize("moment", ["replacing", "ended"])
def test_lost_hosts_that_return_with_the_old_data_are_cleaned_before_they_join(moment):
    async def scenario(sim):
        annotations = await lose_two(sim)
        annotations[RESTORE_ANNOTATION] = snapshot_of(sim, OLD)  # so that the old data differ
        sim.submit(cluster("m1"), annotations=annotations)
        if moment == "replacing":
            await job_runs(sim, "m1", "etcd-restore")
        else:
            await sim.until(lambda r: r.view.state.restore.request and not r.view.state.restore.running)
        sim.submit(cluster(*HOSTS), annotations=annotations)
        await sim.until(lambda r: r.view.hosts["m1"].done("etcd-restore"))
        for name in ("m2", "m3"):
            sim.model.power_on(sim.machine(name))
        await sim.settled()
        assert sim.voters() == list(HOSTS)
        assert serving_etcd(sim) == [sim.last.view.state.init.etcd_cluster_id]
        assert not has(sim, "later")

    simulate(cluster(*HOSTS), scenario)


def test_two_etcd_clusters_are_never_ready_and_a_restore_makes_them_one():
    async def scenario(sim):
        await sim.settled()
        request = await snapshot(sim)
        other = EtcdCluster("0123456789abcdef", sim.kube.etcd.alive, uid=sim.kube.etcd.uid)  # somebody has restored m3 by hand
        member = other.found("m3", f"https://{sim.machine('m3').address}:2380", "m3")
        sim.kube.former_etcd.append(other)
        sim.machine("m3").files.write(ETCD_DATA, f"{other.id}/{member.id}".encode())
        await stalled(sim, "there are two etcd clusters: the one on m3")
        assert sim.last.conditions[C.ETCD_HEALTHY].status is ConditionStatus.FALSE
        await restore(sim, request)
        await sim.settled()
        assert len(serving_etcd(sim)) == 1

    simulate(cluster(*HOSTS), scenario)


def test_a_snapshot_of_a_newer_version_is_neither_recommended_nor_restored():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1", "m2", images=images(NEW)))
        newer = await snapshot(sim)
        sim.submit(cluster("m1", "m2", images=images(OLD)))
        await sim.until(lambda r: r.conditions[C.RECONCILING].reason == "AwaitingRestore")
        await restore(sim, snapshot_of(sim, OLD))
        await sim.settled()
        annotate(sim, {RESTORE_ANNOTATION: newer})
        await stalled(sim, f"the snapshot is of {NEW}, which the control plane of {OLD} cannot read")
        annotate(sim, {})
        sim.model.power_off(sim.machine("m2"))
        sim.machine("m1").files.remove(ETCD_DATA)  # or its data would be recommended
        annotations = command_in(await stalled(sim, "lost its quorum"))
        assert annotations[RESTORE_ANNOTATION] == f"{snapshot_of(sim, OLD)}@again"
        await sim.apply(cluster("m1", images=images(OLD)), annotations=annotations)

    simulate(cluster("m1", "m2", images=images(OLD)), scenario)


def test_a_new_snapshot_does_not_push_out_the_one_to_restore():
    async def scenario(sim):
        await sim.settled()
        oldest = await snapshot(sim)
        write(sim, "later")
        annotate(sim, {SNAPSHOT_ANNOTATION: "to be safe", RESTORE_ANNOTATION: oldest})
        await sim.until(lambda r: r.view.state.restore.running)
        await sim.settled()
        assert not has(sim, "later")

    simulate(cluster(*HOSTS, etcd={"snapshots": {"keep": 1}}), scenario)


@pytest.mark.parametrize(("fault", "reason"), [("damaged", "no such snapshot"), ("full", "MiB in /var/lib/etcd")])
def test_nothing_stops_for_a_restore_that_cannot_succeed(fault, reason):
    async def scenario(sim):
        await sim.settled()
        request = await snapshot(sim)
        sim.work()
        if fault == "damaged":
            sim.machine("m1").snapshot_contents.clear()
        else:
            sim.machine("m3").files.full = True
        annotate(sim, {RESTORE_ANNOTATION: request})
        assert reason in await stalled(sim, "refused")
        sim.machine("m3").files.full = False
        await asyncio.sleep(20 * MINUTE)
        assert "etcd-restore-stop" not in steps(sim)
        assert shown(sim, RESTORE_ANNOTATION) == [(request, "Refused")]
        await sim.apply(sim.desired.spec)

    simulate(cluster(*HOSTS), scenario)


def test_a_restore_that_waits_for_a_host_is_aborted_and_that_host_starts_when_it_is_back():
    async def scenario(sim):
        await sim.settled()
        request = await snapshot(sim)
        write(sim, "later")
        annotate(sim, {RESTORE_ANNOTATION: request})
        await job_runs(sim, "m3", "etcd-restore-stop")
        sim.model.network.cut.add("m3")
        await stalled(sim, f"to start the control plane as it was, remove the annotation {RESTORE_ANNOTATION}")
        assert not sim.last.view.cluster.reachable
        annotate(sim, {})
        await sim.until(lambda r: r.view.cluster.ready_control_plane == {"m1", "m2"})
        sim.model.network.cut.clear()
        await sim.settled()
        assert has(sim, "later")
        assert shown(sim, RESTORE_ANNOTATION) == [(request, "Aborted")]
        assert not any(machine.prepared or machine.aside for machine in sim.model.machines.values())
        await restore(sim, f"{request}@again")
        assert not has(sim, "later")

    simulate(cluster(*HOSTS), scenario)


def test_an_aborted_return_keeps_the_newer_static_pods():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1", "m2", images=images(NEW)))
        sim.submit(cluster("m1", "m2", images=images(OLD)), annotations={RESTORE_ANNOTATION: snapshot_of(sim, OLD)})
        await job_runs(sim, "m2", "etcd-restore-stop")
        sim.model.network.cut.add("m2")
        await stalled(sim, "no answer from m2")
        sim.submit(cluster("m1", "m2", images=images(NEW)))
        await sim.until(lambda r: r.view.state.restore.aborted)
        sim.model.network.cut.clear()
        await sim.settled()
        assert set(versions(sim).values()) == {frozenset({NEW})}

    simulate(cluster("m1", "m2", images=images(OLD)), scenario)


@pytest.mark.parametrize(("exit_code", "aborted"), [(1, True), (70, False)])
def test_a_restore_whose_last_step_fails_is_aborted_only_if_it_has_replaced_nothing(monkeypatch, exit_code, aborted):
    async def fail(_run, _op):
        raise Failed(exit_code, "the disk is broken")

    async def scenario(sim):
        await sim.settled()
        request = await snapshot(sim)
        write(sim, "later")
        with monkeypatch.context() as patch:
            patch.setattr(etcd_ops, "restore_snapshot", fail)
            annotate(sim, {RESTORE_ANNOTATION: request})
            await sim.until(lambda r: any("the disk is broken" in p.message for p in r.problems))
            annotate(sim, {})
            await asyncio.sleep(5 * MINUTE)
        await sim.settled()
        assert (sim.last.view.state.restore.aborted, has(sim, "later")) == (aborted, aborted)

    simulate(cluster("m1", "m2"), scenario)


def test_a_restore_that_has_replaced_data_goes_on_without_its_annotation():
    async def scenario(sim):
        await sim.settled()
        request = await snapshot(sim)
        write(sim, "later")
        annotate(sim, {RESTORE_ANNOTATION: request})
        await job_runs(sim, "m1", "etcd-restore")
        await sim.apply(sim.desired.spec)
        assert sim.voters() == list(HOSTS)
        assert not has(sim, "later")

    simulate(cluster(*HOSTS), scenario)
