"""The content store: a directory of files named by their sha256 digest. Shared by processes and bounded in size.

::

    blobs/<hex>          complete and verified content
    partial/<hex>-<from> resumable downloads, locked while they are written
    images/<key>.json    the content of an image (see `records`)
    resolutions/<key>    the last digest that a reference resolved to
    scratch/             temporary files; those of dead processes are removed
    leases/<pid>-<n>     content that a running process uses (see `leases`)
"""

from __future__ import annotations

import copy
import errno
import hashlib
import os
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

from sealcluster.images.errors import DigestMismatch, StoreFull
from sealcluster.images.manifest import Descriptor
from sealcluster.images.store.leases import Lease, Usage

_CHUNK = 1 << 20


class ContentStore:
    """One store directory. Methods block on disk I/O only.

    Content that is held or written through this object is protected from garbage collection until `release`.
    """

    def __init__(self, root: Path) -> None:
        self.root = root
        self.blobs = root / "blobs"
        self.partial = root / "partial"
        self.images = root / "images"
        self.resolutions = root / "resolutions"
        self._scratch = root / "scratch"
        root.mkdir(mode=0o700, parents=True, exist_ok=True)  # images may be private
        for directory in (self.blobs, self.partial, self.images, self.resolutions, self._scratch):
            directory.mkdir(exist_ok=True)
        self.lease = Lease(root)
        self.usage = Usage()

    def for_usage(self) -> ContentStore:
        """Return the same store for another usage, with its own `release`."""
        own = copy.copy(self)
        own.usage = Usage()
        return own

    def release(self) -> None:
        """Stop protecting the content."""
        self.lease.end(self.usage)

    def path(self, digest: str) -> Path:
        """Return the path of the content with this digest (hex), whether it exists or not."""
        return self.blobs / digest

    def hold(self, digest: str, size: int | None = None) -> bool:
        """Return whether the content exists, and protect it from garbage collection."""
        self.lease.hold(self.usage, [digest])
        return self.exists(digest, size)

    def exists(self, digest: str, size: int | None = None) -> bool:
        """Return whether the content exists, and mark it as used now. The caller's `Usage` must protect it.

        A file of another size is a leftover of a machine crash and is removed.
        """
        path = self.path(digest)
        try:
            found = path.stat().st_size
        except FileNotFoundError:
            return False
        if size is not None and found != size:
            path.unlink(missing_ok=True)
            return False
        with suppress(FileNotFoundError):  # deleted by hand meanwhile: the caller fails when it opens the file
            os.utime(path)
        return True

    def verify(self, digest: str) -> bool:
        """Read the content and check its digest. Removes corrupt content."""
        try:
            with self.path(digest).open("rb") as file:
                found = hashlib.file_digest(file, "sha256").hexdigest()
        except FileNotFoundError:
            return False
        if found != digest:
            self.path(digest).unlink(missing_ok=True)
        return found == digest

    @contextmanager
    def scratch(self) -> Iterator[Path]:
        """Yield a temporary file. It is deleted afterwards unless it was adopted."""
        handle, name = tempfile.mkstemp(dir=self._scratch, prefix=f"{self.lease.name}.")
        os.close(handle)
        path = Path(name)
        try:
            with full_disk(self.root):
                yield path
        finally:
            path.unlink(missing_ok=True)

    def adopt(self, path: Path, digest: str, size: int) -> None:
        """Move a complete file into the store and protect it. The caller must have computed the digest."""
        self.lease.hold(self.usage, [digest])
        self.place(path, digest, size)

    def place(self, path: Path, digest: str, size: int) -> None:
        """Move a complete file into the store. The caller's `Usage` must protect it. If the content exists already, that copy stays."""
        if self.exists(digest, size):
            path.unlink(missing_ok=True)
        else:
            path.replace(self.path(digest))

    def put(self, data: bytes) -> Descriptor:
        """Store and protect small content."""
        digest = hashlib.sha256(data).hexdigest()
        if not self.hold(digest, len(data)):
            with self.scratch() as scratch:
                scratch.write_bytes(data)
                self.place(scratch, digest, len(data))
        return Descriptor(digest, len(data))

    def write(self, writer: Callable[[BinaryIO], Descriptor]) -> Descriptor:
        """Store and protect what `writer` writes. It must return the digest and the size of that."""
        with self.scratch() as scratch:
            with scratch.open("wb") as out:
                written = writer(out)
            self.adopt(scratch, written.digest, written.size)
        return written

    def ingest(self, source: BinaryIO, offset: int, size: int, digest: str, what: str) -> None:
        """Copy `size` bytes of a file into the store and verify them."""
        content = hashlib.sha256()
        with self.scratch() as scratch:
            with scratch.open("wb") as out:
                source.seek(offset)
                left = size
                while left and (data := source.read(min(left, _CHUNK))):
                    content.update(data)
                    out.write(data)
                    left -= len(data)
            if left or content.hexdigest() != digest:
                raise DigestMismatch(f"reading {what}: the content has digest sha256:{content.hexdigest()}, its name says sha256:{digest}")
            self.adopt(scratch, digest, size)

    def scratch_files(self) -> Iterator[tuple[str, Path]]:
        """Yield every temporary file with the name of its lease."""
        for path in self._scratch.iterdir():
            yield path.name.partition(".")[0], path


@contextmanager
def full_disk(root: Path) -> Iterator[None]:
    """Convert disk-full errors to StoreFull."""
    try:
        yield
    except OSError as error:
        if error.errno in (errno.ENOSPC, errno.EDQUOT):
            raise StoreFull(f"writing to the image store {root}: the disk is full", remedy="give the store more disk space") from error
        raise
