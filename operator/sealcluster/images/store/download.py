"""Resumable downloads: written in pieces, verified as a whole. They survive broken connections, restarts and reboots."""

from __future__ import annotations

import fcntl
import hashlib
import os
from contextlib import suppress
from typing import BinaryIO

from sealcluster.images.errors import DigestMismatch
from sealcluster.images.store.content import ContentStore, full_disk

_CHUNK = 1 << 20


class Partial:
    """One partial file, locked while it is open. Methods block on disk I/O only.

    `source` names the origin of the content. Each origin has its own file, so that a slow one delays nobody else. `size` is None for a file of which
    only the checksum is known.
    """

    def __init__(self, store: ContentStore, digest: str, size: int | None, source: str) -> None:
        self._store = store
        self.digest = digest
        self.size = size
        self._path = store.partial / f"{digest}-{hashlib.sha256(source.encode()).hexdigest()[:16]}"
        self._file: BinaryIO | None = None
        self._hash = hashlib.sha256()
        self.offset = 0

    def open(self) -> bool:
        """Open the file to resume the download. Returns False if another task or process is writing it."""
        with full_disk(self._store.root):
            file = self._path.open("a+b")
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            file.close()
            return False
        with suppress(FileNotFoundError):
            if self._path.stat().st_ino == os.fstat(file.fileno()).st_ino:
                self._file = file
                self._resume()
                return True
        file.close()  # the previous owner finished or removed the file before we locked it
        return False

    def _resume(self) -> None:
        file = self._opened()
        file.seek(0)
        while data := file.read(_CHUNK):
            self._hash.update(data)
            self.offset += len(data)
        if self.size is not None and self.offset > self.size:
            self.restart()

    def _opened(self) -> BinaryIO:
        if self._file is None:
            raise ValueError("the partial file is closed")
        return self._file

    def restart(self) -> None:
        """Discard the received data."""
        self._opened().truncate(0)
        self._hash = hashlib.sha256()
        self.offset = 0

    def write(self, data: bytes) -> None:
        """Append data."""
        with full_disk(self._store.root):
            file = self._opened()
            file.write(data)
            file.flush()
        self._hash.update(data)
        self.offset += len(data)

    def finish(self, what: str) -> None:
        """Verify the content and move it into the store. Discards invalid content, so that the next attempt starts from the beginning."""
        found = self._hash.hexdigest()
        if self.size not in (None, self.offset) or found != self.digest:
            self.restart()
            stated_by = "its checksum" if self.size is None else "the manifest"
            raise DigestMismatch(f"pulling {what}: the content has digest sha256:{found}, {stated_by} says sha256:{self.digest}")
        self._store.place(self._path, self.digest, self.offset)

    def close(self) -> None:
        """Close and unlock the file. The received data stay for the next attempt."""
        if self._file is not None:
            if not self.offset:
                self._path.unlink(missing_ok=True)
            file, self._file = self._file, None
            with full_disk(self._store.root):  # it tries again to write what did not fit
                file.close()
