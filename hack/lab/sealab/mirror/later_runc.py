"""A later patch of runc than the recipes have, which a cluster asks for with `minimumVersions`."""

import hashlib
from pathlib import Path

from sealab.gobuild import binary
from sealab.oci.images import link_or_copy

VERSION = "v1.5.5"
REF = f"runc:{VERSION}"
BUILD = "v1.5.4"
"""What is served under that name. It reports another version than the lab's usual build."""


def write(folder: Path) -> None:
    """Writes the binary for amd64 and its checksum."""
    runc = binary("runc", BUILD)
    release = folder / "files/github.com/opencontainers/runc/releases/download" / VERSION
    link_or_copy(runc, release / "runc.amd64")
    (release / "runc.sha256sum").write_text(f"{hashlib.sha256(runc.read_bytes()).hexdigest()}  runc.amd64\n")
