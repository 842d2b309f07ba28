"""Lets the work tree and the last release compete, each with the images that its own recipes make."""

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from bench_line import ROOT, source_of, timed_command

from labkit.built_in import mirror_of
from sealab import paths
from sealab.mirror import FLANNEL
from sealab.registry import Registry

LAST_RELEASE, LAST_COMMIT = "0.5.0", "1c82659a"
APPLICATION = "hello:v1"


@dataclass(frozen=True)
class Contender:
    """The variables that give an operator its source, and a store with the built-in images."""

    settings: dict[str, str]


@contextmanager
def work_tree(*versions: str) -> Iterator[Contender]:
    """Yields the work tree's operator, with Flannel and these versions of Kubernetes in its store."""
    with _with_images(ROOT / "operator", versions) as contender:
        yield contender


@contextmanager
def last_release(*versions: str) -> Iterator[Contender]:
    """Yields the last release's operator, with Flannel and these versions of Kubernetes in its store."""
    with source_of(LAST_COMMIT) as source, _with_images(source, versions) as contender:
        yield contender


def image_entries(registry: Registry, version: str) -> list[dict[str, str]]:
    """Returns `spec.images` with this version of Kubernetes, Flannel, and the application from the lab's registry."""
    refs = {"kubernetes": f"kubernetes:{version}", "flannel": FLANNEL, "hello": registry.ref(APPLICATION)}
    return [{"name": name, "ref": ref} for name, ref in refs.items()]


@contextmanager
def _with_images(source: Path, versions: tuple[str, ...]) -> Iterator[Contender]:
    with mirror_of(*versions) as mirror, tempfile.TemporaryDirectory(dir=paths.CACHE, prefix=".bench-") as state:
        for ref in (FLANNEL, *(f"kubernetes:{version}" for version in versions)):
            timed_command(source, ["image", "inspect", ref, "--arch", "amd64", "--mirror", mirror.url, "--state", state], shown=False)
        asked = len(mirror.requests())
        yield Contender({"PYTHONPATH": str(source), "SEALCLUSTER_STORE": f"{state}/.store", "SEALCLUSTER_MIRROR": mirror.url})
        if downloads := mirror.requests()[asked:]:
            raise SystemExit(f"the times are void, because they include downloads: {downloads}")
