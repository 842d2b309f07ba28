"""Selects which tests run: all, or a sample that is quick enough for every commit.

The sample leaves out tests marked `thorough`, and all but the first scenario of each file that is in `tests/sim` or marked `scenarios`.
`make check` runs the sample, `make test` also runs the rest.
"""

from itertools import compress
from pathlib import Path

import pytest

SIMULATIONS = Path(__file__).parent / "sim"
ALL, SAMPLE, REST = "all", "sample", "rest"


def pytest_addoption(parser):
    parser.addoption("--run", choices=(ALL, SAMPLE, REST), default=ALL, help="all tests, the sample of make check, or the rest")


def pytest_collection_modifyitems(config, items):
    wanted = config.getoption("--run")
    if wanted == ALL:
        return
    runs = [sampled == (wanted == SAMPLE) for sampled in sample(items)]
    config.hook.pytest_deselected(items=[item for item, run in zip(items, runs, strict=True) if not run])
    items[:] = compress(items, runs)


def sample(items: list[pytest.Item]):
    """Yield for each test, in order, whether it is in the sample."""
    seen = set()
    for item in items:
        sampled = item.get_closest_marker("thorough") is None and item.path not in seen
        if sampled and (SIMULATIONS in item.path.parents or item.get_closest_marker("scenarios")):
            seen.add(item.path)
        yield sampled
