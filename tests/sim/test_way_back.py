"""An upgrade is taken back in the middle or at its end: kubelets return by themselves, control planes only if a person asks for a restore."""

import asyncio
import re
from dataclasses import replace

import pytest

from sealcluster.api import RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus
from sealcluster.cli.errors import cli_remedy
from sim.lives import cluster, live
from sim.test_scale_crash import STRIDE, sides, without_traces
from sim.updates import images, versions
from simulator import scenarios
from simulator.model.machine import MANIFESTS
from simulator.scenarios import differences
from simulator.specs import upgraded

MINUTE = 60.0
HOSTS, SMALL = ("m1", "m2", "m3", "w1", "w2"), ("m1", "w1")
OLD, NEW = "v1.34.4", "v1.35.2"


async def asked(life):
    """Wait until the status names the restore that a person has to ask for."""
    report = await life.until(lambda r: r.conditions[C.RECONCILING].reason == "AwaitingRestore")
    message = report.conditions[C.READY].message
    (snapshot,) = re.findall(rf"--overwrite {RESTORE_ANNOTATION}=([^\s;]+)", message)
    return snapshot, message


async def restored(life, snapshot):
    """Ask for the restore and wait for its end."""
    life.sim.wish(life.sim.desired.spec, annotations={RESTORE_ANNOTATION: snapshot})
    await life.until(lambda r: r.view.state.restore.running)
    return await life.settled()


async def nothing_is_left(life, version=OLD):
    """The whole cluster runs this version, and a new operator finds nothing to do."""
    assert versions(life) == dict.fromkeys(life.nodes(), frozenset({version}))
    assert life.last.view.state.version == version
    assert not any(node.unschedulable for node in life.kube.nodes.values())
    life.work()
    await life.sim.operators[-1].kill()
    life.begin()
    await life.settled()
    await asyncio.sleep(5 * MINUTE)
    assert {step for done in life.work().values() for step in done} <= {"fence"}


@pytest.mark.thorough
def test_an_upgrade_that_has_touched_no_control_plane_is_taken_back_by_itself():
    async def story(life):
        await life.settled()
        life.kube.blocked_evictions["m1"] = "pod default/db-0: disruption budget db needs 1 healthy pod"
        life.sim.wish(cluster(*SMALL, images=images(NEW)))
        await life.until(lambda _: life.kube.nodes["m1"].unschedulable)
        await life.wish(cluster(*SMALL, images=images(OLD)))
        await nothing_is_left(life)

    live(cluster(*SMALL, images=images()), story)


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
    async def story(life):
        await life.settled()
        life.sim.wish(cluster(*hosts, images=images(NEW)))
        if reached:
            await life.until(lambda _: versions(life)[reached] == {NEW})
        else:
            await life.settled()
        life.kube.nodes["w1"].labels["written"] = "later"
        life.sim.wish(cluster(*hosts, images=images(OLD)))
        snapshot, message = await asked(life)
        assert f"returns to {OLD} only with a restore of etcd" in message
        assert "since 20" in message
        assert "written" in life.kube.nodes["w1"].labels, "nothing is lost before a person asks for it"
        assert versions(life)["w1"] == {OLD}
        assert versions(life)["m1"] == {OLD, NEW}
        life.work()
        await asyncio.sleep(30 * MINUTE)
        assert life.work() == {}
        assert life.last.conditions[C.STALLED].status is ConditionStatus.FALSE
        assert life.last.conditions[C.AVAILABLE].status is ConditionStatus.TRUE
        await restored(life, snapshot)
        assert "written" not in life.kube.nodes["w1"].labels
        assert life.voters() == [host for host in hosts if host.startswith("m")]
        await nothing_is_left(life)
        await life.wish(cluster(*hosts, images=images(NEW)))
        await nothing_is_left(life, NEW)

    live(cluster(*hosts, images=images()), story)


def test_a_control_plane_that_took_a_version_on_the_way_returns_without_a_drain():
    async def story(life):
        await life.settled()
        life.sim.wish(cluster(*HOSTS, images=images("v1.36.1")))
        await life.until(lambda r: NEW in r.view.hosts["m1"].facts.pod_images["kube-apiserver.yaml"])
        life.sim.wish(cluster(*HOSTS, images=images(OLD)))
        snapshot, _ = await asked(life)
        await restored(life, snapshot)
        assert not any(machine.journal.get("update") for machine in life.world.machines.values())
        await nothing_is_left(life)

    live(cluster(*HOSTS, images=images()), story)


def test_an_upgrade_that_lost_power_between_two_static_pods_is_taken_back():
    async def story(life):
        await life.settled()
        life.sim.wish(cluster(*HOSTS, images=images(NEW)))
        m1 = life.machine("m1")
        await life.until(lambda _: NEW in m1.files.text(f"{MANIFESTS}/etcd.yaml"))
        assert OLD in m1.files.text(f"{MANIFESTS}/kube-apiserver.yaml")
        life.world.power_off(m1)
        life.sim.wish(cluster(*HOSTS, images=images(OLD)))
        life.world.power_on(m1)
        snapshot, _ = await asked(life)
        await restored(life, snapshot)
        assert NEW not in m1.files.text(f"{MANIFESTS}/etcd.yaml")
        await nothing_is_left(life)

    live(cluster(*HOSTS, images=images()), story)


def test_a_control_plane_host_that_has_joined_since_the_upgrade_is_named_before_anything_changes():
    hosts = ("m1", "m2", "m3", "w1")

    async def story(life):
        await life.settled()
        await life.wish(cluster("m1", "w1", images=images(NEW)))
        await life.wish(cluster(*hosts, images=images(NEW)))
        life.work()
        life.sim.wish(cluster(*hosts, images=images(OLD)))
        report = await life.until(lambda r: any(p.reason == "UpgradeNotSupported" for p in r.problems))
        assert f"m2 has never run {OLD}" in next(p.message for p in report.problems if p.reason == "UpgradeNotSupported")
        await life.wish(cluster(*hosts, images=images(NEW)))
        assert life.work() == {}

    live(cluster("m1", "w1", images=images()), story)


def test_a_snapshot_that_was_restored_with_the_newer_version_can_be_restored_again():
    hosts = ("m1", "w1")

    async def story(life):
        await life.settled()
        await life.wish(cluster(*hosts, images=images(NEW)))
        life.sim.wish(cluster(*hosts, images=images(OLD)))
        snapshot, _ = await asked(life)
        await life.wish(cluster(*hosts, images=images(NEW)))
        await restored(life, snapshot)
        assert versions(life)["m1"] == {NEW}
        life.sim.wish(cluster(*hosts, images=images(OLD)))
        again, _ = await asked(life)
        await restored(life, again)
        await nothing_is_left(life)

    live(cluster(*hosts, images=images()), story)


@pytest.mark.timeout(3600)
def test_the_operator_may_die_at_any_effect_of_the_way_back():
    before = cluster("m1", "m2", "m3", "w1")
    smooth, crashes = scenarios.crashes(lambda crash_at: scenarios.take_back(before, upgraded(before), 13, crash_at), sides(STRIDE))
    for crashed in crashes:
        assert crashed.outcome.problems == [], str(crashed)
        assert differences(without_traces(smooth.state), without_traces(crashed.outcome.state)) == [], str(crashed)


def test_the_restore_is_named_for_the_command_line():
    remedy = f"to restore it: kubectl annotate sealcluster demo -n default --overwrite {RESTORE_ANNOTATION}=m1/48213@again; to lose nothing, wait"
    assert cli_remedy(remedy) == "to restore it: sealcluster restore demo --snapshot m1/48213; to lose nothing, wait"


def test_the_snapshots_from_before_an_upgrade_outlive_newer_ones_for_a_week():
    kept = {"etcd": {"snapshots": {"keep": 1}}}

    async def story(life):
        machines = [life.machine("m1"), life.machine("m2"), life.machine("m3")]

        async def take(number):
            life.sim.wish(life.sim.desired.spec, annotations={SNAPSHOT_ANNOTATION: f"{number}"})
            before = [m.snapshots[0].number for m in machines]
            await life.until(lambda _: all(m.snapshots[0].number > n for m, n in zip(machines, before, strict=True)))
            return [[s.version for s in m.snapshots] for m in machines]

        await life.settled()
        await life.wish(cluster(*HOSTS, images=images(NEW), **kept))
        await take(1)
        assert await take(2) == [[NEW, OLD]] * 3
        for machine in machines:
            entry = machine.journal["kubeadm-upgrade"]
            machine.journal["kubeadm-upgrade"] = replace(entry, time=entry.time - 8 * 86400)
        await life.until(
            lambda r: all(r.view.clock_of(h) - h.facts.journal["kubeadm-upgrade"].time > 8 * 86400 for h in r.view.control_plane)
        )
        assert await take(3) == [[NEW]] * 3

    live(cluster(*HOSTS, images=images(), **kept), story)
