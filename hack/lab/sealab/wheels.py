"""Downloads the wheels of the operator's dependencies with pip, for the Python of its image."""

import hashlib
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from sealab.debian_python import ARCHITECTURES
from sealab.errors import LabError
from sealab.oci.images import link_or_copy
from sealab.paths import CACHE, SOURCE, locked

LOCK = SOURCE.parents[1] / "operator/sealcluster/images/operator/wheels.lock"

_GLIBC = (5, 12, 17, 24, 26, 27, 28, 31, 34, 35, 36)
"""Minor versions of glibc 2 for which wheels are built, up to Debian's."""


def address(wheel: Path) -> str:
    """Returns `HOST/PATH` of a wheel on PyPI, which files it under the BLAKE2b digest of its content."""
    digest = hashlib.blake2b(wheel.read_bytes(), digest_size=32).hexdigest()
    return f"files.pythonhosted.org/packages/{digest[:2]}/{digest[2:4]}/{digest[4:]}/{wheel.name}"


def requirements(lock: Path = LOCK) -> str:
    """Returns the names, versions and digests of the lock as requirements for pip."""
    digests: dict[str, list[str]] = {}
    for _, digest, place in (line.split() for line in lock.read_text().splitlines() if not line.startswith("#")):
        name, version = place.rpartition("/")[2].split("-")[:2]
        digests.setdefault(f"{name.lower()}=={version}", []).append(f" --hash=sha256:{digest}")
    return "".join(f"{pin}{''.join(hashes)}\n" for pin, hashes in sorted(digests.items()))


def pinned(architecture: str, lock: Path = LOCK) -> list[Path]:
    """Returns the wheels of the lock, and downloads them if the cache lacks them."""
    text = requirements(lock)
    folder = CACHE / "wheels" / f"{architecture}-{hashlib.sha256(text.encode()).hexdigest()[:16]}"
    with locked(folder.parent / f"{folder.name}.lock"):
        if not folder.exists():
            with tempfile.TemporaryDirectory(dir=folder.parent, prefix=".new-") as scratch:
                fresh, wanted = Path(scratch) / "wheels", Path(scratch) / "requirements.txt"
                wanted.write_text(text)
                download(["--no-deps", "--require-hashes", "-r", str(wanted)], fresh, architecture)
                fresh.rename(folder)
    return sorted(folder.glob("*.whl"))


def publish(folder: Path, lock: Path = LOCK) -> None:
    """Puts the wheels of the lock, for both architectures, into a folder of the mirror."""
    found = {address(wheel): wheel for architecture in ARCHITECTURES for wheel in pinned(architecture, lock)}
    for place, wheel in found.items():
        link_or_copy(wheel, folder / "files" / place)


def download(words: Sequence[str], folder: Path, architecture: str) -> None:
    """Downloads wheels for the image's Python, independent of the running one."""
    machine = ARCHITECTURES[architecture]
    command = [sys.executable, "-m", "pip", "download", "--quiet", "--disable-pip-version-check", "--only-binary=:all:", "-d", str(folder)]
    command += [
        "--implementation=cp",
        "--python-version=3.11",
        "--abi=cp311",
        "--abi=abi3",
        "--abi=none",
        f"--platform=manylinux2014_{machine}",
        *(f"--platform=manylinux_2_{minor}_{machine}" for minor in _GLIBC),
        "--platform=any",
    ]
    done = subprocess.run([*command, *words], capture_output=True, text=True, check=False)
    if done.returncode:
        raise LabError(f"downloading wheels: {done.stderr.strip()[-800:]}")
