"""The port for the baseboard management controllers (BMCs) that switch hosts on and off."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from typing import Protocol

from sealcluster.core.ports.hosts import Bastion


class Power(StrEnum):
    """The two power states that are asked for and relied on. A BMC also reports others, such as `PoweringOff`."""

    ON = "On"
    OFF = "Off"


@dataclass(frozen=True, slots=True)
class BmcTarget:
    """Everything needed to connect to the BMC that a host's entry names."""

    host: str
    address: str
    port: int
    username: str
    password: str = field(repr=False)
    ca: str = ""
    """The only certificate authorities (PEM) to trust. Empty if there is a fingerprint."""
    fingerprint: str = ""
    """SHA-256 of the only certificate to accept: 64 hexadecimal digits in lower case."""
    bastion: Bastion | None = None
    """The jump host that connects to the BMC."""
    legacy_ciphers: bool = False


@dataclass(frozen=True, slots=True)
class System:
    """One computer that a BMC controls."""

    path: str
    """Its place in the BMC's API."""
    uuid: str
    """As the BMC writes it; empty if it tells none."""
    power: str
    """As the BMC names it; empty if it tells none."""
    serial: str = ""
    """The serial number that its firmware is expected to have; empty if the BMC tells none."""
    problem: str = ""
    """Why it could not be read. Only its path is known then."""


class Bmcs(Protocol):
    """The BMCs of all hosts. Each call gives up within a minute.

    Errors have the reason BmcUnavailable. They are LoginRefused for wrong credentials, TerminalError for a wrong
    certificate or a forbidden address, and TransientError for all else.
    """

    async def systems(self, target: BmcTarget) -> tuple[System, ...]:
        """Return the computers that the BMC controls. Those that cannot be read have a `problem`, as long as one can."""

    async def switch(self, target: BmcTarget, system: System, power: Power) -> None:
        """Order the BMC to cut the power of this computer, or to switch it on. Only a later reading shows the result."""
