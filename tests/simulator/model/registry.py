"""Image registry of a machine: trees of blobs and links, served by the unit `registry`."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from functools import lru_cache

import bcrypt

from sealcluster.core.registry.deliveries import Delivery, Moment, images_named_by

DEBUG_PORT = 5001
"""The registries of real images listen here too, on all addresses."""

_images_named_by = lru_cache(256)(images_named_by)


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

    deliveries: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """Links of each delivery, by its ID."""
    unneeded: dict[str, Moment] = field(default_factory=dict)
    own: set[str] = field(default_factory=set)
    """Links that SealCluster has made, and that nobody has pushed since."""
    pruned: set[str] = field(default_factory=set)
    """Links that were deleted, and not written again."""
    deleted: dict[str, str] = field(default_factory=dict)
    """What each link named that was ever deleted."""
    read_only: bool = False
    """A fault: nothing can be deleted."""

    indexes: dict[str, str] = field(default_factory=dict)
    """Text of each index that lists one manifest for each architecture, by digest."""

    moved: dict[str, str] = field(default_factory=dict)
    """Digests of the tags that have named another image before."""

    def link(self, links: Mapping[str, str]) -> None:
        """Write link files. An index that only adds or drops an architecture does not move a tag."""
        for path, new in links.items():
            old = self.links.get(path) or self.deleted.get(path, new)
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

    def record(self, deliveries: Mapping[str, tuple[str, ...]], links: Collection[str]) -> None:
        """Record deliveries before these links of theirs are written."""
        self.deliveries |= deliveries
        self.unneeded = {name: moment for name, moment in self.unneeded.items() if name not in deliveries}
        self.own |= set(links) - self.links.keys() if deliveries else set()

    def recorded(self) -> Iterator[Delivery]:
        """Yield the deliveries as a host reports them."""
        for name, links in sorted(self.deliveries.items()):
            yield Delivery(name, _images_named_by(tuple(links)), self.unneeded.get(name))

    def push(self, image: str) -> None:
        """A person pushes an image of their own under this ``name:tag``."""
        digest = hashlib.sha256(f"pushed {image}".encode()).hexdigest()
        self.blobs.add(digest)
        self.links[_link(image)] = f"sha256:{digest}"
        self.own.discard(_link(image))

    def prune(self, doomed: Collection[str]) -> None:
        """Delete our own links that only these deliveries have, and the blobs that no link names any more."""
        self.deliveries = {name: links for name, links in self.deliveries.items() if name not in doomed}
        gone = self.own.difference(*self.deliveries.values())
        deleted = {path: self.links.pop(path) for path in gone if path in self.links}
        self.deleted |= deleted
        targets = set(deleted.values())
        self.blobs -= {target.removeprefix("sha256:") for target in targets - set(self.links.values())}
        self.own -= gone
        self.pruned |= gone

    def has_lost(self, reference: str) -> bool:
        """True if a pull of this reference fails because its image was deleted. The tree mirrors every registry."""
        name, _, digest = reference.partition("@sha256:")
        first, _, rest = name.partition("/")
        image = rest if rest and ("." in first or ":" in first) else name
        if digest:
            return f"docker/registry/v2/repositories/{image.partition(':')[0]}/_manifests/revisions/sha256/{digest}/link" in self.pruned
        return _link(image) in self.pruned


def pod_images(found: object) -> Iterator[str]:
    """Yield the images of the containers in a Pod, or in the template of one."""
    for key, value in found.items() if isinstance(found, Mapping) else ():
        if key == "containers":
            yield from (container["image"] for container in value if "image" in container)
        else:
            yield from pod_images(value)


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
    is_local: bool = False
    """True if the registry that takes pushes was started to listen only on loopback."""
    pull_port: int = 0
    certificates: str = ""
    """The port and the certificates with which the read-only registry was started."""

    def served(self) -> Tree | None:
        """The tree that the server serves."""
        return self.trees.get(self.tree) if self.tree is not None else None

    def hides(self, port: int) -> bool:
        """True if connections to this port of the machine's address are refused, also its own."""
        return self.is_local and port == self.port

    def admits(self, username: str, password: str) -> bool:
        """True if basic authentication succeeds. Without a password file, everybody may read."""
        return not self.htpasswd or is_listed(self.htpasswd, username, password)


def merged_users(ours: str, present: str) -> str:
    """Return our login and those of other users. Without a login of ours, nobody has one."""
    user, has_login, _ = ours.partition(":")
    others = (line for line in present.splitlines(keepends=True) if ":" in line and not line.startswith(f"{user}:"))
    return ours + "".join(others) if has_login else ours


def is_listed(htpasswd: str, username: str, password: str) -> bool:
    """True if this password file has the login."""
    entries = (line.strip().partition(":") for line in htpasswd.splitlines())
    return any(user == username and _matches(password, hashed) for user, _, hashed in entries)


@lru_cache(maxsize=256)
def _matches(password: str, hashed: str) -> bool:
    return hashed.startswith("$2") and bcrypt.checkpw(password.encode(), hashed.encode())
