"""Renewals and snapshots go on whatever else is wrong."""

import asyncio

import pytest

from sealcluster.api import RESTORE_ANNOTATION, RETIRE_AUTHORITIES_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION, SealClusterSpec
from sealcluster.engine import polling
from sim.lives import cluster, live
from sim.updates import images
from simulator import scenarios, specs
from simulator.model import certificate_texts
from simulator.model.expiry import API_SERVER_CERTIFICATE, ETCD_CERTIFICATE, ends
from simulator.model.machine import KUBELET_CERTIFICATE, MANIFESTS, PKI

MINUTE, DAY = 60.0, 86400.0
SHORT = {"certificates": {"validity": "1h"}, "etcd": {"snapshots": {"interval": "10m"}}}


def expired(life, *names, paths=(API_SERVER_CERTIFICATE, ETCD_CERTIFICATE, KUBELET_CERTIFICATE)):
    return [(name, path) for name in names for path in paths if ends(life.machine(name), path) <= life.world.now()]


def in_maintenance(spec, name):
    document = spec.dump()
    next(host for host in document["hosts"] if host["name"] == name)["maintenance"] = True
    return SealClusterSpec.model_validate(document)


async def restart_operator(life):
    await life.sim.operators[-1].kill()
    life.begin()


async def assert_upkeep(life, *names):
    """For longer than certificates live, none of these hosts has an expired one, and each takes snapshots."""
    for _ in range(7):
        await asyncio.sleep(10 * MINUTE)
        assert expired(life, *names) == []
    assert all(life.world.now() - life.machine(name).snapshots[0].time < 12 * MINUTE for name in names)


def test_expired_certificates_of_kubelets_are_reported_and_replaced():
    async def scenario(life):
        await life.settled()
        await life.sim.operators[-1].kill()
        life.world.power_off(life.machine("w1"))
        await asyncio.sleep(25 * DAY)
        life.begin()
        await life.until(lambda _: ends(life.machine("m1"), API_SERVER_CERTIFICATE) > life.world.now() + 20 * DAY)
        await life.sim.operators[-1].kill()
        await asyncio.sleep(6 * DAY)
        life.world.power_on(life.machine("w1"))
        messages = []
        life.each.append(lambda r: messages.append(r.conditions["CertificatesValid"].message))
        life.work()
        life.begin()
        await life.settled(600)
        assert expired(life, "m1", "w1") == []
        assert [name for name, steps in life.work().items() if "kubelet-expired-certificates" in steps] == ["w1"]
        assert "the kubelet's certificate on w1 has expired" in messages

    live(cluster("m1", "w1", certificates={"validity": "30d"}), scenario, limit=40 * DAY)


@pytest.mark.thorough
@pytest.mark.parametrize("restore", [False, True])
def test_a_cluster_that_was_switched_off_for_longer_than_its_certificates_live_comes_back(restore):
    spec = cluster("m1", "m2", "m3", "w1", certificates={"validity": "1y"})

    async def scenario(life):
        await life.settled()
        snapshot = await scenarios.take_snapshots(life.sim)
        await life.sim.operators[-1].kill()
        for machine in life.world.machines.values():
            life.world.power_off(machine)
        await asyncio.sleep(400 * DAY)
        for machine in life.world.machines.values():
            life.world.power_on(machine)
        life.sim.wish(spec, annotations={RESTORE_ANNOTATION: snapshot} if restore else {})
        life.begin()
        report = await life.settled(1800)
        assert expired(life, *life.world.machines) == []
        assert report.view.state.restore.request == (snapshot if restore else "")

    live(spec, scenario, limit=500 * DAY)


@pytest.mark.thorough
def test_a_host_in_maintenance_does_not_take_the_turn_of_the_others():
    async def scenario(life):
        await life.settled()
        await life.wish(in_maintenance(life.sim.desired.spec, "m1"))
        await assert_upkeep(life, "m2", "m3")

    live(cluster("m1", "m2", "m3", **SHORT), scenario)


@pytest.mark.thorough
def test_an_api_server_that_stays_broken_delays_the_renewals_of_the_others_only_while_there_is_time():
    async def scenario(life):
        await life.settled()
        life.machine("m3").manifest_copies.pop("kube-apiserver.yaml")
        life.machine("m3").files.remove(f"{MANIFESTS}/kube-apiserver.yaml")
        await assert_upkeep(life, "m1", "m2")

    live(cluster("m1", "m2", "m3", **SHORT), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("restart", [False, True])
def test_a_missing_text_stops_everything_else(restart):
    config = {"path": "etc/model.conf", "strategy": "override", "dataFrom": {"secretKeyRef": {"name": "files", "key": "a"}}}

    async def scenario(life):
        life.sim.management.set("Secret", "files", {"a": "text"})
        await life.settled()
        life.sim.management.drop("Secret", "files")
        life.sim.management.set("ConfigMap", "os", {"another.sh": "true"})
        await (restart_operator(life) if restart else asyncio.sleep(MINUTE))
        life.work()
        await assert_upkeep(life, "m1")
        assert {"rootfs", "init", "os-task"}.isdisjoint(life.work()["m1"])
        assert not life.last.ready

    live(cluster("m1", rollout=specs.OS_UPDATES, configs=[config], **SHORT), scenario)


@pytest.mark.thorough
def test_an_image_that_cannot_be_pulled():
    async def scenario(life):
        await life.settled()
        life.sim.wish(cluster("m1", images=images("v1.34.99"), **SHORT))
        await restart_operator(life)
        await assert_upkeep(life, "m1")
        assert not life.last.view.images

    live(cluster("m1", **SHORT), scenario)


@pytest.mark.thorough
def test_snapshots_go_on_without_the_keys_of_the_cluster():
    async def scenario(life):
        await life.settled()
        life.sim.management.lost = {"ca"}
        await restart_operator(life)
        life.work()
        await asyncio.sleep(25 * MINUTE)
        assert life.work() == {"m1": ["fence", "etcd-snapshot", "etcd-snapshot"]}

    live(cluster("m1", **SHORT), scenario)


@pytest.mark.thorough
def test_an_operator_that_restarts_every_few_minutes_keeps_the_schedule():
    async def scenario(life):
        await life.settled()
        for _ in range(27):
            await asyncio.sleep(5 * MINUTE)
            await restart_operator(life)
        assert len(life.machine("m1").snapshots) == 2

    live(cluster("m1", etcd={"snapshots": {"interval": "1h"}}), scenario)


@pytest.mark.thorough
def test_kubelets_that_renew_while_a_rotation_waits_are_not_locked_out_at_its_end():
    rotate = {ROTATE_AUTHORITIES_ANNOTATION: "1"}

    async def scenario(life):
        await life.settled()
        life.sim.wish(life.sim.desired.spec, annotations=rotate)
        await life.until(lambda r: any(p.reason == "AwaitingApproval" for p in r.problems))
        await life.sim.operators[-1].kill()
        await asyncio.sleep(25 * DAY)
        life.sim.wish(life.sim.desired.spec, annotations=rotate | {RETIRE_AUTHORITIES_ANNOTATION: "1"})
        life.begin()
        await life.settled()
        issuer = certificate_texts.read(life.machine("w1").files.text(KUBELET_CERTIFICATE))["issuer"]
        assert issuer == certificate_texts.identity(life.machine("m1").files.text(f"{PKI}/ca.crt"))

    live(cluster("m1", "w1", certificates={"validity": "30d"}), scenario, limit=30 * DAY)


def _waiting_upgrade(life):
    life.sim.wish(cluster("m1", "w1", images=images("v1.36.1"), rollout={"approval": "Manual"}, **SHORT))


def _blocked_drain(life):
    life.kube.blocked_evictions["m1"] = "a disruption budget"
    life.sim.wish(cluster("m1", "w1", images=images("v1.35.2"), **SHORT))


def _lost_worker(life):
    life.world.power_off(life.machine("w1"))
    life.sim.wish(cluster("m1", **SHORT))


def _cloned_machine(life):
    life.sim.wish(cluster("m1", "w1", "w2", **SHORT))
    life.machine("w2").machine_id = life.machine("m1").machine_id


def _refused_restore(life):
    life.sim.wish(life.sim.desired.spec, annotations={RESTORE_ANNOTATION: "m1/1"})


def _rotation_without_a_worker(life):
    life.world.power_off(life.machine("w1"))
    life.sim.wish(life.sim.desired.spec, annotations={ROTATE_AUTHORITIES_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"})


@pytest.mark.thorough
@pytest.mark.parametrize(
    "obstacle", [_waiting_upgrade, _blocked_drain, _lost_worker, _cloned_machine, _refused_restore, _rotation_without_a_worker]
)
def test_whatever_waits_for_a_person(obstacle, monkeypatch):
    monkeypatch.setattr(polling, "POLL", 20.0)  # most passes only wait

    async def scenario(life):
        await life.settled()
        obstacle(life)
        await assert_upkeep(life, "m1")
        assert not life.last.ready

    live(cluster("m1", "w1", **SHORT), scenario)
