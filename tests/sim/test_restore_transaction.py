"""A restore checks everything before it stops anything, can be aborted until data are replaced, and leaves one etcd."""

import asyncio

import pytest

from sealcluster.api import RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus
from sim.lives import cluster, job_runs, live
from sim.restores import MINUTE, annotate, command_in, has, restore, shown, snapshot, snapshot_of, stalled, write
from sim.updates import images, versions
from simulator.model import etcd_ops
from simulator.model.etcd import EtcdCluster
from simulator.model.execution import Failed
from simulator.model.machine import ETCD_DATA

HOSTS = ("m1", "m2", "m3")
OLD, NEW = "v1.34.4", "v1.35.2"


def steps(life):
    return {step for done in life.work().values() for step in done}


def serving_etcd(life):
    return life.world.control_planes.serving_etcd(life.kube)


async def lose_two(life):
    """Switch off m2 and m3. Returns the annotations that the status then asks for."""
    await life.settled()
    await snapshot(life)
    write(life, "later")
    for name in ("m2", "m3"):
        life.world.power_off(life.machine(name))
    return command_in(await stalled(life, "lost its quorum"))


def test_lost_hosts_that_are_still_in_the_spec_are_refused_and_their_return_restores_nothing():
    async def scenario(life):
        annotate(life, await lose_two(life))
        await stalled(life, "m2 is acknowledged as lost but still in spec.hosts")
        for name in ("m2", "m3"):
            life.world.power_on(life.machine(name))
        await stalled(life, "m2 was acknowledged as lost, and answers again")
        await asyncio.sleep(20 * MINUTE)
        assert not life.last.view.state.restore.request
        assert has(life, "later")
        assert len(serving_etcd(life)) == 1

    live(cluster(*HOSTS), scenario)


def test_the_edit_of_the_spec_may_follow_the_annotations():
    async def scenario(life):
        annotations = await lose_two(life)
        annotate(life, annotations)
        await asyncio.sleep(3 * MINUTE)
        await life.wish(cluster("m1"), annotations=annotations)
        assert life.voters() == ["m1"]
        assert not has(life, "later")

    live(cluster(*HOSTS), scenario)


@pytest.mark.parametrize("moment", ["replacing", "ended"])
def test_lost_hosts_that_return_with_the_old_data_are_cleaned_before_they_join(moment):
    async def scenario(life):
        annotations = await lose_two(life)
        life.sim.wish(cluster("m1"), annotations=annotations)
        if moment == "replacing":
            await job_runs(life.sim, "m1", "etcd-restore")
        else:
            await life.until(lambda r: r.view.state.restore.request and not r.view.state.restore.running)
        life.sim.wish(cluster(*HOSTS), annotations=annotations)
        await life.until(lambda r: r.view.hosts["m1"].done("etcd-restore"))
        for name in ("m2", "m3"):
            life.world.power_on(life.machine(name))
        await life.settled()
        assert life.voters() == list(HOSTS)
        assert serving_etcd(life) == [life.last.view.state.init.etcd_cluster_id]
        assert not has(life, "later")

    live(cluster(*HOSTS), scenario)


def test_two_etcd_clusters_are_never_ready_and_a_restore_makes_them_one():
    async def scenario(life):
        await life.settled()
        request = await snapshot(life)
        other = EtcdCluster("0123456789abcdef", life.kube.etcd.alive)  # somebody has restored m3 by hand
        member = other.found("m3", f"https://{life.machine('m3').address}:2380", "m3")
        life.kube.former_etcd.append(other)
        life.machine("m3").files.write(ETCD_DATA, f"{other.id}/{member.id}".encode())
        await stalled(life, "there are two etcd clusters: the one on m3")
        assert life.last.conditions[C.ETCD_HEALTHY].status is ConditionStatus.FALSE
        await restore(life, request)
        await life.settled()
        assert len(serving_etcd(life)) == 1

    live(cluster(*HOSTS), scenario)


def test_a_snapshot_of_a_newer_version_is_neither_recommended_nor_restored():
    async def scenario(life):
        await life.settled()
        await life.wish(cluster("m1", "m2", images=images(NEW)))
        newer = await snapshot(life)
        life.sim.wish(cluster("m1", "m2", images=images(OLD)))
        await life.until(lambda r: r.conditions[C.RECONCILING].reason == "AwaitingRestore")
        await restore(life, snapshot_of(life, OLD))
        await life.settled()
        annotate(life, {RESTORE_ANNOTATION: newer})
        await stalled(life, f"the snapshot is of {NEW}, which the control plane of {OLD} cannot read")
        annotate(life, {})
        life.world.power_off(life.machine("m2"))
        annotations = command_in(await stalled(life, "lost its quorum"))
        assert annotations[RESTORE_ANNOTATION] == f"{snapshot_of(life, OLD)}@again"
        await life.wish(cluster("m1", images=images(OLD)), annotations=annotations)

    live(cluster("m1", "m2", images=images(OLD)), scenario)


def test_a_new_snapshot_does_not_push_out_the_one_to_restore():
    async def scenario(life):
        await life.settled()
        oldest = await snapshot(life)
        write(life, "later")
        annotate(life, {SNAPSHOT_ANNOTATION: "to be safe", RESTORE_ANNOTATION: oldest})
        await life.until(lambda r: r.view.state.restore.running)
        await life.settled()
        assert not has(life, "later")

    live(cluster(*HOSTS, etcd={"snapshots": {"keep": 1}}), scenario)


@pytest.mark.parametrize(("fault", "reason"), [("damaged", "no such snapshot"), ("full", "MiB in /var/lib/etcd")])
def test_nothing_stops_for_a_restore_that_cannot_succeed(fault, reason):
    async def scenario(life):
        await life.settled()
        request = await snapshot(life)
        life.work()
        if fault == "damaged":
            life.machine("m1").snapshot_contents.clear()
        else:
            life.machine("m3").files.full = True
        annotate(life, {RESTORE_ANNOTATION: request})
        assert reason in await stalled(life, "refused")
        life.machine("m3").files.full = False
        await asyncio.sleep(20 * MINUTE)
        assert "etcd-restore-stop" not in steps(life)
        assert shown(life, RESTORE_ANNOTATION) == [(request, "Refused")]
        await life.wish(life.sim.desired.spec)

    live(cluster(*HOSTS), scenario)


def test_a_restore_that_waits_for_a_host_is_aborted_and_that_host_starts_when_it_is_back():
    async def scenario(life):
        await life.settled()
        request = await snapshot(life)
        write(life, "later")
        annotate(life, {RESTORE_ANNOTATION: request})
        await job_runs(life.sim, "m3", "etcd-restore-stop")
        life.world.network.cut.add("m3")
        await stalled(life, f"to start the control plane as it was, remove the annotation {RESTORE_ANNOTATION}")
        assert not life.last.view.cluster.reachable
        annotate(life, {})
        await life.until(lambda r: r.view.cluster.ready_control_plane == {"m1", "m2"})
        life.world.network.cut.clear()
        await life.settled()
        assert has(life, "later")
        assert shown(life, RESTORE_ANNOTATION) == [(request, "Aborted")]
        assert not any(machine.prepared or machine.aside for machine in life.world.machines.values())
        await restore(life, f"{request}@again")
        assert not has(life, "later")

    live(cluster(*HOSTS), scenario)


def test_an_aborted_return_keeps_the_newer_static_pods():
    async def scenario(life):
        await life.settled()
        await life.wish(cluster("m1", "m2", images=images(NEW)))
        life.sim.wish(cluster("m1", "m2", images=images(OLD)), annotations={RESTORE_ANNOTATION: snapshot_of(life, OLD)})
        await job_runs(life.sim, "m2", "etcd-restore-stop")
        life.world.network.cut.add("m2")
        await stalled(life, "no answer from m2")
        life.sim.wish(cluster("m1", "m2", images=images(NEW)))
        await life.until(lambda r: r.view.state.restore.aborted)
        life.world.network.cut.clear()
        await life.settled()
        assert set(versions(life).values()) == {frozenset({NEW})}

    live(cluster("m1", "m2", images=images(OLD)), scenario)


@pytest.mark.parametrize(("exit_code", "aborted"), [(1, True), (70, False)])
def test_a_restore_whose_last_step_fails_is_aborted_only_if_it_has_replaced_nothing(monkeypatch, exit_code, aborted):
    async def fail(_run, _op):
        raise Failed(exit_code, "the disk is broken")

    async def scenario(life):
        await life.settled()
        request = await snapshot(life)
        write(life, "later")
        with monkeypatch.context() as patch:
            patch.setattr(etcd_ops, "restore_snapshot", fail)
            annotate(life, {RESTORE_ANNOTATION: request})
            await life.until(lambda r: any("the disk is broken" in p.message for p in r.problems))
            annotate(life, {})
            await asyncio.sleep(5 * MINUTE)
        await life.settled()
        assert (life.last.view.state.restore.aborted, has(life, "later")) == (aborted, aborted)

    live(cluster("m1", "m2"), scenario)


def test_a_restore_that_has_replaced_data_goes_on_without_its_annotation():
    async def scenario(life):
        await life.settled()
        request = await snapshot(life)
        write(life, "later")
        annotate(life, {RESTORE_ANNOTATION: request})
        await job_runs(life.sim, "m1", "etcd-restore")
        await life.wish(life.sim.desired.spec)
        assert life.voters() == list(HOSTS)
        assert not has(life, "later")

    live(cluster(*HOSTS), scenario)
