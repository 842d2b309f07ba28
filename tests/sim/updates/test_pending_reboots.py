"""A host whose reboot is scheduled or under way is not done, whoever has ordered that."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.core.journal_steps import UPGRADE_JOB
from sealcluster.rules.hosts.operating_system import reason_to_await_reboot
from sim.simulate import job_runs, simulate
from sim.updates.test_host_scripts import cluster, ran, restart, script
from sim.updates.test_operating_system import boots, drains
from simulator import specs
from simulator.model import shutdowns
from simulator.model.machine import SHUTDOWN_SCHEDULE
from simulator.model.shutdowns import order_reboot
from tables import in_words

HOSTS = "m1 m2 m3 w1 w2"


def watch_outages(sim):
    """Makes it a violation if two hosts are drained or down at once."""

    def look(_report):
        out = [name for name, node in sim.kube.nodes.items() if node.unschedulable or not sim.machine(name).powered]
        if len(out) > 1:
            sim.model.violate(f"out of service at once: {out}")

    sim.each.append(look)


def waits(sim):
    return {action.host: in_words(action.waiting_for) for plan in sim.last.plans.values() for action in plan.actions}


@pytest.mark.parametrize("ending", ["shutdown -r +1", "reboot"])
def test_a_script_that_orders_a_reboot_gets_one_on_each_host_in_turn(ending):
    async def scenario(sim):
        await sim.settled()
        watch_outages(sim)
        await sim.apply(cluster(script("kernel", ending, selector=None), hosts=HOSTS))
        at_ready = boots(sim, *HOSTS.split())
        await asyncio.sleep(120)
        assert not sim.model.ledger.violations
        assert at_ready == boots(sim, *HOSTS.split()) == [2] * 5
        assert [ran(sim, name) for name in HOSTS.split()] == [["kernel"]] * 5

    simulate(cluster(hosts=HOSTS), scenario)


@pytest.mark.parametrize(("rebooted", "updated", "budget"), [("m3", "m1", 2), ("w2", "w1", 1), ("w2", "w1 w2", 1), ("m1", "m1 m2", 1)])
def test_updates_wait_for_a_reboot_that_a_person_has_scheduled(rebooted, updated, budget):
    async def scenario(sim):
        await sim.settled()
        watch_outages(sim)
        order_reboot(sim.model, sim.machine(rebooted), 300)
        sim.submit(cluster(script("slow", "sleep 400"), hosts=HOSTS, gpus=updated, rollout={"maxUnavailable": budget}))
        await asyncio.sleep(120)
        assert not sim.model.ledger.violations
        assert f"the reboot or shutdown of {rebooted}" in waits(sim)[updated.split()[0]]
        await sim.settled()

    simulate(cluster(hosts=HOSTS), scenario)


def test_a_host_stays_drained_until_a_persons_reboot_is_cancelled():
    async def scenario(sim):
        await sim.settled()
        seen = drains(sim)
        sim.submit(cluster(script("slow", "sleep 30", "touch /run/sealcluster-reboot"), gpus="w1 w2"))
        await sim.until(lambda _: sim.machine("w1").boots == 2)
        order_reboot(sim.model, sim.machine("w1"), 3000)
        await restart(sim)
        await asyncio.sleep(200)
        assert (seen, sim.kube.nodes["w1"].unschedulable) == (["w1"], True)
        sim.machine("w1").files.remove(SHUTDOWN_SCHEDULE)
        await sim.settled()
        assert boots(sim, "w1", "w2") == [2, 2]

    simulate(cluster(), scenario)


def test_neither_an_installation_nor_an_upgrade_begins_on_a_host_that_is_going_down():
    def spec(version):
        return cluster(script("kernel", "reboot", env={"VERSION": version}), script("driver"), hosts="m1 w1")

    async def scenario(sim):
        await job_runs(sim, "w1", "host-script:driver")
        assert boots(sim, "w1") == [2]
        await sim.settled()
        sim.submit(specs.upgraded(spec("2")))
        await job_runs(sim, "w1", UPGRADE_JOB)
        assert boots(sim, "w1") == [3]
        await sim.settled()
        assert (boots(sim, "w1"), ran(sim, "w1")) == ([3], ["kernel", "driver", "kernel"])

    simulate(spec("1"), scenario)


def test_a_reboot_that_nobody_saw_begin_ends_with_the_kubelets_report(monkeypatch):
    monkeypatch.setattr(shutdowns, "GRACE", 2.0)

    async def scenario(sim):
        await sim.settled()
        former_nodes = sim.last.view.cluster
        sim.submit(cluster(script("kernel", "reboot")))
        await job_runs(sim, "w1", "host-script:kernel")
        await sim.operators[-1].kill()
        await asyncio.sleep(300)
        sim.start()
        await sim.settled()
        assert (boots(sim, "w1"), ran(sim, "w1")) == ([2], ["kernel"])
        view = replace(sim.last.view, cluster=former_nodes)
        assert reason_to_await_reboot(view, view.hosts["w1"]).text == "its kubelet to report the reboot"

    simulate(cluster(), scenario)
