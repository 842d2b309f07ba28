"""Loopback ports for management planes that run side by side."""

import json
import random
import socket
from dataclasses import dataclass
from pathlib import Path

from sealab.errors import LabError

_RANGE = range(21000, 29000)
"""Below the kernel's range for outgoing connections, which could otherwise occupy a port."""
_SINGLE = range(12000, _RANGE.start)
"""For other servers. A plane keeps its ports while it is stopped, so these lie apart."""
_given: set[int] = set()
"""The ports that this process has handed out. Their servers may not listen yet."""


@dataclass(frozen=True)
class PlanePorts:
    """Ports of one plane."""

    etcd: int
    etcd_peer: int
    api: int


def free_ports(count: int, planes: Path) -> list[int]:
    """Returns ports that no process listens on and no other plane has reserved. The caller holds the planes' lock."""
    taken = {port for state in planes.glob("*/state.json") for port in json.loads(state.read_text()).get("ports", [])}
    found: list[int] = []
    for port in random.sample(_RANGE, len(_RANGE)):
        if port not in taken and _bindable(port):
            found.append(port)
            if len(found) == count:
                return found
    raise LabError(f"looking for free ports: none left in {_RANGE.start}-{_RANGE.stop}; take planes down")


def free_port() -> int:
    """Returns a loopback port for a server that starts later. Until then, no outgoing connection can take it."""
    for port in random.SystemRandom().sample(_SINGLE, 100):
        if port not in _given and _bindable(port):
            _given.add(port)
            return port
    raise LabError(f"looking for a free port: none left in {_SINGLE.start}-{_SINGLE.stop}; end the programs that listen there")


def _bindable(port: int) -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True
