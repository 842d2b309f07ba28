"""Uploads content parts to a host's store (resumable, verified on the host), and reads parts, snapshots, keys and rendered charts from it."""

from __future__ import annotations

import asyncio
import base64
import binascii
import io
import tarfile
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from pathlib import Path

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TransientError
from sealcluster.core.ops import File, JobResult
from sealcluster.core.ports import Database, Fence, OnStored
from sealcluster.core.redact import decode_log, decode_printable
from sealcluster.host.host_records import is_digest
from sealcluster.host.linux import number
from sealcluster.host.output import managed_by_another, owned_by_another_cluster, text, unclaimed
from sealcluster.host.scripts import Layout, program
from sealcluster.host.uplink import FAR_UPLOADS, Uplink
from sealcluster.host.upload import Upload
from sealcluster.ssh.channel import Channel
from sealcluster.ssh.connection import Connection

LONGEST_READ = 3600.0
"""Seconds within which a snapshot or a part must be read."""

SLOWEST = (512 << 10) // FAR_UPLOADS
"""Bytes per second of each upload that shares a link; a slower link counts as broken."""


async def send(
    connection: Connection, layout: Layout, uplink: Uplink, digest: str, source: Path, cluster_id: str, on_stored: OnStored
) -> int:
    """See `core.ports.HostPort.send`."""
    _check([digest])
    size = (await asyncio.to_thread(source.stat)).st_size
    host, doing = connection.name, f"sending part {digest[:12]}"
    script = program("send", {"R": layout.prefix, "cluster": cluster_id, "digest": digest, "size": size})
    async with uplink.slots, connection.open(script, within=120 + size / SLOWEST, doing=doing) as channel:
        verb, *words = (await _answer(connection, channel, doing)).split(" ")
        if verb == "have":
            on_stored(size)
            return 0
        _check_owner(verb, words, doing, host)
        if verb == "busy":
            raise TransientError(f"{doing} to host {host}: another transfer of this part is running", host=host)
        offset = number(words[0]) if words else None
        if offset is None or offset > size:
            raise TransientError(f"{doing} to host {host}: unexpected answer {verb[:40]!a}", host=host)
        on_stored(offset)
        verdict = await Upload(channel, uplink, has_gzip="gzip" in words).run(source, offset, size, on_stored)
        verb, *words = _decoded(connection, channel, doing, verdict).split(" ")
    if verb == "stored":
        return size - offset
    if verb == "short" and words:
        raise TransientError(
            f"{doing} to host {host}: only {words[0]} of {size} bytes could be stored: {' '.join(words[1:])}",
            reason=Reason.DISK_FULL,
            host=host,
            remedy="free disk space below /var/lib on the host",
        )
    raise TransientError(f"{doing} to host {host}: the received data do not match the digest and were deleted", host=host)


async def missing(connection: Connection, layout: Layout, digests: Sequence[str], tree: str) -> frozenset[str]:
    """See `core.ports.HostPort.missing`."""
    _check(digests)
    if not digests:
        return frozenset()
    output = await connection.execute(
        program("missing", {"R": layout.prefix, "tree": tree}),
        "".join(f"{digest}\n" for digest in digests).encode(),
        within=60,
        doing="checking for parts",
    )
    if output.rc:
        raise TransientError(
            f"checking for parts on host {connection.name}: exit code {output.rc}: {output.stderr[-500:]}", host=connection.name
        )
    return frozenset(digests) & frozenset(text(output.stdout).split())


@asynccontextmanager
async def read_snapshot(connection: Connection, layout: Layout, snapshot: int, cluster_id: str) -> AsyncIterator[Database]:
    """See `core.ports.HostPort.read_snapshot`."""
    host, doing = connection.name, f"reading snapshot {snapshot} of etcd"
    script = program("read_snapshot", {"R": layout.prefix, "cluster": cluster_id, "number": snapshot})
    async with connection.open(script, within=LONGEST_READ, doing=doing) as channel:
        verb, *words = (await _answer(connection, channel, doing)).split(" ")
        channel.pace()
        _check_owner(verb, words, doing, host)
        size = number(words[0]) if verb == "snapshot" and len(words) == 2 else None
        if size is None or not is_digest(words[1]):
            raise TransientError(f"{doing} on host {host}: there is no such snapshot any more", host=host)
        yield Database(size, words[1], channel.blocks())


@asynccontextmanager
async def read_content(
    connection: Connection, layout: Layout, digest: str, tree: str, cluster_id: str
) -> AsyncIterator[AsyncIterator[bytes] | None]:
    """See `core.ports.HostPort.read_content`."""
    _check([digest])
    doing = f"reading part {digest[:12]}"
    script = program("read_content", {"R": layout.prefix, "cluster": cluster_id, "digest": digest, "tree": tree})
    async with connection.open(script, within=LONGEST_READ, doing=doing) as channel:
        channel.pace()
        verb, *words = (await _answer(connection, channel, doing)).split(" ")
        _check_owner(verb, words, doing, connection.name)
        yield _whole_output(connection, channel, doing) if verb == "content" else None


async def _whole_output(connection: Connection, channel: Channel, doing: str) -> AsyncIterator[bytes]:
    """Yield the rest of the output. Raises TransientError for a lost connection, which must not pass for damaged content."""
    async for block in channel.blocks():
        yield block
    if channel.rc is None or channel.rc < 0:
        raise TransientError(f"{doing} on host {connection.name}: connection lost", reason=Reason.HOST_UNREACHABLE, host=connection.name)


async def announce(connection: Connection, layout: Layout, fence: Fence) -> None:
    """See `core.ports.HostPort.announce`."""
    doing = "showing the generation of the records"
    values = {"R": layout.prefix, "cluster": fence.cluster_id, "generation": fence.generation.line if fence.generation else ""}
    output = await connection.execute(program("announce", values), within=60, doing=doing)
    verb, *words = text(output.stdout).rpartition("\n")[2].split(" ")
    _check_owner(verb, words, doing, connection.name)
    if verb == "managed":
        raise managed_by_another(doing, connection.name, " ".join(words))
    if verb != "shown":
        raise TransientError(f"{doing} on host {connection.name}: exit code {output.rc}", host=connection.name)


async def read_files(connection: Connection, layout: Layout, paths: Sequence[str], cluster_id: str) -> dict[str, str]:
    """See `core.ports.HostPort.read_files`. No error quotes the output."""
    doing = "reading files"
    script = program("read_files", {"R": layout.prefix, "cluster": cluster_id, "paths": list(paths)})
    output = await connection.execute(script, within=60, doing=doing)
    lines = [line.split(" ") for line in text(output.stdout).split("\n")]
    _check_owner(lines[-1][0], lines[-1][1:], doing, connection.name)
    failed = TransientError(f"{doing} on host {connection.name}: the answer is incomplete (exit code {output.rc})", host=connection.name)
    if output.rc or ["files"] not in lines:
        raise failed
    try:
        found = {path: base64.b64decode("".join(rest), validate=True) for path, *rest in lines if path in paths}
    except (binascii.Error, ValueError):
        raise failed from None
    return {path: content.decode(errors="replace") for path, content in found.items()}


async def render(connection: Connection, layout: Layout, parts: Sequence[bytes], files: Sequence[File], cluster_id: str) -> JobResult:
    """See `core.ports.HostPort.render`. The command is among the files. No error quotes the output."""
    doing = "rendering an add-on"
    archives = b"".join([*parts, _archive(files)])
    script = program("render", {"R": layout.prefix, "cluster": cluster_id})
    output = await connection.execute(script, archives, within=300 + len(archives) / SLOWEST, doing=doing)
    first_line, _, rest = output.stdout.lstrip().partition(b"\n")
    verb, *words = decode_printable(first_line).split(" ")
    _check_owner(verb, words, doing, connection.name)
    if verb != "rendered":
        raise TransientError(f"{doing} on host {connection.name}: exit code {output.rc}: {output.stderr[-500:]}", host=connection.name)
    printed, _, errors = rest.rpartition(b"\n=errors\n")
    return JobResult(output.rc, connection.redact(decode_log(errors), cut=True), printed.decode(errors="replace"))


def _archive(files: Sequence[File]) -> bytes:
    """Return a tar archive of these files."""
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for file in files:
            member = tarfile.TarInfo(file.path)
            member.size = len(file.content)
            tar.addfile(member, io.BytesIO(file.content))
    return archive.getvalue()


def _check_owner(verb: str, words: Sequence[str], doing: str, host: str) -> None:
    if verb == "other":
        raise owned_by_another_cluster(doing, host, " as ".join(words))
    if verb == "free":
        raise unclaimed(doing, host)


def _check(digests: Sequence[str]) -> None:
    for digest in digests:
        if not is_digest(digest):
            raise ValueError(f"checking a part's digest: {digest!r} is not a hexadecimal sha256")


async def _answer(connection: Connection, channel: Channel, doing: str) -> str:
    return _decoded(connection, channel, doing, await channel.line())


def _decoded(connection: Connection, channel: Channel, doing: str, line: bytes | None) -> str:
    """Return the line as text. Without one, raise the reason why the channel has closed."""
    if line is not None:
        return decode_printable(line)
    connection.require_started(channel, doing)
    stderr = connection.stderr_of(channel)[-500:].strip()
    raise TransientError(
        f"{doing} on host {connection.name}: {stderr or 'connection lost'}", reason=Reason.HOST_UNREACHABLE, host=connection.name
    )
