"""The clock of the operator's machine is set forward and back: nothing waits for hours, nothing is done twice."""

import asyncio

import pytest

from sealcluster.api.conditions import ConditionType
from sim.simulate import cluster
from simulator import clock, invariants
from simulator.model import expiry
from simulator.model.machine import KUBELET_CERTIFICATE
from simulator.simulation import Simulation

HOURS = 7200.0


def simulate(scenario, spec=None):
    async def main():
        sim = Simulation(3, spec or cluster("m1", "w1"))
        sim.on_report = lambda report: invariants.check(sim, report)
        try:
            await scenario(sim)
            assert invariants.violations(sim) == []
        finally:
            await sim.end()

    clock.run(main(), limit=50_000)


@pytest.mark.parametrize("before", [HOURS, -HOURS])
def test_a_machine_that_was_away_joins_soon_although_the_clock_was_set_meanwhile(before):
    async def scenario(sim):
        sim.model.network.cut.add("w1")
        operator = sim.start(clock_offset=before)
        await asyncio.sleep(120)
        operator.clock.offset = 0.0
        sim.model.network.cut.discard("w1")
        await sim.until(lambda r: r.ready, 400)

    simulate(scenario)


def test_a_secret_that_is_mended_is_read_although_the_clock_was_set_back():
    async def scenario(sim):
        operator = sim.start()
        await sim.until(lambda r: r.ready, 1000)
        operator.clock.offset = HOURS
        sim.management.set("Secret", "ssh", {"username": "root", "password": "wrong"})
        await sim.until(lambda r: any(p.reason == "AuthenticationFailed" for p in r.problems), 120)
        operator.clock.offset = 0.0
        sim.management.set("Secret", "ssh", {"username": "root", "password": "secret"})
        await sim.until(lambda r: not r.problems, 120)

    simulate(scenario)


@pytest.mark.parametrize("jump", [-HOURS, 400 * 86400.0])
def test_a_jump_changes_nothing_on_a_finished_cluster(jump):
    async def scenario(sim):
        operator = sim.start()
        await sim.until(lambda r: r.ready, 1000)
        await asyncio.sleep(120)
        done = len(operator.effects.names)
        for offset in (jump, 0.0):
            operator.clock.offset = offset
            seen = len(operator.reports)
            await asyncio.sleep(120)
            assert len(operator.reports) - seen > 4, "it stood still"
        assert operator.effects.names[done:] == []

    simulate(scenario)


def test_certificates_that_were_renewed_in_the_future_are_replaced_once_the_clock_is_right():
    async def scenario(sim):
        operator, host = sim.start(), sim.model.machine("m1")
        await sim.until(lambda r: r.ready, 3000)

        def beginnings():
            kubeconfig = sim.management.kubeconfig
            texts = (
                *map(host.files.text, (expiry.API_SERVER_CERTIFICATE, KUBELET_CERTIFICATE)),
                kubeconfig[kubeconfig.index("-----BEGIN") :],
            )
            return [expiry.beginning(text) for text in texts]

        host.skew = operator.clock.offset = 11 * 365 * 86400.0  # it runs on the cluster's only host
        await asyncio.sleep(600)
        assert min(beginnings()[:2]) > sim.model.now()
        host.skew = operator.clock.offset = 0.0
        await sim.until(lambda r: "not valid yet" in r.conditions[ConditionType.CERTIFICATES_VALID].message, 120)
        await asyncio.sleep(600)
        assert max(beginnings()) < sim.model.now()
        assert operator.last.ready

    simulate(scenario, cluster("m1"))
