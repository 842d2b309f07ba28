"""etcd is restored from a snapshot: once, whatever dies meanwhile, and only if no old member can go on."""

import asyncio
import re
from collections import Counter

import pytest

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus
from sim.lives import cluster, job_runs, live
from simulator import scenarios
from simulator.model.images import CNI, HELLO, ROOTFS
from simulator.model.machine import MANIFESTS

HOSTS = ("m1", "m2", "m3")
MINUTE = 60.0


def request(life, snapshot):
    life.sim.wish(life.sim.desired.spec, annotations={RESTORE_ANNOTATION: snapshot})


def test_a_cluster_without_quorum_is_restored_once():
    async def story(life):
        await life.settled()
        snapshot = await scenarios.take_snapshots(life.sim)
        life.kube.nodes["w1"].labels["written"] = "later"
        scenarios.lose_quorum(life.sim)
        await life.until(lambda r: not r.view.cluster.reachable)
        life.work()
        request(life, snapshot)
        await life.until(lambda r: r.view.state.restore.running)
        await life.settled()
        assert life.voters() == list(HOSTS)
        assert "written" not in life.kube.nodes["w1"].labels
        steps = Counter(step for done in life.work().values() for step in done)
        assert steps == {
            "etcd-restore-prepare": 3,
            "etcd-restore-stop": 3,
            "etcd-restore": 1,
            "etcd-restore-start": 2,
            "etcd-member": 4,
            "etcd-restore-refresh": 1,
        }
        await life.sim.operators[-1].kill()
        life.begin()
        await life.settled()
        await asyncio.sleep(10 * MINUTE)
        assert {step for done in life.work().values() for step in done} <= {"fence"}, "the annotation is still there"

    live(cluster(*HOSTS, "w1"), story)


def test_a_lost_quorum_is_named_together_with_the_way_out():
    async def story(life):
        await life.settled()
        await scenarios.take_snapshots(life.sim)
        for name in ("m2", "m3"):
            life.world.power_off(life.machine(name))
        await asyncio.sleep(4 * MINUTE)
        assert life.last.conditions[C.STALLED].status is ConditionStatus.FALSE, "they may be rebooting"
        report = await life.until(lambda r: r.conditions[C.STALLED].status is ConditionStatus.TRUE)
        message = report.conditions[C.STALLED].message
        assert "etcd has lost its quorum: 2 of 3 control-plane hosts do not answer (m2, m3)" in message
        command = dict(re.findall(r"(sealcluster\.io/\S+?)=(\S+)", message))
        life.sim.wish(cluster("m1", "w1"), annotations=command)
        await life.settled()
        assert life.voters() == ["m1"]

    live(cluster(*HOSTS, "w1"), story)


def test_a_healthy_cluster_goes_back_too_and_a_host_that_joined_later_joins_again():
    async def story(life):
        await life.settled()
        snapshot = await scenarios.take_snapshots(life.sim)
        await life.wish(cluster(*HOSTS, "w1", "w2"))
        request(life, snapshot)
        await life.until(lambda r: r.view.state.restore.running)
        await life.until(lambda r: r.ready and not r.view.state.restore.running)
        assert life.nodes() == [*HOSTS, "w1", "w2"]

    live(cluster(*HOSTS, "w1"), story)


def test_applications_that_were_added_later_run_again():
    async def story(life):
        await life.settled()
        snapshot = await scenarios.take_snapshots(life.sim)
        before = set(life.kube.guests)
        images = {"kubernetes": ROOTFS, "cni": CNI, "hello": HELLO}
        await life.wish(cluster("m1", images=[{"name": name, "ref": ref} for name, ref in images.items()]))
        after = set(life.kube.guests)
        assert after > before
        life.work()
        request(life, snapshot)
        await life.until(lambda r: r.view.state.restore.running)
        await life.settled()
        assert life.kube.guests == after
        assert [step for step in life.work()["m1"] if step.startswith("guest-")] == ["guest-hello"]

    live(cluster("m1"), story)


def test_nothing_is_touched_while_a_host_could_go_on_with_the_old_data():
    async def story(life):
        await life.settled()
        snapshot = await scenarios.take_snapshots(life.sim)
        life.world.network.cut.add("m3")
        await life.until(lambda r: r.view.hosts["m3"].facts is None)
        life.work()
        request(life, snapshot)
        report = await life.until(lambda r: r.conditions[C.STALLED].status is ConditionStatus.TRUE)
        assert "m3 does not answer" in report.conditions[C.STALLED].message
        await asyncio.sleep(5 * MINUTE)
        assert life.work() == {}
        life.world.network.cut.discard("m3")
        await life.until(lambda r: r.view.state.restore.running)
        await life.settled()

    live(cluster(*HOSTS), story)


def test_a_host_that_dies_halfway_is_waited_for_and_drift_repair_starts_nothing():
    async def story(life):
        await life.settled()
        snapshot = await scenarios.take_snapshots(life.sim)
        request(life, snapshot)
        await job_runs(life.sim, "m3", "etcd-restore-stop")
        life.world.power_off(life.machine("m3"))
        await asyncio.sleep(20 * MINUTE)
        assert not life.last.ready
        assert not any(life.machine(name).files.exists(f"{MANIFESTS}/kube-apiserver.yaml") for name in ("m1", "m2"))
        life.world.power_on(life.machine("m3"))
        await life.settled()
        assert life.voters() == list(HOSTS)

    live(cluster(*HOSTS), story)


def test_another_snapshot_takes_the_place_of_one_whose_host_dies_halfway():
    async def story(life):
        await life.settled()
        snapshot = await scenarios.take_snapshots(life.sim)
        request(life, snapshot)
        await job_runs(life.sim, "m1", "etcd-restore-stop")
        assert snapshot.startswith("m1/")
        life.world.power_off(life.machine("m1"))
        report = await life.until(lambda r: r.conditions[C.STALLED].reason == "RestoreFailed")
        message = report.conditions[C.STALLED].message
        assert "no answer from m1" in message
        await life.sim.operators[-1].kill()
        life.begin()
        life.sim.wish(cluster("m2", "m3", "w1"), annotations=dict(re.findall(r"(sealcluster\.io/\S+?)=(\S+)", message)))
        await life.settled()
        assert life.voters() == ["m2", "m3"]

    live(cluster(*HOSTS, "w1"), story)


@pytest.mark.parametrize("wrong", ["m1/1", "m9/5", "m1", "nonsense", "/"])
def test_a_snapshot_that_does_not_exist_is_named(wrong):
    async def story(life):
        await life.settled()
        life.work()
        request(life, wrong)
        report = await life.until(lambda r: r.conditions[C.STALLED].status is ConditionStatus.TRUE)
        assert f"restoring etcd from {wrong}: there is no such snapshot" in report.conditions[C.STALLED].message
        assert life.work() == {}

    live(cluster("m1"), story)


def test_the_operator_may_die_at_any_effect():
    spec = cluster("m1", "m2")
    bad = [str(crashed) for crashed in scenarios.sweep(lambda effect, side: scenarios.restore(spec, 1, effect, side)) if crashed.problems]
    assert bad == []
