"""Works out how to reach the BMC of a host, and never repeats a login that it has refused."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TypeVar

from sealcluster.api import Host
from sealcluster.api.conditions import Reason
from sealcluster.core.errors import LoginRefused, TerminalError
from sealcluster.core.ports import Bastion
from sealcluster.core.ports.power import BmcTarget
from sealcluster.engine.connections import FirstHostKeys, SecretReader, target
from sealcluster.engine.ports import Desired
from sealcluster.readers.user_text import plain

T = TypeVar("T")


async def bmc_target(desired: Desired, secrets: SecretReader, host: Host | None, seen: FirstHostKeys) -> BmcTarget:
    """Return the address, the login and the accepted certificate of a host's BMC. Raises TerminalError."""
    if host is None or host.bmc is None:
        raise TerminalError("connecting to a BMC: the host's entry has none any more", reason=Reason.BMC_UNAVAILABLE)
    bmc, login = host.bmc, str(host.bmc.credentials_secret_ref.name)
    bastion: Bastion | None = None
    if not bmc.direct and desired.spec.ssh_settings(host).bastion is not None:
        bastion = (await target(desired, secrets, host, None, seen)).bastion
    return BmcTarget(
        host=str(host.name),
        address=str(bmc.address),
        port=int(bmc.port),
        username=plain(await secrets.text("Secret", login, "username")).strip(),
        password=plain(await secrets.text("Secret", login, "password")).rstrip("\r\n"),
        ca=await secrets.text("Secret", str(bmc.ca_secret_ref.name), str(bmc.ca_secret_ref.key)) if bmc.ca_secret_ref else "",
        fingerprint=str(bmc.fingerprint or "").replace(":", "").lower(),
        bastion=bastion,
    )


class RefusedLogins:
    """Remembers the logins that BMCs have refused, because they lock an account after a few attempts."""

    def __init__(self) -> None:
        self._refused: dict[tuple[str, int, str, str], LoginRefused] = {}

    def forget(self) -> None:
        """Allow one more attempt of each, at a person's request."""
        self._refused.clear()

    async def unless_refused(self, bmc: BmcTarget, call: Callable[[BmcTarget], Awaitable[T]]) -> T:
        """Make a call to the BMC, or raise the error with which it has refused the same login before."""
        login = (bmc.address, bmc.port, bmc.username, bmc.password)
        if (before := self._refused.get(login)) is not None:
            raise LoginRefused(before.message, reason=before.reason, host=bmc.host, remedy=before.remedy)
        try:
            return await call(bmc)
        except LoginRefused as error:
            self._refused[login] = error
            raise
