"""BMCs of the model. They may be slow, silent, busy or deaf, and know nothing of the host that a spec names them for."""

from __future__ import annotations

import asyncio
import uuid
from dataclasses import dataclass, field

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import LoginRefused, TerminalError, TransientError
from sealcluster.core.ports.power import BmcTarget, Power, System
from simulator.model.model import Model

TIMEOUT = 55.0
PASSWORD = "bmc-password"
LOCKS_AT = 3
"""Refused logins in a row after which the account is locked for good."""
HOST, BOARD = "/redfish/v1/Systems/1", "/redfish/v1/Systems/GpuBoard"
SECRET = {"username": "admin", "password": PASSWORD}


@dataclass
class Bmc:
    """The BMC of one machine."""

    machine: str
    answers: bool = True
    delay: float = 5.0
    """Seconds until an order takes effect. Meanwhile the state is PoweringOff or PoweringOn."""
    obeys: bool = True
    """False: it accepts orders, and does nothing."""
    has_supply: bool = True
    """False: the power goes off, and does not come on."""
    busy: int = 0
    """Orders that it still refuses."""
    boots: bool = True
    """False: the machine gets power, but its system does not start."""
    swaps_bytes: bool = False
    password: str = PASSWORD
    refused_logins: int = 0
    refused_in_a_row: int = 0
    stray_refusals: int = 0
    """Right logins that it still refuses, each after an accepted one."""
    tells_uuid: bool = True
    serial: str | None = None
    """What it tells instead of the serial number in the machine's firmware."""
    forgets_serial: bool = False
    """True: it tells no serial number while the machine is off."""
    has_board: bool = False
    """True: it also lists a board with GPUs, which cannot be read while the machine is off."""
    has_old_ciphers: bool = False
    orders: list[Power] = field(default_factory=list)
    changing_to: Power | None = None
    hangs_at: int = 0
    """The boot in which the machine is frozen, or after which it starts: it has power, and does nothing."""


def entry(name: str) -> dict[str, object]:
    """Return the field `bmc` that names the BMC of this machine."""
    return {"address": f"{name}.bmc", "credentialsSecretRef": {"name": "bmc"}, "fingerprint": "ab" * 32}


class ModelBmcs:
    """The BMCs of all machines. That of `m1` has the address `m1.bmc`."""

    def __init__(self, model: Model) -> None:
        self._model = model
        self._bmcs: dict[str, Bmc] = {}
        self.names: dict[str, str] = {}
        """The machines of those hosts that have another name than their machine."""

    def of(self, name: str) -> Bmc:
        """Return the BMC of the machine with this name."""
        return self._bmcs.setdefault(name, Bmc(name))

    def has_power(self, name: str) -> bool:
        """Return True for a machine that runs, is frozen or boots."""
        machine = self._model.machine(name)
        return machine.powered or self.of(name).hangs_at == machine.boots

    def freeze(self, name: str) -> None:
        """Stop the machine while it keeps its power. It may still write to its volumes."""
        machine = self._model.machine(name)
        if machine.powered:
            self._model.power_off(machine)
            self.of(name).hangs_at = machine.boots

    async def _connect(self, target: BmcTarget) -> Bmc:
        bmc = self.of(target.address.removesuffix(".bmc"))
        await asyncio.sleep(self._model.timing.sample("connect", target.address))
        is_cut_off = target.bastion is not None and not self._model.network.bastion_answers
        if is_cut_off or not bmc.answers or bmc.machine not in self._model.machines:
            await asyncio.sleep(TIMEOUT)
            raise TransientError(f"reading the BMC of {target.host}: timed out", reason=Reason.BMC_UNAVAILABLE, host=target.host)
        if bmc.has_old_ciphers and not target.legacy_ciphers:
            raise TerminalError(f"asking the BMC of {target.host}: no cipher in common", reason=Reason.BMC_UNAVAILABLE, host=target.host)
        is_stray = bmc.stray_refusals > 0 and not bmc.refused_in_a_row
        if is_stray or target.password != bmc.password or bmc.refused_in_a_row >= LOCKS_AT:
            bmc.stray_refusals -= is_stray
            bmc.refused_logins += 1
            bmc.refused_in_a_row += 1
            raise LoginRefused(f"logging in to the BMC of {target.host}: 401", reason=Reason.BMC_UNAVAILABLE, host=target.host)
        bmc.refused_in_a_row = 0
        return bmc

    async def systems(self, target: BmcTarget) -> tuple[System, ...]:
        bmc = await self._connect(target)
        machine = self._model.machine(bmc.machine)
        identity = machine.hardware_id if bmc.tells_uuid else ""
        if identity and bmc.swaps_bytes:
            identity = str(uuid.UUID(bytes_le=uuid.UUID(identity).bytes))
        power = Power.ON if self.has_power(bmc.machine) else Power.OFF
        serial = machine.serial_number if bmc.serial is None else bmc.serial
        if bmc.forgets_serial and power is Power.OFF:
            serial = ""
        host = System(HOST, identity.upper(), f"Powering{bmc.changing_to}" if bmc.changing_to else power, serial)
        board = System(BOARD, "", power) if power is Power.ON else System(BOARD, "", "", problem=f"reading {BOARD}: HTTP 503")
        return (board, host) if bmc.has_board else (host,)

    async def switch(self, target: BmcTarget, system: System, power: Power) -> None:
        bmc = await self._connect(target)
        if bmc.machine != self.names.get(target.host, target.host):
            self._model.violate(f"the BMC of {bmc.machine} has got an order that was meant for {target.host}")
        if system.path != HOST:
            self._model.violate(f"{system.path} has got an order that was meant for {target.host}")
        if bmc.busy:
            bmc.busy -= 1
            raise TransientError(f"switching {target.host}: 409 busy", reason=Reason.BMC_UNAVAILABLE, host=target.host)
        self._model.note(f"{bmc.machine}: its BMC is ordered {power}")
        bmc.orders.append(power)
        self._model.ledger.on_order(bmc.machine, power)
        if bmc.obeys and bmc.changing_to is None:
            bmc.changing_to = power
            self._model.spawn(self._obey(bmc, power), f"bmc-{bmc.machine}")

    async def _obey(self, bmc: Bmc, power: Power) -> None:
        await asyncio.sleep(bmc.delay)
        machine, bmc.changing_to = self._model.machine(bmc.machine), None
        if power is Power.OFF:
            self._model.power_off(machine)
            bmc.hangs_at = 0
        elif bmc.obeys and bmc.has_supply and not self.has_power(machine.name):  # the machine may have been destroyed since the order
            bmc.hangs_at = boot = machine.boots
            await asyncio.sleep(self._model.timing.sample("boot", machine.name))
            if bmc.boots and bmc.hangs_at == boot == machine.boots:
                self._model.power_on(machine)
