"""Runs scenarios. Each cluster is built once, and each of its scenarios runs in a forked copy of the process."""

from __future__ import annotations

import os
import random
import traceback
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from unittest import mock

from sealcluster.engine import polling
from simulator import clock, invariants
from simulator.day_two import DAY, STEP, origins
from simulator.day_two.administrator import Administrator
from simulator.day_two.drawing import obstacle
from simulator.day_two.ending import settle
from simulator.day_two.remedies import attend
from simulator.day_two.scenario import Cluster, Scenario
from simulator.day_two.table import OPERATIONS
from simulator.day_two.ways.judge import WaysOut
from simulator.forks import result_in_copy
from simulator.recording import RECORDER

PAUSES = (5, 20, 60, 120)
"""Virtual seconds after an operation within which the next one begins."""
ATTENTION = 0.25
"""The probability that the administrator looks at the status between two operations."""


@dataclass(frozen=True)
class Result:
    """How a scenario has ended."""

    scenario: Scenario
    problems: list[str]
    """Everything that went wrong. Empty: success."""
    trace: list[str]
    cpu_seconds: float


def run(scenario: Scenario) -> Result:
    """Run one scenario. Raises ValueError if its operations do not fit its cluster."""
    return next(run_all([scenario]))


def run_all(scenarios: Iterable[Scenario]) -> Iterator[Result]:
    """Run these scenarios, cluster by cluster."""
    for group in by_cluster(scenarios):
        yield from run_group(group)


def by_cluster(scenarios: Iterable[Scenario]) -> list[list[Scenario]]:
    """Return the scenarios in groups that begin with the same cluster. Raises ValueError for one that cannot run."""
    groups: dict[Cluster, list[Scenario]] = {}
    for scenario in scenarios:
        if why := obstacle(scenario):
            raise ValueError(f"reading the scenario '{scenario}': {why}")
        groups.setdefault(scenario.cluster, []).append(scenario)
    return list(groups.values())


def run_group(group: Sequence[Scenario], on_result: Callable[[Result], None] = lambda _result: None) -> list[Result]:
    """Run scenarios that begin with the same cluster."""

    async def main() -> list[Result]:
        admin, results = origins.administrator_of(group[0].cluster), []
        try:
            await origins.build(admin, group[0].cluster.origin)
            for scenario in group:
                results.append(await result_in_copy(partial(_play, admin, scenario)))
                on_result(results[-1])
        finally:
            await admin.sim.end()
        return results

    with mock.patch.object(polling, "POLL", STEP):
        return clock.run(main(), limit=365 * DAY)


async def _play(admin: Administrator, scenario: Scenario) -> Result:
    began, problems = _cpu_seconds(), []
    RECORDER.begin(scenario)
    admin.sim.seed = scenario.seed
    admin.model.timing.reseed(scenario.seed)
    admin.on_look = WaysOut(admin).look if scenario.takes_every_way else None
    earlier: Counter[str] = Counter()
    try:
        for name in scenario.operations:
            admin.rng = random.Random(f"{scenario.seed}/{name}/{earlier[name]}")
            earlier[name] += 1
            admin.model.note(f"OPERATION {name}")
            await OPERATIONS[name].begin(admin)
            await admin.wait(admin.rng.choice(PAUSES), until=lambda report: report.ready or (report.blocked and not report.running))
            await admin.look()
            if admin.rng.random() < ATTENTION:
                attend(admin)
                await admin.wait(0)
            admin.remember()
        await settle(admin)
    except AssertionError as error:
        problems.append(str(error))
    except Exception:  # noqa: BLE001 - a mistake of the simulator fails this scenario, and the others still run
        problems.append(traceback.format_exc())
    problems += dict.fromkeys(invariants.model_violations(admin.model))
    return Result(scenario, problems, admin.model.ledger.trace, _cpu_seconds() - began)


def _cpu_seconds() -> float:
    """Return the CPU time of this process and of its forks that have ended."""
    return sum(os.times()[:4])


def shrunk(result: Result) -> Result:
    """Leave out operations of a failed scenario for as long as it still fails, and return the result of the shortest."""
    operations = result.scenario.operations
    shorter = (replace(result.scenario, operations=(*operations[:index], *operations[index + 1 :])) for index in range(len(operations)))
    candidates = [scenario for scenario in shorter if scenario.operations and not obstacle(scenario)]
    failed = next((each for each in run_all(candidates) if each.problems), None)
    return result if failed is None else shrunk(failed)
