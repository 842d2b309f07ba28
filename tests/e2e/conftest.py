"""Orders tests by their time limits, and keeps the tests of a file in one lab if they share machines.

In one lab the short ones come first, so that failures show early. Labs side by side begin with the long ones, so that they end together.
A test on shared machines may need what earlier tests of its file have done, and a second lab would have to create the cluster again.
"""

from pathlib import Path

import pytest

HERE = Path(__file__).parent


def pytest_collection_modifyitems(config, items):
    for item in items:
        if "module_machines" in item.fixturenames:
            item.add_marker(pytest.mark.xdist_group(item.path.stem))
    limits = {item: item.get_closest_marker("timeout") for item in items if item.path.is_relative_to(HERE)}
    items.sort(key=lambda item: limits[item].args[0] if limits.get(item) else 0, reverse=hasattr(config, "workerinput"))
