"""A lost host leaves a spec from Git by a commit and an annotation. Nobody controls which of them arrives first."""

import asyncio
import re

import pytest

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sealcluster.rules.removal.host_removal import down_host_remedy
from sim.simulate import cluster, simulate

HOSTS = ("m1", "m2", "m3", "w1")


@pytest.mark.parametrize("first", ["annotation", "commit"])
def test_the_host_leaves_only_after_both_and_needs_no_approval(first):
    """The loss of a control-plane host is a large removal, which would wait for an approval without the annotation."""

    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster(*HOSTS), written_by="Flux")
        sim.model.power_off(sim.machine("m3"))
        view = (await sim.until(lambda report: report.view.down(report.view.hosts["m3"]), 900)).view
        (value,) = re.findall(rf"in Git .* {ACKNOWLEDGE_LOST_ANNOTATION}=(\S+)", str(down_host_remedy(view, view.hosts["m3"])))
        committed, annotations = cluster("m1", "m2", "w1"), {ACKNOWLEDGE_LOST_ANNOTATION: value}

        if first == "commit":
            sim.submit(committed, written_by="Flux")
        else:
            sim.submit(cluster(*HOSTS), written_by="Flux", annotations=annotations)
        await asyncio.sleep(900)
        assert (sim.voters(), sim.inventory()) == (["m1", "m2", "m3"], list(HOSTS))

        await sim.apply(committed, written_by="Flux", annotations=annotations)
        assert (sim.voters(), sim.nodes(), sim.inventory()) == (["m1", "m2"], ["m1", "m2", "w1"], ["m1", "m2", "w1"])

    simulate(cluster(*HOSTS), scenario, approves_removals=False)
