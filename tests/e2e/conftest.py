"""Selects the tests of one group (`E2E_GROUP`), and orders tests by their time limits.

In one lab the short ones come first, so that failures show early. Labs side by side begin with the long ones, so that they end together.
"""

import os

from e2e.groups import files


def pytest_collection_modifyitems(config, items):
    if group := os.environ.get("E2E_GROUP"):
        config.hook.pytest_deselected(items=[item for item in items if item.path.name not in files(group)])
        items[:] = [item for item in items if item.path.name in files(group)]
    limits = {item: item.get_closest_marker("timeout") for item in items}
    items.sort(key=lambda item: limits[item].args[0] if limits[item] else 0, reverse=hasattr(config, "workerinput"))
