"""OCI artifacts of a release beside the image and the chart: the files for download, and signatures. Skopeo pushes them all."""

import base64
import json
import os
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from sealab.command import progress, run
from sealab.errors import LabError
from sealab.oci import CONFIG, MANIFEST, Blobs, Descriptor, Image, write_layout
from sealab.requirements import install_missing

EMPTY = "application/vnd.oci.empty.v1+json"
FILE = "application/octet-stream"
SIGNED = "application/vnd.dev.cosign.simplesigning.v1+json"


@dataclass(frozen=True)
class Registry:
    """The registry that a release is pushed to."""

    place: str
    """`host:port/path`, the first part of all references."""
    tls: bool

    @classmethod
    def parse(cls, text: str) -> "Registry":
        """Reads `host:port/path`, or `http://host:port/path` for a registry without TLS."""
        scheme, separator, place = text.rpartition("://")
        if (separator and scheme not in ("http", "https")) or not place.strip("/"):
            raise LabError(f"REGISTRY={text}: write host:port/path, or http://host:port/path for a registry without TLS")
        return cls(place.strip("/"), scheme != "http")

    def url(self, repository: str, digest: str) -> str:
        """Returns the address at which a registry that anybody may read serves a blob."""
        host, _, path = f"{self.place}/{repository}".partition("/")
        return f"{'https' if self.tls else 'http'}://{host}/v2/{path}/blobs/{digest}"

    def push(self, source: str, repository: str, tag: str) -> None:
        """Copies an image or artifact as it is. `source` is in the words of skopeo, which finds credentials as docker and podman do."""
        install_missing({"skopeo": "skopeo"}, progress)
        target = f"docker://{self.place}/{repository}:{tag}"
        options = ["--all", "--preserve-digests", f"--dest-tls-verify={str(self.tls).lower()}"]
        run("skopeo", "--insecure-policy", "copy", "--quiet", *options, source, target, timeout=3600)

    def push_artifact(self, blobs: Blobs, made: Image, repository: str, tag: str) -> None:
        """Copies an artifact from a blob store."""
        with tempfile.TemporaryDirectory(dir=blobs.root.parent) as folder:
            write_layout(blobs, {tag: made}, Path(folder))
            self.push(f"oci:{folder}:{tag}", repository, tag)


class Key:
    """A private key that signs a release."""

    def __init__(self, file: Path) -> None:
        """Reads an EC key in PEM format. The variable KEY_PASSWORD has its password, if it has one."""
        password = os.environ.get("KEY_PASSWORD")
        try:
            key = load_pem_private_key(file.read_bytes(), password.encode() if password else None)
        except (OSError, ValueError, TypeError, UnsupportedAlgorithm) as error:
            raise LabError(f"KEY={file}: {error}") from None
        if not isinstance(key, ec.EllipticCurvePrivateKey):
            raise LabError(f"KEY={file}: not an EC key; make one with openssl ecparam -name prime256v1 -genkey -noout")
        self._key = key

    def sign(self, content: bytes) -> str:
        """Returns the signature in base64, always the same for the same content."""
        return base64.b64encode(self._key.sign(content, ec.ECDSA(SHA256(), deterministic_signing=True))).decode()


def files(blobs: Blobs, paths: Sequence[Path]) -> Image:
    """Makes the artifact that `oras pull` writes as files."""
    layers = [
        blobs.add(path.read_bytes(), FILE).as_dict() | {"annotations": {"org.opencontainers.image.title": path.name}} for path in paths
    ]
    return _artifact(blobs, _add(blobs, {}, EMPTY), layers, artifactType="application/vnd.sealcluster.release")


def signature(blobs: Blobs, key: Key, reference: str, digest: str) -> tuple[str, Image]:
    """Returns the tag and the artifact in which cosign looks for the signature of a manifest."""
    critical = {
        "identity": {"docker-reference": reference},
        "image": {"docker-manifest-digest": digest},
        "type": "cosign container image signature",
    }
    payload = _json({"critical": critical, "optional": None})
    layer = blobs.add(payload, SIGNED)
    signed = layer.as_dict() | {"annotations": {"dev.cosignproject.cosign/signature": key.sign(payload)}}
    config = {"architecture": "", "os": "", "config": {}, "rootfs": {"type": "layers", "diff_ids": [layer.digest]}}
    return f"{digest.replace(':', '-')}.sig", _artifact(blobs, _add(blobs, config, CONFIG), [signed])


def _artifact(blobs: Blobs, config: Descriptor, layers: Sequence[Mapping[str, Any]], **more: str) -> Image:
    manifest = {"schemaVersion": 2, "mediaType": MANIFEST, "config": config.as_dict(), "layers": [*layers], **more}
    return Image(
        _add(blobs, manifest, MANIFEST), (config, *(Descriptor(item["mediaType"], item["digest"], item["size"]) for item in layers))
    )


def _add(blobs: Blobs, content: Mapping[str, Any], media_type: str) -> Descriptor:
    return blobs.add(_json(content), media_type)


def _json(value: Any) -> bytes:
    return json.dumps(value, separators=(",", ":"), sort_keys=True).encode()
