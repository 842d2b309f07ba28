"""`make screens`: runs the demo and records the terminal output of commands, for the pictures in the documentation.

Each recording is a text file in `recordings/`: the command after `$ `, then the screen with its colours. `creation.json` has the screens of
`kubectl seal status -w` while the cluster is created, each with its time in seconds.
`hack/gen_screens.py` turns them into pictures.
"""

import contextlib
import fcntl
import json
import os
import pty
import re
import select
import shutil
import signal
import struct
import sys
import tempfile
import termios
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import demo
import workspace
import yaml
from gen_screens import SGR
from terminal import Screen

from sealab import faults
from sealab.errors import LabError
from sealab.machines import Lab
from sealab.registry import Registry

RECORDINGS = Path(__file__).parent / "recordings"
WIDTH, HEIGHT = 180, 60
SECONDS = 240.0
OURS = re.compile(r"/(?:root|home|tmp|run|var|usr|opt|srv|mnt|work|build)/")
"""Paths of the recording computer. A recording must not contain them."""


class Session:
    """A command in its own terminal, and the content of its screen."""

    def __init__(self, command: str, home: Path) -> None:
        self.screen = Screen(WIDTH)
        self._lock = threading.Lock()
        own = {"PATH": f"{workspace.HERE / 'bin'}:{Path(sys.executable).parent}:/usr/bin:/bin", "HOME": str(home), "TERM": "xterm-256color"}
        self._pid, self._terminal = pty.fork()
        if not self._pid:
            signal.signal(signal.SIGINT, signal.SIG_DFL)  # a shell lets its background jobs ignore it
            os.chdir(home)
            own[workspace.MIRROR] = os.environ[workspace.MIRROR]
            os.execve("/bin/bash", ["bash", "-c", command], {**own, "KUBECONFIG": str(workspace.KUBECONFIG), "LANG": "C.UTF-8"})
        fcntl.ioctl(self._terminal, termios.TIOCSWINSZ, struct.pack("HHHH", HEIGHT, WIDTH, 0, 0))
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def ended(self) -> list[str]:
        """Waits until the command has ended, and returns the screen."""
        self._reader.join(SECONDS)
        if self._reader.is_alive():
            self.stop()
            raise LabError(f"recording: the command has not ended after {SECONDS:g} s")
        os.waitpid(self._pid, 0)
        return self.screen.lines()

    def now(self) -> list[str]:
        """Returns the current screen."""
        with self._lock:
            return self.screen.lines()

    def stop(self) -> None:
        """Ends the command with SIGINT, as Ctrl-C does."""
        with contextlib.suppress(ProcessLookupError):
            os.kill(self._pid, signal.SIGINT)
        self._reader.join(SECONDS)
        os.waitpid(self._pid, 0)

    def _read(self) -> None:
        text = b""
        while True:
            select.select([self._terminal], [], [])
            try:
                piece = os.read(self._terminal, 65536)
            except OSError:  # the command has closed its terminal
                return
            whole = text + piece
            cut = len(whole) - next((n for n in range(4) if _decodes(whole[: len(whole) - n])), 0)
            with self._lock:
                self.screen.feed(whole[:cut].decode())
            text = whole[cut:]


def _decodes(piece: bytes) -> bool:
    try:
        piece.decode()
    except UnicodeDecodeError:
        return False
    return True


class Recorder(demo.Observer):
    """Records commands at every stage of the demo."""

    def __init__(self, home: Path) -> None:
        self.home = home
        self._watch: Session | None = None
        self._began = self._middle = 0.0
        self._screens: list[tuple[float, list[str]]] = []

    def machines(self, lab: Lab, registry: Registry, document: dict[str, Any]) -> None:
        """Records the preflight of two machines, one of them with a wrong clock, and the plan for all machines."""
        (self.home / ".ssh").mkdir(mode=0o700)
        shutil.copy(next(iter(lab.machines.values())).key, self.home / ".ssh" / "id_ed25519")
        two = [host for host in document["spec"]["hosts"] if host["name"] in ("m1", "m4")]
        self._write("demo.yaml", {**document, "spec": {**document["spec"], "hosts": two}})
        faults.skew_clock(lab, lab.machines["m4"], 90)
        self.record("preflight-failed", "sealcluster preflight -f demo.yaml --key ~/.ssh/id_ed25519")
        faults.skew_clock(lab, lab.machines["m4"], 0)
        self._write("demo.yaml", document)
        self.record("plan-new", f"sealcluster plan -f demo.yaml --key ~/.ssh/id_ed25519 --insecure-registry {registry.address}")

    def progress(self, name: str, status: dict[str, Any]) -> None:
        """Records the status while workers join and control-plane hosts wait, 3 seconds later than the status says so."""
        if self._watch is None:
            self._watch, self._began = Session("kubectl seal status -w", self.home), time.monotonic()
        self._film(self._watch)
        states = [host["state"] for host in status.get("hosts", [])]
        if not self._middle and "Joining" in states and "Preparing" in states:
            self._middle = time.monotonic() + 3
        if self._middle and time.monotonic() > self._middle and not (RECORDINGS / "status-working.txt").exists():
            save("status-working", "kubectl seal status -w", self._watch.now())
            self.record("get-working", f"kubectl get sealcluster {name}")

    def ready(self, lab: Lab, name: str) -> None:
        """Records the status of the Ready cluster, and again after a power failure of one machine."""
        if self._watch is not None:
            self._film(self._watch)
            self._watch.stop()
        text = json.dumps(self._screens, ensure_ascii=False, indent=0)
        if found := OURS.search(text):
            raise LabError(f"recording the creation: it contains the path {found[0]}…")
        (RECORDINGS / "creation.json").write_text(text + "\n")
        self.record("get-ready", f"kubectl get sealcluster {name}")
        self.record("status-ready", "kubectl seal status")
        faults.power_off(lab, lab.machines["m5"])
        management = demo.plane.Plane.find(demo.NAME)
        assert management is not None
        _until(lambda: "Degraded" in management.kubectl("get", "sealcluster", name).stdout, "the cluster to be Degraded")
        self.record("status-degraded", "kubectl seal status")

    def _film(self, watch: Session) -> None:
        """Keeps the screen without its list of conditions, if it has changed."""
        lines = watch.now()
        end = next((n for n, line in enumerate(lines) if SGR.sub("", line) == "conditions"), len(lines))
        shown = [line.rstrip() for line in lines[:end]]
        if any(shown) and (not self._screens or shown != self._screens[-1][1]):
            self._screens.append((round(time.monotonic() - self._began, 1), shown))

    def record(self, recording: str, command: str) -> None:
        """Runs a command until it ends, and saves its screen."""
        save(recording, command, Session(command, self.home).ended())

    def _write(self, name: str, document: dict[str, Any]) -> None:
        (self.home / name).write_text(yaml.safe_dump(document, sort_keys=False))


def save(recording: str, command: str, lines: list[str]) -> None:
    """Saves a recording. Raises LabError if it is empty or contains a path of this computer."""
    text = "\n".join([f"$ {command}", *lines, ""])
    found = OURS.search(text)
    if found or len(lines) < 2:
        raise LabError(f"recording {recording}: " + (f"it contains the path {found[0]}…" if found else f"it is empty: {lines}"))
    (RECORDINGS / f"{recording}.txt").write_text(text)
    print(f"   recorded {recording}: {command}")


def _until(reached: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + SECONDS
    while not reached():
        if time.monotonic() > deadline:
            raise LabError(f"waiting for {what}: not within {SECONDS:g} s")
        time.sleep(0.5)


def main() -> int:
    """Replaces all recordings, and removes the demo."""
    for old in RECORDINGS.glob("*.txt"):
        old.unlink()
    try:
        with tempfile.TemporaryDirectory() as home:
            demo.up(single=False, observer=Recorder(Path(home)))
    except LabError as error:
        print(f"screens: {error}", file=sys.stderr)
        return 1
    finally:
        demo.down()
    return 0


if __name__ == "__main__":
    sys.exit(main())
