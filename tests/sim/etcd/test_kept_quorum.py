"""Two changes that each stop an etcd member for a while never cost the quorum together: the API answers all the time."""

import asyncio

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION, RETIRE_AUTHORITIES_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION
from sim.simulate import cluster, simulate
from sim.updates.common import Watch
from simulator.model.machine import REBOOT_REQUIRED

HOSTS = ("m1", "m2", "m3")
REBOOTS = {"rollout": {"reboot": "IfRequired"}}


def test_reboots_wait_for_the_replacement_of_a_dead_control_plane_host():
    async def scenario(sim):
        await sim.settled()
        sim.model.power_off(sim.machine("m3"))
        await sim.until(lambda r: r.view.hosts["m3"].error is not None)
        for name in ("m1", "m2"):
            sim.machine(name).files.write(REBOOT_REQUIRED, b"")
        lost = {ACKNOWLEDGE_LOST_ANNOTATION: f"m3={sim.last.view.state.inventory['m3'].machine_id}"}
        watch = Watch(sim)
        await sim.apply(cluster("m1", "m2", "m4", **REBOOTS), annotations=lost)
        assert [sim.machine(name).boots for name in ("m1", "m2")] == [2, 2]
        assert watch.silent == 0

    simulate(cluster(*HOSTS, **REBOOTS), scenario)


def test_control_planes_change_their_authorities_and_reboot_one_after_another():
    async def scenario(sim):
        await sim.settled()
        for name in HOSTS:
            sim.machine(name).files.write(REBOOT_REQUIRED, b"")
        watch = Watch(sim)
        sim.submit(cluster(*HOSTS, **REBOOTS))
        await asyncio.sleep(1)
        sim.submit(sim.desired.spec, annotations={ROTATE_AUTHORITIES_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"})
        await sim.until(lambda r: r.view.state.rotation.request == "1" and not r.view.state.rotation.running and r.ready)
        assert [sim.machine(name).boots for name in HOSTS] == [2, 2, 2]
        assert watch.silent == 0

    simulate(cluster(*HOSTS), scenario)
