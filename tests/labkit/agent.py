"""Fixture for a real ssh-agent."""

import subprocess
import tempfile
from pathlib import Path

import pytest

from labkit.product import wait_for


@pytest.fixture
def ssh_agent(needs_sshd):
    """Provides the socket of a new agent without keys. Its folder has a short path, as sockets need it."""
    with tempfile.TemporaryDirectory() as folder:
        socket = Path(folder) / "socket"
        with subprocess.Popen(["ssh-agent", "-D", "-a", socket], stdout=subprocess.DEVNULL) as process:
            try:
                wait_for("ssh-agent", socket.exists, 30, every=0.05)
                yield str(socket)
            finally:
                process.terminate()
