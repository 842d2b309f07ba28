"""Decompresses layers into temporary files in constant memory. Checks both digests and all limits on the way."""

from __future__ import annotations

import gzip
import hashlib
import zlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO, cast

import zstandard

from sealcluster.images.errors import DigestMismatch, ImageCorrupt, TooLarge
from sealcluster.images.limits import Limits

CHUNK = 1 << 20
_GZIP = b"\x1f\x8b"
_ZSTD = b"\x28\xb5\x2f\xfd"
_ZSTD_WINDOW = 32 << 20  # memory limit in bytes; only images compressed with `--long` or `--ultra` need more


@dataclass(frozen=True, slots=True)
class Span:
    """`size` bytes at `offset` of a file: a blob in the store or a member of an archive."""

    path: Path
    offset: int
    size: int


class _Source:
    """Reads a span and computes its digest."""

    def __init__(self, file: BinaryIO, span: Span) -> None:
        self._file = file
        self._left = span.size
        self.read_bytes = 0
        self.hash = hashlib.sha256()
        file.seek(span.offset)

    def read(self, size: int = CHUNK) -> bytes:
        data = self._file.read(min(size if size >= 0 else CHUNK, self._left, CHUNK))
        self._left -= len(data)
        self.read_bytes += len(data)
        self.hash.update(data)
        return data


def open_layer(
    span: Span, digest: str | None, diff_id: str, scratch: Path, limits: Limits, left: int, what: str, make_room: Callable[[int], None]
) -> Span:
    """Return the uncompressed layer. A layer that is not compressed stays where it is.

    `make_room` is called with the number of bytes before they are written to `scratch`.

    `digest` (hex) is that of the compressed bytes, or None if these were verified before or have no stated digest.
    `diff_id` (hex) is that of the uncompressed tar. `left` is the maximum size in bytes. Blocking: call it in a thread.
    """
    with span.path.open("rb") as file:
        file.seek(span.offset)
        magic = file.read(min(4, span.size))
        source = _Source(file, span)
        if magic.startswith((_GZIP, _ZSTD)):
            chunks = _unzstd(source, what) if magic == _ZSTD else _gunzip(source, what)
            layer = _inflate(chunks, source, diff_id, scratch, limits, left, what, make_room)
        else:
            layer = span
        while source.read():
            pass  # the blob's digest includes data after the end of the compressed stream
    found = source.hash.hexdigest()
    if layer.path == span.path and span.size > left:
        raise TooLarge(f"reading {what}: the layer exceeds the remaining limit of {left} bytes")
    if layer.path == span.path and found != diff_id:
        raise DigestMismatch(f"reading {what}: the content does not match its diff ID")
    if digest is not None and found != digest:
        raise DigestMismatch(f"reading {what}: the content has digest sha256:{found}, the manifest says sha256:{digest}")
    return layer


def _gunzip(source: _Source, what: str) -> Iterator[bytes]:
    try:
        with gzip.GzipFile(fileobj=cast(BinaryIO, source), mode="rb") as reader:
            while data := reader.read(CHUNK):
                yield data
    except (gzip.BadGzipFile, zlib.error):
        raise ImageCorrupt(f"reading {what}: the gzip stream is corrupt") from None
    except EOFError:
        raise ImageCorrupt(f"reading {what}: the gzip stream is truncated") from None


def _unzstd(source: _Source, what: str) -> Iterator[bytes]:
    decompressor = zstandard.ZstdDecompressor(max_window_size=_ZSTD_WINDOW)
    reader = decompressor.stream_reader(cast(BinaryIO, source), read_across_frames=True)
    try:
        while data := reader.read(CHUNK):
            yield data
    except zstandard.ZstdError as error:
        raise ImageCorrupt(f"reading {what}: the zstd stream is corrupt or needs too much memory: {error}") from None


def _inflate(
    chunks: Iterator[bytes],
    source: _Source,
    diff_id: str,
    scratch: Path,
    limits: Limits,
    left: int,
    what: str,
    make_room: Callable[[int], None],
) -> Span:
    total = 0
    content = hashlib.sha256()
    with scratch.open("wb") as out:
        for chunk in chunks:
            total += len(chunk)
            if total > left:
                raise TooLarge(f"unpacking {what}: the layer exceeds the remaining limit of {left} bytes")
            if total > limits.ratio_free and total > source.read_bytes * limits.ratio:
                raise TooLarge(f"unpacking {what}: the compression ratio exceeds {limits.ratio}")
            content.update(chunk)
            make_room(len(chunk))
            out.write(chunk)
    if content.hexdigest() != diff_id:
        raise DigestMismatch(f"unpacking {what}: the tar has digest sha256:{content.hexdigest()}, the configuration says sha256:{diff_id}")
    return Span(scratch, 0, total)
