"""Orders tests by their time limits.

In one lab the short ones come first, so that failures show early. Labs side by side begin with the long ones, so that they end together.
"""


def pytest_collection_modifyitems(config, items):
    limits = {item: item.get_closest_marker("timeout") for item in items}
    items.sort(key=lambda item: limits[item].args[0] if limits[item] else 0, reverse=hasattr(config, "workerinput"))
