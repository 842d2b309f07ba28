"""A host that replaces a lost member joins with the running Kubernetes version, and that takes no setting back."""

import asyncio

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sim.simulate import cluster, simulate
from simulator import specs
from simulator.model import kubelet

HOSTS = ("m1", "m2", "m3")


def with_setting(sim):
    return {name for name in ("m1", "m2") if kubelet.settings(sim.machine(name)).get("maxPods") == 200}


def test_a_setting_that_has_reached_some_hosts_stays_there():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster(*HOSTS, kubeadm={"kubelet": {"maxPods": 200}}))
        await sim.until(lambda _: with_setting(sim))
        sim.model.power_off(sim.machine("m3"))
        await asyncio.sleep(200)
        reached, seen = with_setting(sim), []
        sim.each.append(lambda report: seen.append((report.view.state.ran.in_force, reached - with_setting(sim))))
        lost = {ACKNOWLEDGE_LOST_ANNOTATION: f"m3={sim.machine('m3').machine_id}"}
        await sim.apply(specs.upgraded(cluster("m1", "m2", "m4")), annotations=lost)
        assert any(in_force for in_force, _ in seen)
        assert [names for _, names in seen if names] == []

    simulate(cluster(*HOSTS), scenario)
