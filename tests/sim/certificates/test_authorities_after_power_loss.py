"""A power loss in the middle of a replacement of the certificate authorities."""

import asyncio

from sealcluster.api import ROTATE_AUTHORITIES_ANNOTATION
from sim.etcd.common import annotate
from sim.simulate import cluster, simulate


def test_no_kubelet_changes_while_a_silent_api_server_may_have_a_former_certificate():
    async def scenario(sim):
        await sim.settled()
        annotate(sim, {ROTATE_AUTHORITIES_ANNOTATION: "1"})
        await sim.until(lambda report: report.view.hosts["m1"].done("restart-controllers"))
        for name in ("m2", "m3"):
            sim.model.power_off(sim.machine(name))
        await asyncio.sleep(300)
        assert "kubelet-certificates" not in sim.work()["m1"]

    simulate(cluster("m1", "m2", "m3"), scenario)
