"""Writes and reads the tar file of a backup through age, in blocks: a snapshot of etcd may have hundreds of megabytes.

age is synchronous, so it works in threads.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import hashlib
import os
import re
import tarfile
import threading
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Coroutine, Generator, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import IO, Any, TypeVar

import pyrage

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError, TransientError, invalid_spec
from sealcluster.core.etcd import backup_content
from sealcluster.core.etcd.backup_content import BadBackup
from sealcluster.core.ports import Contents, Database, Manifest, Opened

T = TypeVar("T")
BLOCK = 1 << 20
SMALL = 64 << 20
"""Maximum size of all members that are read into memory, in bytes."""
OVERHEAD = 128 << 10
"""Bytes of the tar file that may stand before a member's content. The first member, which lists the others, must fit into them too."""
MOST_RECIPIENTS = 256
LONGEST_HEADER = 128 * MOST_RECIPIENTS
"""Bytes within which age's header must end. Each recipient takes about 100."""
LONGEST_HEADER_OF_COPY = 4096
"""The same for a copy, which has one recipient."""
_FOREIGN = "it is not a backup of a cluster"
_END_OF_HEADER = re.compile(rb"\n--- [+/0-9A-Za-z]{43}\n")


def parse_recipients(keys: Sequence[str]) -> list[pyrage.x25519.Recipient]:
    """The public keys for which a backup is encrypted. Raises TerminalError for a key with a typing error."""
    found = []
    for key in keys:
        try:
            found.append(pyrage.x25519.Recipient.from_str(key))
        except pyrage.RecipientError as error:
            raise TerminalError(
                f"encrypting a backup: {key} is not an age public key",
                reason=Reason.BACKUP_FAILED,
                remedy="correct spec.etcd.backup.recipients",
            ) from error
    return found


# --- writing ---------------------------------------------------------------------------------------------------------
async def encrypted(
    members: Mapping[str, bytes], database: Database, time: float, recipients: Sequence[pyrage.x25519.Recipient]
) -> AsyncGenerator[bytes, None]:
    """The encrypted tar file of a backup, in blocks. Raises TransientError if the snapshot does not arrive whole."""
    loop = _Loop()
    source, target = _TarSource(loop, members, database, int(time)), _Target(loop)
    work = asyncio.ensure_future(asyncio.to_thread(_encrypt, source, target, recipients))
    try:
        while block := await target.blocks.get():
            yield block
        await work
    finally:
        loop.stop()
        await asyncio.gather(work, return_exceptions=True)


def _encrypt(source: _TarSource, target: _Target, recipients: Sequence[pyrage.x25519.Recipient]) -> None:
    try:
        pyrage.encrypt_io(source, target, recipients)  # type: ignore[arg-type]  # it calls only `read` and `write`
        target.flush()
    except (pyrage.EncryptError, OSError) as error:  # it tells only that reading or writing failed
        raise source.error or error from error
    finally:
        target.end()


class _Loop:
    """Lets a thread wait for the event loop, until `stop`."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._awaited: concurrent.futures.Future[Any] | None = None
        self._stopped = False

    def wait(self, work: Coroutine[Any, Any, T]) -> T:
        """Run this in the event loop, and return its result in the thread."""
        if self._stopped:
            work.close()
            raise TransientError("storing a backup: it was interrupted", reason=Reason.BACKUP_FAILED)
        self._awaited = awaited = asyncio.run_coroutine_threadsafe(work, self._loop)
        return awaited.result()

    def stop(self) -> None:
        """End what the thread waits for. All further waits fail."""
        self._stopped = True
        if self._awaited is not None:
            self._awaited.cancel()


class _Target:
    """The file to which age writes."""

    def __init__(self, loop: _Loop) -> None:
        self.blocks: asyncio.Queue[bytes] = asyncio.Queue(2)
        """An empty block is the last one."""
        self._loop = loop
        self._buffer = bytearray()

    def write(self, data: bytes, /) -> int:
        """Take the next bytes. Waits while nobody uses them."""
        self._buffer += data
        if len(self._buffer) >= BLOCK:
            self.flush()
        return len(data)

    def flush(self) -> None:
        """Pass on what is here."""
        if self._buffer:
            block, self._buffer = bytes(self._buffer), bytearray()
            self._loop.wait(self.blocks.put(block))

    def end(self) -> None:
        """Nothing follows. Nobody is told if nobody waits any more."""
        with suppress(TransientError, concurrent.futures.CancelledError):
            self._loop.wait(self.blocks.put(b""))


class _Source:
    """A file from which age reads."""

    def __init__(self, blocks: Iterator[bytes]) -> None:
        self._blocks = blocks
        self._rest = memoryview(b"")
        self.error: Exception | None = None
        """Why reading failed."""

    def read(self, size: int = -1, /) -> bytes:
        """The next bytes, at most `size`; empty at the end."""
        try:
            while not self._rest:
                block = next(self._blocks, None)
                if block is None:
                    return b""
                self._rest = memoryview(block)
        except Exception as error:
            self.error = error
            raise
        data, self._rest = self._rest[:size], self._rest[size:]
        return bytes(data)


class _TarSource(_Source):
    """The tar file that age encrypts."""

    def __init__(self, loop: _Loop, members: Mapping[str, bytes], database: Database, time: int) -> None:
        super().__init__(self._tar(members, database, time))
        self._loop = loop

    def _tar(self, members: Mapping[str, bytes], database: Database, time: int) -> Iterator[bytes]:
        for name, data in members.items():
            yield _header(name, len(data), time) + data + _padding(len(data))
        yield _header(backup_content.SNAPSHOT, database.size, time)
        digest, size = hashlib.sha256(), 0
        while block := self._loop.wait(_next(database.blocks)):
            digest.update(block)
            size += len(block)
            yield block
        if (size, digest.hexdigest()) != (database.size, database.sha256):
            raise TransientError("storing a backup: the snapshot was damaged on its way from the host", reason=Reason.BACKUP_FAILED)
        yield _padding(size) + bytes(2 * tarfile.BLOCKSIZE)


async def _next(blocks: AsyncIterator[bytes]) -> bytes:
    return await anext(blocks, b"")


def _header(name: str, size: int, time: int) -> bytes:
    info = tarfile.TarInfo(name)
    info.size, info.mtime, info.mode = size, time, 0o600
    return info.tobuf(tarfile.GNU_FORMAT)


def _padding(size: int) -> bytes:
    return bytes(-size % tarfile.BLOCKSIZE)


# --- reading ---------------------------------------------------------------------------------------------------------
def open_backup(path: Path, identities: Sequence[pyrage.x25519.Identity], database: Path | None = None) -> Opened:
    """Decrypt a backup and verify it to its end. `database`: where to write the snapshot of etcd.

    Raises TerminalError for a backup that is damaged, truncated, or encrypted for other keys.
    """
    blocks = _blocks_of(path)
    source = _Source(_with_short_header(blocks, LONGEST_HEADER))
    try:
        with closing(blocks), _decrypted(source, identities, lambda error: _explained(path, source.error or error), str(path)) as plain:
            return read_tar(plain, database)
    except (tarfile.TarError, ValueError) as error:
        raise _refused(path, str(error)) from error


def _blocks_of(path: Path) -> Generator[bytes, None, None]:
    with path.open("rb") as file:
        while block := file.read(BLOCK):
            yield block


def open_copy(blocks: Iterator[bytes], identities: Sequence[pyrage.x25519.Identity], database: Path | None) -> Opened:
    """Do the same as `open_backup` for a copy in blocks. Raises BadBackup for its faults, and passes on the errors of `blocks`."""
    source = _Source(_with_short_header(blocks, LONGEST_HEADER_OF_COPY))

    def explain(error: Exception) -> Exception:
        is_foreign = "No matching keys" in str(error)
        return source.error or BadBackup("it is not encrypted for the cluster's key" if is_foreign else "it is damaged or truncated")

    try:
        with _decrypted(source, identities, explain, "a copy") as plain:
            return read_tar(plain, database)
    except (tarfile.TarError, ValueError) as error:
        raise BadBackup(str(error)) from error


async def read_in_thread(blocks: AsyncIterator[bytes], read: Callable[[Iterator[bytes]], T]) -> T:
    """Return what `read` makes of the blocks while they arrive."""
    loop = _Loop()
    work = asyncio.ensure_future(asyncio.to_thread(read, iter(lambda: loop.wait(_next(blocks)), b"")))
    try:
        return await asyncio.shield(work)
    finally:
        loop.stop()
        await asyncio.gather(work, return_exceptions=True)


def beginning(blocks: Iterator[bytes], size: int) -> bytes:
    """Return the next blocks as one, until there are at least `size` bytes or no more."""
    start = b""
    while len(start) < size and (block := next(blocks, b"")):
        start += block
    return start


def has_header(start: bytes, limit: int = LONGEST_HEADER) -> bool:
    """Return True if age's header ends within the first `limit` of these bytes."""
    return _END_OF_HEADER.search(start, 0, limit) is not None


def _with_short_header(blocks: Iterator[bytes], limit: int) -> Iterator[bytes]:
    """Pass the blocks on. Raises BadBackup for a long header, which age would keep in memory and parse again after each line."""
    start = beginning(blocks, limit)
    if not has_header(start, limit):
        raise BadBackup("it is damaged or truncated")
    yield start
    yield from blocks


def _refused(path: Path, why: str, remedy: str = "use another backup") -> TerminalError:
    return invalid_spec(f"reading the backup {path}: {why}", remedy)


@contextmanager
def _decrypted(
    source: _Source,
    identities: Sequence[pyrage.x25519.Identity],
    explain: Callable[[Exception], Exception],
    name: str,
) -> Iterator[IO[bytes]]:
    """The decrypted content, as a stream. At its end, everything has been verified. An error of age replaces those that follow from it."""
    errors: list[Exception] = []
    reader, writer = os.pipe()

    def decrypt() -> None:
        try:
            with os.fdopen(writer, "wb") as target:
                pyrage.decrypt_io(source, target, identities)  # type: ignore[arg-type]  # it calls only `read`
        except BrokenPipeError:
            pass  # nobody reads on: the reader has an error of its own
        except Exception as error:  # noqa: BLE001 - the reader raises it; age passes on whatever its source raises
            errors.append(explain(error))

    thread = threading.Thread(target=decrypt, name=f"decrypt {name}")
    thread.start()
    try:
        with os.fdopen(reader, "rb") as plain:
            yield plain
            while plain.read(BLOCK):
                pass
    finally:
        thread.join()
        if errors:
            raise errors[0]


def _explained(path: Path, error: Exception) -> TerminalError:
    if "No matching keys" in str(error):
        return _refused(path, "it is encrypted for other keys", "pass the identity file of one of its recipients")
    if isinstance(error, pyrage.DecryptError | BadBackup):
        return _refused(path, "it is not encrypted with age, or its beginning is damaged")
    if error.strerror if isinstance(error, OSError) else None:
        return _refused(path, str(error), "check the file")
    return _refused(path, "it is damaged or truncated")


def read_blocks(plain: Iterator[bytes], database: Path | None) -> Opened:
    """Do the same as `read_tar` for a decrypted backup in blocks."""
    return read_tar(_Source(plain), database)  # type: ignore[arg-type]  # it calls only `read`


def read_tar(plain: IO[bytes], database: Path | None) -> Opened:
    """Read a decrypted backup. Raises ValueError if a member is missing or differs from what the first one says.

    Everybody who knows a recipient can make the input, and its signature is only known at the end. So no size in it is trusted.
    """
    manifest: Manifest | None = None
    files: dict[str, bytes] = {}
    missing: dict[str, Contents] = {}
    limited = _Limited(plain)
    with tarfile.open(fileobj=limited, mode="r|") as tar:  # type: ignore[call-overload]  # it calls only `read`
        for info in tar:
            data = tar.extractfile(info)
            if data is None or info.issparse():
                raise ValueError(_FOREIGN)
            if manifest is None:
                manifest = _manifest_in(info, data)
                missing = dict(manifest.files)
                continue
            announced = missing.pop(info.name, None)
            if announced is None or announced.size != info.size:
                raise ValueError(f"its member {info.name} is damaged")
            limited.left = info.size + OVERHEAD
            if info.name == backup_content.SNAPSHOT:
                found = _copy(data, database)
            else:
                files[info.name] = data.read()
                found = backup_content.contents(files[info.name])
            if found != announced:
                raise ValueError(f"its member {info.name} is damaged")
    if manifest is None or missing:
        raise ValueError("it is incomplete")
    return Opened(manifest, backup_content.read_records(manifest, files), backup_content.read_signature(files))


class _Limited:
    """A file that raises ValueError after `left` bytes. `tarfile` would read a header of any length into memory."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self.left = OVERHEAD

    def read(self, size: int, /) -> bytes:
        """Return the next bytes, at most `size`."""
        if self.left <= 0:
            raise ValueError(_FOREIGN)
        data = self._file.read(size)
        self.left -= len(data)
        return data


def _manifest_in(info: tarfile.TarInfo, data: IO[bytes]) -> Manifest:
    """Parse the first member. Raises ValueError if it is no manifest, or announces more than fits into memory."""
    if info.name != backup_content.MANIFEST or info.size > OVERHEAD:
        raise ValueError(_FOREIGN)
    manifest = backup_content.read_manifest(data.read())
    if sum(abs(member.size) for name, member in manifest.files.items() if name != backup_content.SNAPSHOT) > SMALL:
        raise ValueError(_FOREIGN)
    return manifest


def _copy(data: IO[bytes], target: Path | None) -> Contents:
    """Write the snapshot, if anybody wants it, and return what it is."""
    digest, size = hashlib.sha256(), 0
    with open(os.devnull if target is None else target, "wb", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
        while block := data.read(BLOCK):
            digest.update(block)
            size += len(block)
            file.write(block)
    return Contents(size, digest.hexdigest())
