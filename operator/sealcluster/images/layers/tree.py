"""In-memory file tree of an image: names, modes and the locations of the files' data.

No path of the image is ever created on our disk. Links, `..` and strange names therefore cannot escape from a directory.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from sealcluster.images.errors import UnsafeImage


@dataclass(frozen=True, slots=True)
class File:
    """A regular file: `size` bytes at `offset` of the uncompressed layer number `layer`."""

    mode: int
    layer: int
    offset: int
    size: int


@dataclass(frozen=True, slots=True)
class Symlink:
    """A symbolic link. `target` is relative and stays inside the tree."""

    target: str


@dataclass(slots=True)
class Directory:
    """A directory. The last three fields say how a layer changes the layers below it."""

    children: dict[str, Node] = field(default_factory=dict)
    implied: bool = True
    """The layer has no entry for the directory itself, only for paths below it."""
    opaque: bool = False
    """Hides all content of the directory in lower layers."""
    whiteouts: set[str] | None = None
    """Names to hide from lower layers."""


Node = File | Symlink | Directory


def merge(lower: Directory, upper: Directory, what: str, path: str = "") -> None:
    """Merge a layer into the layers below it. `lower` becomes the result, and `what` names the layer in errors."""
    if upper.opaque:
        lower.children.clear()
    for name in upper.whiteouts or ():
        lower.children.pop(name, None)
    for name, node in upper.children.items():
        below = lower.children.get(name)
        if not isinstance(node, Directory):
            lower.children[name] = node
        elif isinstance(below, Directory):
            merge(below, node, what, f"{path}{name}/")
        elif below is not None and node.implied:
            # `below` is a link or a file. Entries below it would end up in another place.
            raise UnsafeImage(f"reading {what}: {path + name!a} has entries below it but is not a directory")
        else:
            lower.children[name] = made = Directory()
            merge(made, node, what, f"{path}{name}/")


def walk(directory: Directory, path: str = "") -> Iterator[tuple[str, Node]]:
    """Yield all nodes below the directory with their paths, sorted by name, a directory before its content."""
    for name in sorted(directory.children):
        node = directory.children[name]
        yield f"{path}{name}", node
        if isinstance(node, Directory):
            yield from walk(node, f"{path}{name}/")


def find(root: Directory, path: str) -> Node | None:
    """Return the node at a path. Does not follow links."""
    node: Node | None = root
    for name in path.split("/"):
        node = node.children.get(name) if isinstance(node, Directory) else None
    return node
