"""Makes releases from the repository's files, as `make release` does."""

import io
import os
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from labkit.built_in import mirror_with
from labkit.manifests import ROOT
from sealab import wheels
from sealab.archives import extract
from sealab.command import output_tail, run
from sealab.paths import CACHE

STAND_IN = "1c82659a"
"""Commit of 0.5.0, which is taken for the last release as long as no release has a tag."""


@contextmanager
def wheels_of(source: Path) -> Iterator[Path]:
    """Yields a folder for the lab's mirror, with the wheels that this release has locked. The mirror itself has only today's."""
    lock = source / wheels.LOCK.relative_to(ROOT)
    with tempfile.TemporaryDirectory(dir=CACHE) as folder:
        wheels.publish(Path(folder), lock)
        yield Path(folder)


@contextmanager
def mirrored_sources(source: Path = ROOT) -> Iterator[None]:
    """Makes this process and its children take the Python image and the wheels of a release from the lab's mirror."""
    with wheels_of(source) as locked, mirror_with(["sealcluster"], more=[locked]) as mirror, pytest.MonkeyPatch.context() as patch:
        patch.setenv("SEALCLUSTER_MIRROR", mirror.url)
        yield


def make(source: Path, output: Path, *options: str) -> str:
    """Makes a release from a folder with the repository's files. Returns what is printed after the checksums."""
    paths = os.pathsep.join(str(source / folder) for folder in ("hack/lab", "hack/image", "operator"))
    command = [sys.executable, "-m", "sealimage", "release", "--output", str(output), *options]
    with mirrored_sources(source):
        done = subprocess.run(command, env={**os.environ, "PYTHONPATH": paths}, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    sums = (output / "SHA256SUMS").read_text()
    assert done.stdout.startswith(sums)
    return done.stdout.removeprefix(sums)


def earlier(folder: Path) -> str:
    """Writes the files of the newest release before this commit into a folder. Returns its tag. Skips the test if the clone does not have it."""
    described = run("git", "-C", str(ROOT), "describe", "--tags", "--abbrev=0", "--match=v*", "HEAD^", check=False)
    tag = described.stdout.decode().strip() or STAND_IN
    unpack(tag, folder)
    return tag


def unpack(release: str, folder: Path) -> None:
    """Writes the files of a tag or commit into a folder. Skips the test if the clone does not have it."""
    archive = run("git", "-C", str(ROOT), "archive", release, check=False)
    if archive.returncode:
        pytest.skip(f"this clone has no earlier release, git fetch --tags --unshallow gets it: {output_tail(archive)}")
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
        extract(files, folder)
