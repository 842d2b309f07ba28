"""Runs many scenarios for `simulator.run`, and prints each failure as a line that can be run again."""

from __future__ import annotations

import sys
import textwrap
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import replace
from functools import partial
from multiprocessing import get_context

from simulator.day_two.runner import Result, run_group, shrunk
from simulator.day_two.scenario import Scenario


def run(groups: Sequence[Sequence[Scenario]], jobs: int, *, trace: bool, shrink: bool) -> int:
    """Run these groups of scenarios in this many processes. Return 1 if one of them failed."""
    is_single = sum(map(len, groups)) == 1
    work = partial(_run_group, trace=trace, shrink=shrink, is_single=is_single)
    largest_first = sorted(groups, key=len, reverse=True)
    if jobs == 1:
        results = [result for group in largest_first for result in work(group)]
    else:
        with ProcessPoolExecutor(jobs, get_context("fork")) as pool:
            results = [result for found in pool.map(work, largest_first) for result in found]
    failed = sum(bool(result.problems) for result in results)
    seconds = sum(result.cpu_seconds for result in results)
    sys.stdout.write(f"# {len(results)} scenarios in {seconds:.0f} CPU seconds, {failed} of them failed\n")
    return 1 if failed else 0


def _run_group(group: Sequence[Scenario], *, trace: bool, shrink: bool, is_single: bool) -> list[Result]:
    def show(result: Result) -> None:
        lines = [*result.trace] if trace and (result.problems or is_single) else []
        if result.problems:
            lines += [str(result.scenario), textwrap.indent("\n".join(result.problems), "#   ")]
        sys.stdout.write("".join(f"{line}\n" for line in lines))
        sys.stdout.flush()

    results = run_group(group) if shrink else run_group(group, show)
    for result in results if shrink else ():
        show(shrunk(result) if result.problems else result)
    return [replace(result, trace=[]) for result in results]
