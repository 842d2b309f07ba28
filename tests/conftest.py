"""What all tests may use."""

from hypothesis import settings

pytest_plugins = [
    "labkit.images",
    "labkit.machines",
    "labkit.plane",
    "labkit.crds",
    "labkit.product",
    "labkit.gitops",
    "sampling",
    "limits",
]

# The time of an example says more about what else the computer does than about our code.
settings.register_profile("shared computer", deadline=None)
settings.load_profile("shared computer")
