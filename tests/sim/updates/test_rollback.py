"""An upgrade is taken back in the middle or at its end: kubelets return by themselves, control planes only if a person asks for a restore."""

import asyncio
import re
from dataclasses import replace

import pytest

from sealcluster.api import RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION, SealClusterStatus
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus
from sealcluster.core.versions.upgrade_path import minor
from sealcluster.rules.versions.end_of_life import END_OF_LIFE
from sealcluster.status.builder import status_of
from sim.scaling.test_scale_crash import STRIDE, sides, without_traces
from sim.simulate import cluster, simulate
from sim.updates.common import images, versions
from simulator import scenarios
from simulator.model.machine import MANIFESTS
from simulator.scenarios import differences
from simulator.specs import upgraded

MINUTE = 60.0
HOSTS, SMALL = ("m1", "m2", "m3", "w1", "w2"), ("m1", "w1")
OLD, NEW = "v1.34.4", "v1.35.2"


async def asked(sim):
    """Wait until the status names the restore that a person has to ask for."""
    report = await sim.until(lambda r: r.conditions[C.RECONCILING].reason == "AwaitingRestore")
    message = report.conditions[C.READY].message
    (snapshot,) = re.findall(rf" {RESTORE_ANNOTATION}=([^\s;]+)", message)
    return snapshot, message


async def restored(sim, snapshot):
    """Ask for the restore and wait for its end."""
    sim.submit(sim.desired.spec, annotations={RESTORE_ANNOTATION: snapshot})
    await sim.until(lambda r: r.view.state.restore.running)
    return await sim.settled()


async def nothing_is_left(sim, version=OLD):
    """The whole cluster runs this version, and a new operator finds nothing to do."""
    assert versions(sim) == dict.fromkeys(sim.nodes(), frozenset({version}))
    assert sim.last.view.state.version == version
    assert status_of(sim.last, SealClusterStatus()).end_of_life == END_OF_LIFE[minor(version)]
    assert not any(node.unschedulable for node in sim.kube.nodes.values())
    sim.work()
    await sim.operators[-1].kill()
    sim.start()
    await sim.settled()
    await asyncio.sleep(5 * MINUTE)
    assert {step for done in sim.work().values() for step in done} <= {"fence"}


@pytest.mark.thorough
def test_an_upgrade_that_has_touched_no_control_plane_is_taken_back_by_itself():
    async def scenario(sim):
        await sim.settled()
        sim.kube.blocked_evictions["m1"] = "pod default/db-0: disruption budget db needs 1 healthy pod"
        sim.submit(cluster(*SMALL, images=images(NEW)))
        await sim.until(lambda _: sim.kube.nodes["m1"].unschedulable)
        await sim.apply(cluster(*SMALL, images=images(OLD)))
        await nothing_is_left(sim)

    simulate(cluster(*SMALL, images=images()), scenario)


@pytest.mark.parametrize(
    ("hosts", "reached"),
    [
        pytest.param(SMALL, "w1", id="a worker"),
        pytest.param(HOSTS, "m1", id="one of three control planes"),
        pytest.param(HOSTS, "m3", id="all control planes"),
        pytest.param(HOSTS, "", id="finished"),
    ],
)
def test_kubelets_return_by_themselves_and_control_planes_after_a_restore(hosts, reached):
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster(*hosts, images=images(NEW)))
        if reached:
            await sim.until(lambda _: versions(sim)[reached] == {NEW})
        else:
            await sim.settled()
        sim.kube.nodes["w1"].labels["written"] = "later"
        sim.submit(cluster(*hosts, images=images(OLD)))
        snapshot, message = await asked(sim)
        assert f"returns to {OLD} only with a restore of etcd" in message
        assert "since 20" in message
        assert "written" in sim.kube.nodes["w1"].labels, "nothing is lost before a person asks for it"
        assert versions(sim)["w1"] == {OLD}
        assert versions(sim)["m1"] == {OLD, NEW}
        sim.work()
        await asyncio.sleep(30 * MINUTE)
        assert sim.work() == {}
        assert sim.last.conditions[C.STALLED].status is ConditionStatus.FALSE
        assert sim.last.conditions[C.AVAILABLE].status is ConditionStatus.TRUE
        await restored(sim, snapshot)
        assert "written" not in sim.kube.nodes["w1"].labels
        assert sim.voters() == [host for host in hosts if host.startswith("m")]
        await nothing_is_left(sim)
        await sim.apply(cluster(*hosts, images=images(NEW)))
        await nothing_is_left(sim, NEW)

    simulate(cluster(*hosts, images=images()), scenario)


def test_a_control_plane_that_took_a_version_on_the_way_returns_without_a_drain():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster(*HOSTS, images=images("v1.36.1")))
        await sim.until(lambda r: NEW in r.view.hosts["m1"].facts.pod_images["kube-apiserver.yaml"])
        sim.submit(cluster(*HOSTS, images=images(OLD)))
        snapshot, _ = await asked(sim)
        await restored(sim, snapshot)
        assert not any(machine.journal.get("update") for machine in sim.model.machines.values())
        await nothing_is_left(sim)

    simulate(cluster(*HOSTS, images=images()), scenario)


def test_an_upgrade_that_lost_power_between_two_static_pods_is_taken_back():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster(*HOSTS, images=images(NEW)))
        m1 = sim.machine("m1")
        while NEW not in m1.files.text(f"{MANIFESTS}/etcd.yaml"):  # noqa: ASYNC110 - no report need fall between two manifests
            await asyncio.sleep(0.02)
        assert OLD in m1.files.text(f"{MANIFESTS}/kube-apiserver.yaml")
        sim.model.power_off(m1)
        sim.submit(cluster(*HOSTS, images=images(OLD)))
        sim.model.power_on(m1)
        snapshot, _ = await asked(sim)
        await restored(sim, snapshot)
        assert NEW not in m1.files.text(f"{MANIFESTS}/etcd.yaml")
        await nothing_is_left(sim)

    simulate(cluster(*HOSTS, images=images()), scenario)


def test_a_control_plane_host_that_has_joined_since_the_upgrade_is_named_before_anything_changes():
    hosts = ("m1", "m2", "m3", "w1")

    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1", "w1", images=images(NEW)))
        await sim.apply(cluster(*hosts, images=images(NEW)))
        sim.work()
        sim.submit(cluster(*hosts, images=images(OLD)))
        report = await sim.until(lambda r: any(p.reason == "UpgradeNotSupported" for p in r.problems))
        assert f"m2 has never run {OLD}" in next(p.message for p in report.problems if p.reason == "UpgradeNotSupported")
        await sim.apply(cluster(*hosts, images=images(NEW)))
        assert sim.work() == {}

    simulate(cluster("m1", "w1", images=images()), scenario)


def test_a_snapshot_that_was_restored_with_the_newer_version_can_be_restored_again():
    hosts = ("m1", "w1")

    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster(*hosts, images=images(NEW)))
        sim.submit(cluster(*hosts, images=images(OLD)))
        snapshot, _ = await asked(sim)
        await sim.apply(cluster(*hosts, images=images(NEW)))
        await restored(sim, snapshot)
        assert versions(sim)["m1"] == {NEW}
        sim.submit(cluster(*hosts, images=images(OLD)))
        again, _ = await asked(sim)
        await restored(sim, again)
        await nothing_is_left(sim)

    simulate(cluster(*hosts, images=images()), scenario)


@pytest.mark.timeout(3600)
def test_the_operator_may_die_at_any_effect_of_the_way_back():
    before = cluster("m1", "m2", "m3", "w1")
    smooth, crashes = scenarios.crashes(lambda crash_at: scenarios.take_back(before, upgraded(before), 13, crash_at), sides(STRIDE))
    for crashed in crashes:
        assert crashed.outcome.problems == [], str(crashed)
        assert differences(without_traces(smooth.state), without_traces(crashed.outcome.state)) == [], str(crashed)


def test_the_snapshots_from_before_an_upgrade_outlive_newer_ones_for_a_week():
    kept = {"etcd": {"snapshots": {"keep": 1}}}

    async def scenario(sim):
        machines = [sim.machine("m1"), sim.machine("m2"), sim.machine("m3")]

        async def take(number):
            sim.submit(sim.desired.spec, annotations={SNAPSHOT_ANNOTATION: f"{number}"})
            before = [m.snapshots[0].number for m in machines]
            await sim.until(lambda _: all(m.snapshots[0].number > n for m, n in zip(machines, before, strict=True)))
            return [[s.version for s in m.snapshots] for m in machines]

        await sim.settled()
        await sim.apply(cluster(*HOSTS, images=images(NEW), **kept))
        await take(1)
        assert await take(2) == [[NEW, OLD]] * 3
        for machine in machines:
            entry = machine.journal["kubeadm-upgrade"]
            machine.journal["kubeadm-upgrade"] = replace(entry, time=entry.time - 8 * 86400)
        await sim.until(
            lambda r: all(r.view.clock_of(h) - h.facts.journal["kubeadm-upgrade"].time > 8 * 86400 for h in r.view.control_plane)
        )
        assert await take(3) == [[NEW]] * 3

    simulate(cluster(*HOSTS, images=images(), **kept), scenario)
