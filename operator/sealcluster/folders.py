"""Private folders on the machine of the CLI or the operator."""

import os
from pathlib import Path


def make_folder(path: Path) -> None:
    """Creates the folder and its parents with mode 0700. Also removes other users' access to an existing folder."""
    path.mkdir(mode=0o700, parents=True, exist_ok=True)
    path.chmod(0o700)


def sync_folder(path: Path) -> None:
    """Makes the names in this folder durable (fsync)."""
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
