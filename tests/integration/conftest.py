"""Fails the test that leaves a socket or a file open, instead of the later one in which the garbage collector happens to find it."""

import gc
import sys
import warnings

import pytest


def pytest_collection_finish():
    gc.freeze()  # otherwise each test would pay for a walk through all modules


@pytest.hookimpl(wrapper=True, tryfirst=True)  # so it ends after the logging plugin has dropped the test's records
def pytest_runtest_teardown(item):
    yield
    with warnings.catch_warnings(record=True) as found:
        warnings.simplefilter("always", ResourceWarning)
        # pytest would keep the values of the fixtures and the frames of a failure until after this hook.
        item.funcargs.clear()
        sys.last_traceback = sys.last_value = sys.last_exc = None
        gc.collect()
    if found:
        pytest.fail("\n".join(str(warning.message) for warning in found), pytrace=False)
