"""Shells that wait on a distant host for the next scripts.

A command takes a round trip to open its channel, one to start, and one for its input. A shell that waits already gets script and input
together, in one. Only a distant host that gets commands in quick succession has such shells, and they end soon after the last command.
"""

from __future__ import annotations

import asyncio
import logging
import math
import time
from collections.abc import Awaitable, Callable

import asyncssh

from sealcluster.core.errors import SealError
from sealcluster.ssh.channel import Channel
from sealcluster.ssh.command import Command
from sealcluster.ssh.errors import LINK_ERRORS
from sealcluster.ssh.settings import SshSettings

log = logging.getLogger("sealcluster.ssh")

Shell = tuple[Channel, Command]


class SpareShells:
    """The waiting shells of one connection. `start` starts one, and returns when it waits for its script."""

    __slots__ = ("_ended_at", "_live", "_refused", "_round_trip", "_running", "_settings", "_shells", "_start", "_timer")

    def __init__(self, settings: SshSettings, start: Callable[[asyncssh.SSHClientConnection], Awaitable[Shell]]) -> None:
        self._settings, self._start = settings, start
        self._round_trip = math.inf
        self._running = 0
        self._ended_at = -math.inf
        self._refused = False
        self._live: asyncssh.SSHClientConnection | None = None
        self._shells: list[asyncio.Task[Shell | None]] = []
        self._timer: asyncio.TimerHandle | None = None

    @property
    def distant(self) -> bool:
        """Whether even the shortest round trip was long."""
        return self._settings.distant <= self._round_trip < math.inf

    def measured(self, round_trip: float) -> None:
        """Take the seconds of a round trip."""
        self._round_trip = min(self._round_trip, round_trip)

    def began(self, live: asyncssh.SSHClientConnection | None) -> None:
        """Record that a command runs, and start shells on this connection if more commands are likely."""
        busy = self._running > 0 or time.monotonic() - self._ended_at < self._settings.spare_idle
        self._running += 1
        self._stop_timer()
        if live is None or not busy or not self.distant or self._refused:
            return
        self._follow(live)
        self._live = live
        while len(self._shells) < self._settings.spare_shells:
            self._shells.append(asyncio.create_task(self._open(live)))

    def ended(self) -> None:
        """Record that a command has ended. The shells end too unless another one follows soon."""
        self._running -= 1
        self._ended_at = time.monotonic()
        if self._shells and not self._running:
            self._timer = asyncio.get_running_loop().call_later(self._settings.spare_idle, self.discard)

    async def take(self, live: asyncssh.SSHClientConnection) -> Shell | None:
        """Return a shell that waits on this connection, or None. One that is still starting is quicker than a new command."""
        self._follow(live)
        while self._shells:
            task = self._shells.pop(0)
            try:
                shell = await asyncio.shield(task)
            except asyncio.CancelledError:
                task.add_done_callback(_end)
                raise
            if shell is not None and not shell[0].closed:
                return shell
        return None

    def discard(self) -> None:
        """End the shells that wait."""
        self._stop_timer()
        shells, self._shells, self._live = self._shells, [], None
        for task in shells:
            task.add_done_callback(_end)

    def _follow(self, live: asyncssh.SSHClientConnection) -> None:
        """Forget the shells of an earlier connection."""
        if self._shells and live is not self._live:
            self.discard()

    def _stop_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    async def _open(self, live: asyncssh.SSHClientConnection) -> Shell | None:
        try:
            async with asyncio.timeout(self._settings.login_timeout):
                shell = await self._start(live)
        except (*LINK_ERRORS, SealError) as error:  # the next command starts in the usual way, and reports what is wrong
            log.debug("starting a spare shell: %s", error)
            shell = None
        if shell is not None and not shell[0].closed:
            return shell
        if not live.is_closed():
            self._refused = True  # the host limits its sessions, and commands need them more
            self.discard()
        return None


def _end(task: asyncio.Task[Shell | None]) -> None:
    shell = None if task.cancelled() else task.result()
    if shell is not None:
        shell[0].end_input()
        shell[0].abort()
