"""Puts images into one archive: built-in ones, those of a directory, and those of a registry."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from sealcluster.core.builtin import Origin
from sealcluster.core.images import ImageInfo
from sealcluster.images.assembly.archive_writer import StoredImage, stored_image, write_archive
from sealcluster.images.assembly.workshop import Workshop
from sealcluster.images.builtin.builder import built_in_image
from sealcluster.images.errors import ImageCorrupt


@dataclass(frozen=True, slots=True)
class Saved:
    """An image in an archive."""

    name: str
    arch: str
    digest: str


async def save(shop: Workshop, images: Mapping[str, Mapping[str, StoredImage]], target: Path) -> list[Saved]:
    """Write images, given by name and architecture."""
    shop.meter.report(f"writing {target}")
    await shop.run(write_archive, target, images, shop.store)
    return [Saved(name, arch, f"sha256:{image.manifest.digest}") for name, all in images.items() for arch, image in all.items()]


async def built_in(shop: Workshop, ref: str, architectures: Sequence[str], recipe: int = 0) -> dict[str, StoredImage]:
    """Return a built-in image by architecture."""
    images = {}
    for arch in architectures:
        info = await built_in_image(shop, ref, arch, "", Origin(recipe))
        image = await shop.run(stored_image, shop.store, info, shop.limits)
        # The store keeps what clusters need. What only an archive needs may have been collected.
        images[arch] = image or await assembled(shop, await built_in_image(shop, ref, arch, "", Origin(recipe), again=True))
    return images


async def assembled(shop: Workshop, info: ImageInfo) -> StoredImage:
    """Return an image that this workshop has just assembled."""
    image = await shop.run(stored_image, shop.store, info, shop.limits)
    if image is None:
        raise ImageCorrupt(f"saving {info.ref}: files have vanished from the image store {shop.store.root}", remedy="run the command again")
    return image
