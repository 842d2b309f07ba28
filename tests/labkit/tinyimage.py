"""A rootfs image of a few kilobytes that installs nothing, for tests that end before kubeadm starts."""

import random
import tempfile
from pathlib import Path

from sealab.oci import Blobs, Entry, Settings, image, layer, write_registry
from sealab.registry import Registry

_SCRIPTS = ("check", "init", "init-cri", "init-registry", "clean", "clean-cri", "clean-registry")


def add_tiny(registry: Registry, name: str, arch: str = "amd64", ballast: int = 0) -> str:
    """Adds the image to a running registry as `name` (`tiny:v1`), and returns its reference. Its scripts do nothing.

    `ballast`: number of incompressible bytes to add.
    """
    labels = {"sealos.io.type": "rootfs", "sealos.io.version": "v1beta1", "version": "v1.34.4"}
    settings = Settings(labels=labels | {script: f"{script}.sh" for script in _SCRIPTS})
    with tempfile.TemporaryDirectory() as folder:
        blobs = Blobs(Path(folder))
        entries = [Entry(f"scripts/{script}.sh", content=b"exit 0\n", mode=0o755) for script in _SCRIPTS]
        entries += [Entry("etc/kind", content=b"tiny\n"), Entry("registry", mode=0o755)]
        entries.append(Entry("opt/ballast", content=random.Random(name).randbytes(ballast)))
        packed = image(blobs, [layer(blobs, entries, "none")], settings, arch)
        repository, _, tag = name.partition(":")
        write_registry(blobs, [(repository, tag, packed)], registry.root)
    return registry.ref(name)
