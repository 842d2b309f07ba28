"""Tools of the test environment, independent of the computer's PATH."""

import os
import shutil
import sys
from pathlib import Path

import pytest

from sealab.command import run
from sealab.debian import unpacked
from sealab.paths import CACHE, locked

COSIGN = "3.0.4"
"""Version of conda-forge's cosign."""
SHELLCHECK = str(Path(sys.executable).with_name("shellcheck"))


def if_installed(*commands: str | list[str]) -> list[object]:
    """Returns the installed ones of these commands as parameters. `make test` leaves them out, so that it is the same everywhere."""

    def name(command: str | list[str]) -> str:
        return command.split()[0] if isinstance(command, str) else command[0]

    return [pytest.param(command, marks=pytest.mark.binaries) for command in commands if shutil.which(name(command))]


def busybox() -> str | None:
    """Returns the path of busybox: the installed one, or Debian's static one. None if only root could fetch that."""
    if (found := shutil.which("busybox")) is not None:
        return found
    if os.geteuid() != 0 or shutil.which("apt-get") is None:
        return None
    return str(unpacked(["busybox-static"]) / "bin/busybox")


def cosign() -> str | None:
    """Returns the path of cosign: the installed one, or conda-forge's. None if there is no micromamba to fetch that."""
    if (found := shutil.which("cosign")) is not None:
        return found
    if shutil.which("micromamba") is None:
        return None
    folder = CACHE / f"cosign-{COSIGN}"
    program = folder / "bin/cosign"
    with locked(CACHE / f"{folder.name}.lock"):
        if not program.exists():
            where = ("--prefix", str(folder), "--override-channels", "--channel", "conda-forge")
            run("micromamba", "create", "--yes", "--quiet", *where, f"cosign={COSIGN}", timeout=600)
    return str(program)
