"""What all tests may use."""

import os

from hypothesis import settings

pytest_plugins = [
    "labkit.images",
    "labkit.machines",
    "labkit.plane",
    "labkit.crds",
    "labkit.product",
    "labkit.gitops",
    "labkit.agent",
    "sampling",
    "limits",
]

# No test may reach the real sources of the built-in images, nor may a process that a test starts. Nothing listens on this port.
os.environ["SEALCLUSTER_MIRROR"] = "http://127.0.0.1:1"

# Nor may a test offer the keys of whoever runs it.
os.environ.pop("SSH_AUTH_SOCK", None)

# The time of an example says more about what else the computer does than about our code.
settings.register_profile("shared computer", deadline=None)
settings.load_profile("shared computer")
