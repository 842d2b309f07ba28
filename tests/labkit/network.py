"""Watches for false alarms about the pod network and the hosts."""

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from labkit.cluster import Cluster
from labkit.product import Managed


def is_ready_without_alarm(here: Managed, name: str = "ha") -> bool:
    """Returns True if the SealCluster is Ready. Raises AssertionError if it calls its network broken."""
    network = here.condition("NetworkHealthy", name)
    assert network.get("reason") != "NetworkUnhealthy", network["message"]
    return here.is_ready(name)


@contextmanager
def network_conditions(kubeconfig: Path) -> Iterator[list[dict[str, str]]]:
    """Reads the conditions of a self-managed cluster every few seconds, whenever they can be read, and yields the growing list."""
    seen: list[dict[str, str]] = []
    ended = threading.Event()

    def read() -> None:
        while not ended.wait(5):
            text = Cluster(kubeconfig).kubectl("get", "sealclusters", "-A", "-o", "json", "--request-timeout=5s", check=False)
            for item in json.loads(text or "{}").get("items", ()):
                seen.extend(item.get("status", {}).get("conditions", ()))

    reader = threading.Thread(target=read)
    reader.start()
    try:
        yield seen
    finally:
        ended.set()
        reader.join()
