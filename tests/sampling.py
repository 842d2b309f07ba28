"""Splits the tests into two tiers: the sample, which `make test` and a bare `pytest` run, and the rest, which `make test-merge` adds.

The sample leaves out tests with needs (see `needs.py`), tests marked `thorough`, and all but the first scenario of each file that is in
`tests/sim` or marked `scenarios`. Tests marked `cheap` do not count as scenarios. Of a further scenario that is marked `sampled`,
it takes the first case. The sample is the same for every user, machine and commit.

With `--part`, a fifth of each sweep over crash points or seeds runs. The rest then also has only a fifth of the `thorough` tests and of
the files with the lab's own tests.
"""

import zlib
from collections import Counter
from itertools import compress
from pathlib import Path

import pytest

import needs
from simulator import rotation

SIMULATIONS = Path(__file__).parent / "sim"
LAB_TESTS = sorted(Path(__file__).parent.glob("integration/lab/test_*.py"))
ALL, SAMPLE, REST = "all", "sample", "rest"
LEFT_OUT = pytest.StashKey[dict[str, int]]()


def pytest_addoption(parser):
    parser.addoption(
        "--run", choices=(ALL, SAMPLE, REST), help="the sample of make test (default without paths), the rest, or all (default with paths)"
    )
    parser.addoption(
        "--part", type=int, help=f"run only this part of each sweep; there are {rotation.PARTS}, and higher numbers wrap around"
    )


def pytest_configure(config):
    config.addinivalue_line("markers", "rotating(index, count): one case of a sweep; see sampling.rotating")
    options = config.option
    if options.run is None:
        options.run = ALL if options.file_or_dir else SAMPLE
        if options.run == SAMPLE and options.part is None:
            options.part = 0
    rotation.part = options.part


def rotating(seeds):
    """Return the seeds as parameters of which `--part` runs a fifth. A seed that has found a bug does not belong here."""
    return [pytest.param(seed, marks=pytest.mark.rotating(index, len(seeds))) for index, seed in enumerate(seeds)]


@pytest.hookimpl(tryfirst=True)  # before -k, -m or another order can change which test is the first of its file
def pytest_collection_modifyitems(config, items):
    wanted = config.getoption("--run")
    runs = selected(items, wanted)
    left_out = [item for item, run in zip(items, runs, strict=True) if not run]
    config.hook.pytest_deselected(items=left_out)
    items[:] = compress(items, runs)
    if wanted == SAMPLE:
        config.stash[LEFT_OUT] = dict(Counter(map(_why_left_out, left_out)))
        if hasattr(config, "workeroutput"):
            config.workeroutput["left out"] = config.stash[LEFT_OUT]


def selected(items: list[pytest.Item], wanted: str) -> list[bool]:
    """Return for each test whether it runs."""
    if wanted == ALL:
        return [_is_in_this_part(item) for item in items]
    sampled = list(sample(items))
    if wanted == SAMPLE:
        return sampled
    return [not taken and _is_its_turn(item) for item, taken in zip(items, sampled, strict=True)]


def sample(items: list[pytest.Item]):
    """Yield for each test, in order, whether it is in the sample."""
    seen = set()
    for item in items:
        if item.get_closest_marker("thorough") or needs.of(item):
            yield False
        elif _is_scenario(item):
            function = item.nodeid.partition("[")[0]
            is_chosen = item.get_closest_marker("sampled") is not None and function not in seen
            yield item.path not in seen or is_chosen
            seen.update((item.path, function))
        else:
            yield True


def _is_scenario(item):
    if item.get_closest_marker("cheap"):
        return False
    return SIMULATIONS in item.path.parents or item.get_closest_marker("scenarios") is not None


def _is_in_this_part(item):
    mark = item.get_closest_marker("rotating")
    return mark is None or rotation.includes(*mark.args)


def _is_its_turn(item):
    if rotation.part is None or item.get_closest_marker("rotating"):
        return _is_in_this_part(item)
    if item.path in LAB_TESTS:  # by file, because its tests share machines
        return rotation.includes(LAB_TESTS.index(item.path))
    # A seed that is listed without `rotating` may have found a bug.
    is_regression = item.get_closest_marker("regression") or "seed" in item.fixturenames
    if is_regression or not item.get_closest_marker("thorough"):
        return True
    # The test may sweep by itself. Without the shift, it would take the same fifth of its cases whenever it runs.
    shift = rotation.part // rotation.PARTS
    return rotation.includes(zlib.crc32(item.nodeid.encode()) + shift)


def _why_left_out(item):
    needed = needs.of(item)
    return f"need {needs.NEEDS[needed[0]]}" if needed else "are further simulations or slow"


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node):
    """Take the count from a worker of xdist, whose main process collects no tests."""
    if left_out := getattr(node, "workeroutput", {}).get("left out"):
        node.config.stash[LEFT_OUT] = left_out


@pytest.hookimpl(wrapper=True, tryfirst=True)  # so it writes after all other summaries
def pytest_terminal_summary(terminalreporter, config):
    yield
    if rotation.part is not None:
        terminalreporter.write_line(f"Sweeps ran only in part. To repeat this run, add --part {rotation.part}")
    if left_out := Counter(config.stash.get(LEFT_OUT, {})):
        terminalreporter.write_line(f"This run left out {left_out.total()} tests:")
        for why, count in left_out.most_common():
            terminalreporter.write_line(f"{count:7} {why}")
        terminalreporter.write_line(
            "As root, make test-merge adds those that gate a merge, and make test-full e2e the other sweeps and clusters."
        )
