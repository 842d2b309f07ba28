"""Hosts that a person sets aside: drained, then left alone, and taken back when the field goes."""

import asyncio

import pytest

from sealcluster.api import SealClusterStatus
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus, HostState
from sealcluster.status.builder import make_status
from sealcluster.status.conditions import moment
from sim.lives import live, rows
from simulator import scenarios, specs
from simulator.effects import SIDES
from simulator.model.control_plane import kubelet_version
from simulator.specs import upgraded

HOUR = 3600.0


def cluster(*names, aside=(), **more):
    """A cluster of these hosts, some of them in maintenance."""
    return specs.spec(hosts=[{**row, "maintenance": row["name"] in aside} for row in rows(*names)], **more)


def states(report):
    """State of each host, as people see it."""
    return {h.name: h.state for h in make_status(report, SealClusterStatus(), moment(report.view.now)).hosts}


def cordoned(life):
    return {name for name, node in life.kube.nodes.items() if node.unschedulable}


def test_a_worker_is_drained_switched_off_and_taken_back():
    async def story(life):
        await life.settled()
        life.kube.nodes["w1"].pods = 12
        report = await life.wish(cluster("m1", "w1", "w2", aside=["w1"]))
        assert cordoned(life) == {"w1"}
        assert life.kube.nodes["w1"].pods == 0
        assert states(report)["w1"] is HostState.MAINTENANCE
        life.machine("w1").units.stop("containerd", life.world.now())
        life.work()
        await asyncio.sleep(HOUR)
        assert "w1" not in life.work(), "nothing is repaired there"
        life.world.power_off(life.machine("w1"))
        await asyncio.sleep(HOUR)
        assert life.last.ready
        assert states(life.last)["w1"] is HostState.MAINTENANCE
        assert "in maintenance: w1" in life.last.conditions[C.WORKERS_READY].message
        await life.sim.operators[-1].kill()
        operator = life.sim.start()
        await life.settled()
        await asyncio.sleep(scenarios.QUIET)
        assert operator.effects.names == ["management: save state"], "a new operator only takes over"
        life.world.power_on(life.machine("w1"))
        await life.wish(cluster("m1", "w1", "w2"))
        assert cordoned(life) == set()
        assert life.sim.management.history[-1].inventory["w1"].drained == ""

    live(cluster("m1", "w1", "w2"), story)


def test_a_host_that_comes_back_gets_what_it_missed_before_it_takes_pods():
    async def story(life):
        await life.settled()
        before = cluster("m1", "w1", "w2", aside=["w1"], rollout={"maxUnavailable": 2})
        await life.wish(before)
        await life.wish(upgraded(before))
        new = kubelet_version(life.machine("w2"))
        assert kubelet_version(life.machine("w1")) != new
        assert cordoned(life) == {"w1"}
        schedulable = []
        life.each.append(lambda r: schedulable.append(kubelet_version(life.machine("w1"))) if not cordoned(life) else None)
        await life.wish(upgraded(cluster("m1", "w1", "w2", rollout={"maxUnavailable": 2})))
        assert set(schedulable) == {new}

    live(cluster("m1", "w1", "w2"), story)


def test_hosts_in_maintenance_count_as_unavailable():
    async def story(life):
        await life.settled()
        life.sim.wish(cluster("m1", "w1", "w2", "w3", aside=["w1", "w2"]))
        report = await life.until(
            lambda r: any("maxUnavailable" in a.waiting_for for a in r.plans["maintenance"].actions) and not r.running
        )
        assert cordoned(life) == {"w1"}
        await life.wish(cluster("m1", "w1", "w2", "w3", aside=["w2"]))
        assert cordoned(life) == {"w2"}
        life.sim.wish(upgraded(cluster("m1", "w1", "w2", "w3", aside=["w2"])))
        report = await life.until(lambda r: any("maintenance of w2" in a.waiting_for for a in r.plans["rollout"].actions))
        await asyncio.sleep(HOUR)
        assert cordoned(life) == {"w2"}
        assert report.conditions[C.AVAILABLE].status is ConditionStatus.TRUE
        await life.wish(upgraded(cluster("m1", "w1", "w2", "w3")))
        assert cordoned(life) == set()

    live(cluster("m1", "w1", "w2", "w3"), story)


def test_a_host_that_comes_back_and_waits_for_its_update_keeps_no_other_from_maintenance():
    async def story(life):
        await life.settled()
        await life.wish(cluster("m1", "w1", "w2", aside=["w1"]))
        life.sim.wish(upgraded(cluster("m1", "w1", "w2", aside=["w2"])))
        await life.until(lambda r: "w2" in cordoned(life) and not r.running)
        await life.wish(upgraded(cluster("m1", "w1", "w2")))
        assert cordoned(life) == set()

    live(cluster("m1", "w1", "w2"), story)


def test_a_control_plane_host_is_set_aside_only_if_etcd_can_do_without_it():
    async def story(life):
        await life.settled()
        life.world.power_off(life.machine("m3"))
        await life.until(lambda r: r.view.hosts["m3"].error is not None)
        life.sim.wish(cluster("m1", "m2", "m3", "w1", aside=["m2"]))
        report = await life.until(lambda r: any(a.waiting_for for a in r.plans["maintenance"].actions))
        assert "1 of 3 would be left, 2 are needed" in report.plans["maintenance"].actions[0].waiting_for
        await asyncio.sleep(HOUR)
        assert cordoned(life) == set()
        life.world.power_on(life.machine("m3"))
        await life.settled()
        assert cordoned(life) == {"m2"}
        life.world.power_off(life.machine("m2"))
        report = await life.until(lambda r: r.conditions[C.ETCD_HEALTHY].status is ConditionStatus.FALSE)
        assert not report.ready, "etcd can lose no other member"
        life.world.power_on(life.machine("m2"))
        await life.wish(cluster("m1", "m2", "m3", "w1"))

    live(cluster("m1", "m2", "m3", "w1"), story)


def test_a_broken_host_is_set_aside_and_the_rollout_goes_on():
    async def story(life):
        await life.settled()
        spec = {"rollout": {"maxUnavailable": 2}}
        life.sim.wish(upgraded(cluster("m1", "w1", "w2", **spec)))
        await life.until(lambda r: "w1" in r.view.updates.updating)
        life.world.power_off(life.machine("w1"))
        await life.wish(upgraded(cluster("m1", "w1", "w2", aside=["w1"], **spec)))
        assert kubelet_version(life.machine("w2")) == kubelet_version(life.machine("m1"))
        life.world.power_on(life.machine("w1"))
        await life.wish(upgraded(cluster("m1", "w1", "w2", **spec)))
        assert kubelet_version(life.machine("w1")) == kubelet_version(life.machine("m1"))

    live(cluster("m1", "w1", "w2"), story)


def test_a_new_host_joins_after_its_maintenance():
    async def story(life):
        await life.settled()
        assert life.nodes() == ["m1", "w2"]
        assert states(life.last)["w1"] is HostState.MAINTENANCE
        await life.wish(cluster("m1", "w1", "w2"))
        assert life.nodes() == ["m1", "w1", "w2"]

    live(cluster("m1", "w1", "w2", aside=["w1"]), story)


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
    async def story(life):
        await life.until(lambda r: r.view.initialized and r.view.joined(r.view.hosts["m3"]))
        assert life.machine("m2").owner is None
        await life.wish(cluster("m1", "m2", "m3", "w1"))
        assert life.voters() == ["m1", "m2", "m3"]

    live(cluster("m1", "m2", "m3", "w1", aside=["m2"]), story)


def test_a_deletion_cleans_a_host_in_maintenance():
    async def story(life):
        await life.settled()
        spec = cluster("m1", "w1", aside=["w1"], deletionPolicy="Reset")
        await life.wish(spec)
        life.sim.wish(spec, deleting=True)
        await life.until(lambda _: False)
        assert life.clean("m1", "w1") == []

    live(cluster("m1", "w1"), story)
