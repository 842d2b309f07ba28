"""etcd is restored from a snapshot: once, whatever dies meanwhile, and only if no old member can go on."""

import asyncio
from collections import Counter

import pytest

from sealcluster.api import RESTORE_ANNOTATION, Reason, SealClusterSpec
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus
from sealcluster.core.errors import TerminalError
from sealcluster.phases.application_images import ApplicationImages
from sim.etcd.common import command_in
from sim.simulate import cluster, job_runs, simulate
from simulator import scenarios, specs
from simulator.model.catalog import add_on
from simulator.model.images import CNI, HELLO, ROOTFS
from simulator.model.machine import MANIFESTS

HOSTS = ("m1", "m2", "m3")
MINUTE = 60.0


def request(sim, snapshot):
    sim.submit(sim.desired.spec, annotations={RESTORE_ANNOTATION: snapshot})


def test_a_cluster_without_quorum_is_restored_once():
    async def scenario(sim):
        await sim.settled()
        snapshot = await scenarios.take_snapshots(sim)
        sim.kube.nodes["w1"].labels["written"] = "later"
        scenarios.lose_quorum(sim)
        await sim.until(lambda r: not r.view.cluster.reachable)
        sim.work()
        request(sim, snapshot)
        await sim.until(lambda r: r.view.state.restore.running)
        await sim.settled()
        assert sim.voters() == list(HOSTS)
        assert "written" not in sim.kube.nodes["w1"].labels
        steps = Counter(step for done in sim.work().values() for step in done)
        assert steps == {
            "etcd-restore-prepare": 3,
            "etcd-restore-stop": 3,
            "etcd-restore": 1,
            "etcd-restore-start": 2,
            "etcd-member": 4,
            "etcd-restore-refresh": 1,
        }
        await sim.operators[-1].kill()
        sim.start()
        await sim.settled()
        await asyncio.sleep(10 * MINUTE)
        assert {step for done in sim.work().values() for step in done} <= {"fence"}, "the annotation is still there"

    simulate(cluster(*HOSTS, "w1"), scenario)


def test_a_lost_quorum_is_named_together_with_the_way_out():
    async def scenario(sim):
        await sim.settled()
        await scenarios.take_snapshots(sim)
        for name in ("m2", "m3"):
            sim.model.power_off(sim.machine(name))
        await asyncio.sleep(4 * MINUTE)
        assert sim.last.conditions[C.STALLED].status is ConditionStatus.FALSE, "they may be rebooting"
        report = await sim.until(lambda r: r.conditions[C.STALLED].status is ConditionStatus.TRUE)
        message = report.conditions[C.STALLED].message
        assert "etcd has lost its quorum: 2 of 3 control-plane hosts do not answer (m2, m3)" in message
        command = command_in(message)
        sim.submit(cluster("m1", "w1"), annotations=command)
        await sim.settled()
        assert sim.voters() == ["m1"]

    simulate(cluster(*HOSTS, "w1"), scenario)


def test_a_healthy_cluster_goes_back_too_and_a_host_that_joined_later_joins_again():
    async def scenario(sim):
        await sim.settled()
        snapshot = await scenarios.take_snapshots(sim)
        await sim.apply(cluster(*HOSTS, "w1", "w2"))
        request(sim, snapshot)
        await sim.until(lambda r: r.view.state.restore.running)
        await sim.until(lambda r: r.ready and not r.view.state.restore.running)
        assert sim.nodes() == [*HOSTS, "w1", "w2"]

    simulate(cluster(*HOSTS, "w1"), scenario)


def test_applications_that_were_added_later_run_again():
    async def scenario(sim):
        await sim.settled()
        snapshot = await scenarios.take_snapshots(sim)
        before = set(sim.kube.guests)
        images = {"kubernetes": ROOTFS, "cni": CNI, "hello": HELLO}
        await sim.apply(cluster("m1", images=[{"name": name, "ref": ref} for name, ref in images.items()]))
        after = set(sim.kube.guests)
        assert after > before
        sim.work()
        request(sim, snapshot)
        await sim.until(lambda r: r.view.state.restore.running)
        await sim.settled()
        assert sim.kube.guests == after
        assert [step for step in sim.work()["m1"] if step.startswith("guest-")] == ["guest-hello"]

    simulate(cluster("m1"), scenario)


def test_nothing_is_touched_while_a_host_could_go_on_with_the_old_data():
    async def scenario(sim):
        await sim.settled()
        snapshot = await scenarios.take_snapshots(sim)
        sim.model.network.cut.add("m3")
        await sim.until(lambda r: r.view.hosts["m3"].facts is None)
        sim.work()
        request(sim, snapshot)
        report = await sim.until(lambda r: r.conditions[C.STALLED].status is ConditionStatus.TRUE)
        assert "m3 does not answer" in report.conditions[C.STALLED].message
        await asyncio.sleep(5 * MINUTE)
        assert sim.work() == {}
        sim.model.network.cut.discard("m3")
        await sim.until(lambda r: r.view.state.restore.running)
        await sim.settled()

    simulate(cluster(*HOSTS), scenario)


def test_a_host_that_dies_halfway_is_waited_for_and_drift_repair_starts_nothing():
    async def scenario(sim):
        await sim.settled()
        snapshot = await scenarios.take_snapshots(sim)
        request(sim, snapshot)
        await job_runs(sim, "m3", "etcd-restore-stop")
        sim.model.power_off(sim.machine("m3"))
        await asyncio.sleep(20 * MINUTE)
        assert not sim.last.ready
        assert not any(sim.machine(name).files.exists(f"{MANIFESTS}/kube-apiserver.yaml") for name in ("m1", "m2"))
        sim.model.power_on(sim.machine("m3"))
        await sim.settled()
        assert sim.voters() == list(HOSTS)

    simulate(cluster(*HOSTS), scenario)


def test_an_edit_during_a_restore_is_a_named_wait():
    async def scenario(sim):
        await sim.settled()
        request(sim, await scenarios.take_snapshots(sim))
        await job_runs(sim, "m1", "etcd-restore-stop")
        document = sim.desired.spec.dump()
        document["hosts"].append(specs.host("w9", 99, "worker"))
        sim.submit(SealClusterSpec.model_validate(document), annotations=sim.desired.annotations)
        report = await sim.until(lambda report: report.plans.get("claim") and report.plans["claim"].actions)
        assert [(action.host, str(action.waiting_for)) for action in report.plans["claim"].actions] == [
            ("w9", "the restore of etcd to end")
        ]
        assert report.step.phase == "etcd-restore"
        await sim.settled()
        assert sim.nodes() == ["m1", "w9"]

    simulate(cluster("m1"), scenario)


def test_another_snapshot_takes_the_place_of_one_whose_host_dies_halfway():
    async def scenario(sim):
        await sim.settled()
        snapshot = await scenarios.take_snapshots(sim)
        request(sim, snapshot)
        await job_runs(sim, "m1", "etcd-restore-stop")
        assert snapshot.startswith("m1/")
        sim.model.power_off(sim.machine("m1"))
        report = await sim.until(lambda r: r.conditions[C.STALLED].reason == "RestoreFailed")
        message = report.conditions[C.STALLED].message
        assert "no answer from m1" in message
        await sim.operators[-1].kill()
        sim.start()
        sim.submit(cluster("m2", "m3", "w1"), annotations=command_in(message))
        await sim.settled()
        assert sim.voters() == ["m2", "m3"]

    simulate(cluster(*HOSTS, "w1"), scenario)


@pytest.mark.parametrize("wrong", ["m1/1", "nonsense"])
@pytest.mark.sampled
def test_a_snapshot_that_does_not_exist_is_named(wrong):
    async def scenario(sim):
        await sim.settled()
        sim.work()
        request(sim, wrong)
        report = await sim.until(lambda r: r.conditions[C.STALLED].status is ConditionStatus.TRUE)
        assert f"restoring etcd from {wrong}: there is no such snapshot" in report.conditions[C.STALLED].message
        assert sim.work() == {}

    simulate(cluster("m1"), scenario)


def test_the_operator_may_die_at_any_effect():
    spec = cluster("m1", "m2")
    bad = [str(crashed) for crashed in scenarios.sweep(lambda effect, side: scenarios.restore(spec, 1, effect, side)) if crashed.problems]
    assert bad == []


def test_an_earlier_failure_of_other_work_does_not_stall_a_restore(monkeypatch):
    async def fail(*_):
        raise TerminalError("the script has failed", reason=Reason.HOST_CHANGE_FAILED)

    async def scenario(sim):
        await sim.settled()
        snapshot = await scenarios.take_snapshots(sim)
        monkeypatch.setattr(ApplicationImages, "apply", fail)
        first = {"name": "first", "ref": "registry.example/first:v1"}
        sim.images.add(add_on(first["ref"], "first", {"manifests/none.yaml": ""}))
        sim.submit(cluster(*HOSTS, images=[*sim.desired.spec.dump()["images"], first]))
        await sim.until(lambda r: r.blocked, 10 * MINUTE)
        request(sim, snapshot)
        blocked = []
        sim.each.append(lambda r: blocked.append(r.blocked and r.view.restoring))
        await sim.until(lambda r: r.view.state.restore.request == snapshot and not r.view.restoring)
        assert not any(blocked), "a command would end in the middle of the restore"

    simulate(cluster(*HOSTS), scenario)
