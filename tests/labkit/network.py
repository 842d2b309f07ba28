"""Watches for false alarms about the pod network."""

from labkit.product import Managed


def is_ready_without_alarm(here: Managed, name: str = "ha") -> bool:
    """Returns True if the SealCluster is Ready. Raises AssertionError if it calls its network broken."""
    network = here.condition("NetworkHealthy", name)
    assert network.get("reason") != "NetworkUnhealthy", network["message"]
    return here.is_ready(name)
