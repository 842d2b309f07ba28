"""Finds how SSH reaches the machine on which the command runs, which sealos takes if a command names no host.

SealCluster only prints the command for it, because a forgotten option must not turn a workstation into a Node.
"""

from __future__ import annotations

import logging
import re
import subprocess
import sys
from dataclasses import dataclass

log = logging.getLogger(__name__)

_DEVICE = re.compile(r"\bdev (\S+)")
_ADDRESS = re.compile(r"^[0-9]+: (\S+) +inet ([0-9.]+)", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class ThisMachine:
    """The address of this machine, and the user who runs the command."""

    address: str
    user: str


def this_machine() -> ThisMachine | None:
    """Returns this machine with the address of its default route, or its only one. None if it cannot be a host, or that is unclear."""
    if sys.platform != "linux":
        return None
    try:
        devices = _DEVICE.findall(_output("ip", "-4", "route", "show", "default"))
        addresses = _ADDRESS.findall(_output("ip", "-4", "-o", "address", "show", "up", "scope", "global"))
        user = _output("id", "-un").strip()
    except (OSError, subprocess.SubprocessError) as error:
        log.info("finding the address of this machine: %s", error)
        return None
    routed = [address for device, address in addresses if device in devices[:1]]
    if routed:
        return ThisMachine(routed[0], user)
    return ThisMachine(addresses[0][1], user) if len(addresses) == 1 else None


def _output(*command: str) -> str:
    return subprocess.run(command, capture_output=True, text=True, errors="replace", timeout=5, check=True).stdout  # nosec B603  # no shell
