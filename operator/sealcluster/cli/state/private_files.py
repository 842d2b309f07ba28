"""Private files (mode 0600) that are replaced atomically: after a crash, a file has either its old or its new content."""

from __future__ import annotations

import fcntl
import os
import re
import shutil
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from sealcluster.core.errors import invalid_spec
from sealcluster.folders import make_folder, sync_folder

_NAME = re.compile(r"[A-Za-z0-9._-]{1,253}")


def checked_name(name: str) -> str:
    """Returns the name if it is a single path segment, else raises TerminalError. Names come from users and must not leave the folder."""
    if not _NAME.fullmatch(name) or name.startswith("."):
        raise invalid_spec(f"{name!r} is not a valid name", "use only letters, digits, '-', '_' and '.', and no '.' at the start")
    return name


def read(path: Path) -> bytes | None:
    """Returns the content; None if the file does not exist."""
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return None


def write(path: Path, data: bytes, *, durable: bool = True) -> None:
    """Replaces the file atomically, with mode 0600. `durable` False: without waiting for the disk; a power loss may then leave any content."""
    make_folder(path.parent)
    descriptor, name = tempfile.mkstemp(prefix=f".{path.name}.", dir=path.parent)
    temporary = Path(name)
    try:
        _write(descriptor, data, durable=durable)
        temporary.replace(path)
    except BaseException:
        temporary.unlink(missing_ok=True)
        raise
    if durable:
        sync_folder(path.parent)


def write_folder(path: Path, files: Mapping[str, bytes]) -> None:
    """Creates a folder with exactly these files, by one rename once it is complete. Raises OSError if the folder exists.

    The names must not come from users. They may be those of files in another folder, such as an editor has left there.
    """
    make_folder(path.parent)
    temporary = Path(tempfile.mkdtemp(prefix=f".{path.name}.", dir=path.parent))
    try:
        for name, data in files.items():
            _write(os.open(temporary / name, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), data, durable=True)
        sync_folder(temporary)
        temporary.rename(path)
    except BaseException:
        shutil.rmtree(temporary)
        raise
    sync_folder(path.parent)


def stamp(path: Path) -> str:
    """Returns a text that changes whenever the file is replaced; empty if there is no file. It does not depend on the content."""
    try:
        status = path.stat()
    except FileNotFoundError:
        return ""
    return f"{status.st_ino}-{status.st_mtime_ns}"


@contextmanager
def locked(path: Path) -> Iterator[None]:
    """Holds an exclusive lock (flock) on this file. Waits for other processes and threads."""
    descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)


def _write(descriptor: int, data: bytes, *, durable: bool) -> None:
    with os.fdopen(descriptor, "wb") as file:
        file.write(data)
        if durable:
            file.flush()
            os.fsync(file.fileno())
