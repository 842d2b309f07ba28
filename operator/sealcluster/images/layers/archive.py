"""Reads `oci-archive` and `docker-archive` files. These are tars, plain or gzip, whose members are found by name and read in place."""

from __future__ import annotations

import hashlib
import json
import posixpath
import zlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from sealcluster.images.digest import hex_of
from sealcluster.images.errors import DigestMismatch, ImageCorrupt, ImageNotFound, InvalidReference, TooLarge
from sealcluster.images.layers.decompress import CHUNK, Span
from sealcluster.images.layers.tar_reader import TarReader
from sealcluster.images.limits import Limits
from sealcluster.images.manifest import (
    Descriptor,
    ImageConfig,
    check_platform,
    is_index,
    load_json,
    parse_config,
    parse_manifest,
    select_platform,
)
from sealcluster.images.reference import ArchiveReference
from sealcluster.images.store.content import ContentStore

NAME_ANNOTATION = "org.opencontainers.image.ref.name"
_CONTAINERD_NAME = "io.containerd.image.name"
_MAX_NESTING = 4


@dataclass(frozen=True, slots=True)
class ArchivedImage:
    """One image of an archive. `digest` (hex) is that of the manifest. For a docker archive it is that of the configuration."""

    digest: str
    config: ImageConfig
    layers: tuple[tuple[Span, str | None], ...]
    """Location of each layer, with the digest (hex) of these bytes if the archive states one."""


def find_archive(reference: ArchiveReference, directory: Path | None) -> Path:
    """Return the file of a reference. If a directory is given, paths are relative to it and may not leave it, not even through links."""
    path = Path(reference.path)
    if directory is None:
        found = path
    else:
        base = directory.resolve()
        found = (base / path).resolve()
        if not found.is_relative_to(base):
            raise InvalidReference(
                f"opening {reference}: the path is outside of the archive directory", remedy="use a path below that directory"
            )
    if not found.is_file():
        raise ImageNotFound(f"opening {reference}: file not found", remedy="check the path")
    return found


class Archive:
    """An open archive."""

    def __init__(self, path: Path, what: str, limits: Limits) -> None:
        self._what = what
        self._limits = limits
        self._spans: dict[str, Span] = {}
        self._links: dict[str, str] = {}
        with path.open("rb") as file:
            for entry in TarReader(file, 0, path.stat().st_size, what, max_headers=limits.entries):
                name = "/".join(part for part in entry.name.split("/") if part not in ("", "."))
                if entry.kind == "file":
                    self._spans[name] = Span(path, entry.offset, entry.size)
                elif entry.kind in ("symlink", "hardlink"):
                    self._links[name] = _join(name, entry.target) if entry.kind == "symlink" else entry.target

    def _span(self, name: str) -> Span:
        for _ in range(_MAX_NESTING):
            if name in self._spans:
                return self._spans[name]
            name = self._links.get(name, "")
        raise ImageCorrupt(f"reading {self._what}: a file that the archive refers to is missing")

    def _read(self, name: str) -> bytes:
        span = self._span(name)
        if span.size > self._limits.manifest:
            raise TooLarge(f"reading {self._what}: {name[:80]!a} has {span.size} bytes, the limit is {self._limits.manifest}")
        with span.path.open("rb") as file:
            file.seek(span.offset)
            return file.read(span.size)

    def image(self, kind: str, arch: str, name: str) -> ArchivedImage:
        """Return the image for an architecture. `name` selects one of several images."""
        return self._oci(arch, name) if kind == "oci-archive" else self._docker(arch, name)

    def names(self) -> list[str]:
        """Return the names of the images in an OCI archive."""
        return sorted({name for entry in self._entries() for name in _names(entry)})

    def blob_span(self, digest: str) -> Span:
        """Return the place of a blob of an OCI archive. Its content is not verified."""
        return self._span(f"blobs/sha256/{digest}")

    def _entries(self) -> list[dict[str, Any]]:
        listed = load_json(self._read("index.json"), self._what).get("manifests")
        return [entry for entry in listed if isinstance(entry, dict)] if isinstance(listed, list) else []

    def _blob(self, descriptor: Descriptor) -> bytes:
        data = self._read(f"blobs/sha256/{descriptor.digest}")
        if hashlib.sha256(data).hexdigest() != descriptor.digest:
            raise DigestMismatch(f"reading {self._what}: the content of blob sha256:{descriptor.digest} does not match its digest")
        return data

    def _oci(self, arch: str, name: str) -> ArchivedImage:
        entries = self._entries()
        if name:
            entries = [entry for entry in entries if name in _names(entry)]
        if not entries:
            raise ImageNotFound(f"opening {self._what}: the archive contains no image{f' named {name}' if name else ''}")
        if len(entries) > 1 or entries[0].get("platform"):
            chosen = select_platform({"manifests": [_with_platform(entry, arch) for entry in entries]}, arch, self._what)
        else:
            chosen = Descriptor(hex_of(str(entries[0].get("digest"))), 0)
        for _ in range(_MAX_NESTING):
            document = load_json(self._blob(chosen), self._what)
            if not is_index(document):
                return self._from_manifest(chosen.digest, document, arch)
            chosen = select_platform(document, arch, self._what)
        raise ImageCorrupt(f"reading {self._what}: indexes are nested more than {_MAX_NESTING} levels deep")

    def _from_manifest(self, digest: str, document: dict[str, Any], arch: str) -> ArchivedImage:
        manifest = parse_manifest(document, self._limits, self._what)
        config = parse_config(load_json(self._blob(manifest.config), self._what), self._what)
        check_platform(config, arch, self._what)
        layers = tuple((self._layer(layer), layer.digest) for layer in manifest.layers)
        return ArchivedImage(digest, config, layers)

    def _layer(self, layer: Descriptor) -> Span:
        span = self.blob_span(layer.digest)
        if span.size != layer.size:
            raise DigestMismatch(f"reading {self._what}: blob sha256:{layer.digest} has {span.size} bytes, the manifest says {layer.size}")
        return span

    def _docker(self, arch: str, name: str) -> ArchivedImage:
        try:
            images = json.loads(self._read("manifest.json"))
        except (ValueError, RecursionError):
            raise ImageCorrupt(f"reading {self._what}: manifest.json is not valid JSON") from None
        images = [image for image in images if isinstance(image, dict)] if isinstance(images, list) else []
        if name:
            images = [image for image in images if isinstance(tags := image.get("RepoTags"), list) and name in tags]
        if len(images) != 1:
            raise ImageNotFound(
                f"opening {self._what}: the archive contains {len(images)} images{f' named {name}' if name else ''}",
                remedy="add :name:tag to the reference",
            )
        data = self._read(str(images[0].get("Config")))
        config = parse_config(load_json(data, self._what), self._what)
        check_platform(config, arch, self._what)
        names = images[0].get("Layers")
        if not isinstance(names, list) or len(names) > self._limits.layers:
            raise ImageCorrupt(f"reading {self._what}: manifest.json has no valid list of layers")
        return ArchivedImage(hashlib.sha256(data).hexdigest(), config, tuple((self._span(str(layer)), None) for layer in names))


def _join(name: str, target: str) -> str:
    return posixpath.normpath(f"/{posixpath.dirname(name)}/{target}").lstrip("/")


def _names(entry: dict[str, Any]) -> set[str]:
    annotations = entry.get("annotations")
    return (
        {str(annotations[key]) for key in (NAME_ANNOTATION, _CONTAINERD_NAME) if key in annotations}
        if isinstance(annotations, dict)
        else set()
    )


def _with_platform(entry: dict[str, Any], arch: str) -> dict[str, Any]:
    """Assume the wanted platform for an entry that does not state its own. The image's configuration is checked later."""
    return entry if entry.get("platform") else {**entry, "platform": {"os": "linux", "architecture": arch}}


@contextmanager
def uncompressed(path: Path, store: ContentStore, limits: Limits, what: str, make_room: Callable[[int], None]) -> Iterator[Path]:
    """Yield the path of the uncompressed archive: the file itself, or a temporary copy if it is gzip."""
    with path.open("rb") as file:
        if file.read(2) != b"\x1f\x8b":
            yield path
            return
        file.seek(0)
        with store.scratch() as scratch:
            inflater, total = zlib.decompressobj(31), 0
            with scratch.open("wb") as out:
                compressed = file.read(256 << 10)
                while compressed and not inflater.eof:
                    try:
                        data = inflater.decompress(compressed, CHUNK)
                    except zlib.error:
                        raise ImageCorrupt(f"reading {what}: the gzip stream is corrupt") from None
                    total += len(data)
                    if total > limits.download:
                        raise TooLarge(f"reading {what}: the uncompressed archive exceeds {limits.download} bytes")
                    make_room(len(data))
                    out.write(data)
                    compressed = inflater.unconsumed_tail or file.read(256 << 10)
            yield scratch
