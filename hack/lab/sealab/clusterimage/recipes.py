"""List of cluster images, with the functions that build each of them."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from sealab import conda
from sealab.clusterimage import application, builtin, conformance, rough
from sealab.mirror import FLANNEL
from sealab.oci import Blobs, Layer, Settings
from sealab.versions import KUBERNETES, NEWER, OLDER, PREVIOUS


@dataclass(frozen=True)
class Recipe:
    """Build recipe of a cluster image."""

    name: str
    version: str
    sources: Sequence[str]
    """Folders in hack/lab/images. All their files are inputs of the image."""
    inputs: Callable[[], list[str]]
    """Returns all other inputs (build keys, package versions) without building them."""
    layers: Callable[[Blobs, Path], list[Layer]]
    """Packs the layers. The path is a scratch folder on the blobs' file system."""
    settings: Callable[[], Settings]


@dataclass(frozen=True)
class BuiltIn:
    """An image that SealCluster builds itself."""

    name: str
    version: str
    sources: Sequence[str] = ()

    def inputs(self) -> list[str]:
        """Returns its inputs without building them."""
        return builtin.inputs(f"{self.name}:{self.version}")


def _rough(version: str) -> Recipe:
    return Recipe(
        name="rough",
        version=version,
        sources=("rough",),
        inputs=lambda: rough.inputs(version),
        layers=lambda blobs, scratch: rough.layers(blobs, scratch, version),
        settings=lambda: rough.settings(version),
    )


def _conformance(version: str) -> Recipe:
    return Recipe(
        name="conformance",
        version=version,
        sources=(),
        inputs=lambda: conformance.inputs(version),
        layers=lambda blobs, scratch: conformance.layers(blobs, scratch, version),
        settings=conformance.settings,
    )


RECIPES: tuple[Recipe | BuiltIn, ...] = (
    *(BuiltIn("kubernetes", version) for version in (KUBERNETES, PREVIOUS, *NEWER, *OLDER)),
    *(_rough(version) for version in (conda.KUBERNETES if conda.available() else [KUBERNETES])),
    BuiltIn(*FLANNEL.split(":")),
    Recipe(
        name="lab-cni",
        version="v1",
        sources=("lab-cni",),
        inputs=application.lab_cni_inputs,
        layers=application.lab_cni_layers,
        settings=application.lab_cni_settings,
    ),
    Recipe(
        name="hello",
        version="v1",
        sources=("hello",),
        inputs=application.hello_inputs,
        layers=application.hello_layers,
        settings=application.hello_settings,
    ),
    _conformance(KUBERNETES),
    _conformance("v1.37.3"),
)
