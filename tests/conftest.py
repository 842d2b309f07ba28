"""What all tests may use."""

import gc
import logging
import os

import pytest
from hypothesis import settings

from sealcluster.ssh import user_config

pytest_plugins = [
    "needs",
    "labkit.images",
    "labkit.machines",
    "labkit.plane",
    "labkit.crds",
    "labkit.product",
    "labkit.gitops",
    "labkit.agent",
    "sampling",
    "limits",
    "passed_results",
]

# No test may reach the real sources of the built-in images, nor may a process that a test starts. Nothing listens on this port.
os.environ["SEALCLUSTER_MIRROR"] = "http://127.0.0.1:1"

# Nor may a test offer the keys of whoever runs it.
os.environ.pop("SSH_AUTH_SOCK", None)

# Nor may it trust the hosts that this machine knows.
user_config.GLOBAL_KNOWN_HOSTS = ()

# The time of an example says more about what else the computer does than about our code.
settings.register_profile("shared computer", deadline=None)
settings.load_profile("shared computer")

# Simulations make millions of short-lived objects beside the many that pytest keeps. By default, the collector would walk those again and again.
gc.set_threshold(50_000)


@pytest.fixture(autouse=True)
def no_log_level_of_an_earlier_test():
    """A command that ran in this process has set a level, which would hide debug records from the tests that search them for secrets."""
    logging.getLogger("sealcluster").setLevel(logging.NOTSET)
