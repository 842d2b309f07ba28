"""Renewals and snapshots go on whatever else is wrong."""

import asyncio

import pytest

from sealcluster.api import RESTORE_ANNOTATION, RETIRE_AUTHORITIES_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION, SealClusterSpec
from sealcluster.engine import polling
from sim.simulate import cluster, simulate
from sim.updates.common import images
from simulator import scenarios, specs
from simulator.model import certificate_texts
from simulator.model.expiry import API_SERVER_CERTIFICATE, ETCD_CERTIFICATE, ends
from simulator.model.machine import KUBELET_CERTIFICATE, MANIFESTS, PKI

MINUTE, DAY = 60.0, 86400.0
SHORT = {"certificates": {"validity": "1h"}, "etcd": {"snapshots": {"interval": "10m"}}}


def expired(sim, *names, paths=(API_SERVER_CERTIFICATE, ETCD_CERTIFICATE, KUBELET_CERTIFICATE)):
    return [(name, path) for name in names for path in paths if ends(sim.machine(name), path) <= sim.model.now()]


def in_maintenance(spec, name):
    document = spec.dump()
    next(host for host in document["hosts"] if host["name"] == name)["maintenance"] = True
    return SealClusterSpec.model_validate(document)


async def restart_operator(sim):
    await sim.operators[-1].kill()
    sim.start()


async def assert_upkeep(sim, *names):
    """For longer than certificates live, none of these hosts has an expired one, and each takes snapshots."""
    for _ in range(7):
        await asyncio.sleep(10 * MINUTE)
        assert expired(sim, *names) == []
    assert all(sim.model.now() - sim.machine(name).snapshots[0].time < 12 * MINUTE for name in names)


def test_expired_certificates_of_kubelets_are_reported_and_replaced():
    async def scenario(sim):
        await sim.settled()
        await sim.operators[-1].kill()
        sim.model.power_off(sim.machine("w1"))
        await asyncio.sleep(25 * DAY)
        sim.start()
        await sim.until(lambda _: ends(sim.machine("m1"), API_SERVER_CERTIFICATE) > sim.model.now() + 20 * DAY)
        await sim.operators[-1].kill()
        await asyncio.sleep(6 * DAY)
        sim.model.power_on(sim.machine("w1"))
        messages = []
        sim.each.append(lambda r: messages.append(r.conditions["CertificatesValid"].message))
        sim.work()
        sim.start()
        await sim.settled(600)
        assert expired(sim, "m1", "w1") == []
        assert [name for name, steps in sim.work().items() if "kubelet-expired-certificates" in steps] == ["w1"]
        assert "the kubelet's certificate on w1 has expired" in messages

    simulate(cluster("m1", "w1", certificates={"validity": "30d"}), scenario, limit=40 * DAY)


@pytest.mark.thorough
@pytest.mark.parametrize("restore", [False, True])
def test_a_cluster_that_was_switched_off_for_longer_than_its_certificates_live_comes_back(restore):
    spec = cluster("m1", "m2", "m3", "w1", certificates={"validity": "1y"})

    async def scenario(sim):
        await sim.settled()
        snapshot = await scenarios.take_snapshots(sim)
        await sim.operators[-1].kill()
        for machine in sim.model.machines.values():
            sim.model.power_off(machine)
        await asyncio.sleep(400 * DAY)
        for machine in sim.model.machines.values():
            sim.model.power_on(machine)
        sim.submit(spec, annotations={RESTORE_ANNOTATION: snapshot} if restore else {})
        sim.start()
        report = await sim.settled(1800)
        assert expired(sim, *sim.model.machines) == []
        assert report.view.state.restore.request == (snapshot if restore else "")

    simulate(spec, scenario, limit=500 * DAY)


@pytest.mark.thorough
def test_a_host_in_maintenance_does_not_take_the_turn_of_the_others():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(in_maintenance(sim.desired.spec, "m1"))
        await assert_upkeep(sim, "m2", "m3")

    simulate(cluster("m1", "m2", "m3", **SHORT), scenario)


@pytest.mark.thorough
def test_an_api_server_that_stays_broken_delays_the_renewals_of_the_others_only_while_there_is_time():
    async def scenario(sim):
        await sim.settled()
        sim.machine("m3").manifest_copies.pop("kube-apiserver.yaml")
        sim.machine("m3").files.remove(f"{MANIFESTS}/kube-apiserver.yaml")
        await assert_upkeep(sim, "m1", "m2")

    simulate(cluster("m1", "m2", "m3", **SHORT), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("restart", [False, True])
def test_a_missing_text_stops_everything_else(restart):
    config = {"path": "etc/model.conf", "strategy": "override", "dataFrom": {"secretKeyRef": {"name": "files", "key": "a"}}}

    async def scenario(sim):
        sim.management.set("Secret", "files", {"a": "text"})
        await sim.settled()
        sim.management.drop("Secret", "files")
        sim.management.set("ConfigMap", "os", {"another.sh": "true"})
        await (restart_operator(sim) if restart else asyncio.sleep(MINUTE))
        sim.work()
        await assert_upkeep(sim, "m1")
        assert {"rootfs", "init", "os-task"}.isdisjoint(sim.work()["m1"])
        assert not sim.last.ready

    simulate(cluster("m1", rollout=specs.OS_UPDATES, configs=[config], **SHORT), scenario)


@pytest.mark.thorough
def test_an_image_that_cannot_be_pulled():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", images=images("v1.34.99"), **SHORT))
        await restart_operator(sim)
        await assert_upkeep(sim, "m1")
        assert not sim.last.view.images

    simulate(cluster("m1", **SHORT), scenario)


@pytest.mark.thorough
def test_snapshots_go_on_without_the_keys_of_the_cluster():
    async def scenario(sim):
        await sim.settled()
        sim.management.lost = {"ca"}
        await restart_operator(sim)
        sim.work()
        await asyncio.sleep(25 * MINUTE)
        assert sim.work() == {"m1": ["fence", "etcd-snapshot", "etcd-snapshot"]}

    simulate(cluster("m1", **SHORT), scenario)


@pytest.mark.thorough
def test_an_operator_that_restarts_every_few_minutes_keeps_the_schedule():
    async def scenario(sim):
        await sim.settled()
        for _ in range(27):
            await asyncio.sleep(5 * MINUTE)
            await restart_operator(sim)
        assert len(sim.machine("m1").snapshots) == 3, "the first one, and one in each of the two hours"

    simulate(cluster("m1", etcd={"snapshots": {"interval": "1h"}}), scenario)


@pytest.mark.thorough
def test_kubelets_that_renew_while_a_rotation_waits_are_not_locked_out_at_its_end():
    rotate = {ROTATE_AUTHORITIES_ANNOTATION: "1"}

    async def scenario(sim):
        await sim.settled()
        sim.submit(sim.desired.spec, annotations=rotate)
        await sim.until(lambda r: any(p.reason == "AwaitingApproval" for p in r.problems))
        await sim.operators[-1].kill()
        await asyncio.sleep(25 * DAY)
        sim.submit(sim.desired.spec, annotations=rotate | {RETIRE_AUTHORITIES_ANNOTATION: "1"})
        sim.start()
        await sim.settled()
        issuer = certificate_texts.read(sim.machine("w1").files.text(KUBELET_CERTIFICATE))["issuer"]
        assert issuer == certificate_texts.identity(sim.machine("m1").files.text(f"{PKI}/ca.crt"))

    simulate(cluster("m1", "w1", certificates={"validity": "30d"}), scenario, limit=30 * DAY)


def _waiting_upgrade(sim):
    sim.submit(cluster("m1", "w1", images=images("v1.36.1"), rollout={"approval": "Manual"}, **SHORT))


def _blocked_drain(sim):
    sim.kube.blocked_evictions["m1"] = "a disruption budget"
    sim.submit(cluster("m1", "w1", images=images("v1.35.2"), **SHORT))


def _lost_worker(sim):
    sim.model.power_off(sim.machine("w1"))
    sim.submit(cluster("m1", **SHORT))


def _cloned_machine(sim):
    sim.submit(cluster("m1", "w1", "w2", **SHORT))
    sim.machine("w2").machine_id = sim.machine("m1").machine_id


def _refused_restore(sim):
    sim.submit(sim.desired.spec, annotations={RESTORE_ANNOTATION: "m1/1"})


def _rotation_without_a_worker(sim):
    sim.model.power_off(sim.machine("w1"))
    sim.submit(sim.desired.spec, annotations={ROTATE_AUTHORITIES_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"})


@pytest.mark.thorough
@pytest.mark.parametrize(
    "obstacle", [_waiting_upgrade, _blocked_drain, _lost_worker, _cloned_machine, _refused_restore, _rotation_without_a_worker]
)
def test_whatever_waits_for_a_person(obstacle, monkeypatch):
    monkeypatch.setattr(polling, "POLL", 20.0)  # most passes only wait

    async def scenario(sim):
        await sim.settled()
        obstacle(sim)
        await assert_upkeep(sim, "m1")
        assert not sim.last.ready

    simulate(cluster("m1", "w1", **SHORT), scenario)
