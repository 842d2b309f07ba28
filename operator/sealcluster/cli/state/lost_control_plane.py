"""The snapshot of etcd from which a lost control plane is built again. It stays in the state directory until that is done."""

from __future__ import annotations

import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

from sealcluster.cli.state import private_files
from sealcluster.core.ports import Images
from sealcluster.folders import make_folder, sync_folder

FOLDER = "rebuild"


def snapshot_file(directory: Path, digest: str) -> Path:
    """Where the snapshot with this digest (SHA-256, hex) is."""
    return directory / FOLDER / f"{digest}.db"


def keep(directory: Path, digest: str, database: Path) -> None:
    """Moves the snapshot into the state directory."""
    file = snapshot_file(directory, digest)
    make_folder(file.parent)
    database.replace(file)
    sync_folder(file.parent)


def keep_keys(directory: Path, digest: str, text: str) -> None:
    """Stores the user's own encryption keys beside the snapshot, if the backup has some. `open_part` finds both by their digests."""
    if text:
        private_files.write(snapshot_file(directory, digest), text.encode())


def forget(directory: Path) -> None:
    """Deletes the snapshot, once the control plane runs again."""
    if (directory / FOLDER).is_dir():
        shutil.rmtree(directory / FOLDER)


class ImagesAndSnapshot:
    """`core.ports.Images` that can also send the snapshot to a host."""

    def __init__(self, images: Images, directory: Path) -> None:
        self._images = images
        self._directory = directory

    def __getattr__(self, name: str) -> Any:
        """Leaves everything but `open_part` to the images."""
        return getattr(self._images, name)

    @asynccontextmanager
    async def open_part(self, digest: str) -> AsyncIterator[Path]:
        """The snapshot if it has this digest, else content of an image."""
        file = snapshot_file(self._directory, digest)
        if file.exists():
            yield file
            return
        async with self._images.open_part(digest) as path:
            yield path
