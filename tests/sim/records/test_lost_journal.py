"""A host that has lost its journal looks as if it were to join. What runs there stays until a person decides."""

import asyncio

from sim.simulate import cluster, simulate
from simulator.model.jobs import JobTable

THREE = ("m1", "m2", "m3")


def test_a_member_that_runs_stays_without_its_journal_and_its_entry_and_the_remedy_leads_to_ready():
    async def scenario(sim):
        await sim.settled()
        await sim.operators[-1].kill()
        machine, members = sim.machine("m3"), set(sim.kube.etcd.members)
        machine.journal, machine.jobs, machine.era = {}, JobTable(), machine.era + 1
        state, version = await sim.management.load_state()
        await sim.management.save_state(state.without_host("m3"), version)
        sim.start()
        await asyncio.sleep(600)
        assert set(sim.kube.etcd.members) == members
        assert any("remove m3 from spec.hosts and add it again" in problem.remedy for problem in sim.last.problems)
        await sim.apply(cluster("m1", "m2"))
        await sim.apply(cluster(*THREE))
        assert sorted(sim.voters()) == list(THREE)

    simulate(cluster(*THREE), scenario)
