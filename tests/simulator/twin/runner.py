"""Runs scenarios. Each shape of cluster is built once, and forked for each scenario and again at its fault."""

from __future__ import annotations

import asyncio
import os
import sys
import textwrap
import traceback
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from functools import partial
from multiprocessing import get_context
from unittest import mock

from sealcluster.api import SealClusterSpec
from sealcluster.api.conditions import ConditionType
from sealcluster.engine import polling
from sealcluster.status.report import Report
from simulator import clock, invariants, specs
from simulator.day_two import DAY, STEP
from simulator.forks import result_in_copy
from simulator.model.images import FLANNEL, ROOTFS
from simulator.model.user_pods import TICK
from simulator.recording import RECORDER
from simulator.scenarios import PATIENCE, tends_registry
from simulator.simulation import Simulation, describe
from simulator.twin import bystanders, judge
from simulator.twin.faults import FAULTS, Undo
from simulator.twin.scenario import Scenario
from simulator.twin.world import World

HOUR = int(3600 / TICK)
QUIET = int(420 / TICK)
"""Ticks without an event after which the hour is cut short, unless the seed ends in 0. Kubernetes has evicted its pods by then."""
BETWEEN_FIXES = 60.0
RECOVERY = int(1200 / TICK)
"""Ticks within which the cluster must be Ready after the last fix."""


@dataclass(frozen=True)
class Result:
    """How a scenario has ended."""

    scenario: Scenario
    problems: list[str]
    trace: list[str]
    """That of the copy with the operator."""


def run_group(group: Sequence[Scenario]) -> list[Result]:
    """Run scenarios of one shape."""

    async def main() -> list[Result]:
        sim = Simulation(0, _spec(*group[0].shape))
        try:
            await sim.run_until(lambda report: report.ready and not tends_registry(report), PATIENCE)
            return [await result_in_copy(partial(_play, sim, scenario)) for scenario in group]
        finally:
            await sim.end()

    with mock.patch.object(polling, "POLL", STEP):
        return clock.run(main(), limit=DAY)


def _spec(control_planes: int, workers: int) -> SealClusterSpec:
    untainted: dict[str, list[str]] = {} if workers else {"taints": []}
    hosts = [host | untainted for host in specs.hosts(control_planes, workers)]
    return specs.spec(hosts=hosts, images=[{"name": "kubernetes", "ref": ROOTFS}, {"name": "cni", "ref": FLANNEL}])


async def _play(sim: Simulation, scenario: Scenario) -> Result:
    RECORDER.begin(scenario)
    sim.model.timing.reseed(scenario.seed)
    sim.model.ledger.trace.clear()
    try:
        return await _compare(World(sim), scenario)
    except Exception:  # noqa: BLE001 - it fails this scenario, and the others still run
        return Result(scenario, [traceback.format_exc()], sim.model.ledger.trace)


async def _compare(world: World, scenario: Scenario) -> Result:
    await bystanders.set_up(world, scenario.bystanders, scenario.faults[0][1], scenario.spare)
    before = judge.moment(world).serving.union(judge.possessions(world))
    world.model.note("FAULT")
    fixes = [FAULTS[name](world, world.model.machine(host)) for name, host in scenario.faults]
    fixes.reverse()  # two faults may have changed the same thing
    if "maintenance" in scenario.bystanders:
        fixes.append(partial(world.model.power_on, world.model.machine(scenario.spare)))
    managed, result = await result_in_copy(partial(_with_operator, world, scenario, fixes))
    await world.sim.operators[-1].kill()
    alone = judge.Course([await _next_moment(world) for _ in managed.moments])
    await _undo(world, fixes)
    alone.left = await _left(world) & before
    result.problems.extend(judge.harms(managed, alone))
    return result


async def _with_operator(world: World, scenario: Scenario, fixes: list[Undo]) -> tuple[judge.Course, Result]:
    course, operator, trace = judge.Course(), world.sim.operators[-1], world.model.ledger.trace
    boots = {name: machine.boots for name, machine in world.model.machines.items() if machine.powered}
    quiet = 0
    while len(course.moments) < HOUR and (quiet < QUIET or scenario.seed % 10 == 0):
        events, was_ready = len(trace), operator.reports[-1].ready
        course.moments.append(await _next_moment(world))
        is_busy = len(trace) > events or bool(operator.reports[-1].running) or operator.reports[-1].ready != was_ready
        quiet = 0 if is_busy else quiet + 1
    world.model.note(f"UNDO at {_status(operator.reports[-1])}")
    problems = []
    if scenario.must_heal and not judge.is_well(world, scenario.faults[0][1]):
        problems.append(f"not repaired: {_status(operator.reports[-1])}")
    await _undo(world, fixes)
    for _ in range(RECOVERY):
        if operator.reports[-1].ready:
            break
        await asyncio.sleep(TICK)
    else:
        problems.append(f"not Ready after the fix: {_status(operator.reports[-1])}")
    course.left = await _left(world)
    course.interrupted = frozenset(name for name, boot in boots.items() if world.model.machine(name).boots != boot) | world.pods.drained
    return course, Result(scenario, [*problems, *dict.fromkeys(invariants.model_violations(world.model))], trace)


def _status(report: Report) -> str:
    return f"{report.conditions[ConditionType.READY].message}\n  {describe(report)}"


async def _next_moment(world: World) -> judge.Moment:
    await asyncio.sleep(TICK)
    return judge.moment(world)


async def _undo(world: World, fixes: list[Undo]) -> None:
    for fix in fixes:
        fix()
        await asyncio.sleep(BETWEEN_FIXES)


async def _left(world: World) -> frozenset[str]:
    await asyncio.sleep(3 * TICK)  # a pod is removed, replaced and started
    return judge.moment(world).serving.union(judge.possessions(world))


def run_batch(scenarios: Sequence[Scenario], jobs: int, *, trace: bool) -> int:
    """Run scenarios in this many processes, and print each failure as a line that can be run again. Return 1 if there is one."""
    groups = [[each for each in scenarios if each.shape == shape] for shape in sorted({each.shape for each in scenarios})]
    failed = 0
    with ProcessPoolExecutor(jobs, get_context("fork")) as pool:
        for result in (result for results in pool.map(run_group, groups) for result in results):
            lines = [*result.trace] if trace and (result.problems or len(scenarios) == 1) else []
            if result.problems:
                failed += 1
                lines += [str(result.scenario), textwrap.indent("\n".join(result.problems), "#   ")]
            sys.stdout.write("".join(f"{line}\n" for line in lines))
            sys.stdout.flush()
    seconds, repairs = sum(os.times()[:4]), sum(each.must_heal for each in scenarios)
    sys.stdout.write(f"# {len(scenarios)} scenarios in {seconds:.0f} CPU seconds, {repairs} had to be repaired, {failed} failed\n")
    return 1 if failed else 0
