"""Unpacks tar archives that the project has built itself, with every Python that it supports."""

import tarfile
from collections.abc import Iterable
from pathlib import Path
from typing import Literal

Filter = Literal["data", "tar", "fully_trusted"]
"""Name of one of tarfile's extraction filters."""


def extract(archive: tarfile.TarFile, target: Path, kind: Filter = "data", members: Iterable[tarfile.TarInfo] | None = None) -> None:
    """Writes the members of an archive, by default all, into a folder.

    Filters came with Python 3.11.4, and Debian 12 has 3.11.2. There the archive is unpacked as it is, so it must be one of ours.
    """
    archive.extraction_filter = getattr(tarfile, f"{kind}_filter", None)
    archive.extractall(target, members)
