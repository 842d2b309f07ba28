"""Limits of time. They hold only on a quiet computer, so only `make bench` (`pytest --limits`) enforces them.

A test with the fixture `limit` runs in both modes. Without `--limits` it checks everything but its times.
"""

import pytest


def pytest_addoption(parser):
    parser.addoption("--limits", action="store_true", help="run only the tests that have limits of time, and enforce these")


def pytest_collection_modifyitems(config, items):
    if config.getoption("--limits"):
        config.hook.pytest_deselected(items=[item for item in items if "limit" not in item.fixturenames])
        items[:] = [item for item in items if "limit" in item.fixturenames]


@pytest.fixture(scope="session")
def limit(request):
    """Provides `limit(seconds, most)`."""

    def check(seconds, most, what="it"):
        if request.config.getoption("--limits"):
            assert seconds < most, f"{what} took {seconds:.2f} s, and the limit is {most:g} s"

    return check
