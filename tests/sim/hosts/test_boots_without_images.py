"""Boots that rewrite /etc/hosts while no operator runs, or while a new one cannot pull the cluster images."""

import asyncio

from sim.simulate import cluster, simulate
from simulator.model import etc_hosts

NAMES = ("m1", "m2", "m3", "w1", "w2")
OUTAGE = 1_000_000
"""More pulls than any scenario makes."""


def lose_images(sim):
    """Let every pull fail, and empty the hosts' stores, which is how an earlier release left them."""
    sim.images.failing = OUTAGE
    for name in NAMES:
        sim.machine(name).store.clear()


async def reboot_all(sim):
    """Cut the power of all machines, and boot them with a rewritten /etc/hosts."""
    machines = [sim.machine(name) for name in NAMES]
    for machine in machines:
        machine.rewrites_hosts = True
        sim.model.power_off(machine)
    for machine in machines:
        sim.model.power_on(machine)


def test_all_nodes_come_back_after_a_power_cut_while_no_operator_runs():
    async def tell(sim):
        await sim.settled()
        await sim.operators[-1].kill()
        before = {name: sim.machine(name).hosts_text for name in NAMES}
        await reboot_all(sim)
        assert {name: sim.machine(name).hosts_text for name in NAMES} == before
        await asyncio.sleep(600)
        assert [name for name, node in sim.kube.nodes.items() if not node.ready] == []

    simulate(cluster(*NAMES), tell)


def test_a_new_operator_that_cannot_pull_repairs_the_entries_of_joined_hosts():
    """Hosts that an earlier release set up have no copy of their entries to restore."""

    async def tell(sim):
        await sim.settled()
        await sim.operators[-1].kill()
        before = {name: sim.machine(name).hosts_text for name in NAMES}
        for name in NAMES:
            sim.machine(name).hosts_copy = None
        await reboot_all(sim)
        assert [name for name in NAMES if etc_hosts.block(sim.machine(name).hosts_text)] == []
        lose_images(sim)
        sim.start()
        await sim.until(lambda r: r.view.healthy and {n: sim.machine(n).hosts_text for n in NAMES} == before, 1800)
        assert not sim.last.view.images

    simulate(cluster(*NAMES), tell)


def test_a_new_operator_that_cannot_pull_updates_the_load_balancers_of_workers():
    async def tell(sim):
        await sim.settled()
        await sim.operators[-1].kill()
        lose_images(sim)
        sim.start()
        sim.submit(cluster("m1", "m2", "w1", "w2"))
        await sim.until(lambda _: sim.inventory() == ["m1", "m2", "w1", "w2"], 3600)
        for name in ("w1", "w2"):
            machine = sim.machine(name)
            manifests = [path for path in machine.managed if "kube-seal" in path or "haproxy" in path]
            texts = "".join(machine.files.text(path) for path in manifests)
            assert "10.0.0.12:6443" in texts
            assert "10.0.0.13:6443" not in texts, "m3 has left"
        assert not sim.last.view.images
        sim.images.failing = 0
        sim.work()
        await sim.settled()
        assert sim.work() == {}, "the images tell nothing new"

    simulate(cluster(*NAMES), tell)
