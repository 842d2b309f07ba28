"""Application images: `lab-cni`, the pod network, and `hello`, a web server."""

from pathlib import Path

from sealab import containers
from sealab.gobuild import build_key, recipe_of
from sealab.oci import Blobs, Layer, Settings, layer, tree, write_registry
from sealab.paths import SOURCE


def lab_cni_inputs() -> list[str]:
    """Returns the image's inputs except its source files."""
    return [build_key(recipe_of(["lab-cni"]))]


def lab_cni_layers(blobs: Blobs, scratch: Path) -> list[Layer]:
    """Packs the manifests and the registry tree with the agent's image."""
    return _layers(blobs, scratch, "lab-cni", containers.lab_cni(blobs))


def lab_cni_settings() -> Settings:
    """Returns the image's command and labels."""
    return _settings("kubectl apply -f manifests/lab-cni.yaml", labels={"sealcluster.io/network": "true"})


def hello_inputs() -> list[str]:
    """Returns the image's inputs except its source files."""
    return [build_key(recipe_of(["hello"]))]


def hello_layers(blobs: Blobs, scratch: Path, arch: str = "") -> list[Layer]:
    """Packs the manifests and the registry tree with the web server's image."""
    return _layers(blobs, scratch, "hello", containers.hello(blobs, arch))


def hello_settings() -> Settings:
    """Returns the image's command, and the default of `helloReplicas`, which a cluster's env can override."""
    return _settings("kubectl apply -f manifests/hello.yaml", {"helloReplicas": "2"})


def _settings(command: str, env: dict[str, str] | None = None, labels: dict[str, str] | None = None) -> Settings:
    kind = {"sealos.io.type": "application", "sealos.io.version": "v1beta1"}
    return Settings(labels={**kind, **(labels or {})}, env=env or {}, cmd=(command,))


def _layers(blobs: Blobs, scratch: Path, name: str, images: list[containers.Container]) -> list[Layer]:
    registry = scratch / "registry"
    write_registry(blobs, [(item.repository, item.tag, item.image) for item in images], registry)
    entries = [*tree(SOURCE / "images" / name, keep_modes=False), *tree(registry, "registry", keep_modes=False)]
    return [layer(blobs, entries, "none")]
