"""The three layers that turn the official Python image into the operator's image. Their bytes depend only on the package and the wheels.

They have no bytecode: only the image's own Python could write it, and that does not run on every computer.
The operator keeps its own in the content store (`controller/bytecode.py`).
"""

from __future__ import annotations

import zipfile
from collections.abc import Iterable, Iterator
from fnmatch import fnmatchcase
from pathlib import Path, PurePosixPath

from sealcluster.images.assembly.assemble import EXECUTABLE, PLAIN, Entry
from sealcluster.images.errors import ImageCorrupt
from sealcluster.images.operator.package import Package

PYTHON = "/usr/local/bin/python3.11"
SITE = "usr/local/lib/python3.11/site-packages"
USER = 65532
"""The user and the group that the operator runs as."""
HOME = "/var/lib/sealcluster"
COMMANDS = ("sealcluster", "kubectl-seal")
COMMAND = f"#!{PYTHON}\nimport sys\n\nfrom sealcluster.cli.start import main\n\nsys.exit(main())\n".encode()

_EMPTIED = ("usr/bin", "usr/sbin", SITE)
_REMOVED = ("usr/local/bin/pip", "usr/local/bin/pip3", "usr/local/bin/pip3.11", "usr/local/bin/wheel", "usr/local/lib/python3.11/ensurepip")
"""With `_EMPTIED`: the shells, tools and package managers of the Python image, which would serve only an intruder."""

_LEFT_OUT = (
    "kubernetes/client/api/*",  # typed clients and models: 70 MB that SealCluster does not use and that load only on demand
    "kubernetes/client/models/*",
    "kubernetes/aio/client/api/*",
    "kubernetes/aio/client/models/*",
    "kubernetes/aio/setup.py",
    "pygments/lexers/*",  # hundreds of languages, which load only on demand
    "zstandard/_cffi.*",  # an alternative binding to the same library
    "*/tests/*",
    "*.data/*",  # commands and headers
    "*.pyi",
    "*.pyx",
    "*.pxd",
    "*.c",
    "*.h",
    "*.dist-info/RECORD",  # lists files that are left out
)
_KEPT = (
    "kubernetes/*client/api/__init__.py",
    "kubernetes/*client/models/__init__.py",
    "kubernetes/client/models/v1_managed_fields_entry.py",  # kopf recognises the library's objects by these classes
    "kubernetes/client/models/v1_owner_reference.py",
    "kubernetes/client/models/v1_object_meta.py",
    "pygments/lexers/__init__.py",
    "pygments/lexers/_mapping.py",
    "pygments/lexers/python.py",  # rich colours tracebacks with it
    "pygments/lexers/special.py",
)


def system_entries() -> Iterator[Entry]:
    """Yield the operator's user and its home, and the whiteouts of what the operator does not need."""
    users = f"root:x:0:0:root:/:/usr/sbin/nologin\nsealcluster:x:{USER}:{USER}:sealcluster:{HOME}:/usr/sbin/nologin\n"
    yield "etc/passwd", users.encode(), PLAIN
    yield "etc/group", f"root:x:0:\nsealcluster:x:{USER}:\n".encode(), PLAIN
    yield HOME.lstrip("/"), None, EXECUTABLE
    for folder in _EMPTIED:
        yield f"{folder}/.wh..wh..opq", b"", PLAIN
    for path in map(PurePosixPath, _REMOVED):
        yield f"{path.parent}/.wh.{path.name}", b"", PLAIN


def wheel_entries(wheels: Iterable[Path]) -> Iterator[Entry]:
    """Yield the files of the wheels that the operator needs."""
    for wheel in wheels:
        with zipfile.ZipFile(wheel) as archive:
            for name in sorted(filter(_is_needed, archive.namelist())):
                if name.startswith("/") or ".." in name.split("/"):
                    raise ImageCorrupt(f"unpacking the wheel {wheel.name}: {name[:200]!a} leaves its folder")
                yield f"{SITE}/{name}", archive.read(name), PLAIN


def own_entries(package: Package) -> Iterator[Entry]:
    """Yield SealCluster's files and commands."""
    for name in COMMANDS:
        yield f"usr/local/bin/{name}", COMMAND, EXECUTABLE
    for path, data in sorted(package.files.items()):
        yield f"{SITE}/{path}", data, PLAIN


def _is_needed(name: str) -> bool:
    is_left_out = name.endswith("/") or any(fnmatchcase(name, pattern) for pattern in _LEFT_OUT)
    return not is_left_out or any(fnmatchcase(name, pattern) for pattern in _KEPT)
