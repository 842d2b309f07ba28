"""All work shares `maxUnavailable`, whatever a person cordons, uncordons or reboots meanwhile. The model's judges see the rest."""

import asyncio

from sim.hosts.test_maintenance import cluster, cordoned
from sim.simulate import rows, simulate
from simulator import specs
from simulator.model.sickness import SICKNESSES
from tables import table

HOSTS = ("m1", "w1", "w2")


@table("cordons_again", {"uncordoned": False, "and cordoned again": True})
def test_a_resumed_upgrade_drains_a_node_that_was(cordons_again):
    async def scenario(sim):
        await sim.settled()
        sim.submit(specs.upgraded(cluster(*HOSTS)))
        await sim.until(lambda report: "w1" in report.view.updates.updating)
        sim.submit(specs.upgraded(cluster(*HOSTS, paused=True)))
        await asyncio.sleep(120)
        node = sim.kube.nodes["w1"]
        node.unschedulable, node.pods = False, 4
        await asyncio.sleep(600)
        node.unschedulable = cordons_again
        await sim.apply(specs.upgraded(cluster(*HOSTS, rollout={"maxUnavailable": 1 + cordons_again})))  # a person's cordon takes a slot
        assert (node.pods, node.unschedulable) == (0, cordons_again)

    simulate(cluster(*HOSTS), scenario)


def test_a_cordon_stays_long_after_a_person_has_ended_ours():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster(*HOSTS, aside=["w1"]))
        sim.submit(cluster(*HOSTS, paused=True))
        await asyncio.sleep(60)
        sim.kube.nodes["w1"].unschedulable = False
        await asyncio.sleep(120)
        await sim.apply(cluster(*HOSTS))
        await asyncio.sleep(1800)
        assert not sim.kube.nodes["w1"].has_cordon_mark
        sim.kube.nodes["w1"].unschedulable = True
        await asyncio.sleep(300)
        assert cordoned(sim) == {"w1"}

    simulate(cluster(*HOSTS), scenario)


def test_a_repair_drains_only_after_the_maintenance_of_another_host():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster(*HOSTS, "w3", aside=["w1"], hostRepair={"rebuild": True}))
        SICKNESSES["wrong-bridge"].befall(sim.machine("w2"), sim.model.now())
        await asyncio.sleep(900)
        (action,) = sim.last.plans["repair-hosts"].actions
        assert action.waiting_for.text == "the maintenance of w1 to end: spec.rollout.maxUnavailable is 1"
        await sim.apply(cluster(*HOSTS, "w3", hostRepair={"rebuild": True}), 1200)
        assert sim.machine("w2").boots == 2

    simulate(cluster(*HOSTS, "w3", hostRepair={"rebuild": True}), scenario)


@table("edited", {"a maintenance": cluster(*HOSTS, aside=["w2"]), "a removal": cluster("m1", "w1")})
def test_a_host_that_a_person_reboots_holds_up(edited):
    async def scenario(sim):
        await sim.settled()
        sim.model.power_off(sim.machine("w1"))
        await sim.until(lambda report: report.view.hosts["w1"].error is not None)
        sim.submit(edited)
        await asyncio.sleep(200)
        assert (cordoned(sim), sim.nodes()) == (set(), list(HOSTS))
        sim.model.power_on(sim.machine("w1"))
        await sim.settled(900)

    simulate(cluster(*HOSTS), scenario)


@table("selector", {"a script for the workers": {"hostSelector": {"pool": "w"}}, "one for all hosts": {}})
def test_two_workers_that_broke_at_their_next_boot_get_the_correction_of(selector):
    def with_script(text):
        hosts = [row | {"labels": {"pool": row["name"][0]}} for row in rows(*HOSTS)]
        return specs.spec(hosts=hosts, hostScripts=[{"name": "tuning", "script": text, **selector}])

    async def scenario(sim):
        await sim.settled()
        sick = [sim.machine("w1"), sim.machine("w2")]
        for machine in sick:
            machine.units.sicken("kubelet", "unknown flag: --typo", "script", sim.model.now())
            sim.model.reboot(machine)
        await asyncio.sleep(300)
        sim.submit(with_script("touch /corrected"))
        await sim.until(lambda _: all(machine.files.exists("/corrected") for machine in sick), 600)
        for machine in sick:
            machine.units.cure("script", sim.model.now())
        await sim.settled(900)

    simulate(with_script("true"), scenario)
