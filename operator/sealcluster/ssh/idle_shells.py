"""The shells of one connection that wait for a request.

A request that finds none starts another, so one that hangs blocks nobody. Once the host is quiet, a single shell stays.
"""

from __future__ import annotations

import asyncio

import asyncssh

from sealcluster.ssh.shell import Shell


class IdleShells:
    """Keeps shells between requests. `seconds`: how long those stay that are not needed."""

    __slots__ = ("_seconds", "_shells", "_timer")

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds
        self._shells: list[tuple[asyncssh.SSHClientConnection, Shell]] = []
        self._timer: asyncio.TimerHandle | None = None

    def take(self, live: asyncssh.SSHClientConnection) -> Shell | None:
        """Return the shell on this connection that was used last, because it most likely has the code. None if there is none."""
        while self._shells:
            connection, shell = self._shells.pop()
            if connection is live and shell.is_usable:
                return shell
            shell.end()
        return None

    def keep(self, live: asyncssh.SSHClientConnection, shell: Shell) -> None:
        """Take back a shell that has answered its request."""
        shell.rest()
        self._shells.append((live, shell))
        self._stop_timer()
        if len(self._shells) > 1:
            self._timer = asyncio.get_running_loop().call_later(self._seconds, self.end, 1)

    def end(self, staying: int = 0) -> None:
        """End the shells, except so many of those that were used last."""
        self._stop_timer()
        while len(self._shells) > staying:
            _, shell = self._shells.pop(0)
            shell.end()

    def _stop_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
