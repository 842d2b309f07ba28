"""A registry with cluster images on a lab's bridge. Taking the lab down also removes the registry.

registry = serve(lab, address, ["kubernetes:v1.34.3", "lab-cni"])   ->   image refs are `10.66.0.1:5080/kubernetes:v1.34.3`
"""

import contextlib
import os
import shutil
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from sealab import paths
from sealab.clusterimage import ClusterImage, build
from sealab.command import MARK
from sealab.debian import unpacked
from sealab.errors import LabError
from sealab.oci import Blobs, Descriptor, Image, write_registry

PORT = 5080
"""Default port. Check scripts of real images do not require it to be free."""

_DEADLINE = 15.0

_CONFIG = """\
version: 0.1
log: {{level: warn, accesslog: {{disabled: true}}}}
storage:
  filesystem: {{rootdirectory: {root}}}
  cache: {{blobdescriptor: inmemory}}
  delete: {{enabled: true}}
http: {{addr: "{address}:{port}"}}
"""


@dataclass(frozen=True)
class Registry:
    """A running registry of cluster images, without TLS and without a password."""

    address: str
    """`host:port`, the first part of image references."""
    process: subprocess.Popen[bytes]
    root: Path

    def ref(self, image: str) -> str:
        """Returns the full reference of an image, e.g. of `kubernetes:v1.34.3`."""
        return f"{self.address}/{image}"

    def add(self, image: ClusterImage) -> str:
        """Adds a cluster image to the running registry. Returns its reference."""
        _write(image, self.root)
        return self.ref(image.ref)

    def stop(self) -> None:
        """Stops the server and removes its files."""
        self.process.terminate()
        self.process.wait()
        shutil.rmtree(self.root.parent, ignore_errors=True)


def serve(lab: str, host: str, images: Iterable[str], port: int = PORT) -> Registry:
    """Starts a registry with these images at `host`, the bridge's address or another address of this computer.

    The process carries the lab's mark, and its files are in the lab's folder. Taking the lab down removes both.
    """
    home = paths.DATA / lab / f"registry-{port}"
    root = home / "data"
    root.mkdir(parents=True, exist_ok=True)
    for image in images:
        name, _, version = image.partition(":")
        _write(build(name, version), root)
    config = home / "config.yml"
    config.write_text(_CONFIG.format(root=root, address=host, port=port))
    program = unpacked(("docker-registry",)) / "usr/bin/docker-registry"
    with (home / "registry.log").open("wb") as log:
        process = subprocess.Popen(
            [program, "serve", config],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            env={**os.environ, MARK: lab},
            start_new_session=True,  # Ctrl-C must end the command, but not the registry
        )
    registry = Registry(f"{host}:{port}", process, root)
    try:
        _wait(registry, home / "registry.log")
    except BaseException:
        registry.stop()
        raise
    return registry


def _write(image: ClusterImage, root: Path) -> None:
    """Adds the image's tag and blobs (as links) to a registry's tree."""
    blobs = Blobs(image.layout / "blobs" / "sha256")
    manifest = blobs.read_json(image.digest)
    described = [Descriptor(item["mediaType"], item["digest"], item["size"]) for item in (manifest["config"], *manifest["layers"])]
    size = blobs.path(image.digest).stat().st_size
    packed = Image(Descriptor(manifest["mediaType"], image.digest, size), tuple(described))
    repository, _, tag = image.ref.partition(":")
    write_registry(blobs, [(repository, tag, packed)], root)


def _wait(registry: Registry, log: Path) -> None:
    deadline = time.monotonic() + _DEADLINE
    while time.monotonic() < deadline:
        if registry.process.poll() is not None:
            break
        with contextlib.suppress(urllib.error.URLError, OSError), urllib.request.urlopen(f"http://{registry.address}/v2/", timeout=2):
            return
        time.sleep(0.05)
    tail = " | ".join(log.read_text(errors="replace").splitlines()[-3:])
    raise LabError(f"starting the lab's registry on {registry.address}: no answer; {tail or 'its log is empty'}")
