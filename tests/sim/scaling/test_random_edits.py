"""A state machine over edits of the spec, faults of machines and networks, and faults of operators; checked after every step.

SEALCLUSTER_EDITS=n tries n scenarios instead of the few of every run (`make sim-edits EDITS=n`).
"""

import asyncio
import os

import pytest
from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule

from sim.simulate import cluster
from simulator import invariants
from simulator.clock import VirtualLoop
from simulator.faults import KINDS, Fault, inject
from simulator.random_scenario import settle
from simulator.simulation import Simulation

SIMULATIONS = int(os.environ.get("SEALCLUSTER_EDITS", "0"))
MASTERS = st.sampled_from([("m1",), ("m2",), ("m1", "m2", "m3"), ("m2", "m3", "m4"), ("m1", "m3"), ("m1", "m2", "m3", "m4", "m5")])
WORKERS = st.sets(st.sampled_from(["w1", "w2", "w3"])).map(sorted).map(tuple)
ADDRESSES = st.sampled_from(["", "10.0.0.250", "10.0.0.251"])
OPERATORS = ("operator-dies", "second-operator", "operator-pauses", "operator-clock", "management-down", "conflicts", "workload-5xx")


def with_address(address, *names):
    return cluster(*names, endpoint={"address": address} if address else {})


class Edits(RuleBasedStateMachine):
    """One model; hypothesis decides what happens in it."""

    def __init__(self):
        super().__init__()
        self.runner = asyncio.Runner(loop_factory=VirtualLoop)
        self.faults = []
        self.sim = None
        self.wanted, self.address = (), ""

    @initialize(masters=MASTERS, workers=WORKERS, address=ADDRESSES)
    def begin(self, masters, workers, address):
        async def start():
            self.sim = Simulation(5, with_address(address, *masters, *workers), approves_removals=True)
            self.sim.on_report = lambda report: invariants.check(self.sim, report)
            self.sim.start()

        self.wanted, self.address = (*masters, *workers), address
        self.runner.run(start())

    @rule(masters=MASTERS, workers=WORKERS, address=ADDRESSES)
    def edit(self, masters, workers, address):
        async def submit():
            self.sim.model.note(f"APPLY {masters} {workers} {address}")
            self.sim.submit(with_address(address, *masters, *workers))

        self.wanted, self.address = (*masters, *workers), address
        self.runner.run(submit())

    @rule(kind=st.sampled_from(sorted(set(KINDS) - set(OPERATORS))), where=st.integers(0, 20), seconds=st.integers(1, 300))
    def machine_fault(self, kind, where, seconds):
        self._fault(kind, where, seconds)

    @rule(kind=st.sampled_from(OPERATORS), where=st.integers(0, 20), seconds=st.integers(1, 120))
    def operator_fault(self, kind, where, seconds):
        self._fault(kind, where, seconds)

    def _fault(self, kind, where, seconds):
        async def strike():
            fault = Fault(0.0, kind, where, float(seconds))
            self.faults.append(asyncio.create_task(inject(self.sim, [fault])))
            await asyncio.sleep(1)

        self.runner.run(strike())

    @rule(seconds=st.sampled_from([5, 30, 90, 300]))
    def time_passes(self, seconds):
        self.runner.run(asyncio.sleep(seconds))

    @invariant()
    def nothing_is_broken(self):
        if self.sim is not None:
            assert invariants.violations(self.sim) == []

    def teardown(self):
        try:
            if self.sim is not None:
                self.runner.run(self._end())
        finally:
            self.runner.close()

    async def _end(self):
        """The faults are over: the cluster becomes what was applied last."""
        sim = self.sim
        try:
            await asyncio.gather(*self.faults)
            await settle(sim)
            assert invariants.violations(sim) == []
            kube = sim.model.kube_of(sim.state_id())
            sim.model.control_planes.sync_nodes(kube, sim.model.now())
            assert sorted(kube.nodes) == sorted(sim.management.history[-1].inventory) == sorted(self.wanted)
            assert sorted(m.name for m in kube.etcd.voters()) == sorted(n for n in self.wanted if n.startswith("m"))
            assert invariants.held_addresses(sim.model) == ([self.address] if self.address else [])
            gone = [m for m in sim.model.machines.values() if m.name not in self.wanted]
            assert [(m.name, m.leftovers()) for m in gone if m.leftovers() or m.owner] == []
        except BaseException:
            print("\n".join(sim.model.ledger.trace[-150:]))  # noqa: T201 - pytest shows it when a test fails
            raise
        finally:
            await sim.end()


TestEdits = pytest.mark.thorough(Edits.TestCase)
TestEdits.settings = settings(
    max_examples=SIMULATIONS or 4,
    stateful_step_count=12 if SIMULATIONS else 8,
    derandomize=not SIMULATIONS,
    deadline=None,
    database=None,
    print_blob=True,
    suppress_health_check=list(HealthCheck),
)
