"""Finds the container images in Kubernetes manifests. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from sealcluster.core import yaml_reader
from sealcluster.images.errors import InvalidReference

_CONTAINER_LISTS = ("containers", "initContainers", "ephemeralContainers")
_MAX_SIZE = 64 << 20  # the definitions of some custom resources have megabytes


@dataclass(slots=True)
class Findings:
    """References, each with the first file that has it."""

    containers: dict[str, str] = field(default_factory=dict)
    """Those of containers and of image volumes."""
    others: dict[str, str] = field(default_factory=dict)
    """Other fields named `image`. An operator may start them, or they may name something else, such as a virtual machine's disk."""

    def scan(self, text: str, file: str) -> None:
        """Add the images in a stream of YAML documents."""
        try:
            documents = yaml_reader.load(text, _MAX_SIZE)
        except yaml_reader.UNREADABLE as error:
            raise InvalidReference(f"reading {file}: the manifest {yaml_reader.describe(error)}") from None
        for document in documents:
            if isinstance(document, dict) and document.get("kind") == "CustomResourceDefinition":
                continue
            for image, certain in _images(document, ""):
                (self.containers if certain else self.others).setdefault(image, file)


def _images(value: object, parent: str) -> Iterator[tuple[str, bool]]:
    """Every image below the value, and whether a kubelet pulls it. `parent`: the key of the value, or of the list that it is in."""
    if isinstance(value, list):
        for item in value:
            yield from _images(item, parent)
    if not isinstance(value, dict):
        return
    for key, item in value.items():
        if not isinstance(item, str):
            yield from _images(item, str(key))
        elif item and key == "image":
            yield item.strip(), parent in _CONTAINER_LISTS
        elif item and (parent, key) == ("image", "reference"):
            yield item.strip(), True
