"""Writes reproducible tars: the bytes depend only on the entries and their order. The owner is root and the time is 0.

Hosts identify a part by the digest of these bytes and keep it in their journals. Any change here makes every
host fetch everything again. The tars are not compressed: no compression library's version can then change the
bytes, and in a local network unpacking gzip takes longer than sending the uncompressed bytes.
"""

from __future__ import annotations

import hashlib
from typing import BinaryIO

BLOCK = 512
_CHUNK = 1 << 20
_RECORD = 20 * BLOCK


class TarWriter:
    """Writes one tar and computes its digest."""

    def __init__(self, out: BinaryIO) -> None:
        self._out = out
        self._hash = hashlib.sha256()
        self.size = 0

    def _write(self, data: bytes) -> None:
        self._out.write(data)
        self._hash.update(data)
        self.size += len(data)

    def directory(self, path: str, mode: int) -> None:
        """Add a directory."""
        self._header(f"{path}/", b"5", mode, 0)

    def symlink(self, path: str, target: str) -> None:
        """Add a symbolic link."""
        self._header(path, b"2", 0o777, 0, target)

    def hardlink(self, path: str, target: str) -> None:
        """Add a hard link to a file that is already in this tar."""
        self._header(path, b"1", 0o755, 0, target)

    def file(self, path: str, mode: int, source: BinaryIO, offset: int, size: int) -> None:
        """Add a file. Copies `size` bytes from `offset` of the source."""
        self._header(path, b"0", mode, size)
        source.seek(offset)
        left = size
        while left:
            data = source.read(min(left, _CHUNK))
            if not data:
                raise OSError(f"packing {path}: the source file is shorter than expected")
            self._write(data)
            left -= len(data)
        self._write(b"\0" * (-size % BLOCK))

    def close(self) -> str:
        """Finish the tar and return its sha256 digest (hex)."""
        self._write(b"\0" * (2 * BLOCK))
        self._write(b"\0" * (-self.size % _RECORD))
        return self._hash.hexdigest()

    def _header(self, path: str, kind: bytes, mode: int, size: int, target: str = "") -> None:
        name, link = path.encode(), target.encode()
        # GNU format for long names, which busybox can read.
        for long, flag in ((link, b"K"), (name, b"L")):
            if len(long) > 100:
                self._write(_block(b"././@LongLink", flag, 0o644, len(long) + 1, b""))
                self._write(long + b"\0" * (1 + -(len(long) + 1) % BLOCK))
        self._write(_block(name[:100], kind, mode, size, link[:100]))


def header(name: str, mode: int, size: int) -> bytes:
    """Return the header of a regular file whose name has at most 100 bytes."""
    return _block(name.encode(), b"0", mode, size, b"")


def _block(name: bytes, kind: bytes, mode: int, size: int, link: bytes) -> bytes:
    length = b"%011o\0" % size if size < 8**11 else b"\x80" + size.to_bytes(11)
    fields = [name.ljust(100, b"\0"), b"%07o\0" % mode, b"%07o\0" % 0, b"%07o\0" % 0, length, b"%011o\0" % 0]
    rest = [kind, link.ljust(100, b"\0"), b"ustar  \0", b"root".ljust(32, b"\0"), b"root".ljust(32, b"\0")]
    before, after = b"".join(fields), b"".join(rest)
    total = sum(before) + sum(after) + 8 * 32
    return (before + b"%06o\0 " % total + after).ljust(BLOCK, b"\0")
