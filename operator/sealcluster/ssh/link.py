"""The SSH connection to one host: opened at first use, shared, checked before reuse, closed when idle."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager

import asyncssh

from sealcluster.core.errors import HostAnswers
from sealcluster.core.ports import Bastion, HostTarget
from sealcluster.ssh.errors import closed_for_good, login_failure, unreachable
from sealcluster.ssh.host_keys import KeyWatcher, Trust, line_of
from sealcluster.ssh.login import login_options, offered_keys
from sealcluster.ssh.proxy_command import proxy_command
from sealcluster.ssh.settings import SshCounters, SshSettings


class Link:
    """Connects to one host, through its bastion if there is one, and checks the host key."""

    def __init__(self, target: HostTarget | Bastion, settings: SshSettings, bastion: Link | None, counters: SshCounters) -> None:
        self.name = target.name if isinstance(target, HostTarget) else f"bastion {target.address}"
        self.keys = target.keys
        """Host key policy. It may be replaced: the next use drops a connection that the new policy does not accept."""
        self.host_key = ""
        """The host key accepted at the last contact. A later failure, such as a refused login, does not reset it."""
        self.bastion = bastion
        self._address, self._port, self._credentials = target.address, target.port, target.credentials
        self._settings, self._counters = settings, counters
        self._lock = asyncio.Lock()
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
        """The open connection; a new one if there is none or its host key is no longer accepted."""
        async with self._lock:
            if self._closed:
                raise closed_for_good(self.name)
            live = self._live
            if live is not None and not live.is_closed() and self._still_trusted(live):
                return live
            if live is not None:
                self.drop(live)
            return await self._connect()

    def drop(self, live: asyncssh.SSHClientConnection) -> None:
        """Close this connection and forget it, unless a newer one has replaced it."""
        live.close()
        if self._live is live:
            self._live = None

    def close_when_unused(self) -> None:
        """Close the connection as soon as its present users have left, unless a new one comes."""
        self._expects_use = False
        self._start_idle_timer()

    async def close(self) -> None:
        """Close for good. Work that still runs fails, because nobody would close a connection that it opened again."""
        self._closed = True
        self._stop_idle_timer()
        async with self._lock:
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

    def _still_trusted(self, live: asyncssh.SSHClientConnection) -> bool:
        trust = Trust.of(self.keys, self.name, self._address, self._port)
        key = live.get_server_host_key()
        return trust.authorities != () or (key is not None and trust.accepts(key))

    async def _connect(self) -> asyncssh.SSHClientConnection:
        settings = self._settings
        trust = Trust.of(self.keys, self.name, self._address, self._port)
        # Decrypting a private key takes up to a second of CPU time.
        options = await asyncio.to_thread(login_options, self.name, self._credentials)
        watcher = KeyWatcher(trust)
        command = None if self.bastion else await proxy_command(settings.user_config, self._address, self._port, self._credentials.user)
        tunnel = await self.bastion._tunnel() if self.bastion else command or ()
        offered = offered_keys(self.name, self._credentials, options["client_keys"])
        try:
            async with asyncio.timeout(settings.connect_timeout + settings.login_timeout), offered as keys:
                options["client_keys"] = keys
                live = await asyncssh.connect(
                    self._address,
                    self._port,
                    tunnel=tunnel,  # type: ignore[arg-type]  # of a tunnel that it is given, asyncssh calls only `create_connection`
                    client_factory=lambda: watcher,
                    known_hosts=trust.known_hosts,
                    server_host_key_algs=trust.algorithms,
                    encryption_algs=list(settings.ciphers),
                    compression_algs=None,
                    connect_timeout=None if command else settings.connect_timeout,
                    login_timeout=settings.login_timeout,
                    keepalive_interval=settings.keepalive_interval,
                    keepalive_count_max=settings.keepalive_count,
                    **options,
                )
                self._keep(live)  # before the agent is closed, which may be cancelled
        except (asyncssh.HostKeyNotVerifiable, asyncssh.KeyExchangeFailed) as error:
            self.host_key = ""
            if isinstance(error, asyncssh.KeyExchangeFailed) and watcher.presented is None:
                raise unreachable(self.name, self.where, str(error), HostAnswers) from error
            raise trust.refusal(self.name, watcher.presented) from error
        except (asyncssh.Error, OSError, ValueError) as error:
            self.host_key = line_of(watcher.accepted) if watcher.accepted is not None else ""
            raise login_failure(self.name, self.where, self._credentials, error, proxied=command is not None) from error
        return live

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
        if any(other.live is not None or other._lock.locked() for other in self._tunnelled):  # locked: it is logging in through this host
            self._start_idle_timer()
        else:
            self.drop(self._live)
