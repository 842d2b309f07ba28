"""Installs SealCluster as its users do: from its wheel, in a new virtual environment."""

import os
import subprocess
import sys
from pathlib import Path

from labkit.manifests import ROOT
from sealab import debian_python, wheels
from sealab.command import run
from sealimage.wheels import build


def install(folder: Path, source: Path = ROOT) -> Path:
    """Builds the wheel of a work tree, and installs it with the locked wheels. Returns the path of the command `sealcluster`."""
    wheel = build(folder / "dist", source)
    run(sys.executable, "-m", "venv", "--without-pip", str(folder / "venv"))
    pip = [
        sys.executable,
        "-I",
        "-m",
        "pip",
        "--python",
        str(folder / "venv/bin/python"),
        "install",
        "--quiet",
        "--no-index",
        "--no-compile",
    ]
    run(*pip, str(wheel), *map(str, wheels.pinned("amd64", source / wheels.LOCK.relative_to(ROOT))), timeout=900)
    return folder / "venv/bin/sealcluster"


_STARTER = """\
#!/bin/sh
folder=$(dirname "$(readlink -f "$0")")
PYTHONPATH=$folder/packages exec "$folder/python/usr/bin/python3.11" -m sealcluster "$@"
"""


def unpack_with_python(folder: Path) -> None:
    """Writes the command `sealcluster` into a new folder, with all that it needs on a lab machine. Those have no pip, and only a part of Python."""
    (folder / "python").mkdir(parents=True)
    debian_python.write(folder / "python", "amd64")
    pip = [sys.executable, "-I", "-m", "pip", "install", "--quiet", "--no-index", "--no-compile", "--no-deps"]
    run(*pip, "--target", str(folder / "packages"), str(build(folder / "dist")), *map(str, wheels.pinned("amd64")), timeout=900)
    (folder / "sealcluster").write_text(_STARTER)
    (folder / "sealcluster").chmod(0o755)


def attempt(program: Path, *words: str, timeout: float = 900) -> subprocess.CompletedProcess[str]:
    """Runs the installed command where it cannot find the repository."""
    env = {"PATH": "/usr/bin:/bin", "HOME": str(program.parents[2]), "SEALCLUSTER_MIRROR": os.environ["SEALCLUSTER_MIRROR"]}
    return subprocess.run([program, *words], cwd=env["HOME"], env=env, capture_output=True, text=True, timeout=timeout, check=False)


def command(program: Path, *words: str, timeout: float = 900) -> str:
    """Runs the installed command, which must succeed, and returns what it prints."""
    done = attempt(program, *words, timeout=timeout)
    assert done.returncode == 0, f"{done.stdout[-4000:]}\n{done.stderr[-4000:]}"
    return done.stdout
