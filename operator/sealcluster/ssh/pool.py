"""All SSH connections of this process: one per host and login. Bastions are shared."""

from __future__ import annotations

import asyncio
import hashlib
import logging
import time
from dataclasses import replace
from typing import TypeVar

from sealcluster.core.paths import PATH
from sealcluster.core.ports import Bastion, HostKeyPolicy, HostTarget
from sealcluster.ssh.channel import Clock
from sealcluster.ssh.connection import Connection
from sealcluster.ssh.link import Limits
from sealcluster.ssh.login_limit import LoginLimit
from sealcluster.ssh.pacing import Pace
from sealcluster.ssh.settings import SshCounters, SshSettings

_ANY = HostKeyPolicy()

T = TypeVar("T", bound=HostTarget | Bastion)


def _identity(target: T) -> T:
    """The target without its host key policy and those of its jump hosts."""
    return replace(target, keys=_ANY, bastion=target.bastion and _identity(target.bastion))


def _route(target: HostTarget | Bastion) -> str:
    """Return the target's address and port after those of its jump hosts. A rate limit counts all logins that come this way."""
    return f"{_route(target.bastion) if target.bastion else ''}/{target.address}:{target.port}"


class Pool:
    """Returns connections; the same target always gets the same one."""

    def __init__(self, settings: SshSettings | None = None, *, clock: Clock = time.time, path: str = PATH) -> None:
        self._settings = settings or SshSettings()
        self._clock, self._path = clock, path
        self.counters = SshCounters()
        self._open: dict[HostTarget | Bastion, Connection] = {}
        self._by_route: dict[str, Limits] = {}
        self._proxy_commands = LoginLimit()
        # At its default log level asyncssh logs every command line.
        logging.getLogger("asyncssh").setLevel(logging.WARNING)

    def connection(self, target: HostTarget | Bastion) -> Connection:
        """The connection to this target. Host key policies are not part of its identity; they are updated on the existing connection."""
        key = _identity(target)
        bastion = self.connection(target.bastion) if target.bastion is not None else None
        found = self._open.get(key)
        if found is None:
            found = self._open[key] = Connection(
                target,
                self._settings,
                bastion=bastion,
                clock=self._clock,
                path=self._path,
                counters=self.counters,
                limits=self._limits(target),
            )
        found.link.keys = target.keys
        return found

    def _limits(self, target: HostTarget | Bastion) -> Limits:
        """Return the limits of the target's server. A jump host gets a login for each set of credentials, so it may get many."""
        route, folder = _route(target), self._settings.attempts_folder
        if route not in self._by_route:
            pace = Pace(folder / hashlib.sha256(route.encode()).hexdigest()[:16] if folder else None)
            self._by_route[route] = Limits(pace, LoginLimit(), self._proxy_commands)
        return self._by_route[route]

    async def close(self) -> None:
        """Close all connections for good. Only `connection` makes new ones."""
        connections = list(self._open.values())
        self._open.clear()
        await asyncio.gather(*(c.close() for c in connections))
