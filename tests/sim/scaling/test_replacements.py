"""An edit that exchanges hosts builds before it destroys."""

import asyncio

import pytest

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sealcluster.engine.command_end import is_finished
from sim.scaling.test_renames import named
from sim.simulate import cluster, rows, simulate
from simulator import specs
from simulator.model.model import RENAMED
from simulator.model.user_pods import App, UserPods
from tables import in_words, table


def with_applications(sim, *nodes):
    pods = sim.workloads.user_pods = UserPods(sim.model, sim.kube)
    for node in nodes:
        pods.add(App(f"shop-{node}"), node)
    return pods


def waits(sim):
    return {action.host: in_words(action.waiting_for) for action in sim.last.plans["remove-hosts"].actions}


def test_the_only_worker_stays_while_its_replacement_is_silent_and_a_revert_costs_nothing():
    async def scenario(sim):
        await sim.settled()
        pods = with_applications(sim, "w1")
        sim.work()
        sim.submit(cluster("m1", "w2"))
        sim.model.power_off(sim.machine("w2"))
        await asyncio.sleep(1800)
        assert all(map(pods.runs, pods.pods))
        assert waits(sim) == {"w1": "w2 to join"}
        assert {problem.host for problem in sim.last.problems} == {"w2"}
        sim.submit(cluster("m1", "w1"))
        await sim.settled()
        assert "w1" not in sim.work()

    simulate(cluster("m1", "w1"), scenario)


@table(
    "edit",
    {
        "replaced": lambda row: rows(row["name"] + "0")[0],
        "renamed": lambda row: {**row, "name": RENAMED + row["name"]},
        "promoted": lambda row: {**row, "roles": ["control-plane", "worker"]},
    },
)
def test_a_node_takes_pods_at_all_times_while_both_workers_are(edit):
    async def scenario(sim):
        await sim.settled()
        pods, places = with_applications(sim, "w1", "w2"), []
        sim.each.append(lambda _: places.append(pods.schedulable()))
        await sim.apply(specs.spec(hosts=[*rows("m1"), *map(edit, rows("w1", "w2"))]), 1200)
        assert all(places)

    simulate(cluster("m1", "w1", "w2"), scenario)


@pytest.mark.thorough
def test_the_old_workers_keep_their_control_plane_while_a_new_one_refuses_the_login():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m2", "w3"))
        sim.machine("w3").login.password = None
        await sim.until(lambda report: "m2" in sim.voters() and is_finished(report), 500)
        assert waits(sim) == dict.fromkeys(("m1", "w1", "w2"), "w3 to join")
        sim.machine("w3").login.password = sim.password
        await sim.settled(1500)

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_a_worker_stays_for_a_replacement_that_dies_before_it_is_ready_although_the_budget_has_room():
    rollout = {"maxUnavailable": 2}

    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "w2", rollout=rollout))
        for _ in range(6000):
            if "w2" in sim.kube.nodes:
                break
            await asyncio.sleep(0.1)
        sim.model.power_off(sim.machine("w2"))
        await asyncio.sleep(1800)
        assert waits(sim) == {"w1": "node w2 to be Ready"}
        sim.model.power_on(sim.machine("w2"))
        await sim.settled()
        assert not sim.last.view.state.inventory["w2"].replaces_others

    simulate(cluster("m1", "w1", rollout=rollout), scenario)


def test_a_lost_worker_does_not_wait_for_its_replacement():
    async def scenario(sim):
        await sim.settled()
        sim.model.power_off(sim.machine("w1"))
        sim.submit(cluster("m1", "w2", "w3"), annotations={ACKNOWLEDGE_LOST_ANNOTATION: f"w1={sim.machine('w1').machine_id}"})
        sim.model.power_off(sim.machine("w3"))
        await sim.until(lambda _: sim.inventory() == ["m1", "w2"], 600)

    simulate(cluster("m1", "w1", "w2"), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("hosts", ["m1 w1=a w2", "m1 w2=a w3", "m2 w1=a w3"])
def test_hosts_are_exchanged_in_the_edit_of_an_upgrade(hosts):
    async def scenario(sim):
        await sim.settled()
        await sim.apply(specs.upgraded(named(hosts)), 2400)

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_a_control_plane_host_that_becomes_a_worker_is_upgraded_before_its_successor_joins():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(specs.upgraded(cluster("m1", "w1", "w2", roles={"m1": ["worker"], "w1": ["control-plane"]})), 2000)

    simulate(cluster("m1", "w1", "w2"), scenario)


@table("roles", {"dropped": {}, "promoted": {"w1": ["control-plane"]}})
def test_a_worker_learns_of_a_new_api_server_while_a_pdb_keeps_it_from_being(roles):
    async def scenario(sim):
        await sim.settled()
        sim.kube.blocked_evictions["w1"] = "a PDB"
        sim.work()
        sim.submit(cluster("m2", "w2", *roles, roles=roles, rollout={"maxUnavailable": 2}))
        await sim.until(lambda _: "m2" in sim.voters(), 600)
        await asyncio.sleep(300)
        assert sim.kube.nodes["w1"].ready
        assert "load-balancer" in sim.work()["w1"]
        sim.kube.blocked_evictions.clear()
        await sim.settled(900)

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_quick_commits_that_each_rename_a_control_plane_host_need_an_approval():
    async def scenario(sim):
        await sim.settled()
        for hosts in ("m1=prod-m1 m2 m3 w1", "m1=prod-m1 m2=prod-m2 m3 w1", "m1=prod-m1 m2=prod-m2 m3=prod-m3 w1"):
            sim.submit(named(hosts))
            await asyncio.sleep(2)
        await asyncio.sleep(500)
        assert [name for name, steps in sim.work().items() if "clean" in steps] == ["m1"]

    simulate(cluster("m1", "m2", "m3", "w1"), scenario, approves_removals=False)
