"""Gives each stage of a login its own time limit, and says in which one a login was stuck.

A host that is down must be found out soon. One that waits for a dead name server or directory is slow, but lets `ssh` in at last.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from enum import Enum, auto

import asyncssh

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import HostAnswers, TransientError
from sealcluster.core.safety.redact import decode_log
from sealcluster.ssh.errors import SLOW_LOOKUPS, unreachable
from sealcluster.ssh.host_keys import KeyWatcher, Trust
from sealcluster.ssh.settings import SshSettings


class Stage(Enum):
    """What a login waits for."""

    OUR_KEYS = auto()
    CONNECTION = auto()
    HOST_KEY = auto()
    AUTHENTICATION = auto()
    SESSION = auto()


class LoginWatcher(KeyWatcher):
    """Follows one login through asyncssh's calls, and moves its `deadline` at each stage.

    A login that is `proxied` gets the longest limit at every stage, because a ProxyCommand may ask the user something.
    """

    def __init__(self, trust: Trust, settings: SshSettings, *, proxied: bool) -> None:
        super().__init__(trust)
        self.deadline = asyncio.timeout(settings.login_timeout)
        self._stage, self._seconds, self._longest = Stage.OUR_KEYS, settings.login_timeout, settings.login_timeout
        self._shorter = {} if proxied else {Stage.CONNECTION: settings.connect_timeout, Stage.HOST_KEY: settings.host_key_timeout}
        self._banner = ""
        self.on_host_key: Callable[[], None] = lambda: None
        """Called once the host has shown a key or a certificate."""

    def begin(self, stage: Stage) -> None:
        """Start the time limit of a later stage. An open connection shows its host key again whenever it renews its keys."""
        if stage.value <= self._stage.value or self.deadline.expired():
            return
        if stage is Stage.AUTHENTICATION:
            self.on_host_key()
        self._stage, self._seconds = stage, min(self._shorter.get(stage, self._longest), self._longest)
        self.deadline.reschedule(asyncio.get_running_loop().time() + self._seconds)

    def connection_made(self, conn: asyncssh.SSHClientConnection) -> None:
        """Called when the port has accepted the connection."""
        self.begin(Stage.HOST_KEY)

    def validate_host_public_key(self, host: str, addr: str, port: int, key: asyncssh.SSHKey) -> bool:
        """Called when the host shows a key."""
        self.begin(Stage.AUTHENTICATION)
        return super().validate_host_public_key(host, addr, port, key)

    def validate_host_ca_key(self, host: str, addr: str, port: int, key: asyncssh.SSHKey) -> bool:
        """Called when the host shows a certificate."""
        self.begin(Stage.AUTHENTICATION)
        return super().validate_host_ca_key(host, addr, port, key)

    def auth_banner_received(self, msg: str, lang: str) -> None:
        """Keep the end of what the host tells the user. Tailscale SSH asks there for a confirmation in the browser."""
        self._banner = " ".join(decode_log(msg[-300:].encode()).split())

    def too_slow(self, host: str, where: str, user: str) -> TransientError:
        """Return the error for a login whose deadline has passed."""
        limit, doing = f"within {self._seconds:g} s", f"logging in to host {host} at {where} as {user}"
        if self._stage is Stage.OUR_KEYS:
            message, remedy = f"{doing}: ssh-agent did not list its keys {limit}", "check the agent with ssh-add -l"
            return TransientError(message, reason=Reason.HOST_UNREACHABLE, host=host, remedy=remedy)
        if self._stage is Stage.CONNECTION:
            return unreachable(host, where, "connection timed out")
        if self._stage is Stage.HOST_KEY:  # the kernel of a host that hangs still accepts connections
            return unreachable(host, where, f"the port accepts connections, but no SSH server showed its key {limit}")
        awaited = "neither accepted nor refused the login" if self._stage is Stage.AUTHENTICATION else "opened no session after the login"
        said = f"; it says: {self._banner}" if self._banner else ""
        return HostAnswers(f"{doing}: the host {awaited} {limit}{said}", reason=Reason.HOST_UNREACHABLE, host=host, remedy=SLOW_LOOKUPS)
