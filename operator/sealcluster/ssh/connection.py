"""Runs scripts as root on one host: starts them, answers sudo, sends input and reads output."""

from __future__ import annotations

import asyncio
import re
import time
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass
from typing import Any

import asyncssh

from sealcluster.core.errors import HostAnswers, TransientError
from sealcluster.core.paths import PATH
from sealcluster.core.ports import Bastion, HostTarget
from sealcluster.core.redact import Redactor, decode_log
from sealcluster.ssh.channel import STDERR_LIMIT, Channel, Clock, TooMuchOutput
from sealcluster.ssh.command import Become, Command, compose, compose_spare, script_line
from sealcluster.ssh.errors import (
    LINK_ERRORS,
    connection_lost,
    not_started,
    output_limit_exceeded,
    sudo_refused,
    unreachable,
)
from sealcluster.ssh.link import Link
from sealcluster.ssh.settings import SshCounters, SshSettings
from sealcluster.ssh.spare_shells import Shell, SpareShells

INPUT_BLOCK = 255 << 10
BUSY_PAUSE = 0.2

_PROMPT = re.compile(rb"\?\?[0-9a-f]{16}")


@dataclass(frozen=True, slots=True)
class Output:
    """Result of a script. `sent` and `started`: our clock when the script was sent and when its first byte arrived."""

    rc: int
    stdout: bytes
    stderr: str
    sent: float
    started: float


class Connection:
    """Runs scripts as root on one host. Methods raise the errors that `core.ports.HostPort` documents."""

    def __init__(
        self,
        target: HostTarget | Bastion,
        settings: SshSettings,
        *,
        bastion: Connection | None = None,
        clock: Clock = time.time,
        path: str = PATH,
        counters: SshCounters | None = None,
    ) -> None:
        self._counters = counters or SshCounters()
        self.link: Link = Link(target, settings, bastion.link if bastion else None, self._counters)
        self.name, self._bastion = self.link.name, bastion
        self.commands = 0
        """Number of commands sent so far."""
        self._user = target.credentials.user
        self._settings, self._clock, self._path = settings, clock, path
        self._become = Become.of(target.credentials)
        self._terminal = False
        self._sudo_needs_no_terminal = False
        """True if sudo has accepted a command without a terminal. Then no command needs one."""
        self._channels = asyncio.Semaphore(settings.channels)
        self.spares = SpareShells(settings, self._start_spare)
        c = target.credentials
        self.redact = Redactor((c.password, c.private_key, c.passphrase, c.become_password))

    def __repr__(self) -> str:
        return f"Connection({self.name} at {self.link.where})"

    @property
    def bastion_keys(self) -> tuple[str, ...]:
        """`host_key` of each jump host, beginning with the one next to the host."""
        return (self._bastion.link.host_key, *self._bastion.bastion_keys) if self._bastion is not None else ()

    async def close(self) -> None:
        """Close for good."""
        self.spares.discard()
        await self.link.close()

    async def execute(
        self,
        script: str,
        stdin: bytes = b"",
        *,
        within: float,
        doing: str = "running a script",
        on_line: Callable[[str], None] | None = None,
    ) -> Output:
        """Run a script to its end. The script is sent as an argument, so it must not contain secrets; `stdin` may.

        `on_line` gets each complete line as it arrives, and the output has only the rest. A script that still runs after
        `within` seconds keeps running, and this call raises TransientError.
        """
        async with self.open(script, within=within, doing=doing, size=len(stdin)) as channel:
            sent = self._clock()
            sending = asyncio.ensure_future(_send(channel, stdin))
            try:
                if on_line is not None:
                    while (line := await channel.line()) is not None:
                        on_line(line.decode(errors="backslashreplace"))
                await channel.wait_until_closed()
            finally:
                sending.cancel()
                await asyncio.gather(sending, return_exceptions=True)
        self.require_started(channel, doing)
        if channel.rc is None:
            raise connection_lost(self.name, doing)
        return Output(channel.rc, channel.output(), self.stderr_of(channel), sent, channel.started_at or sent)

    def stderr_of(self, channel: Channel) -> str:
        """The end of the command's standard error, without secrets."""
        stderr = bytes(channel.stderr[-STDERR_LIMIT:])
        return self.redact(decode_log(_PROMPT.sub(b"", stderr)), cut=len(stderr) == STDERR_LIMIT)

    def require_started(self, channel: Channel, doing: str) -> None:
        """Raise an error if the script never started: sudo refused, no usable shell, or connection lost."""
        if channel.started_at is not None:
            return
        if channel.rc is None:
            raise connection_lost(self.name, doing)
        output = (self.stderr_of(channel).strip() or self.redact(decode_log(channel.noise())).strip())[-2000:]
        raise not_started(self.name, self._user, channel.rc, output, with_sudo=self._become.sudo)

    @asynccontextmanager
    async def open(self, script: str, *, within: float, doing: str, size: int | None = None) -> AsyncIterator[Channel]:
        """Start a script and yield its channel. `within` limits the total time, including the caller's block."""
        channel: Channel | None = None
        with self.link.used():
            try:
                async with asyncio.timeout(within), self._channels:
                    terminal = self._terminal  # another command may change it in the meantime
                    channel = await self._start(script, doing, size, terminal)
                    if not terminal and await self._wants_terminal(channel):
                        self._terminal = True
                        channel = await self._start(script, doing, size, True)
                    self.spares.began(self.link.live if self._needs_no_terminal else None)
                    try:
                        yield channel
                    finally:
                        self.spares.ended()
            except TooMuchOutput:
                raise output_limit_exceeded(self.name, doing, self._settings.output_limit) from None
            except TimeoutError:
                kind = HostAnswers if channel is not None and channel.started_at is not None else TransientError
                raise unreachable(self.name, self.link.where, f"{doing} did not finish within {within:g} s", kind) from None
            finally:
                if channel is not None:
                    channel.abort()

    @property
    def _needs_no_terminal(self) -> bool:
        return not self._become.sudo or self._sudo_needs_no_terminal

    async def _wants_terminal(self, channel: Channel) -> bool:
        """Whether sudo refused because there is no terminal."""
        if self._needs_no_terminal:
            return False
        await channel.wait_before_start(lambda: False)
        self._sudo_needs_no_terminal = channel.started_at is not None
        return channel.started_at is None and b"you must have a tty" in channel.stderr

    async def _start(self, script: str, doing: str, size: int | None, terminal: bool) -> Channel:
        retried = False
        while True:
            live = await self.link.connected()
            if (spare := await self.spares.take(live)) is not None:
                self._count_command()
                spare[0].send(script_line(script, spare[1], self._path))
                return spare[0]
            command = compose(script, self._become, terminal=terminal, size=size, path=self._path)
            try:
                channel = await self._session(live, command, terminal=terminal)
            except LINK_ERRORS as error:
                # No command ran yet, so a retry is safe.
                if isinstance(error, asyncssh.ChannelOpenError) and not live.is_closed() and self.link.shared:
                    await asyncio.sleep(BUSY_PAUSE)  # the server allows fewer sessions than we use: wait until one of ours ends
                    continue
                self.link.drop(live)
                if retried:
                    raise connection_lost(self.name, doing) from error
                retried = True
                continue
            self._count_command()
            await self._answer_sudo(channel, command)
            return channel

    def _count_command(self) -> None:
        self.commands += 1
        self._counters.commands += 1

    async def _session(self, live: asyncssh.SSHClientConnection, command: Command, *, terminal: bool) -> Channel:
        """Open a channel and start the command in it."""
        began, settings = time.monotonic(), self._settings
        channel = Channel(command.mark, self._clock, settings.output_limit, settings.noise_limit)

        def session() -> Channel:
            self.spares.measured(time.monotonic() - began)  # the host has confirmed the channel
            return channel

        # asyncssh forgets a channel whose opening is cancelled, and the host would count it towards its MaxSessions for ever.
        opening = asyncio.ensure_future(live.create_session(session, command.line, encoding=None, term_type="dumb" if terminal else None))
        opening.add_done_callback(_take_error)
        with _aborted_if_cancelled(channel):
            await asyncio.shield(opening)
        return channel

    async def _start_spare(self, live: asyncssh.SSHClientConnection) -> Shell:
        command = compose_spare(self._become)
        channel = await self._session(live, command, terminal=False)
        await self._answer_sudo(channel, command)
        return channel, command

    async def _answer_sudo(self, channel: Channel, command: Command) -> None:
        """Answer sudo's password prompt once, then wait until the terminal is ready."""
        prompt = command.prompt
        with _aborted_if_cancelled(channel):
            if prompt:
                await channel.wait_before_start(
                    lambda: channel.count_before_start(prompt) > 0 or bool(command.ready and channel.count_before_start(command.ready))
                )
                if channel.count_before_start(prompt):
                    await channel.write(f"{self._become.password}\n".encode())
                    await channel.wait_before_start(
                        lambda: channel.count_before_start(prompt) > 1 or bool(command.ready and channel.count_before_start(command.ready))
                    )
                if channel.count_before_start(prompt) > 1:
                    channel.abort()
                    raise sudo_refused(self.name, self._user, 1, "wrong password")
            if command.ready:
                await channel.wait_before_start(lambda: channel.count_before_start(command.ready) > 0)


@contextmanager
def _aborted_if_cancelled(channel: Channel) -> Iterator[None]:
    try:
        yield
    except asyncio.CancelledError:
        channel.abort()
        raise


def _take_error(opening: asyncio.Future[Any]) -> None:
    """Keep asyncio from logging the error of an opening that was given up. One that is awaited raises it there."""
    if not opening.cancelled():
        opening.exception()


async def _send(channel: Channel, data: bytes) -> None:
    for at in range(0, len(data), INPUT_BLOCK):
        await channel.write(data[at : at + INPUT_BLOCK])
    channel.end_input()
