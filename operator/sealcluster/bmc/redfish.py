"""The adapter for BMCs: finds their systems, and orders the two resets whose result can be observed."""

from __future__ import annotations

import asyncio
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

from sealcluster.bmc.client import Client, connect
from sealcluster.bmc.connection import CHECK_ENTRY, OpenTunnel, failure
from sealcluster.core.errors import LoginRefused, SealError
from sealcluster.core.objects import field_at
from sealcluster.core.ports.power import BmcTarget, Power, System

ROOT = "/redfish/v1/"
SYSTEMS_LIMIT = 32
_EXPECTED = re.compile(r"(Powering)?(On|Off)|[-0-9A-Fa-f]{32,36}")
"""Values that are passed on unchanged, even if a short password happens to be a part of them."""


class RedfishBmcs:
    """Implements `Bmcs`. It keeps nothing between calls. `trusted`: targets may be local addresses (CLI)."""

    def __init__(self, open_tunnel: OpenTunnel, *, trusted: bool, seconds: float = 55.0) -> None:
        self._open_tunnel, self._trusted, self._seconds = open_tunnel, trusted, seconds

    async def systems(self, target: BmcTarget) -> tuple[System, ...]:
        deadline = asyncio.get_running_loop().time() + self._seconds
        async with self._client(target) as client:
            root = await client.read(ROOT)
            collection = await client.read(client.path(field_at(root, "Systems", "@odata.id"), "its systems"))
            members = collection.get("Members")
            if not isinstance(members, list):
                raise failure(target, "its list of systems has no members", CHECK_ENTRY)
            if len(members) > SYSTEMS_LIMIT:
                raise failure(target, f"it has more than {SYSTEMS_LIMIT} systems", "name the host's own BMC in its entry bmc")
            paths = dict.fromkeys(client.path(field_at(member, "@odata.id"), "a system") for member in members)
            if len(paths) == 1:
                return tuple([_system(client, path, await client.read(path)) for path in paths])
            # One after the other: a BMC has few connections, and every refused login counts towards locking the account.
            found = tuple([await _one_of_several(client, path, deadline) for path in paths])
            if found and all(system.problem for system in found):
                raise failure(target, f"none of its systems can be read: {found[0].problem}")
            return found

    async def switch(self, target: BmcTarget, system: System, power: Power) -> None:
        async with self._client(target) as client:
            document = await client.read(system.path)
            present = _system(client, system.path, document)
            if (present.uuid, present.serial) != (system.uuid, system.serial):
                raise failure(target, f"{client.quoted(system.path)} is now a different machine, so no power command was sent")
            action = field_at(document, "Actions", "#ComputerSystem.Reset")
            reset = _reset_type(power, field_at(action, "ResetType@Redfish.AllowableValues"))
            answer = await client.send("POST", client.path(field_at(action, "target"), "the reset action"), {"ResetType": reset})
            if 200 <= answer.status < 300:
                return
            # These two mean "already so" or "busy", in each vendor's own words. Only the state tells which.
            if answer.status in (400, 409):
                state = (await client.read(system.path)).get("PowerState")
                if state in (power, f"Powering{power}"):
                    return
            raise failure(
                target, f"it has not accepted {reset}: {client.refusal(answer)}", "it may be busy; if that lasts, look at its log"
            )

    @asynccontextmanager
    async def _client(self, target: BmcTarget) -> AsyncIterator[Client]:
        try:
            async with asyncio.timeout(self._seconds), connect(target, self._open_tunnel, trusted=self._trusted) as client:
                yield client
        except TimeoutError:
            raise failure(target, f"no answer within {self._seconds:g} s", f"{CHECK_ENTRY}, and that the BMC has power") from None


async def _one_of_several(client: Client, path: str, deadline: float) -> System:
    """Read a system within half of the time that is left. A board with GPUs may fail or hang while its host is off."""
    try:
        async with asyncio.timeout((deadline - asyncio.get_running_loop().time()) / 2):
            return _system(client, path, await client.read(path))
    except LoginRefused:
        raise
    except SealError as error:
        return System(path, "", "", problem=error.message)
    except TimeoutError:
        return System(path, "", "", problem=f"reading {client.quoted(path)}: no answer in time")


def _system(client: Client, path: str, document: dict[str, Any]) -> System:
    # Dell's firmware has the service tag as its serial number, and its BMC calls that SKU. Other vendors' SKU names the model.
    is_dell = str(document.get("Manufacturer")).lower().startswith("dell")
    serial = document.get("SKU" if is_dell else "SerialNumber")
    return System(path, _text(client, document.get("UUID")), _text(client, document.get("PowerState")), _text(client, serial))


def _text(client: Client, value: object) -> str:
    if not isinstance(value, str):
        return ""
    return value if _EXPECTED.fullmatch(value) else client.quoted(value)


def _reset_type(power: Power, allowed: object) -> str:
    """Return the order for this state. The list of allowed ones may be missing, so only the BMC's answer refuses an order.

    Nothing replaces ForceOff: graceful types need a living system, the power button toggles, and restarts never show Off.
    """
    if power is Power.OFF:
        return "ForceOff"
    only_forced = isinstance(allowed, list) and "On" not in allowed and "ForceOn" in allowed
    return "ForceOn" if only_forced else "On"
