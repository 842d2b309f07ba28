"""File system of one machine: files by absolute path, with a directory index for fast lookups."""

from __future__ import annotations

import hashlib
from collections import Counter
from dataclasses import dataclass, field


class DiskFull(OSError):
    """No space left on device."""

    def __init__(self, path: str) -> None:
        super().__init__(f"{path}: No space left on device")


@dataclass(slots=True)
class Entry:
    """One regular file."""

    content: bytes
    mode: int = 0o644
    digest: str = ""
    """sha256 of the content, computed on first use."""
    decoded: str = field(default="", compare=False, repr=False)
    """The content as text, computed on first use."""

    def text(self) -> str:
        if not self.decoded:
            self.decoded = self.content.decode()
        return self.decoded

    def sha256(self) -> str:
        if not self.digest:
            self.digest = hashlib.sha256(self.content).hexdigest()
        return self.digest


@dataclass
class FileSystem:
    """Files by path. While `full` is set, writes fail."""

    entries: dict[str, Entry] = field(default_factory=dict)
    full: bool = False
    changes: int = 0
    """Number of files that were written or removed so far."""
    _names: dict[str, set[str]] = field(default_factory=dict)
    """Directory to the names of the files directly in it."""
    _inside: Counter[str] = field(default_factory=Counter)
    """Directory to the number of files in and below it."""

    def write(self, path: str, content: bytes, mode: int = 0o644) -> None:
        """Write a complete file. Raises `DiskFull`."""
        if self.full:
            raise DiskFull(path)
        self.force(path, content, mode)

    def force(self, path: str, content: bytes, mode: int = 0o644) -> None:
        """Write even if the disk is full: for reserved space, and for writes at boot."""
        if path not in self.entries:
            directory, _, name = path.rpartition("/")
            self._names.setdefault(directory, set()).add(name)
            self._count(path, 1)
        self.entries[path] = Entry(content, mode)
        self.changes += 1

    def _count(self, path: str, by: int) -> None:
        directory = path.rpartition("/")[0]
        while directory:
            self._inside[directory] += by
            directory = directory.rpartition("/")[0]

    def read(self, path: str) -> bytes | None:
        """Content of a file. None: no such file."""
        entry = self.entries.get(path)
        return None if entry is None else entry.content

    def text(self, path: str) -> str:
        """Content as text. Empty: no such file."""
        entry = self.entries.get(path)
        return "" if entry is None else entry.text()

    def exists(self, path: str) -> bool:
        """True for a file, or a directory that contains one."""
        return path in self.entries or self._inside[path.rstrip("/")] > 0

    def below(self, directory: str) -> list[str]:
        """Sorted paths of all files below a directory."""
        if not self._inside[directory.rstrip("/")]:
            return []
        prefix = directory.rstrip("/") + "/"
        return sorted(p for p in self.entries if p.startswith(prefix))

    def names(self, directory: str) -> frozenset[str]:
        """Names of the files directly in a directory."""
        return frozenset(self._names.get(directory.rstrip("/"), ()))

    def remove(self, path: str) -> None:
        """Remove a file or a directory tree. Ignores missing ones."""
        for found in [path, *self.below(path)]:
            if self.entries.pop(found, None) is not None:
                directory, _, name = found.rpartition("/")
                self._names[directory].discard(name)
                self._count(found, -1)
                self.changes += 1

    def sha256(self, path: str) -> str | None:
        """sha256 of the content. None: no such file."""
        entry = self.entries.get(path)
        return None if entry is None else entry.sha256()
