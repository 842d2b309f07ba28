"""Orders tests by their time limits.

In one lab the short ones come first, so that failures show early. Labs side by side begin with the long ones, so that they end together.
"""

from pathlib import Path

HERE = Path(__file__).parent


def pytest_collection_modifyitems(config, items):
    limits = {item: item.get_closest_marker("timeout") for item in items if item.path.is_relative_to(HERE)}
    items.sort(key=lambda item: limits[item].args[0] if limits.get(item) else 0, reverse=hasattr(config, "workerinput"))
