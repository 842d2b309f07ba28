"""``python -m simulator.run --seed N --runs M``: runs one random scenario per seed and prints every failed seed.

With ``--crash SCENARIO`` instead: repeats that scenario with a crash before, during and after every effect.
"""

from __future__ import annotations

import argparse
import gc
import logging
import os
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from multiprocessing import get_context
from pathlib import Path

from simulator import adopted_clusters, dead_hosts, random_scenario, scenarios, specs
from simulator.day_two import batch
from simulator.day_two.drawing import drawn, drawn_with_waiting_update
from simulator.day_two.runner import by_cluster
from simulator.day_two.scenario import scenarios_in
from simulator.model.images import FAR, NEWER
from simulator.recording import RECORDER
from simulator.scenarios import Scenario, sweep
from simulator.twin import runner as twin_runner
from simulator.twin import scenario as twin_scenario


def main(arguments: list[str] | None = None) -> int:
    """Run scenarios. Returns 1 if one of them failed."""
    parser = argparse.ArgumentParser(prog="simulator.run", description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="first seed")
    parser.add_argument("--runs", type=int, default=1, help="number of scenarios, one per seed")
    parser.add_argument("--jobs", type=int, default=1, help="number of processes")
    parser.add_argument("--trace", action="store_true", help="print the trace of every failed scenario, and of a single one")
    parser.add_argument("--record", type=Path, metavar="DIR", help="write every pass of the engine to a file per scenario in DIR")
    parser.add_argument("--upgrade", action="store_true", help="the faults hit the upgrade of a finished cluster")
    parser.add_argument("--secrets", action="store_true", help="the spec has every kind of Secret, and whatever fails quotes them")
    parser.add_argument("--day-two", action="store_true", help="overlapping operations on a running cluster instead of faults")
    parser.add_argument("--waiting", action="store_true", help="faults that are repaired while an update waits")
    parser.add_argument("--scenario", metavar="LINE", help="run the overlapping operations of this line, or with -, of each line of stdin")
    parser.add_argument(
        "--shrink", action="store_true", help="leave out the operations that a failure of --day-two or --scenario does not need"
    )
    parser.add_argument("--twin", action="store_true", help="run each fault with and without the operator; also takes --scenario")
    parser.add_argument("--dead-hosts", action="store_true", help="hosts die while BMCs misbehave and operators are killed")
    parser.add_argument(
        "--adopted", action="store_true", help="clusters of other tools, with random differences, are adopted and converted"
    )
    parser.add_argument(
        "--crash",
        choices=("create", "scale", "upgrade", "upgrade-far", "take-back", "delete", "restore", "authorities"),
        help="crash at every effect of this scenario",
    )
    parser.add_argument("--control-planes", type=int, default=1)
    parser.add_argument("--workers", type=int, default=2)
    parser.add_argument("--every", type=int, default=1, help="crash only at every n-th effect")
    options = parser.parse_args(arguments)
    if options.record and options.crash:
        parser.error("--record does not work with --crash: leave one of them out")
    RECORDER.directory = options.record
    if not options.trace:
        logging.disable(logging.CRITICAL)
    if options.crash:
        return _crashes(scenario(options.crash, options.control_planes, options.workers, options.seed), options.every)
    if options.twin:
        return _twins(parser, options)
    if not (options.day_two or options.waiting or options.scenario):
        return _runs(options)
    try:
        lines = sys.stdin.read() if options.scenario == "-" else options.scenario
        draw = drawn_with_waiting_update if options.waiting else drawn
        chosen = scenarios_in(lines) if options.scenario else map(draw, range(options.seed, options.seed + options.runs))
        groups = by_cluster(chosen)
    except ValueError as error:
        parser.error(str(error))
    return batch.run(groups, options.jobs, trace=options.trace, shrink=options.shrink)


def scenario(kind: str, control_planes: int, workers: int, seed: int) -> Scenario:
    """The scenario with this name. `scale` adds two control-plane hosts and a worker."""
    spec = specs.spec(control_planes, workers)
    if kind == "create":
        return lambda effect, side: scenarios.create(spec, seed, effect, side)
    if kind == "restore":
        return lambda effect, side: scenarios.restore(spec, seed, effect, side)
    if kind == "authorities":
        return lambda effect, side: scenarios.replace_authorities(spec, seed, effect, side)
    if kind == "take-back":
        return lambda effect, side: scenarios.take_back(spec, specs.upgraded(spec), seed, effect, side)
    if kind == "delete":
        return lambda effect, side: scenarios.delete(spec, seed, effect, side)
    if kind in ("upgrade", "upgrade-far"):
        ref = FAR if kind == "upgrade-far" else NEWER
        return lambda effect, side: scenarios.edit(spec, specs.upgraded(spec, ref), seed, effect, side)
    grown = [
        *specs.hosts(control_planes, workers),
        *(specs.host(f"n{i}", 100 + i, "control-plane") for i in (1, 2)),
        specs.host("x1", 200, "worker"),
    ]
    return lambda effect, side: scenarios.edit(spec, specs.spec(hosts=grown), seed, effect, side)


def _twins(parser: argparse.ArgumentParser, options: argparse.Namespace) -> int:
    try:
        if options.scenario:
            chosen = twin_scenario.scenarios_in(sys.stdin.read() if options.scenario == "-" else options.scenario)
        else:
            chosen = [twin_scenario.drawn(seed) for seed in range(options.seed, options.seed + options.runs)]
    except ValueError as error:
        parser.error(str(error))
    return twin_runner.run_batch(chosen, options.jobs, trace=options.trace)


def _crashes(scenario: Scenario, every: int) -> int:
    runs = bad = 0
    started = time.monotonic()
    for crashed in sweep(scenario, every):
        runs += 1
        if crashed.problems:
            bad += 1
            sys.stdout.write(f"BAD {crashed}\n")
            sys.stdout.flush()
    sys.stdout.write(f"{runs} crashes in {time.monotonic() - started:.0f} s, {bad} of them with another end\n")
    return 1 if bad else 0


def _runs(options: argparse.Namespace) -> int:
    bad: list[int] = []
    totals: Counter[str] = Counter()
    started = time.monotonic()
    gc.freeze()  # the collector need not walk through all modules again and again
    for outcome, counts in _outcomes(options):
        totals.update(counts)
        if options.trace and (outcome.problems or options.runs == 1):
            sys.stdout.write("\n".join(outcome.trace) + "\n")
        if outcome.problems:
            bad.append(outcome.seed)
            sys.stdout.write(f"BAD {outcome}\n")
            sys.stdout.flush()
    faults = ", ".join(f"{name} {count}" for name, count in sorted(totals.items()))
    sys.stdout.write(f"{options.runs} scenarios in {time.monotonic() - started:.0f} s; drawn: {faults}\n")
    sys.stdout.write(f"bad seeds: {' '.join(map(str, bad))}\n" if bad else "no bad seed\n")
    return 1 if bad else 0


def _outcomes(options: argparse.Namespace) -> Iterator[tuple[scenarios.Outcome, Counter[str]]]:
    """Outcomes in the order of their seeds. Scenarios are independent, so processes can share them."""
    seeds = range(options.seed, options.seed + options.runs)
    run: Callable[[int], tuple[scenarios.Outcome, Counter[str]]]
    run = partial(random_scenario.run, upgrade=options.upgrade, secrets=options.secrets)
    run = adopted_clusters.run if options.adopted else run
    run = dead_hosts.run if options.dead_hosts else run
    run = partial(_recorded, run)
    if options.jobs == 1:
        yield from map(run, seeds)
        return
    with ProcessPoolExecutor(options.jobs, get_context("fork"), initializer=logging.disable, initargs=(logging.CRITICAL,)) as pool:
        yield from pool.map(run, seeds, chunksize=4)


def _recorded(run: Callable[[int], tuple[scenarios.Outcome, Counter[str]]], seed: int) -> tuple[scenarios.Outcome, Counter[str]]:
    RECORDER.begin(seed)
    return run(seed)


if __name__ == "__main__":
    if os.environ.get("PYTHONHASHSEED") != "0":
        # The order of sets of strings depends on this variable, and the result of a seed depends on that order.
        os.execve(sys.executable, [sys.executable, "-m", "simulator.run", *sys.argv[1:]], {**os.environ, "PYTHONHASHSEED": "0"})
    sys.exit(main())
