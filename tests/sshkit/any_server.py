"""Chooses the SSH server for tests of host scripts: OpenSSH's for root if it is installed, and otherwise asyncssh's."""

import asyncio
import os
import pwd
import shutil
import threading
from pathlib import Path

import asyncssh

import needs
from sealab.requirements import SEARCH
from sshkit.inprocess import Server
from sshkit.sshd import Sshd


class ThreadedServer:
    """asyncssh's server in a thread of its own, so that it also answers while a test blocks its event loop."""

    def __init__(self, home: Path) -> None:
        key = asyncssh.generate_private_key("ssh-ed25519")
        self.user_key = key.export_private_key().decode()
        self._server = Server(home, authorized=key.export_public_key().decode())
        self._listens, self._ends = threading.Event(), threading.Event()
        self._thread = threading.Thread(target=lambda: asyncio.run(self._serve()), daemon=True)

    @property
    def port(self) -> int:
        return self._server.port

    async def _serve(self) -> None:
        await self._server.start()
        self._listens.set()
        await asyncio.to_thread(self._ends.wait)
        await self._server.stop()

    def start(self) -> "ThreadedServer":
        self._thread.start()
        assert self._listens.wait(60), "asyncssh's server did not start"
        return self

    def stop(self) -> None:
        self._ends.set()
        self._thread.join(60)
        assert not self._thread.is_alive(), "asyncssh's server did not stop"


def start_any_server(home: Path) -> Sshd | ThreadedServer:
    """Start a server that runs commands as the current user. A test with needs always gets OpenSSH's."""
    if needs.declared() or _sshd_works_for_us():
        return Sshd(home, replaceable=True).start()
    return ThreadedServer(home).start()


def user_name() -> str:
    """Return the name with which the current user logs in."""
    account = _account()
    return account.pw_name if account else "nameless"


def _account() -> pwd.struct_passwd | None:
    try:
        return pwd.getpwuid(os.geteuid())
    except KeyError:  # a container may run with any ID
        return None


def _sshd_works_for_us() -> bool:
    """Return True for root, if sshd is installed. Another user's sshd drops the connection where it cannot give a terminal to the group tty."""
    return os.geteuid() == 0 and shutil.which("sshd", path=SEARCH) is not None
