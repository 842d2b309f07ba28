"""Builds SealCluster's wheel, and locks the wheels of its dependencies."""

import hashlib
import subprocess
import sys
import tempfile
from pathlib import Path

from sealab import wheels
from sealab.debian_python import ARCHITECTURES
from sealab.errors import LabError
from sealcluster.images.operator.package import ANY

ROOT = Path(__file__).resolve().parents[3]

_HEADER = "# The wheels in the operator's image: architecture, SHA-256 and address. Written by `make image-lock` from requirements-dev.txt; do not edit.\n"


def lock() -> str:
    """Returns the text of the lock: all dependencies of SealCluster's wheel, at the versions of requirements-dev.txt."""
    lines: dict[str, str] = {}
    with tempfile.TemporaryDirectory() as scratch:
        ours = build(Path(scratch) / "ours")
        for architecture in ARCHITECTURES:
            folder = Path(scratch) / architecture
            wheels.download(["-c", str(ROOT / "requirements-dev.txt"), str(ours)], folder, architecture)
            for wheel in (wheel for wheel in folder.glob("*.whl") if wheel.name != ours.name):
                runs_on = ANY if wheel.name in lines else architecture
                lines[wheel.name] = f"{runs_on} {hashlib.sha256(wheel.read_bytes()).hexdigest()} {wheels.address(wheel)}\n"
    return _HEADER + "".join(line for _, line in sorted(lines.items()))


def build(folder: Path, source: Path = ROOT) -> Path:
    """Builds SealCluster's wheel from a work tree."""
    done = subprocess.run(
        [sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", str(folder)],
        cwd=source,
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise LabError(f"building SealCluster's wheel: {done.stderr.strip()[-500:]}")
    return next(folder.glob("*.whl"))
