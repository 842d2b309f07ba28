"""What waits for something that never comes true stands still after a while, says why, and goes on by itself."""

import pytest

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.conditions import Reason
from sealcluster.api.status import ConditionStatus
from sealcluster.engine.progress_deadline import DEADLINE
from sealcluster.status.conditions import summarize
from sim.simulate import cluster, simulate
from simulator.model import timing


def says(report, kind):
    return summarize(report.assessment)[kind]


def is_true(report, kind):
    return says(report, kind).status is ConditionStatus.TRUE


def deafen(sim, name, port):
    """This port never answers on this machine, whatever runs there; the function that ends it."""
    planes = sim.model.control_planes
    real = planes.listening

    def without(machine, now):
        found = real(machine, now)
        return found - {port} if machine.name == name else found

    planes.listening = without
    return lambda: setattr(planes, "listening", real)


@pytest.mark.thorough
def test_a_registry_that_never_listens():
    async def scenario(sim):
        heal = deafen(sim, "m1", 5000)
        begun = sim.model.now()
        both = []
        sim.each.append(lambda r: both.append(r) if is_true(r, C.STALLED) and is_true(r, C.RECONCILING) else None)
        stalled = await sim.until(lambda r: is_true(r, C.STALLED))
        took = sim.model.now() - begun
        assert DEADLINE < took < 2 * DEADLINE
        found = says(stalled, C.STALLED)
        assert found.reason is Reason.REGISTRY_FAILED
        assert (
            "offer the root file system to other hosts on m1: waiting for the registry to answer, for more than 10 minutes" in found.message
        )
        assert not is_true(stalled, C.RECONCILING)
        assert says(stalled, C.REGISTRY_AVAILABLE).reason is Reason.REGISTRY_FAILED
        assert [p.host for p in stalled.problems] == ["m1"]
        heal()
        healed = sim.model.now()
        await sim.until(lambda r: is_true(r, C.RECONCILING) and not is_true(r, C.STALLED))
        assert sim.model.now() - healed < 120
        await sim.settled()
        assert both == []

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.thorough
def test_a_balancer_that_never_answers():
    async def scenario(sim):
        await sim.settled()
        planes = sim.model.control_planes
        real = planes.load_balancer_backends
        planes.load_balancer_backends = lambda machine, *rest: () if machine.name == "w2" else real(machine, *rest)
        sim.submit(cluster("m1", "w1", "w2"))
        stalled = await sim.until(lambda r: is_true(r, C.STALLED))
        assert says(stalled, C.STALLED).reason is Reason.ENDPOINT_UNREACHABLE
        assert "on w2" in says(stalled, C.STALLED).message
        assert is_true(stalled, C.AVAILABLE)
        planes.load_balancer_backends = real
        await sim.settled()

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.thorough
def test_a_slow_machine_is_no_standstill(monkeypatch):
    monkeypatch.setitem(timing.RANGES, "PullImages", (1.1 * DEADLINE / 12, 1.2 * DEADLINE / 12))

    async def scenario(sim):
        sim.machine("m1").slow = 12.0  # kubeadm itself gives up on slower ones
        found = []
        sim.each.append(lambda r: found.append(r) if is_true(r, C.STALLED) else None)
        await sim.settled(limit=40_000.0)
        assert found == []

    simulate(cluster("m1"), scenario, limit=80_000.0)
