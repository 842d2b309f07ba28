"""What is known of a failed step is kept beside the state, and stays when the step has succeeded."""

from sealcluster.core.errors import TransientError
from sealcluster.core.evidence import loads
from sim.simulate import cluster, simulate


def kept(sim):
    return loads(sim.management.evidence or '{"entries": []}')


def test_a_failed_step_leaves_evidence_that_outlives_its_success():
    async def scenario(sim):
        sim.images.failing = 2
        await sim.until(lambda r: bool(r.view.images))
        await sim.operators[-1].clock.sleep(10.0)
        (found,) = kept(sim)
        assert (found.phase, found.step, found.reason, found.count) == ("pull-images", "pull images for amd64", "ImagePullFailed", 2)
        assert "503" in found.message
        assert found.remedy
        assert sim.model.now() - 60 < found.time < sim.model.now()
        await sim.settled()
        assert kept(sim) == (found,)

    simulate(cluster("m1", "w1"), scenario)


def test_evidence_that_cannot_be_written_holds_nothing_up():
    async def scenario(sim):
        async def refuse(entries):
            raise TransientError("writing evidence: 503")

        real, sim.management.save_evidence = sim.management.save_evidence, refuse
        sim.images.failing = 3
        await sim.settled()
        assert kept(sim) == ()
        sim.management.save_evidence = real
        await sim.operators[-1].clock.sleep(60.0)
        assert {e.phase for e in kept(sim)} == {"pull-images"}

    simulate(cluster("m1"), scenario)
