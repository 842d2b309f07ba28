"""The snapshot of etcd from which a lost control plane is built again. It stays in the state directory until that is done."""

from __future__ import annotations

import shutil
from collections.abc import AsyncIterator, Collection, Mapping
from contextlib import asynccontextmanager
from pathlib import Path

from sealcluster.cli.state import private_files
from sealcluster.core.builtin import Origin
from sealcluster.core.images import ImageInfo
from sealcluster.core.ports import Images, Progress, PullAuth

FOLDER = "rebuild"


def snapshot_file(directory: Path, digest: str) -> Path:
    """Where the snapshot with this digest (SHA-256, hex) is."""
    return directory / FOLDER / f"{digest}.db"


def keep(directory: Path, digest: str, database: Path) -> None:
    """Moves the snapshot into the state directory."""
    file = snapshot_file(directory, digest)
    private_files.make_folder(file.parent)
    database.replace(file)
    private_files.sync_folder(file.parent)


def forget(directory: Path) -> None:
    """Deletes the snapshot, once the control plane runs again."""
    if (directory / FOLDER).is_dir():
        shutil.rmtree(directory / FOLDER)


class ImagesAndSnapshot:
    """`core.ports.Images` that can also send the snapshot to a host."""

    def __init__(self, images: Images, directory: Path) -> None:
        self._images = images
        self._directory = directory

    async def resolve(
        self,
        name: str,
        ref: str,
        arch: str,
        auth: PullAuth,
        progress: Progress | None = None,
        *,
        digest: str = "",
        user: object = None,
        origin: Origin | None = None,
    ) -> ImageInfo:
        """As in `Images`."""
        return await self._images.resolve(name, ref, arch, auth, progress, digest=digest, user=user, origin=origin)

    async def stored(
        self, name: str, ref: str, arch: str, auth: PullAuth, *, digest: str, user: object = None, origin: Origin | None = None
    ) -> ImageInfo | None:
        """As in `Images`."""
        return await self._images.stored(name, ref, arch, auth, digest=digest, user=user, origin=origin)

    async def has(self, digest: str, user: object) -> bool:
        """As in `Images`."""
        return await self._images.has(digest, user)

    async def receive(self, digest: str, limit: int, blocks: AsyncIterator[bytes], *, name: str, ref: str, user: object) -> bool:
        """As in `Images`."""
        return await self._images.receive(digest, limit, blocks, name=name, ref=ref, user=user)

    async def newest_patches(self, ref: str, auth: PullAuth) -> Mapping[str, str]:
        """As in `Images`."""
        return await self._images.newest_patches(ref, auth)

    async def release(self, user: object, keep: Collection[tuple[str, str]] = ()) -> None:
        """As in `Images`."""
        await self._images.release(user, keep)

    @asynccontextmanager
    async def open_part(self, digest: str) -> AsyncIterator[Path]:
        """The snapshot if it has this digest, else content of an image."""
        file = snapshot_file(self._directory, digest)
        if file.exists():
            yield file
            return
        async with self._images.open_part(digest) as path:
            yield path
