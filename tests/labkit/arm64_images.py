"""The lab's application `hello` for amd64 and arm64 under one reference."""

import json
import tempfile
from pathlib import Path

from sealab.clusterimage import application
from sealab.oci import Blobs, Image, image, write_registry
from sealab.oci.images import INDEX
from sealab.registry import Registry


def add_hello(registry: Registry) -> str:
    """Adds `hello:v1` as an index of both architectures. Returns its reference."""
    with tempfile.TemporaryDirectory() as folder:
        blobs = Blobs(Path(folder) / "blobs")
        listed = []
        for arch, foreign in (("amd64", ""), ("arm64", "arm64")):
            made = image(blobs, application.hello_layers(blobs, Path(folder) / arch, foreign), application.hello_settings(), arch)
            write_registry(blobs, [("hello", arch, made)], registry.root)
            listed.append({**made.manifest.as_dict(), "platform": {"architecture": arch, "os": "linux"}})
        index = blobs.add(json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": listed}).encode(), INDEX)
        write_registry(blobs, [("hello", "v1", Image(index, ()))], registry.root)
    return registry.ref("hello:v1")
