"""A disruption budget blocks a drain: it is named before the first drain, and nothing else is disturbed."""

import asyncio

import pytest

from sealcluster.api import SealClusterStatus
from sealcluster.cli.output import plan_table
from sealcluster.engine import Engine
from sealcluster.phases.rollout import DRAIN, Rollout
from sealcluster.status.builder import make_status
from sealcluster.status.conditions import moment
from sim.simulate import cluster, rows, simulate
from sim.updates.common import images, push
from simulator.model.control_plane import kubelet_version
from simulator.model.machine import REBOOT_REQUIRED
from simulator.specs import OS_UPDATES, spec, upgraded


def test_no_other_worker_is_drained_while_a_blocked_drain_waits_for_one_that_lost_power():
    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        sim.kube.blocked_evictions["w1"] = "pod default/db-0: disruption budget db needs 1 healthy pod"
        sim.submit(cluster("m1", "w1", "w2", "w3", images=images("v1.35.2")))
        await sim.until(lambda _: sim.kube.nodes["w1"].unschedulable)
        sim.model.power_off(sim.machine("w2"))
        await sim.until(lambda _: not sim.kube.nodes["w2"].ready)
        await sim.until(lambda r: Rollout.key("w1", DRAIN) not in r.view.running_keys)
        sim.model.power_on(sim.machine("w2"))
        for _ in range(300):
            await asyncio.sleep(1)
            assert not sim.kube.nodes["w2"].unschedulable
        sim.kube.blocked_evictions.clear()
        await sim.settled()

    simulate(cluster("m1", "w1", "w2", "w3", images=images()), scenario)


def test_a_blocked_drain_touches_nothing_and_names_the_budget():
    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        sim.kube.blocked_evictions["w1"] = "pod default/db-0: disruption budget db needs 1 healthy pod"
        sim.submit(cluster("m1", "w1", "w2", images=images("v1.35.2")))
        report = await sim.until(lambda r: any(p.reason == "DrainBlocked" for p in r.problems))
        assert "budget db" in next(p.message for p in report.problems if p.reason == "DrainBlocked")
        assert {kubelet_version(sim.machine(n)) for n in ("w1", "w2")} == {"v1.34.4"}
        sim.kube.blocked_evictions.clear()
        await sim.settled()

    simulate(cluster("m1", "w1", "w2", images=images()), scenario)


@pytest.mark.sampled
def test_a_budget_holds_although_the_only_other_worker_takes_no_pods_at_the_moment():
    async def scenario(sim):
        await sim.settled()
        sim.kube.nodes["w1"].pods = 6
        sim.kube.nodes["w2"].unschedulable = True
        sim.kube.blocked_evictions["w1"] = "pod default/db-0: disruption budget db needs 1 healthy pod"
        sim.machine("w1").files.write(REBOOT_REQUIRED, b"")
        sim.submit(cluster("m1", "w1", "w2", rollout={"reboot": "IfRequired", "maxUnavailable": 2}))
        await sim.until(lambda r: any(p.reason == "DrainBlocked" for p in r.problems))
        assert sim.machine("w1").boots == 1
        sim.kube.blocked_evictions.clear()
        await sim.until(lambda _: sim.machine("w1").boots == 2)
        assert sim.kube.nodes["w1"].pods == 0

    simulate(cluster("m1", "w1", "w2"), scenario)


@pytest.mark.parametrize("removed", [True, False], ids=["removal", "update"])
def test_a_blocked_drain_goes_on_although_another_worker_is_set_aside_meanwhile(removed):
    async def scenario(sim):
        await sim.settled()
        sim.kube.nodes["w1"].pods = 6
        sim.kube.blocked_evictions["w1"] = "pod default/db-0: disruption budget db needs 1 healthy pod"
        names = [name for name in ("m1", "w1", "w2") if name != "w1" or not removed]
        sim.submit(cluster(*names) if removed else upgraded(cluster(*names)))
        await sim.until(lambda r: any(p.reason == "DrainBlocked" for p in r.problems))
        hosts = [{**row, "maintenance": row["name"] == "w2"} for row in rows(*names)]
        sim.submit(spec(hosts=hosts) if removed else upgraded(spec(hosts=hosts)))
        await sim.until(lambda r: any("w1 to" in str(a.waiting_for) for a in r.plans["maintenance"].actions))
        sim.kube.blocked_evictions.clear()
        await sim.settled()
        assert {name for name, node in sim.kube.nodes.items() if node.unschedulable} == {"w2"}

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_a_removal_that_drains_does_not_wait_for_hosts_that_wait_for_an_update():
    async def scenario(sim):
        await sim.settled()
        sim.kube.nodes["m2"].pods = 6
        sim.kube.blocked_evictions["m2"] = "pod default/db-0: disruption budget db needs 1 healthy pod"
        sim.submit(cluster("m1", "m3"))
        await sim.until(lambda _: sim.kube.nodes["m2"].unschedulable)
        sim.submit(upgraded(cluster("m1", "m3", "m4")))
        await asyncio.sleep(60)
        sim.kube.blocked_evictions.clear()
        await sim.settled()
        assert sim.voters() == ["m1", "m3", "m4"]

    simulate(cluster("m1", "m2"), scenario)


def test_a_control_plane_host_can_be_replaced_while_its_drain_for_an_update_is_blocked():
    async def scenario(sim):
        await sim.settled()
        sim.kube.nodes["m1"].pods = 6
        sim.kube.blocked_evictions["m1"] = "pod default/db-0: disruption budget db needs 1 healthy pod"
        sim.submit(upgraded(cluster("m1", "m2", "w1")))
        await sim.until(lambda r: any(p.reason == "DrainBlocked" for p in r.problems))
        sim.submit(upgraded(cluster("m2", "m3", "w1")))
        await sim.until(lambda r: sim.voters() == ["m1", "m2", "m3"])
        sim.kube.blocked_evictions.clear()
        await sim.settled()

    simulate(cluster("m1", "m2", "w1"), scenario)


def test_what_will_block_a_drain_is_named_before_the_first_one():
    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        budget = "pod default/db-0: disruption budget db needs 1 healthy pod"
        sim.kube.blocked_evictions["w2"] = budget
        seen = []

        def observe(report):
            steps = make_status(report, SealClusterStatus(), moment(report.view.now)).plan
            named = {step.host: step.blocked_by for step in steps.steps if step.blocked_by} if steps else {}
            seen.append((named, any(node.unschedulable for node in sim.kube.nodes.values())))

        sim.each.append(observe)
        sim.submit(cluster("m1", "w1", "w2", images=images("v1.35.2")))
        await sim.until(lambda _: sim.kube.nodes["m1"].unschedulable)
        assert ({"w2": budget}, False) in seen
        sim.kube.blocked_evictions.clear()
        await sim.settled()
        assert seen[-1] == ({}, False)

    simulate(cluster("m1", "w1", "w2", images=images()), scenario)


@pytest.mark.sampled
def test_a_plan_names_what_will_block_a_drain():
    async def scenario(sim):
        await sim.settled()
        sim.kube.blocked_evictions["w1"] = "pod default/db-0: disruption budget db needs 1 healthy pod"
        operator = sim.operators[-1]
        await operator.kill()
        sim.submit(cluster("m1", "w1", "w2", rollout=OS_UPDATES))
        operator.effects.dead = False  # the plan uses the ports of the operator that has ended
        report = await Engine(sim.desired, operator.engine._ports, holder="plan", listener=lambda _: None).plan()
        found = plan_table.lines(report)
        assert found[found.index("w1") + 2] == "    will be blocked by pod default/db-0: disruption budget db needs 1 healthy pod"
        assert plan_table.document(report)["steps"][0]["blockedBy"] is None
        assert not any(node.unschedulable for node in sim.kube.nodes.values())

    simulate(cluster("m1", "w1", "w2", images=images()), scenario)
