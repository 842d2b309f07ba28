"""The age of Kubernetes over a cluster's life. The simulated clock starts on 2027-01-15: v1.34 has ended, and v1.35 ends within 60 days."""

from sealcluster.api import SealClusterStatus
from sealcluster.status.builder import status_of
from sim.simulate import cluster, simulate
from sim.updates.common import images

OLD, NEW, FAR = "v1.34.4", "v1.35.2", "v1.36.1"


def spec(version, **more):
    return cluster("m1", "w1", images=images(version), **more)


def age(report):
    """Return the date in the status, and the first words of its warnings."""
    status = status_of(report, SealClusterStatus())
    return status.end_of_life, [" ".join(text.split()[:3]) for text in status.warnings or () if text.startswith("Kubernetes ")]


def test_the_date_follows_upgrades_outlasts_a_lost_host_and_never_changes_ready():
    async def scenario(sim):
        report = await sim.settled()
        assert (report.ready, age(report)) == (True, ("2026-10-27", ["Kubernetes v1.34 reached"]))

        sim.submit(spec(NEW, rollout={"approval": "Manual"}))
        report = await sim.until(lambda r: r.blocked and r.view.version == NEW)
        assert age(report) == ("2026-10-27", ["Kubernetes v1.35 reaches"])

        await sim.apply(spec(FAR))
        assert (sim.last.ready, age(sim.last)) == (True, ("2027-06-28", []))

        sim.model.power_off(sim.machine("m1"))
        report = await sim.until(lambda r: r.view.hosts["m1"].error is not None)
        assert age(report)[0] == "2027-06-28"
        sim.model.power_on(sim.machine("m1"))
        await sim.settled()

    simulate(spec(OLD), scenario)
