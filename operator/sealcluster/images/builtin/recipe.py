"""Reads the recipes of the built-in images: the folders `recipes/r1`, `recipes/r2` and so on.

A cluster keeps the revision that it was built with, and an empty store builds its images again. So a released recipe is never changed or removed.
"""

from __future__ import annotations

import functools
import hashlib
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from sealcluster.core import yaml_reader
from sealcluster.core.images import version_numbers
from sealcluster.images.errors import InvalidReference, UnsupportedImage

RECIPES = Path(__file__).parent / "recipes"
_RELEASE = re.compile(r"v((?:0|[1-9][0-9]{0,3})(?:\.(?:0|[1-9][0-9]{0,3})){2})")


@dataclass(frozen=True, slots=True)
class Download:
    """A file of upstream. Addresses are ``HOST/PATH``."""

    name: str
    version: str
    url: str
    checksum: str
    members: Mapping[str, str]
    """Paths in the image, by path in the downloaded tar. The empty path is the file itself. ``*`` puts all programs into a directory."""


@dataclass(frozen=True, slots=True)
class Recipe:
    """One revision of the recipes of all built-in images."""

    revision: int
    folder: Path
    sources: Mapping[str, Any]

    def release(self, ref: str) -> str:
        """Return the version in a built-in name, without `v`. Raises an error if this recipe cannot build it."""
        name, _, tag = ref.partition(":")
        found = _RELEASE.fullmatch(tag)
        if name not in self.sources:
            raise InvalidReference(f"building {ref}: recipe {self.revision} has no image {name}")
        if found is None:
            raise InvalidReference(
                f"building {ref}: a built-in image needs the full version of a release, in the form {name}:vX.Y.Z",
                remedy=f"correct the version; for an image on Docker Hub, write docker.io/library/{ref}",
            )
        oldest = self.sources[name]["oldest"]
        if version_numbers(found[1]) < version_numbers(oldest):
            raise UnsupportedImage(f"building {ref}: the oldest built-in version is v{oldest}", remedy="use a newer version")
        return found[1]

    def downloads(self, ref: str, arch: str) -> tuple[Download, ...]:
        """Return the files that the image needs."""
        release = self.release(ref)
        chosen: dict[str, Download] = {}
        for entry in self.sources[ref.partition(":")[0]].get("files", ()):
            if entry["name"] not in chosen and version_numbers(entry.get("from", "0.0.0")) <= version_numbers(release):
                chosen[entry["name"]] = _download(entry, release, arch)
        return tuple(chosen.values())

    def containers(self, ref: str) -> dict[str, str]:
        """Return the references of the container images that the recipe names, by a key."""
        release = self.release(ref)
        sources = self.sources[ref.partition(":")[0]]
        named = sources["containers"] | sources.get("containersOfMinor", {}).get(version_numbers(release)[1], {})
        return {key: text.format(release=release) for key, text in named.items()}

    def files(self, ref: str) -> dict[str, Path]:
        """Return the recipe's own files for the image, by their path in it."""
        return _files(self.folder / ref.partition(":")[0])

    def fingerprint(self) -> str:
        """Return a digest (hex) of all files of the recipe."""
        lines = (f"{hashlib.sha256(file.read_bytes()).hexdigest()} {path}\n" for path, file in _files(self.folder).items())
        return hashlib.sha256("".join(lines).encode()).hexdigest()


def revisions() -> list[int]:
    """Return the revisions in this package, ascending."""
    return sorted(int(folder.name[1:]) for folder in RECIPES.glob("r[0-9]*"))


def load_recipe(revision: int = 0) -> Recipe:
    """Return a revision, or the newest one."""
    known = revisions()
    if revision and revision not in known:
        raise UnsupportedImage(
            f"reading recipe {revision} of the built-in images: the newest recipe of this SealCluster is {known[-1]}",
            remedy="run a newer SealCluster, or correct recipe in spec.images",
        )
    chosen = revision or known[-1]
    return _load(chosen, RECIPES / f"r{chosen}")


@functools.cache
def _load(revision: int, folder: Path) -> Recipe:
    return Recipe(revision, folder, yaml_reader.load((folder / "sources.yaml").read_text(encoding="utf-8"))[0])


def _download(entry: Mapping[str, Any], release: str, arch: str) -> Download:
    version = entry["version"].format(release=release, minor=release.split(".")[1])

    def filled(text: str) -> str:
        return text.format(version=version, arch=arch)

    url = filled(entry["url"])
    members = entry.get("members") or {"": entry["path"]}
    checksum = f"{url.rpartition('/')[0]}/{filled(entry['checksum'])}"
    return Download(entry["name"], version, url, checksum, {filled(member): path for member, path in members.items()})


def _files(folder: Path) -> dict[str, Path]:
    """Hidden files are left out: file managers create some, and they would change the digest."""
    found = {file.relative_to(folder).as_posix(): file for file in folder.rglob("*") if file.is_file() and not file.name.startswith(".")}
    return dict(sorted(found.items()))
