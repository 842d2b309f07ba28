"""Scenarios with several edits of one cluster. They record which steps each edit started on which machine."""

import asyncio
import inspect
from collections import defaultdict
from collections.abc import Awaitable, Callable
from functools import partial

from sealcluster.api import SealClusterSpec
from sealcluster.engine.executor import FENCE
from sealcluster.phases.backups import backups_finished
from sealcluster.rules.etcd.safeguards import hosts_needing_safeguards
from sealcluster.rules.names import SAFEGUARDS_JOB
from sealcluster.status.report import Report
from sim import shared_starts
from simulator import clock, invariants, specs
from simulator.scenarios import tends_registry
from simulator.simulation import Operator, Simulation, describe

PATIENCE = 7200.0
NUMBERS = {**{f"m{n}": n for n in range(1, 10)}, **{f"w{n}": 20 + n for n in range(1, 60)}}


def rows(*names: str, **more: list[str]) -> list[dict[str, object]]:
    """Entries of spec.hosts with fixed addresses. m…: control plane, w…: workers."""
    return [specs.host(n, NUMBERS[n], *more.get(n, ["control-plane" if n.startswith("m") else "worker"])) for n in names]


def cluster(*names: str, roles: dict[str, list[str]] | None = None, **more: object) -> SealClusterSpec:
    """A complete spec with these hosts."""
    return specs.spec(hosts=rows(*names, **(roles or {})), **more)


async def job_runs(sim: Simulation, machine: str, step: str) -> None:
    """Wait until a job of this step runs on the machine."""
    for _ in range(100_000):
        if any((run.step or run.key[0]) == step for run in sim.model.machine(machine).jobs.running()):
            return
        await asyncio.sleep(0.1)
    raise AssertionError(f"{step} never ran on {machine}")


class CheckedSimulation(Simulation):
    """One cluster in a new model. Every report is checked against the invariants."""

    def __init__(self, seed: int, spec: SealClusterSpec, *, approves_removals: bool = False) -> None:
        super().__init__(seed, spec, approves_removals=approves_removals)
        self.on_report = self._report
        self.each: list[Callable[[Report], None]] = []
        self._seen: dict[tuple[str, str, str, int], int] = {}

    def _report(self, report: Report) -> None:
        invariants.check(self, report)
        for observe in self.each:
            observe(report)

    async def until(self, holds: Callable[[Report], bool], limit: float = PATIENCE, operator: Operator | None = None) -> Report:
        """Wait for a report that fulfils a condition."""
        return await super().until(holds, limit, operator)

    async def settled(self, limit: float = PATIENCE) -> Report:
        """Wait until the newest spec is applied, removed hosts are released, and the registry is copied and pruned."""
        generation = self.desired.generation
        return await self.until(
            lambda r: r.view.generation == generation and r.ready and not r.view.leaving and not tends_registry(r), limit
        )

    async def backed_up(self) -> None:
        """Wait until the newest snapshot is in each place for backups.

        The end of a copy makes the operator look at that worker alone. Its next report then cannot know of a change in the API.
        """
        if not backups_finished(self.last.view):
            await self.until(lambda r: backups_finished(r.view))

    async def apply(self, spec: SealClusterSpec, limit: float = PATIENCE, **more: object) -> Report:
        """Change the spec and wait until it is applied."""
        self.work()
        self.submit(spec, **more)
        return await self.settled(limit)

    async def assert_new_operator_is_idle(self) -> None:
        """Replace the operator, and check that the new one starts no step on any machine."""
        lacks_timers = self.last.view.by_operator and bool(hosts_needing_safeguards(self.last.view))
        if lacks_timers and not self.operators[-1].effects.dead:
            await self.until(lambda report: not hosts_needing_safeguards(report.view))
            lacks_timers = False
        self.work()
        await self.operators[-1].kill()
        self.start()
        await self.settled()
        started = self.work(safeguards=not lacks_timers)
        assert started == {}, f"a new operator has nothing to do, but has started {started}"

    def work(self, *, safeguards: bool = False) -> dict[str, list[str]]:
        """Steps started since the last call, by machine. The one that renews the timers follows every change, so it is only there on request."""
        found = defaultdict(list)
        for key, count in self.model.ledger.starts.items():
            if count > self._seen.get(key, 0) and (safeguards or key[1] != SAFEGUARDS_JOB):
                found[key[0].partition("/")[0]].append(key[1])
        self._seen = dict(self.model.ledger.starts)
        # A new operator shows a host its fencing number before that step.
        return {name: steps for name, steps in found.items() if safeguards or steps != [FENCE]}

    @property
    def kube(self):
        """The actual state of the cluster."""
        kube = self.model.kube_of(self.state_id())
        assert kube is not None
        self.model.control_planes.sync_nodes(kube, self.model.now())
        return kube

    def nodes(self) -> list[str]:
        """Names of the Nodes."""
        return sorted(self.kube.nodes)

    def voters(self) -> list[str]:
        """Names of etcd's voting members."""
        return sorted(m.name for m in self.kube.etcd.voters())

    def machine(self, name: str):
        return self.model.machine(name)

    def inventory(self) -> list[str]:
        """Names of the hosts in the state record."""
        return sorted(self.management.history[-1].inventory)

    def clean(self, *names: str) -> list[str]:
        """Leftovers on hosts that must be clean."""
        leftovers = []
        for name in names:
            machine = self.machine(name)
            leftovers += [f"{name}: {what}" for what in machine.leftovers()]
            if machine.owner is not None:
                leftovers.append(f"{name}: belongs to {machine.owner.cluster_id}")
        return leftovers

    @property
    def last(self) -> Report:
        """The newest report."""
        return self.operators[-1].last

    def why(self) -> str:
        """Summary of the newest report."""
        return describe(self.last)


Scenario = Callable[[CheckedSimulation], Awaitable[None]]


def simulate(
    spec: SealClusterSpec,
    scenario: Scenario,
    seed: int = 1,
    limit: float = 20 * PATIENCE,
    *,
    prepare: Scenario | None = None,
    approves_removals: bool = True,
) -> CheckedSimulation | None:
    """Run a scenario in a new model, then check the invariants. Return the simulation to a caller that uses the result.

    `prepare` runs before the scenario. Tests with the same `prepare` share its run (see `shared_starts`), so it may change only the simulation.
    Without `approves_removals`, an edit that needs an approval waits until the scenario gives it.
    """
    create = partial(CheckedSimulation, seed, spec, approves_removals=approves_removals)
    failure_of_copy = ""
    first_steps = prepare or (_settle if shared_starts.begins_with(scenario, "sim.settled()") else None)
    if first_steps is not None and shared_starts.may_share(inspect.currentframe().f_back):
        key = (spec.model_dump_json(), spec.model_dump_json(exclude_unset=True), seed, limit, first_steps, approves_removals)
        start = shared_starts.get(key, lambda rest: _run(create(), first_steps, rest), limit)
        if start is not None:
            failure_of_copy = start.failure_of(scenario)
            if not failure_of_copy:
                return None
    # A failed copy is repeated here, so that pytest shows the assertion and can start its debugger.
    sim = _from_the_start(create, limit, *filter(None, (prepare, scenario)))
    assert not failure_of_copy, f"the scenario fails only in a copy of a shared start: {failure_of_copy}"
    return sim


async def _settle(sim: CheckedSimulation) -> None:
    """Do the first `await sim.settled()` of a scenario in advance. That call then returns the report at once."""
    report = await sim.settled()

    async def settled_already() -> Report:
        del sim.settled
        return report

    sim.settled = settled_already


async def _run(sim: CheckedSimulation, *parts: Scenario) -> None:
    sim.start()
    try:
        for part in parts:
            await part(sim)
        problems = invariants.violations(sim)
        assert problems == [], problems
    finally:
        await sim.end()


def _from_the_start(create: Callable[[], CheckedSimulation], limit: float, *parts: Scenario) -> CheckedSimulation:
    created: list[CheckedSimulation] = []

    async def main() -> None:
        created.append(create())
        await _run(created[0], *parts)

    try:
        clock.run(main(), limit=limit)
    except BaseException:
        if created:
            print("\n".join(created[0].model.ledger.trace[-80:]))  # noqa: T201 - pytest shows it when a test fails
        raise
    return created[0]
