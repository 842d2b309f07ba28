"""Lock of a cluster's records: only one command at a time changes a cluster from this machine.

The fencing number in the state record protects the cluster itself: a second command would take the cluster over, and the writes of the
first one would fail, on hosts too. This lock reports the conflict before any work begins.
"""

from __future__ import annotations

import fcntl
import json
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from sealcluster.core.errors import TransientError
from sealcluster.folders import make_folder

ATTEMPTS = 5
"""`holder` takes the lock for a moment to test it. A command therefore tries several times."""
PAUSE = 0.02
"""Seconds between these attempts."""


@contextmanager
def hold(directory: Path, command: str) -> Iterator[None]:
    """Holds the lock. Raises TransientError with the name of the command that has it."""
    make_folder(directory)
    descriptor = _take(directory / "busy")
    try:
        os.ftruncate(descriptor, 0)
        os.pwrite(descriptor, json.dumps({"pid": os.getpid(), "command": command, "since": time.strftime("%H:%M:%S")}).encode(), 0)
        yield
    finally:
        os.ftruncate(descriptor, 0)
        os.close(descriptor)


def holder(directory: Path) -> str:
    """Describes the command that holds the lock; empty if it is free."""
    try:
        descriptor = os.open(directory / "busy", os.O_RDWR | os.O_CLOEXEC)
    except FileNotFoundError:
        return ""
    try:
        fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return _describe_holder(descriptor)
    finally:
        os.close(descriptor)
    return ""


def _take(path: Path) -> int:
    attempts = ATTEMPTS
    while True:
        descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            if path.exists() and os.fstat(descriptor).st_ino == path.stat().st_ino:
                return descriptor
        except BlockingIOError:
            command = _describe_holder(descriptor)
            os.close(descriptor)
            attempts -= 1
            if attempts:
                time.sleep(PAUSE)
                continue
            raise TransientError(
                f"changing {path.parent.name}: {command} is already changing it",
                remedy="wait until it ends, or stop it with Ctrl-C; `plan` and `status` work meanwhile",
            ) from None
        os.close(descriptor)  # another command deleted the cluster, and this file, before we got the lock


def _describe_holder(descriptor: int) -> str:
    try:
        found = json.loads(os.pread(descriptor, 4096, 0))
        return f"`sealcluster {found['command']}` (process {found['pid']}, since {found['since']})"
    except (ValueError, KeyError, TypeError):
        return "another sealcluster command"
