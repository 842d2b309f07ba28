"""Reads SealCluster's own installed package: its files, and the lock of the wheels that it depends on."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from importlib import metadata
from pathlib import Path

from sealcluster.api.built_in import CHART, OPERATOR, own_version
from sealcluster.images.errors import ImageCorrupt

ROOT = Path(__file__).parents[2]
LOCK = Path(__file__).with_name("wheels.lock")
ANY = "any"
"""In the lock, the architecture of a wheel that runs on all."""
_LICENCES = ("licenses/LICENSE", "licenses/NOTICE")


@dataclass(frozen=True, slots=True)
class Wheel:
    """A line of the lock."""

    arch: str
    sha256: str
    address: str
    """``HOST/PATH``."""


@dataclass(frozen=True, slots=True)
class Package:
    """SealCluster's files. They are the same in a work tree, in a virtual environment and in the operator's image."""

    files: Mapping[str, bytes] = field(repr=False)
    """By their path in `site-packages`."""

    @property
    def digest(self) -> str:
        """The identity (hex) of all files."""
        lines = (f"{hashlib.sha256(data).hexdigest()} {path}\n" for path, data in sorted(self.files.items()))
        return hashlib.sha256("".join(lines).encode()).hexdigest()

    @property
    def chart(self) -> dict[str, bytes]:
        """The files of the Helm chart, by their path in it."""
        prefix = f"{OPERATOR}/{CHART.name}/"
        return {path.removeprefix(prefix): data for path, data in self.files.items() if path.startswith(prefix)}


def locked_wheels(arch: str) -> list[Wheel]:
    """Return the wheels of all dependencies for an architecture."""
    wheels = (Wheel(*line.split()) for line in LOCK.read_text("utf-8").splitlines() if not line.startswith("#"))
    return [wheel for wheel in wheels if wheel.arch in (ANY, arch)]


def read_package() -> Package:
    """Read the package that is running. Blocking."""
    files = {}
    # In a work tree, the chart is a link. Bytecode and hidden files differ from one installation to the next.
    for folder, subfolders, names in os.walk(ROOT, followlinks=True):
        subfolders[:] = [name for name in subfolders if name != "__pycache__" and not name.startswith(".")]
        for file in (Path(folder, name) for name in names if not name.startswith(".")):
            files[f"{OPERATOR}/{file.relative_to(ROOT).as_posix()}"] = file.read_bytes()
    return Package(files | _description())


def _description() -> dict[str, bytes]:
    """Return the package's `dist-info` folder. It is written anew, because installers add files and fields of their own."""
    texts = {"METADATA": f"Metadata-Version: 2.4\nName: {OPERATOR}\nVersion: {own_version()}\nLicense-Expression: Apache-2.0\n"}
    for name in _LICENCES:
        text = metadata.distribution(OPERATOR).read_text(name)
        if text is None:
            raise ImageCorrupt(f"reading SealCluster's own package: {name} is missing", remedy="install SealCluster again from its wheel")
        texts[name] = text
    return {f"{OPERATOR}-{own_version()}.dist-info/{name}": text.encode() for name, text in texts.items()}
