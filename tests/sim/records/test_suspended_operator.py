"""An operator that wakes up after another one has taken over changes nothing in the cluster's API, which knows no fencing number."""

import asyncio

import pytest

from sealcluster.core.errors import Fenced
from sealcluster.core.state.power import OutageStep
from sealcluster.phases.steps import drains
from sim.add_ons.common import SOON, having, simulate_with
from sim.hosts.test_dead_hosts import add_database, send, without_a_trace
from sim.hosts.test_repair_evidence import with_pod
from sim.hosts.test_repairs import REBUILDING, sicken
from sim.simulate import cluster, job_runs, simulate
from sim.updates.common import images, push
from simulator.add_ons import entry
from simulator.model.user_pods import App

HOSTS = ("m1", "w1", "w2")
BUDGET = "pod default/db-0: the PDB db needs 1 healthy pod"


async def take_over(sim):
    successor = sim.start()
    await sim.until(lambda _: sim.management.history[-1].holder == successor.name)


async def changes_after_waking(operator):
    """Let a suspended operator go on until it finds itself superseded, and return what it has changed in the cluster's API by then."""
    before = len(operator.effects.names)
    operator.effects.running.set()
    with pytest.raises(Fenced):
        await asyncio.wait_for(operator.task, 900)
    return [name for name in operator.effects.names[before:] if name.startswith("workload: ")]


def begin_upgrade(sim):
    push(sim, "v1.35.2")
    sim.submit(cluster(*HOSTS, images=images("v1.35.2"), **REBUILDING))


async def pause_after(sim, change):
    """Wait until the operator has made this change, and sleeps before it repeats it."""
    effects = sim.operators[-1].effects
    for _ in range(12_000):
        await asyncio.sleep(0.1)
        if change in effects.names:
            await asyncio.sleep(0.5)
            return
    raise AssertionError(f"the operator never got to {change}")


async def between_the_steps_of_an_update(sim):
    begin_upgrade(sim)
    await sim.until(lambda _: sim.kube.nodes["m1"].unschedulable)
    await job_runs(sim, "m1", "pull")


async def in_the_drain_of_an_update(sim):
    sim.kube.blocked_evictions["w1"] = BUDGET
    begin_upgrade(sim)
    await pause_after(sim, "workload: evict w1")


async def in_the_drain_of_a_removal(sim):
    sim.kube.blocked_evictions["w1"] = BUDGET
    sim.submit(cluster("m1", "w2", images=images(), **REBUILDING))
    await pause_after(sim, "workload: evict w1")


async def in_the_drain_of_a_repair(sim):
    sim.kube.nodes["w1"].pods = 100
    sicken(sim, "wrong-bridge", "w1")
    await pause_after(sim, "workload: evict w1")


async def in_the_evictions_from_a_node_that_is_not_ready(sim):
    with_pod(sim, App("db"))
    sim.kube.blocked_evictions["w1"] = BUDGET
    sicken(sim, "damaged-checkpoint", "w1")
    await pause_after(sim, "workload: evict w1")


async def before_the_uncordon_of_a_repaired_host(sim):
    """No write of the state record precedes this uncordon, and no report shows the moment between its plan and its request."""
    uncordon, reached = drains.uncordon, asyncio.Event()

    async def suspended_first(context, host):
        sim.operators[-1].effects.running.clear()
        reached.set()
        await uncordon(context, host)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(drains, "uncordon", suspended_first)
        sicken(sim, "wrong-bridge", "w1")
        await asyncio.wait_for(reached.wait(), 3600)


@pytest.mark.parametrize(
    "moment",
    [
        between_the_steps_of_an_update,
        in_the_drain_of_an_update,
        in_the_drain_of_a_removal,
        in_the_drain_of_a_repair,
        in_the_evictions_from_a_node_that_is_not_ready,
        before_the_uncordon_of_a_repaired_host,
    ],
)
def test_it_neither_cordons_nor_evicts(moment):
    async def scenario(sim):
        await sim.settled()
        await moment(sim)
        suspended = sim.operators[-1]
        suspended.effects.running.clear()
        await take_over(sim)
        assert await changes_after_waking(suspended) == []
        sim.kube.blocked_evictions.clear()
        await sim.settled()

    simulate(cluster(*HOSTS, images=images(), **REBUILDING), scenario)


async def until_suspended_after(sim, change):
    """Suspend the operator when it has made a change whose name has this text. No further request is on its way then."""
    effects, suspended = sim.operators[-1].effects, asyncio.Event()

    def suspend(_count):
        if change in effects.names[-1] and not suspended.is_set():
            effects.running.clear()
            suspended.set()

    effects.crash_at = suspend
    await asyncio.wait_for(suspended.wait(), 1800)
    await asyncio.sleep(2)


@pytest.mark.parametrize(
    "edit", [{"values": {"greeting": "old"}}, {"version": "v2"}, {"mode": "Remove"}], ids=["values", "version", "removal"]
)
def test_it_does_not_finish_an_edit_of_an_add_on_that_was_undone_since(edit):
    async def scenario(sim):
        suspended = sim.operators[-1]
        sim.submit(having(entry("shop", **edit)))
        await until_suspended_after(sim, "workload: apply")
        await take_over(sim)
        await sim.apply(having(entry("shop")), SOON)
        assert await changes_after_waking(suspended) == []

    simulate_with([entry("shop")], scenario)


def test_it_does_not_take_a_host_out_of_service_that_is_back():
    async def scenario(sim):
        suspended = sim.operators[-1]
        add_database(sim, "w1")
        sim.model.power_off(sim.machine("w1"))
        await sim.until(lambda report: report.view.hosts["w1"].silent)
        send(sim, "is-off:w1")
        await pause_after(sim, "workload: free w1")
        suspended.effects.running.clear()
        await take_over(sim)
        await sim.until(lambda report: report.view.state.outages["w1"].step == OutageStep.OFF)
        sim.model.power_on(sim.machine("w1"))
        await without_a_trace(sim)
        assert await changes_after_waking(suspended) == []

    simulate(cluster(*HOSTS), scenario, prepare=lambda sim: sim.settled())
