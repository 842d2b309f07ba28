"""Image registry of a machine: trees of blobs and links, served by the unit `registry`."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Container, Mapping
from dataclasses import dataclass, field
from functools import lru_cache

import bcrypt

DEBUG_PORT = 5001
"""The registries of real images listen here too, on all addresses."""


def container_image(image: str, arch: str) -> bytes:
    """What stands for the manifest of a container image for this architecture."""
    return f"container image {image}{'' if arch == 'amd64' else f' for {arch}'}".encode()


def container_layer(image: str, arch: str) -> bytes:
    """What stands for its only layer."""
    return b"layer of " + container_image(image, arch)


@dataclass
class Tree:
    """A docker-distribution directory tree."""

    blobs: set[str] = field(default_factory=set)
    links: dict[str, str] = field(default_factory=dict)
    repositories: dict[str, set[str]] = field(default_factory=dict)
    """Content parts served as blobs, by repository."""

    versions: dict[str, set[str]] = field(default_factory=dict)
    """Links that came with each Kubernetes version."""

    indexes: dict[str, str] = field(default_factory=dict)
    """Text of each index that lists one manifest for each architecture, by digest."""

    moved: dict[str, str] = field(default_factory=dict)
    """Digests of the tags that have named another image before."""

    def link(self, links: Mapping[str, str]) -> None:
        """Write link files. An index that only adds or drops an architecture does not move a tag."""
        for path, new in links.items():
            old = self.links.get(path, new)
            related = any(a in self.indexes.get(b.removeprefix("sha256:"), "") for a, b in ((old, new), (new, old)))
            if old != new and not related:
                name, _, tag = path.partition("/repositories/")[2].removesuffix("/current/link").rpartition("/_manifests/tags/")
                self.moved[f"{name}:{tag}"] = new
        self.links.update(links)

    def digest_of(self, image: str) -> str:
        """What this ``name:tag`` names."""
        return self.links[_link(image)]

    def has_image(self, image: str) -> bool:
        """True if this ``name:tag`` is in the tree."""
        return _link(image) in self.links

    def runs_on(self, arch: str, image: str) -> bool:
        """False if a machine of this architecture gets the image of another one."""
        found = self.links[_link(image)].removeprefix("sha256:")
        if found in self.indexes:
            entries = json.loads(self.indexes[found])["manifests"]
            found = next((e["digest"].removeprefix("sha256:") for e in entries if e["platform"]["architecture"] == arch), "")
        others = {"amd64", "arm64"} - {arch}
        return found in self.blobs and found not in {hashlib.sha256(container_image(image, other)).hexdigest() for other in others}

    def forget(self, running: Container[str]) -> None:
        """Remove what only versions needed that no machine runs."""
        for version in [v for v in self.versions if v not in running]:
            gone = self.versions.pop(version)
            for path in gone.difference(*self.versions.values()):
                self.links.pop(path, None)


def _link(image: str) -> str:
    name, _, tag = image.rpartition(":")
    return f"docker/registry/v2/repositories/{name}/_manifests/tags/{tag}/current/link"


@dataclass
class Registry:
    """Registry data on the disk, and the server's configuration."""

    trees: dict[str, Tree] = field(default_factory=dict)
    """By path."""
    tree: str | None = None
    """Path to which the data directory links."""
    htpasswd: str = ""
    port: int = 5000

    def served(self) -> Tree | None:
        """The tree that the server serves."""
        return self.trees.get(self.tree) if self.tree is not None else None

    def admits(self, username: str, password: str) -> bool:
        """True if basic authentication succeeds. Without a password file, everybody may read."""
        if not self.htpasswd:
            return True
        for line in self.htpasswd.splitlines():
            user, _, hashed = line.strip().partition(":")
            if user == username and _matches(password, hashed):
                return True
        return False


@lru_cache(maxsize=256)
def _matches(password: str, hashed: str) -> bool:
    return hashed.startswith("$2") and bcrypt.checkpw(password.encode(), hashed.encode())
