"""The Lease of a single operator: it tells readers that the operator runs, and never stops its work."""

import asyncio

import pytest

from sealcluster.controller.heartbeat import LEASE_SECONDS, heartbeat
from sealcluster.kube.client import KubeClient
from sealcluster.kube.lease import LeaseStore
from sealcluster.kube.presence import PresenceReader
from simulator.clock import VirtualClock, VirtualLoop
from simulator.fake_kube import FakeKube

BODY = {"metadata": {"namespace": "clusters"}, "status": {"operatorLease": "operators/seal"}}


class Plane:
    def __init__(self):
        self.clock = VirtualClock()
        self.kube = FakeKube(self.clock)
        self.client = KubeClient(self.kube, attempts=1)
        self.problem = ""

    def heartbeat(self):
        return heartbeat(LeaseStore(self.client, "operators", "seal"), "one", self.clock.now, lambda: self.problem)

    async def seen(self, clock_error=0):
        return (await PresenceReader(lambda: self.clock.now() + clock_error).of_all(self.client, [BODY]))[0].operator


def run(scenario):
    async def main():
        await scenario(Plane())

    loop = VirtualLoop(10_000)
    try:
        loop.run_until_complete(main())
    finally:
        loop.close()


def test_it_outlasts_an_outage_of_the_api_and_is_given_up_at_the_end():
    async def scenario(plane):
        async with plane.heartbeat() as is_renewed:
            plane.kube.down = True
            await asyncio.sleep(300)
            assert (is_renewed, await plane.seen()) == (True, "unknown")
            plane.kube.down = False
            assert await plane.seen() == "present"
        assert await plane.seen() == "absent"

    run(scenario)


@pytest.mark.parametrize("clock_error", [0, 7200, -7200])
def test_an_operator_that_cannot_work_is_absent_whatever_the_readers_clock_says(clock_error):
    async def scenario(plane):
        async with plane.heartbeat():
            assert await plane.seen(clock_error) == "present"
            plane.problem = "not yet watching"
            await asyncio.sleep(LEASE_SECONDS + 1)
            assert await plane.seen(clock_error) == "absent"

    run(scenario)


def test_an_operator_that_may_not_write_it_works_without_naming_it(caplog):
    async def scenario(plane):
        plane.kube.forbidden.add(("PUT", "leases"))
        async with plane.heartbeat() as is_renewed:
            assert not is_renewed

    run(scenario)
    assert "Let it get, create and update Lease operators/seal" in caplog.text


def test_the_remedy_also_fits_an_operator_that_runs_and_waits_for_its_crd():
    async def scenario(plane):
        (presence,) = await PresenceReader(plane.clock.now).of_all(plane.client, [BODY])
        assert "read in its log what it waits for" in presence.remedy

    run(scenario)
