"""Nodes are emptied before they go: within the budget, and what blocks is named."""

import pytest

from sim.simulate import cluster, simulate
from sim.updates.common import Watch
from simulator.specs import upgraded


def fill(sim, pods=6):
    """Pods on every node."""
    for node in sim.kube.nodes.values():
        node.pods = pods


def test_a_drain_that_a_budget_blocks_says_which_and_goes_on_when_it_may():
    async def scenario(sim):
        await sim.settled()
        fill(sim)
        sim.kube.blocked_evictions["w1"] = "pod default/web-0: Cannot evict pod as it would violate the pod's disruption budget web"
        sim.submit(cluster("m1", "w2"))
        told = await sim.until(lambda r: any(p.reason == "DrainBlocked" for p in r.problems))
        problem = next(p for p in told.problems if p.reason == "DrainBlocked")
        assert problem.host == "w1"
        assert "disruption budget web" in problem.message
        assert not told.blocked, "within the timeout it is tried again by itself"
        blocked = await sim.until(lambda r: r.blocked)
        assert blocked.assessment.blocked.reason == "DrainBlocked"
        assert blocked.view.now - told.view.now >= 200, "not before spec.rollout.drain.timeout"
        assert sim.machine("w1").leftovers(), "nothing was cleaned under running pods"
        sim.kube.blocked_evictions.clear()
        await sim.settled(limit=120)
        assert sim.clean("w1") == []

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_a_short_timeout_asks_a_person_sooner():
    async def scenario(sim):
        await sim.settled()
        fill(sim)
        sim.kube.blocked_evictions["w1"] = "budget"
        began = sim.model.now()
        sim.submit(cluster("m1", "w2", rollout={"drain": {"timeout": "1m"}}))
        blocked = await sim.until(lambda r: r.blocked)
        assert blocked.view.now - began < 90

    simulate(cluster("m1", "w1", "w2"), scenario)


@pytest.mark.parametrize(("budget", "most"), [(1, 1), (2, 2), ("50%", 2)])
def test_no_more_nodes_are_emptied_at_once_than_the_budget_allows(budget, most):
    async def scenario(sim):
        await sim.settled()
        fill(sim, pods=40)
        seen = []

        def count(report):
            nodes = sim.kube.nodes.values()
            seen.append(sum(1 for n in nodes if n.unschedulable and n.pods > 0))

        sim.each.append(count)
        await sim.apply(cluster("m1", "w1", "w6", "w7", "w8", rollout={"maxUnavailable": budget}))
        assert max(seen) == most
        assert sim.clean("w2", "w3", "w4", "w5") == []

    simulate(cluster("m1", *(f"w{n}" for n in range(1, 9))), scenario)


def test_a_removal_and_an_update_share_the_budget():
    async def scenario(sim):
        await sim.settled()
        fill(sim)
        watch = Watch(sim)
        sim.submit(upgraded(cluster("m1", "w1", "w2")))
        await sim.until(lambda _: sim.kube.nodes["w1"].unschedulable)
        await sim.apply(upgraded(cluster("m1", "w1")))
        assert (watch.order, watch.most) == (["m1", "w1", "w2"], 1)

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_pods_of_a_node_whose_kubelet_is_dead_hold_up_nothing():
    async def scenario(sim):
        await sim.settled()
        sim.kube.nodes["w1"].pods = 3
        sim.machine("w1").units.stop("kubelet", sim.model.now(), failed=True)
        sim.machine("w1").units.table["kubelet"].enabled = False
        sim.machine("w1").slow = 1.0
        await sim.apply(cluster("m1"), limit=900)
        assert sim.clean("w1") == []

    simulate(cluster("m1", "w1"), scenario)


def test_no_node_is_cleaned_while_no_api_server_can_tell_what_runs_there():
    async def scenario(sim):
        await sim.settled()
        fill(sim)
        sim.workloads.failing = True
        await sim.until(lambda r: not r.view.cluster.reachable)
        sim.work()
        sim.submit(cluster("m1", "w2"))
        waiting = await sim.until(lambda r: r.view.generation == 2 and r.view.now > sim.model.now() - 1)
        assert any(str(a.waiting_for) == "a reachable API server" for a in waiting.plans["remove-hosts"].actions)
        assert "w1" not in sim.work()
        sim.workloads.failing = False
        await sim.settled()
        assert sim.kube.nodes.keys() == {"m1", "w2"}

    simulate(cluster("m1", "w1", "w2"), scenario)
