"""Runs the operator as a process."""

import os
import re
import signal
import subprocess
import sys
import urllib.request
from pathlib import Path
from typing import Any
from unittest.mock import patch

from sealab.plane.ports import free_port
from sealcluster.controller.settings import Settings


class Operator:
    """An operator process for a management plane."""

    def __init__(self, plane: Any, folder: Path, insecure: str = "", **settings: str) -> None:
        self.plane = plane
        self.folder = folder
        self.log = folder / "operator.log"
        self.port = free_port()
        self.settings = {
            "SEALCLUSTER_KUBECONFIG": str(plane.kubeconfig),
            "SEALCLUSTER_LISTEN_ADDRESS": "127.0.0.1",
            "SEALCLUSTER_LISTEN_PORT": str(self.port),
            "SEALCLUSTER_STORE": str(folder / "store"),
            "SEALCLUSTER_ARCHIVES": str(folder / "archives"),
            "SEALCLUSTER_INSECURE_REGISTRIES": insecure,
            "SEALCLUSTER_LOG_FORMAT": "console",
            **settings,
        }
        self.process: subprocess.Popen[bytes] | None = None
        self.starts = 0
        self.launcher: list[str] = []
        """A command that runs the operator in its own place."""

    def start(self) -> None:
        """Starts a new process, which appends to the log."""
        self.starts += 1
        with self.log.open("ab") as log:
            log.write(f"--- start {self.starts}\n".encode())
            log.flush()
            self.process = subprocess.Popen(
                [*self.launcher, sys.executable, "-m", "sealcluster.controller"],
                stdout=log,
                stderr=log,
                stdin=subprocess.DEVNULL,
                env={**os.environ, **self.settings},
            )

    def kill(self) -> None:
        """Sends SIGKILL, so that the operator cannot clean up."""
        process, self.process = self.process, None  # first, so that other threads do not report a crash
        if process is not None and process.poll() is None:
            process.kill()
            process.wait()

    def said(self, words: str) -> bool:
        """Returns True if the log of the newest process contains this text."""
        return words in self.log.read_text(errors="replace").split(f"--- start {self.starts}\n")[-1]

    def metric(self, name: str) -> float:
        """Returns the value of a metric without labels."""
        for line in self._metrics():
            if line.startswith(f"{name} "):
                return float(line.split()[1])
        raise AssertionError(f"there is no metric {name}")

    def series(self, name: str, label: str) -> set[str]:
        """Returns the values that a label of a metric has; none while the operator does not answer."""
        try:
            found = [re.search(rf'[{{,]{label}="([^"]*)"', line) for line in self._metrics() if line.startswith(f"{name}{{")]
        except OSError:
            return set()
        return {match[1] for match in found if match is not None}

    def _metrics(self) -> list[str]:
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/metrics", timeout=10) as answer:
            return answer.read().decode().splitlines()  # type: ignore[no-any-return]  # urlopen returns Any

    def pause(self) -> None:
        """Sends SIGSTOP."""
        assert self.process is not None
        self.process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        """Sends SIGCONT."""
        assert self.process is not None
        self.process.send_signal(signal.SIGCONT)


def settings_from(environment):
    """The settings of an operator that has exactly these variables."""
    with patch.dict(os.environ, environment, clear=True):
        return Settings.from_environment()
