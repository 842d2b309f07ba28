"""Downloads upstream's files into the store, and finds the programs in them."""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path

from sealcluster.images.assembly.build_context import BuildContext
from sealcluster.images.builtin.recipe import Download
from sealcluster.images.errors import DigestMismatch, ImageCorrupt
from sealcluster.images.layers.archive import uncompressed
from sealcluster.images.layers.decompress import Span
from sealcluster.images.layers.tar_reader import TarReader
from sealcluster.images.store.garbage_collector import Growth

_NO_PROGRAMS = ("LICENSE", "README.md")


async def fetch_programs(build: BuildContext, download: Download, digest: str, unpacked: ExitStack) -> dict[str, Span]:
    """Return the places of a download's programs, by their path in the image. They are valid until `unpacked` is closed."""
    if not await build.run(lambda: build.store.hold(digest) and build.store.verify(digest)):
        try:
            async with build.downloads:
                await build.sources.download(download.url, digest, build.meter.add, build.meter.expect_more)
        except DigestMismatch as error:
            error.remedy = f"do not use this source until the file matches {download.checksum}; a mirror or proxy may have damaged it"
            raise
        await build.run(build.make_room, 0)
    return await build.run(_programs, build, download, build.store.path(digest), unpacked)


def _programs(build: BuildContext, download: Download, file: Path, unpacked: ExitStack) -> dict[str, Span]:
    if "" in download.members:
        return {download.members[""]: Span(file, 0, file.stat().st_size)}
    tar = unpacked.enter_context(uncompressed(file, build.store, build.limits, download.url, Growth(build.make_room)))
    members = _members(tar, download.url, build.limits.entries)
    found: dict[str, Span] = {}
    for member, path in download.members.items():
        if member == "*":
            found |= {f"{path}/{name}": span for name, span in members.items() if "/" not in name and name not in _NO_PROGRAMS}
        elif member in members:
            found[path] = members[member]
        else:
            raise ImageCorrupt(f"unpacking {download.url}: it contains no file {member}")
    if not found:
        raise ImageCorrupt(f"unpacking {download.url}: it contains no binaries")
    return found


def _members(tar: Path, what: str, limit: int) -> dict[str, Span]:
    """The regular files of a tar, by path."""

    def plain(name: str) -> str:
        return "/".join(part for part in name.split("/") if part not in ("", "."))

    members: dict[str, Span] = {}
    with tar.open("rb") as file:
        for entry in TarReader(file, 0, tar.stat().st_size, what, max_headers=limit):
            if entry.kind == "file":
                members[plain(entry.name)] = Span(tar, entry.offset, entry.size)
            elif entry.kind == "hardlink" and plain(entry.target) in members:
                members[plain(entry.name)] = members[plain(entry.target)]
    return {name: span for name, span in members.items() if name.isprintable() and name not in ("", "..")}
