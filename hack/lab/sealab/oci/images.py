"""Images: config and manifest over packed layers, written as an OCI layout or an `oci-archive` file.

An `Image` holds only descriptors of its layers, config and manifest. A `Blobs` store holds their bytes.
"""

import hashlib
import json
import os
import shutil
import tarfile
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

MANIFEST = "application/vnd.oci.image.manifest.v1+json"
CONFIG = "application/vnd.oci.image.config.v1+json"
INDEX = "application/vnd.oci.image.index.v1+json"
LAYER = "application/vnd.oci.image.layer.v1.tar"

EPOCH = "1970-01-01T00:00:00Z"
"""Creation time of every image. The real time would change the digests."""


@dataclass(frozen=True)
class Descriptor:
    """Media type, digest (`sha256:…`) and size in bytes of a blob."""

    media_type: str
    digest: str
    size: int

    def as_dict(self) -> dict[str, Any]:
        """Returns the descriptor as OCI's JSON."""
        return {"mediaType": self.media_type, "digest": self.digest, "size": self.size}


@dataclass(frozen=True)
class Layer:
    """A packed layer: its blob and the digest of the unpacked tar."""

    blob: Descriptor
    diff_id: str


@dataclass(frozen=True)
class Settings:
    """The `config` part of an image: commands, environment and labels."""

    entrypoint: Sequence[str] = ()
    cmd: Sequence[str] = ()
    env: Mapping[str, str] = field(default_factory=dict)
    labels: Mapping[str, str] = field(default_factory=dict)
    workdir: str = ""
    user: str = ""


@dataclass(frozen=True)
class Image:
    """An image in a blob store."""

    manifest: Descriptor
    blobs: tuple[Descriptor, ...]
    """Config and layers."""

    @property
    def digest(self) -> str:
        """Digest of the manifest, as in a pull by digest."""
        return self.manifest.digest


class Blobs:
    """Blob store with files named by their sha256, as in an OCI layout's `blobs/sha256`."""

    def __init__(self, root: Path) -> None:
        self.root = root
        root.mkdir(parents=True, exist_ok=True)

    def path(self, digest: str) -> Path:
        """Returns the path of a blob, which need not exist yet."""
        return self.root / digest.removeprefix("sha256:")

    def add(self, content: bytes, media_type: str) -> Descriptor:
        """Stores bytes as a blob."""
        digest = f"sha256:{hashlib.sha256(content).hexdigest()}"
        handle, name = tempfile.mkstemp(dir=self.root, prefix=".new-")
        with os.fdopen(handle, "wb") as file:
            file.write(content)
        return self.adopt(Path(name), digest, media_type)

    def adopt(self, file: Path, digest: str, media_type: str) -> Descriptor:
        """Moves a file with a known digest into the store. Both must be on the same file system."""
        size = file.stat().st_size
        file.chmod(0o644)
        file.replace(self.path(digest))
        return Descriptor(media_type, digest, size)

    def read_json(self, digest: str) -> Any:
        """Returns a parsed JSON blob."""
        return json.loads(self.path(digest).read_bytes())


def image(blobs: Blobs, layers: Sequence[Layer], settings: Settings, architecture: str = "amd64") -> Image:
    """Writes config and manifest for packed layers, and returns the image."""
    wanted = {
        "Entrypoint": list(settings.entrypoint),
        "Cmd": list(settings.cmd),
        "Env": [f"{key}={value}" for key, value in sorted(settings.env.items())],
        "Labels": dict(sorted(settings.labels.items())),
        "WorkingDir": settings.workdir,
        "User": settings.user,
    }
    config = {
        "created": EPOCH,
        "architecture": architecture,
        "os": "linux",
        "config": {key: value for key, value in wanted.items() if value},
        "rootfs": {"type": "layers", "diff_ids": [layer.diff_id for layer in layers]},
        "history": [{"created": EPOCH, "created_by": "sealab"} for _ in layers],
    }
    config_blob = blobs.add(_json(config), CONFIG)
    manifest = {
        "schemaVersion": 2,
        "mediaType": MANIFEST,
        "config": config_blob.as_dict(),
        "layers": [layer.blob.as_dict() for layer in layers],
    }
    return Image(blobs.add(_json(manifest), MANIFEST), (config_blob, *(layer.blob for layer in layers)))


def write_layout(blobs: Blobs, images: Mapping[str, Image], target: Path) -> None:
    """Writes an OCI layout with `images` by reference name. Blobs are hard links if the file system allows them."""
    folder = target / "blobs" / "sha256"
    folder.mkdir(parents=True, exist_ok=True)
    manifests = []
    for name, item in images.items():
        for blob in (item.manifest, *item.blobs):
            link_or_copy(blobs.path(blob.digest), folder / blob.digest.removeprefix("sha256:"))
        manifests.append(
            {
                **item.manifest.as_dict(),
                "annotations": {"org.opencontainers.image.ref.name": name},
                "platform": {"architecture": "amd64", "os": "linux"},
            }
        )
    (target / "oci-layout").write_bytes(_json({"imageLayoutVersion": "1.0.0"}))
    (target / "index.json").write_bytes(_json({"schemaVersion": 2, "mediaType": INDEX, "manifests": manifests}))


def write_archive(layout: Path, target: Path) -> None:
    """Packs an OCI layout into an `oci-archive` tar file. `target` appears when it is complete."""
    with tempfile.NamedTemporaryFile(dir=target.parent, prefix=".archive-", delete=False) as file:
        with tarfile.open(fileobj=file, mode="w", format=tarfile.USTAR_FORMAT) as tar:
            for path in sorted(layout.rglob("*")):
                info = tarfile.TarInfo(str(path.relative_to(layout)))
                info.mode = 0o755 if path.is_dir() else 0o644
                if path.is_dir():
                    info.type = tarfile.DIRTYPE
                    tar.addfile(info)
                else:
                    info.size = path.stat().st_size
                    with path.open("rb") as content:
                        tar.addfile(info, content)
        scratch = Path(file.name)
    scratch.chmod(0o644)
    scratch.replace(target)


def link_or_copy(source: Path, target: Path) -> None:
    """Creates `target` as a hard link to `source`, or as a copy if the file system does not allow links."""
    if target.exists():
        return
    target.parent.mkdir(parents=True, exist_ok=True)
    try:
        target.hardlink_to(source)
    except OSError:
        shutil.copyfile(source, target)


def _json(value: Any) -> bytes:
    return json.dumps(value, separators=(",", ":"), sort_keys=True).encode()
