"""Random scenario from a seed: creates or upgrades a cluster of random size during random faults, then checks the result."""

from __future__ import annotations

import asyncio
import random
from collections import Counter
from contextlib import ExitStack

from sealcluster.api import SealClusterSpec
from sealcluster.core.errors import Fenced
from sealcluster.engine.polling import RESYNC
from simulator import clock, echoes, invariants, specs, upgrades
from simulator.effects import Crash
from simulator.faults import Fault, inject, schedule
from simulator.scenarios import PATIENCE, Outcome, expect_no_changes, finish, ready
from simulator.simulation import Simulation, describe

FAULT_WINDOW = 400.0
"""Virtual seconds during which faults start. Creating a cluster takes about 150 without faults."""


def run(seed: int, *, upgrade: bool = False, secrets: bool = False) -> tuple[Outcome, Counter[str]]:
    """Run the scenario of this seed. It succeeded if `Outcome.problems` is empty.

    `upgrade`: the faults hit the upgrade of a finished cluster. `secrets`: the spec has every kind of Secret, and whatever fails quotes them.
    """
    rng = random.Random(f"world/{seed}")  # another text would give the seeds of known bugs other scenarios
    control_planes = rng.choice((1, 1, 3, 3, 5))
    workers = rng.randrange(4)
    plan = schedule(seed, FAULT_WINDOW, rng.randrange(1, 9))
    balancer = rng.choice(("Auto", "haproxy"))  # Auto is lvscare here: the machines have IPVS
    minimal = seed % 7 == 6  # without `rng`, so that the other seeds keep their scenarios
    spec = specs.spec(control_planes, workers, endpoint={"loadBalancer": balancer}, installPackages=minimal or None)
    spec = echoes.with_secrets(spec) if secrets else spec
    after = upgrades.drawn(seed, spec)
    outcome = Outcome(seed)
    counts: Counter[str] = Counter()

    async def scenario() -> None:
        sim = Simulation(seed, spec)
        sim.on_report = lambda report: invariants.check(sim, report)
        sim.model.note(f"{control_planes} masters, {workers} workers; " + "; ".join(map(str, plan)))
        for machine in list(sim.model.machines.values())[::2] if minimal else ():
            machine.hardware.tools_missing = frozenset({"tar"})
        if secrets:
            watching.enter_context(echoes.watched(sim))
        try:
            sim.start()
            if upgrade:
                await sim.until(ready, PATIENCE)
                await upgrades.start_workloads(sim, seed)
                await _upgrade(sim, seed, after, plan, counts)
            else:
                counts.update(await inject(sim, plan))
                await settle(sim)
            outcome.seconds = sim.model.now() - clock.EPOCH
            await expect_no_changes(sim, outcome)
        except AssertionError as error:
            outcome.problems.append(str(error))
        finish(sim, outcome)
        await sim.end()

    with ExitStack() as watching:
        clock.run(scenario(), limit=10 * PATIENCE)
    return outcome, counts


async def _upgrade(sim: Simulation, seed: int, after: SealClusterSpec, plan: list[Fault], counts: Counter[str]) -> None:
    """Upgrade the cluster during faults."""
    assert sim.desired is not None
    before, watcher = sim.desired.spec, upgrades.Watcher(sim)
    others = [asyncio.create_task(task) for task in (watcher.run(), upgrades.do_as_asked(sim), upgrades.block_drains(sim, seed))]
    try:
        upgrades.use_removed_api(sim, seed)
        sim.submit(after)
        faults, *_ = await asyncio.gather(inject(sim, plan), upgrades.change_of_mind(sim, seed, before), upgrades.refuse_pods(sim, seed))
        counts.update(faults)
        await settle(sim)
    finally:
        for task in others:
            task.cancel()
    for problem in upgrades.not_running(list(sim.model.machines.values()), str(sim.desired.spec.images[0].ref).rpartition(":")[2]):
        sim.model.violate(problem)
    for name, times in watcher.drains.items():
        if times > watcher.edits + int(watcher.lowers_max_pods_after_restore):
            sim.model.violate(f"{name} was drained {times} times for {watcher.edits} edits")


async def settle(sim: Simulation) -> None:
    """After the last fault, wait until the newest live operator reports Ready.

    Waits `RESYNC` seconds first: an older Ready report may predate the last fault, because hosts are observed only once in that time.
    """
    sim.management.conflicts = 0
    sim.images.failing = 0
    await asyncio.sleep(RESYNC + 10)
    while True:
        alive = sim.alive
        if not alive:
            sim.start()
            alive = sim.operators[-1:]
        newest = alive[-1]
        if newest.last is not None and newest.last.ready:
            newest.reports.clear()
        try:
            await sim.until(ready, PATIENCE, newest)
        except (Crash, Fenced):
            continue
        except Exception as error:
            if isinstance(error, AssertionError):
                raise
            raise AssertionError(f"{newest.name} ended with {error!r}; {describe(newest.last)}") from error
        return
