"""Reads files from the parts of an image and from packed Helm charts, within limits. Nothing is written."""

from __future__ import annotations

import io
import tarfile
import zlib
from collections.abc import Callable, Iterable, Mapping
from typing import BinaryIO

from sealcluster.api.conditions import Reason
from sealcluster.core.add_ons import Chart
from sealcluster.core.errors import TerminalError

MAX_BYTES = 32 << 20
"""Total size of the files that are read from one archive."""
MAX_SKIPPED = 256 << 20
"""Total size of the archive when it is unpacked."""


def tar_files(archive: BinaryIO, wanted: Callable[[str], bool], what: str) -> dict[str, bytes]:
    """Return the content of the wanted regular files of a tar archive, by path. It may be compressed."""
    files: dict[str, bytes] = {}
    left = MAX_BYTES
    try:
        with tarfile.open(fileobj=archive) as tar:
            for member in tar:
                is_wanted = (member.isreg() or member.islnk()) and wanted(member.name)
                content = tar.extractfile(member) if is_wanted else None
                if content is not None:
                    files[member.name] = content.read(left + 1)
                    left -= len(files[member.name])
                if left < 0 or member.offset_data + member.size > MAX_SKIPPED:
                    raise TerminalError(f"reading {what}: its files are larger than {MAX_BYTES >> 20} MiB", reason=Reason.UNSUPPORTED_IMAGE)
    except (tarfile.TarError, EOFError, OSError, KeyError, zlib.error) as error:
        raise TerminalError(f"reading {what}: it is no tar archive, or a damaged one", reason=Reason.IMAGE_CORRUPT) from error
    return files


def chart_definitions(charts: Iterable[Chart], files: Mapping[str, bytes]) -> dict[str, str]:
    """Return the manifests in the folder `crds` of each chart, by path. `files` are those of the image. Subcharts are left to Helm."""
    found: dict[str, bytes] = {}
    for chart in charts:
        if chart.path in files:
            packed = tar_files(io.BytesIO(files[chart.path]), lambda path: path.split("/")[1:2] == ["crds"], chart.path)
            found |= {f"{chart.path}/{path}": data for path, data in packed.items()}
        found |= {path: data for path, data in files.items() if path.startswith(f"{chart.path}/crds/")}
    return {path: data.decode(errors="replace") for path, data in found.items() if path.endswith((".yaml", ".yml", ".json"))}
