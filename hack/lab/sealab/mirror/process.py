"""Starts and stops the mirror's server. Taking the lab down also ends it."""

import os
import re
import socket
import subprocess
import sys
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

from sealab import paths
from sealab.command import MARK
from sealab.errors import LabError
from sealab.mirror.content import prepare

PORT = 5081


@dataclass(frozen=True)
class Mirror:
    """A running mirror, without TLS and without a password."""

    url: str
    process: subprocess.Popen[bytes]
    log: Path

    def requests(self) -> list[str]:
        """Returns `METHOD PATH STATUS` of all requests so far."""
        return self.log.read_text().splitlines()

    def stop(self) -> None:
        """Stops the server."""
        self.process.terminate()
        self.process.wait()


def serve(
    lab: str, host: str, refs: Iterable[str], port: int = PORT, *, arm64: bool = False, upgrades: bool = True, more: Sequence[Path] = ()
) -> Mirror:
    """Starts a mirror for these built-in images at `host`, the bridge's address or another address of this computer.

    It also serves the folders in `more`.
    """
    # The first folder with stable.txt names the newest release.
    newest_first = sorted(refs, key=lambda ref: [int(number) for number in re.findall(r"[0-9]+", ref)], reverse=True)
    folders = [folder for ref in newest_first for folder in prepare(ref, arm64=arm64, upgrades=upgrades)]
    return start([*folders, *more], host, port, paths.DATA / lab / f"mirror-{port}.log", lab)


def start(folders: Sequence[Path], host: str, port: int, log: Path, lab: str | None = None) -> Mirror:
    """Starts a server for prepared folders. Port 0 is any free one."""
    try:
        listener = socket.create_server((host, port), backlog=64)
    except OSError as error:
        raise LabError(f"starting the lab's mirror on {host}:{port}: {error.strerror}") from error
    log.parent.mkdir(parents=True, exist_ok=True)
    with listener, log.open("wb") as output:
        process = subprocess.Popen(
            [sys.executable, "-I", Path(__file__).with_name("server.py"), str(listener.fileno()), *folders],
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            pass_fds=[listener.fileno()],
            env={**os.environ, **({MARK: lab} if lab else {})},
            start_new_session=lab is not None,  # Ctrl-C must end the command, but not a lab's mirror
        )
        return Mirror(f"http://{host}:{listener.getsockname()[1]}", process, log)
