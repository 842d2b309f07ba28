"""The SSH connection to one host: opened at first use, shared, checked before reuse, closed when idle."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager, nullcontext
from dataclasses import dataclass, field
from typing import Any

import asyncssh

from sealcluster.core.errors import HostAnswers, SealError, TransientError
from sealcluster.core.ports import Bastion, HostKeyPolicy, HostTarget
from sealcluster.ssh.errors import closed_for_good, connection_lost, login_failure, unreachable
from sealcluster.ssh.host_keys import NO_FILES, Trust, line_of
from sealcluster.ssh.login import login_options, offered_keys
from sealcluster.ssh.login_limit import LoginLimit
from sealcluster.ssh.login_stages import LoginWatcher, Stage
from sealcluster.ssh.pacing import OverLimit, Pace
from sealcluster.ssh.proxy_command import proxy_command
from sealcluster.ssh.settings import SshCounters, SshSettings
from sealcluster.ssh.user_known_hosts import look_up


@dataclass(frozen=True, slots=True)
class Limits:
    """What a link shares with others, so that together they stay below the limits of SSH servers."""

    pace: Pace = field(default_factory=Pace)
    logins: LoginLimit = field(default_factory=LoginLimit)
    """For the host's own server."""
    proxy_commands: LoginLimit = field(default_factory=LoginLimit)
    """For all ProxyCommands, because we cannot tell which of them log in to the same jump host."""


class _CertificateRefused(Exception):
    """The host's certificate is not trusted. Its plain key may be."""


class Link:
    """Connects to one host, through its bastion if there is one, and checks the host key."""

    def __init__(
        self, target: HostTarget | Bastion, settings: SshSettings, bastion: Link | None, counters: SshCounters, limits: Limits
    ) -> None:
        self.name = target.name if isinstance(target, HostTarget) else f"bastion {target.address}"
        self.keys = target.keys
        """Host key policy. It may be replaced: the next use drops a connection that the new policy does not accept."""
        self.host_key = ""
        """The host key accepted at the last contact. A later failure, such as a refused login, does not reset it."""
        self.bastion = bastion
        self._address, self._port, self._credentials = target.address, target.port, target.credentials
        self._settings, self._counters, self._limits = settings, counters, limits
        self._user_files = NO_FILES
        """What the user's known_hosts files said at the latest login."""
        self._trusted: tuple[HostKeyPolicy, Trust] | None = None
        self._login: asyncio.Task[asyncssh.SSHClientConnection] | None = None
        self._login_keys = target.keys
        """The host key policy under which the latest login began."""
        self._live: asyncssh.SSHClientConnection | None = None
        self._closed = False
        self._users = 0
        self._expects_use = True
        self._idle: asyncio.TimerHandle | None = None
        self._tunnelled: list[Link] = []
        if bastion is not None:
            bastion._tunnelled.append(self)

    @property
    def where(self) -> str:
        """Address and port."""
        return f"[{self._address}]:{self._port}" if ":" in self._address else f"{self._address}:{self._port}"

    @property
    def live(self) -> asyncssh.SSHClientConnection | None:
        """The connection, if it is open."""
        return None if self._live is None or self._live.is_closed() else self._live

    @property
    def _is_logging_in(self) -> bool:
        return self._login is not None and not self._login.done()

    @property
    def shared(self) -> bool:
        """Whether more than one caller uses the connection now."""
        return self._users > 1

    @contextmanager
    def used(self) -> Iterator[None]:
        """Keep the connection open inside this context; the idle timer starts when the last user leaves."""
        self._users += 1
        self._expects_use = True
        self._stop_idle_timer()
        try:
            yield
        finally:
            self._users -= 1
            self._start_idle_timer()

    async def connected(self) -> asyncssh.SSHClientConnection:
        """The open connection; a new one if there is none or its host key is no longer accepted.

        All callers share one login, which goes on if they give up. Requests through a tunnel have short time limits. They would
        otherwise never reach a host with a slow login, and each would count against the host's rate limit.
        """
        while not self._closed:
            if (live := self.live) is not None and self._still_trusted(live):
                return live
            if self._live is not None:
                self.drop(self._live)
            if self._login is None or self._login.done():
                self._login, self._login_keys = asyncio.create_task(self._log_in()), self.keys
                self._login.add_done_callback(self._end_login)
            login, keys = self._login, self._login_keys
            await asyncio.wait([login])
            if not self._closed and keys == self.keys:
                return login.result()
        raise closed_for_good(self.name)

    def _end_login(self, login: asyncio.Task[asyncssh.SSHClientConnection]) -> None:
        """Let a connection close that nobody waits for any more, and keep asyncio from logging the error of such a login."""
        if not login.cancelled():
            login.exception()
        if not self._closed:
            self._start_idle_timer()

    def drop(self, live: asyncssh.SSHClientConnection) -> None:
        """Close this connection and forget it, unless a newer one has replaced it."""
        live.close()
        if self._live is live:
            self._live = None

    def close_when_unused(self) -> None:
        """Close the connection as soon as its present users have left, unless a new one comes."""
        self._expects_use = False
        self._start_idle_timer()

    def lost(self, doing: str) -> TransientError:
        """Return the error for work whose connection has ended under it. The host is not to blame if this process has closed it."""
        return closed_for_good(self.name) if self._closed else connection_lost(self.name, doing)

    async def close(self) -> None:
        """Close for good. Work that still runs fails, because nobody would close a connection that it opened again."""
        self._closed = True
        self._stop_idle_timer()
        if self._login is not None:
            self._login.cancel()
            await asyncio.wait([self._login])
        live, self._live = self._live, None
        if live is not None:
            live.close()
            await live.wait_closed()

    async def _tunnel(self) -> asyncssh.SSHClientConnection:
        self._stop_idle_timer()
        try:
            return await self.connected()
        finally:
            self._start_idle_timer()

    def _trust(self) -> Trust:
        """Return the keys that the present policy trusts. Every command asks, and known_hosts may be long."""
        if self._trusted is None or self._trusted[0] != self.keys:
            self._trusted = self.keys, Trust.of(self.keys, self.name, self._address, self._port, self._user_files)
        return self._trusted[1]

    def _still_trusted(self, live: asyncssh.SSHClientConnection) -> bool:
        trust = self._trust()
        key = live.get_server_host_key()
        return trust.authorities != () or (key is not None and trust.accepts(key))

    async def _log_in(self) -> asyncssh.SSHClientConnection:
        """Log in, and once more after a wait if we may have tripped the host's rate limit."""
        try:
            return await self._connect()
        except OverLimit as error:
            if error.host != self.name:  # a jump host has had its second attempt
                raise
        return await self._connect()

    async def _connect(self) -> asyncssh.SSHClientConnection:
        """Log in. Like `ssh`, we judge a host by its plain key if its certificate is of no use. asyncssh needs a new connection for that."""
        if (config := self._settings.user_config) is not None:
            jump = self.bastion._address if self.bastion else ""
            self._user_files = await asyncio.to_thread(look_up, config, self._address, self._port, self._credentials.user, jump)
            self._trusted = None
        trust = self._trust()
        try:
            return await self._attempt(trust, trust.algorithms())
        except _CertificateRefused:
            return await self._attempt(trust, trust.algorithms(with_certificates=False))

    async def _attempt(self, trust: Trust, algorithms: list[str]) -> asyncssh.SSHClientConnection:
        # Decrypting a private key takes up to a second of CPU time.
        options = await asyncio.to_thread(login_options, self.name, self._credentials)
        config = self._settings.user_config
        command = None if self.bastion else await proxy_command(config, self._address, self._port, self._credentials.user)
        options["tunnel"] = await self.bastion._tunnel() if self.bastion else command or ()
        options["server_host_key_algs"] = algorithms
        async with self._limits.logins.place(), self._place_at_jump_host() if command else nullcontext(lambda: None) as leave:
            await self._limits.pace.wait(self.name)
            with self._limits.pace.attempt():
                watcher = LoginWatcher(trust, self._settings, proxied=command is not None)
                watcher.on_host_key = leave
                try:
                    return await self._open(trust, watcher, options)
                except (asyncssh.Error, OSError, ValueError) as error:
                    self.host_key = line_of(watcher.accepted) if watcher.accepted is not None else ""
                    if watcher.saw_certificate and isinstance(error, asyncssh.HostKeyNotVerifiable):
                        raise _CertificateRefused from error
                    raise self._failure(error, trust, watcher, proxied=command is not None) from error

    @asynccontextmanager
    async def _place_at_jump_host(self) -> AsyncIterator[Callable[[], None]]:
        """Count the login of a ProxyCommand at its jump host. It has ended when the host behind it shows its key.

        A host that is down shows none, and must not keep the others waiting for minutes.
        """
        async with self._limits.proxy_commands.place() as leave:
            timer = asyncio.get_running_loop().call_later(self._settings.host_key_timeout, leave)
            try:
                yield leave
            finally:
                timer.cancel()

    async def _open(self, trust: Trust, watcher: LoginWatcher, options: dict[str, Any]) -> asyncssh.SSHClientConnection:
        """Connect and authenticate, and wait until the host has set up the session."""
        settings = self._settings
        async with watcher.deadline, offered_keys(self.name, self._credentials, options["client_keys"]) as keys:
            options["client_keys"] = keys
            watcher.begin(Stage.CONNECTION)
            live = await asyncssh.connect(
                self._address,
                self._port,
                client_factory=lambda: watcher,
                known_hosts=trust.known_hosts,
                host_key_alias=trust.alias or None,
                encryption_algs=list(settings.ciphers),
                compression_algs=None,
                login_timeout=0,  # the watcher has the limits
                **options,
            )
            try:
                watcher.begin(Stage.SESSION)
                # sshd answers nothing until PAM has opened the session. That time must not count against a script or a tunnel.
                await live._make_global_request(b"keepalive@openssh.com")
            except BaseException:
                live.abort()
                raise
            live.set_keepalive(settings.keepalive_interval, settings.keepalive_count)
            self._keep(live)  # before the agent is closed, which may be cancelled
        return live

    def _failure(self, error: Exception, trust: Trust, watcher: LoginWatcher, *, proxied: bool) -> SealError:
        """Return the error for the exception that has ended a login."""
        if watcher.deadline.expired():
            return watcher.too_slow(self.name, self.where, self._credentials.user)
        if not isinstance(error, asyncssh.HostKeyNotVerifiable | asyncssh.KeyExchangeFailed):
            return login_failure(self.name, self.where, self._credentials, error, proxied=proxied)
        self.host_key = ""
        if isinstance(error, asyncssh.KeyExchangeFailed) and watcher.presented is None:
            return unreachable(self.name, self.where, str(error), HostAnswers)
        return trust.refusal(self.name, watcher.presented)

    def _keep(self, live: asyncssh.SSHClientConnection) -> None:
        self._live = live
        self._counters.connections += 1
        key = live.get_server_host_key()
        self.host_key = line_of(key) if key is not None else ""

    # Idle timer -------------------------------------------------------------------------------------------------------------------

    def _stop_idle_timer(self) -> None:
        if self._idle is not None:
            self._idle.cancel()
            self._idle = None

    def _start_idle_timer(self) -> None:
        if self._users == 0:
            self._stop_idle_timer()
            seconds = self._settings.idle if self._expects_use else 0
            self._idle = asyncio.get_running_loop().call_later(seconds, self._close_idle)

    def _close_idle(self) -> None:
        self._idle = None
        if self._live is None or self._users:
            return
        if any(other.live is not None or other._is_logging_in for other in self._tunnelled):
            self._start_idle_timer()
        else:
            self.drop(self._live)
