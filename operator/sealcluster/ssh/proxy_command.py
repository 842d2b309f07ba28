"""Connects through the ProxyCommand of the user's OpenSSH configuration.

The command is looked up for each connection and is never stored. So no manifest, Secret or backup can bring one.
asyncssh's own support is not used, because it takes the command's standard error for SSH data.
"""

from __future__ import annotations

import asyncio
import logging
import os
import socket
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import asyncssh

from sealcluster.core.errors import TerminalError
from sealcluster.ssh.user_config import host_config

log = logging.getLogger(__name__)
_running: set[asyncio.Task[None]] = set()
"""The event loop keeps no task alive by itself. Each one ends with its connection."""


@dataclass(frozen=True, slots=True)
class ProxyCommand:
    """A `tunnel` for `asyncssh.connect`. As with ssh, the command may print to the terminal and ask there."""

    text: str

    async def create_connection(
        self, factory: Callable[[], asyncssh.SSHClientConnection], _host: str, _port: int
    ) -> tuple[asyncio.Transport, asyncssh.SSHClientConnection]:
        """Start the command, and an SSH connection over its standard input and output."""
        ours, theirs = socket.socketpair()
        try:
            with theirs:
                words = [os.environ.get("SHELL") or "/bin/sh", "-c", f"exec {self.text}"]
                end = theirs.fileno()
                process = subprocess.Popen(words, stdin=end, stdout=end)  # noqa: ASYNC220 - no wait  # nosec B603  # the user wrote it
        except OSError:
            ours.close()
            raise
        try:
            transport, connection = await asyncio.get_running_loop().create_connection(factory, sock=ours)
        except BaseException:
            _end(process)
            raise
        task = asyncio.create_task(connection.wait_closed())
        _running.add(task)
        task.add_done_callback(_running.discard)
        task.add_done_callback(lambda _: _end(process))
        return transport, connection


def _end(process: subprocess.Popen[bytes]) -> None:
    process.kill()
    process.wait()


async def proxy_command(file: Path | None, address: str, port: int, user: str) -> ProxyCommand | None:
    """The command that leads to this address; None if the file has none. A file that ssh refuses does not stop direct connections."""
    if file is None:
        return None
    try:
        text = (await asyncio.to_thread(host_config, file, address, user, port)).command
    except TerminalError as error:
        log.warning("connecting to %s without a ProxyCommand: %s", address, error.message)
        return None
    return ProxyCommand(text) if text else None
