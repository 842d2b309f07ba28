"""Runs scripts as root on one host: starts shells, answers sudo, and gives each script a shell of its own."""

from __future__ import annotations

import asyncio
import math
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
from sealcluster.core.safety.redact import Redactor, decode_log
from sealcluster.ssh.channel import STDERR_LIMIT, Channel, Clock, TooMuchOutput
from sealcluster.ssh.command import READY, Become, Command, compose
from sealcluster.ssh.errors import (
    LINK_ERRORS,
    not_started,
    output_limit_exceeded,
    shell_too_slow,
    sudo_refused,
    unreachable,
)
from sealcluster.ssh.idle_shells import IdleShells
from sealcluster.ssh.link import Limits, Link
from sealcluster.ssh.request import Request
from sealcluster.ssh.settings import SshCounters, SshSettings
from sealcluster.ssh.shell import Script, Shell, ShellKind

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

    @property
    def was_killed(self) -> bool:
        """Whether a signal has ended the script or its shell."""
        return is_killed(self.rc)


def is_killed(rc: int) -> bool:
    """Return True if this exit code stands for a signal."""
    return not 0 <= rc <= 128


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
        limits: Limits | None = None,
    ) -> None:
        self._counters = counters or SshCounters()
        self.link: Link = Link(target, settings, bastion.link if bastion else None, self._counters, limits or Limits())
        self.name, self._bastion = self.link.name, bastion
        self.commands = 0
        """Number of commands sent so far."""
        self.contacts = 0
        """Number of commands that are known to have reached the host. One for a waiting shell may go into a dead link."""
        self._user = target.credentials.user
        self._settings, self._clock, self._path = settings, clock, path
        self._become = Become.of(target.credentials)
        self._terminal = False
        self._round_trip = math.inf
        self._channels = asyncio.Semaphore(settings.channels)
        self._idle = IdleShells(settings.shell_idle)
        c = target.credentials
        self.redact = Redactor((c.password, c.private_key, c.passphrase, c.become_password))

    def __repr__(self) -> str:
        return f"Connection({self.name} at {self.link.where})"

    @property
    def bastion_keys(self) -> tuple[str, ...]:
        """`host_key` of each jump host, beginning with the one next to the host."""
        return (self._bastion.link.host_key, *self._bastion.bastion_keys) if self._bastion is not None else ()

    @property
    def is_distant(self) -> bool:
        """Whether even the shortest round trip was long."""
        return self._settings.distant <= self._round_trip < math.inf

    def disconnect(self) -> None:
        """End the shells that wait, and the connection once nothing uses it. The next script connects again."""
        self._idle.end()
        self.link.close_when_unused()

    async def close(self) -> None:
        """Close for good."""
        self._idle.end()
        await self.link.close()

    async def execute(
        self,
        script: Script | str,
        stdin: bytes = b"",
        *,
        within: float,
        doing: str = "running a script",
        on_line: Callable[[str], None] | None = None,
        alone: bool = False,
        as_login: bool = False,
    ) -> Output:
        """Run a script to its end; `open` explains the arguments.

        `on_line` gets each complete line as it arrives, and the output has only the rest. A script that still runs after
        `within` seconds keeps running, and this call raises TransientError.
        """
        async with self.open(script, stdin, within=within, doing=doing, alone=alone, as_login=as_login) as request:
            if on_line is not None:
                while (line := await request.line()) is not None:
                    on_line(line.decode(errors="backslashreplace"))
            await request.wait_until_ended()
        if request.rc is None:
            raise self.link.lost(doing)
        return Output(request.rc, request.output(), self.stderr_of(request), request.sent_at, request.started_at or request.sent_at)

    def stderr_of(self, source: Request | Channel) -> str:
        """Return the end of the standard error, without secrets."""
        stderr = bytes(source.stderr[-STDERR_LIMIT:])
        return self.redact(decode_log(_PROMPT.sub(b"", stderr)), cut=len(stderr) == STDERR_LIMIT)

    @asynccontextmanager
    async def open(
        self, script: Script | str, stdin: bytes | None = None, *, within: float, doing: str, alone: bool = False, as_login: bool = False
    ) -> AsyncIterator[Request]:
        """Start a script and yield its request. `within` limits the total time, including the caller's block.

        The login and the start of a shell do not count: they have their own limits, and are slow on some hosts.

        Without `stdin`, the script reads what the caller writes, and never gets an end-of-file. A script may start twice if the
        connection breaks, unless it runs `alone`: then it gets a new shell, which ends with it and does not stop it for a silent link.
        A script `as_login` runs alone too, and is the only kind that gets the variables and the directory of the login.
        """
        kind = ShellKind.AS_LOGIN if as_login else ShellKind.SINGLE if alone else ShellKind.SHARED
        pieces = (script,) if isinstance(script, str) else script
        has_started = False
        with self.link.used():
            try:
                async with asyncio.timeout(within) as deadline, self._channels:
                    while not has_started:
                        live, shell = await self._find_shell(doing, kind, deadline)
                        async with self._submitted(live, shell, pieces, stdin) as request:
                            await request.wait_until_started()
                            has_started = request.started_at is not None
                            is_new_shell = shell.requests == 1
                            if has_started or is_new_shell:
                                self.contacts += 1
                            if has_started:
                                yield request
                            elif is_new_shell:  # an older shell may have ended while it waited, so another one is tried
                                raise self._failure_to_start(shell, request, doing)
            except TooMuchOutput:
                raise output_limit_exceeded(self.name, doing, self._settings.output_limit) from None
            except TimeoutError:
                error = HostAnswers if has_started else TransientError
                raise unreachable(self.name, self.link.where, f"{doing} did not finish within {within:g} s", error) from None

    def _failure_to_start(self, shell: Shell, request: Request, doing: str) -> TransientError:
        """Return the error for a new shell that has ended before its first script."""
        errors = "dd is missing, or lacks iflag=count_bytes" if shell.has_lost_code else self.stderr_of(request).strip()[-2000:]
        if request.rc is None or not errors:
            return self.link.lost(doing)
        return unreachable(self.name, self.link.where, f"the shell ended before {doing}: {errors}", HostAnswers)

    @asynccontextmanager
    async def _submitted(
        self, live: asyncssh.SSHClientConnection, shell: Shell, script: Script, stdin: bytes | None
    ) -> AsyncIterator[Request]:
        """Give the shell a script and its input. Afterwards, the shell waits for the next one only if nothing went wrong."""
        self.commands += 1
        self._counters.commands += 1
        sending: asyncio.Task[None] | None = None
        is_reusable = False
        try:
            request = shell.submit(script, None if stdin is None else len(stdin))
            if stdin:
                sending = asyncio.create_task(_send(request, stdin))
            yield request
            if request.started_at is not None:
                self._round_trip = min(self._round_trip, max(0.0, request.started_at - request.sent_at))
            is_reusable = request.is_answered and (sending is None or sending.done())
        finally:
            if is_reusable:
                self._idle.keep(live, shell)
            else:
                shell.end()
            if sending is not None and not sending.done():
                sending.cancel()
                await asyncio.wait([sending])

    async def _find_shell(self, doing: str, kind: ShellKind, deadline: asyncio.Timeout) -> tuple[asyncssh.SSHClientConnection, Shell]:
        """Return a shell that waits, or else a new one, and its connection."""
        retried = False
        while True:
            with _suspended(deadline):
                live = await self.link.connected()
            if kind is not ShellKind.SHARED:
                self._idle.end()  # they may hold the only sessions that sshd allows
            if (shell := self._idle.take(live)) is not None:
                return live, shell
            try:
                return live, await self._start_shell(live, doing, kind, deadline)
            except LINK_ERRORS as error:
                # No script ran yet, so a retry is safe.
                if isinstance(error, asyncssh.ChannelOpenError) and not live.is_closed() and self.link.shared:
                    await asyncio.sleep(BUSY_PAUSE)  # the server allows fewer sessions than we use: wait until one of ours is free
                    continue
                self.link.drop(live)
                if retried:
                    raise self.link.lost(doing) from error
                retried = True

    async def _start_shell(self, live: asyncssh.SSHClientConnection, doing: str, kind: ShellKind, deadline: asyncio.Timeout) -> Shell:
        """Start a root shell. Raises an error if sudo refuses, if there is no usable shell, or if the connection is lost."""
        terminal = self._terminal  # another command may change it in the meantime
        command = compose(self._become, terminal=terminal, keeps_environment=kind is ShellKind.AS_LOGIN)
        channel = Channel(self._settings.noise_limit)
        with _aborted_on_error(channel):
            await self._open_session(live, channel, command, terminal=terminal)
            try:
                with _suspended(deadline):
                    async with asyncio.timeout(self._settings.login_timeout):
                        await self._answer_sudo(channel, command)
            except TimeoutError:
                said = self._said_instead(channel)[-300:]
                raise shell_too_slow(self.name, self._user, self._settings.login_timeout, said, with_sudo=self._become.sudo) from None
        if channel.count_before_start(READY):
            return Shell(channel, self._settings, self._clock, self._path, kind)
        if self._become.sudo and not terminal and b"you must have a tty" in channel.stderr:
            self._terminal = True
            return await self._start_shell(live, doing, kind, deadline)
        if channel.rc is None:
            raise self.link.lost(doing)
        raise not_started(self.name, self._user, channel.rc, self._said_instead(channel), with_sudo=self._become.sudo)

    def _said_instead(self, channel: Channel) -> str:
        """Return the end of what a session has printed whose root shell did not start."""
        return (self.stderr_of(channel).strip() or self.redact(decode_log(bytes(channel.noise))).strip())[-2000:]

    async def _open_session(self, live: asyncssh.SSHClientConnection, channel: Channel, command: Command, *, terminal: bool) -> None:
        """Open the channel and start the command in it."""
        began = time.monotonic()

        def session() -> Channel:
            self._round_trip = min(self._round_trip, time.monotonic() - began)  # the host has confirmed the channel
            return channel

        # asyncssh forgets a channel whose opening is cancelled, and the host would count it towards its MaxSessions for ever.
        opening = asyncio.ensure_future(live.create_session(session, command.line, encoding=None, term_type="dumb" if terminal else None))
        opening.add_done_callback(_take_error)
        await asyncio.shield(opening)

    async def _answer_sudo(self, channel: Channel, command: Command) -> None:
        """Answer sudo's password prompt once, and wait until the root shell is ready or the command has ended."""

        def is_ready() -> bool:
            return channel.count_before_start(READY) > 0

        def prompts() -> int:
            return channel.count_before_start(command.prompt) if command.prompt else 0

        await channel.wait_until(lambda: is_ready() or prompts() > 0)
        if prompts():
            await channel.write(f"{self._become.password}\n".encode())
            await channel.wait_until(lambda: is_ready() or prompts() > 1)
        if prompts() > 1:
            raise sudo_refused(self.name, self._user, 1, "wrong password")


@contextmanager
def _suspended(deadline: asyncio.Timeout) -> Iterator[None]:
    """Stop the clock of the deadline inside this context."""
    now, due = asyncio.get_running_loop().time, deadline.when()
    assert due is not None
    left = due - now()
    deadline.reschedule(None)
    try:
        yield
    finally:
        deadline.reschedule(now() + left)


@contextmanager
def _aborted_on_error(channel: Channel) -> Iterator[None]:
    try:
        yield
    except BaseException:
        channel.abort()
        raise


def _take_error(opening: asyncio.Future[Any]) -> None:
    """Keep asyncio from logging the error of an opening that was given up. One that is awaited raises it there."""
    if not opening.cancelled():
        opening.exception()


async def _send(request: Request, data: bytes) -> None:
    for at in range(0, len(data), INPUT_BLOCK):
        await request.write(data[at : at + INPUT_BLOCK])
