"""Hosts that a person sets aside: drained, then left alone, and taken back when the field goes."""

import asyncio

import pytest

from sealcluster.api import SealClusterStatus
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus, HostState
from sealcluster.engine.command_end import is_finished
from sealcluster.status.builder import make_status
from sealcluster.status.conditions import moment
from sim.simulate import rows, simulate
from simulator import scenarios, specs
from simulator.effects import SIDES
from simulator.model.catalog import add_on
from simulator.model.control_plane import kubelet_version
from simulator.specs import upgraded

HOUR = 3600.0


def cluster(*names, aside=(), **more):
    """A cluster of these hosts, some of them in maintenance."""
    return specs.spec(hosts=[{**row, "maintenance": row["name"] in aside} for row in rows(*names)], **more)


def states(report):
    """State of each host, as people see it."""
    return {h.name: h.state for h in make_status(report, SealClusterStatus(), moment(report.view.now)).hosts}


def cordoned(sim):
    return {name for name, node in sim.kube.nodes.items() if node.unschedulable}


@pytest.mark.thorough
def test_a_worker_is_drained_switched_off_and_taken_back():
    async def scenario(sim):
        await sim.settled()
        sim.kube.nodes["w1"].pods = 12
        report = await sim.apply(cluster("m1", "w1", "w2", aside=["w1"]))
        assert cordoned(sim) == {"w1"}
        assert sim.kube.nodes["w1"].pods == 0
        assert states(report)["w1"] is HostState.MAINTENANCE
        sim.machine("w1").units.stop("containerd", sim.model.now())
        sim.work()
        await asyncio.sleep(HOUR)
        assert "w1" not in sim.work(), "nothing is repaired there"
        sim.model.power_off(sim.machine("w1"))
        await asyncio.sleep(HOUR)
        assert sim.last.ready
        assert states(sim.last)["w1"] is HostState.MAINTENANCE
        assert "in maintenance: w1" in sim.last.conditions[C.WORKERS_READY].message
        await sim.operators[-1].kill()
        operator = sim.start()
        await sim.settled()
        await asyncio.sleep(scenarios.QUIET)
        assert operator.effects.names == ["management: save state"], "a new operator only takes over"
        sim.model.power_on(sim.machine("w1"))
        await sim.apply(cluster("m1", "w1", "w2"))
        assert cordoned(sim) == set()
        assert sim.management.history[-1].inventory["w1"].drained == ""

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_a_host_that_comes_back_gets_what_it_missed_before_it_takes_pods():
    async def scenario(sim):
        await sim.settled()
        before = cluster("m1", "w1", "w2", aside=["w1"], rollout={"maxUnavailable": 2})
        await sim.apply(before)
        await sim.apply(upgraded(before))
        new = kubelet_version(sim.machine("w2"))
        assert kubelet_version(sim.machine("w1")) != new
        assert cordoned(sim) == {"w1"}
        schedulable = []
        sim.each.append(lambda r: schedulable.append(kubelet_version(sim.machine("w1"))) if not cordoned(sim) else None)
        await sim.apply(upgraded(cluster("m1", "w1", "w2", rollout={"maxUnavailable": 2})))
        assert set(schedulable) == {new}

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_hosts_in_maintenance_count_as_unavailable():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "w1", "w2", "w3", aside=["w1", "w2"]))
        report = await sim.until(
            lambda r: any("maxUnavailable" in str(a.waiting_for) for a in r.plans["maintenance"].actions) and not r.running
        )
        assert cordoned(sim) == {"w1"}
        await sim.apply(cluster("m1", "w1", "w2", "w3", aside=["w2"]))
        assert cordoned(sim) == {"w2"}
        sim.submit(upgraded(cluster("m1", "w1", "w2", "w3", aside=["w2"])))
        report = await sim.until(lambda r: any("maintenance of w2" in str(a.waiting_for) for a in r.plans["rollout"].actions))
        await asyncio.sleep(HOUR)
        assert cordoned(sim) == {"w2"}
        assert report.conditions[C.AVAILABLE].status is ConditionStatus.TRUE
        await sim.apply(upgraded(cluster("m1", "w1", "w2", "w3")))
        assert cordoned(sim) == set()

    simulate(cluster("m1", "w1", "w2", "w3"), scenario)


def test_a_host_that_comes_back_and_waits_for_its_update_keeps_no_other_from_maintenance():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1", "w1", "w2", aside=["w1"]))
        sim.submit(upgraded(cluster("m1", "w1", "w2", aside=["w2"])))
        await sim.until(lambda r: "w2" in cordoned(sim) and not r.running)
        assert cordoned(sim) == {"w2"}
        await sim.apply(upgraded(cluster("m1", "w1", "w2")))
        assert cordoned(sim) == set()

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_a_control_plane_host_is_set_aside_only_if_etcd_can_do_without_it():
    async def scenario(sim):
        await sim.settled()
        sim.model.power_off(sim.machine("m3"))
        await sim.until(lambda r: r.view.hosts["m3"].error is not None)
        sim.submit(cluster("m1", "m2", "m3", "w1", aside=["m2"]))
        report = await sim.until(lambda r: any(a.waiting_for for a in r.plans["maintenance"].actions))
        assert "1 of 3 would be left, 2 are needed" in report.plans["maintenance"].actions[0].waiting_for.text
        await asyncio.sleep(HOUR)
        assert cordoned(sim) == set()
        sim.model.power_on(sim.machine("m3"))
        await sim.settled()
        assert cordoned(sim) == {"m2"}
        sim.model.power_off(sim.machine("m2"))
        report = await sim.until(lambda r: r.conditions[C.ETCD_HEALTHY].status is ConditionStatus.FALSE)
        assert not report.ready, "etcd can lose no other member"
        sim.model.power_on(sim.machine("m2"))
        await sim.apply(cluster("m1", "m2", "m3", "w1"))

    simulate(cluster("m1", "m2", "m3", "w1"), scenario)


def test_a_broken_host_is_set_aside_and_the_rollout_goes_on():
    async def scenario(sim):
        await sim.settled()
        spec = {"rollout": {"maxUnavailable": 2}}
        sim.submit(upgraded(cluster("m1", "w1", "w2", **spec)))
        await sim.until(lambda r: "w1" in r.view.updates.updating)
        sim.model.power_off(sim.machine("w1"))
        await sim.apply(upgraded(cluster("m1", "w1", "w2", aside=["w1"], **spec)))
        assert kubelet_version(sim.machine("w2")) == kubelet_version(sim.machine("m1"))
        sim.model.power_on(sim.machine("w1"))
        await sim.apply(upgraded(cluster("m1", "w1", "w2", **spec)))
        assert kubelet_version(sim.machine("w1")) == kubelet_version(sim.machine("m1"))

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_a_new_host_joins_after_its_maintenance():
    async def scenario(sim):
        await sim.settled()
        assert sim.nodes() == ["m1", "w2"]
        assert states(sim.last)["w1"] is HostState.MAINTENANCE
        await sim.apply(cluster("m1", "w1", "w2"))
        assert sim.nodes() == ["m1", "w1", "w2"]

    simulate(cluster("m1", "w1", "w2", aside=["w1"]), scenario)


@pytest.mark.timeout(3600)
@pytest.mark.parametrize("side", SIDES)
@pytest.mark.parametrize("back", [False, True], ids=["set aside", "taken back"])
def test_hosts_survive_the_operators_death_at_any_effect(back, side):
    names, more = ("m1", "m2", "m3", "w1"), {"rollout": {"maxUnavailable": 2}}
    at_work, aside = cluster(*names, **more), cluster(*names, aside=["m1", "w1"], **more)
    before, after = (aside, at_work) if back else (at_work, aside)
    smooth, crashes = scenarios.crashes(lambda crash_at: scenarios.edit(before, after, 3, crash_at, created=at_work), lambda _: [side])
    for crashed in crashes:
        assert crashed.outcome.problems == [], str(crashed)
        assert crashed.outcome.state["nodes"] == smooth.state["nodes"], str(crashed)


def test_a_new_control_plane_host_in_maintenance_holds_up_no_other():
    async def scenario(sim):
        await sim.until(lambda r: r.view.initialized and r.view.joined(r.view.hosts["m3"]))
        assert sim.machine("m2").owner is None
        await sim.apply(cluster("m1", "m2", "m3", "w1"))
        assert sim.voters() == ["m1", "m2", "m3"]

    simulate(cluster("m1", "m2", "m3", "w1", aside=["m2"]), scenario)


def test_a_deletion_cleans_a_host_in_maintenance():
    async def scenario(sim):
        await sim.settled()
        spec = cluster("m1", "w1", aside=["w1"], deletionPolicy="Reset")
        await sim.apply(spec)
        sim.submit(spec, deleting=True)
        await sim.until(lambda _: False)
        assert sim.clean("m1", "w1") == []

    simulate(cluster("m1", "w1"), scenario)


def test_a_command_does_not_wait_for_the_copy_of_the_images_on_a_host_in_maintenance():
    def with_add_on(version, *aside):
        images = [*specs.spec().dump()["images"], {"name": "first", "ref": f"registry.example/first:{version}"}]
        return cluster("m1", "m2", "m3", aside=aside, images=images)

    async def scenario(sim):
        for version in ("v1", "v2"):
            sim.images.add(add_on(f"registry.example/first:{version}", "first", {"manifests/none.yaml": f"# {version}"}))
        await sim.settled()
        await sim.apply(with_add_on("v1", "m3"))
        sim.submit(with_add_on("v2", "m3"))
        await asyncio.sleep(200)
        assert is_finished(sim.last)

    simulate(with_add_on("v1"), scenario)
