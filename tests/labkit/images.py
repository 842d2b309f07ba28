"""Fixture for the lab's cluster images. Builds missing ones.

pytest_plugins = ["needs", "labkit.images"]
"""

from typing import Protocol

import pytest

from sealab.clusterimage import ClusterImage, build


class ClusterImages(Protocol):
    """Type of the `cluster_image` fixture."""

    def __call__(self, name: str, version: str = "") -> ClusterImage:
        """Returns the image `name:version`. Default version: the lab's first one of that name."""


@pytest.fixture(scope="session")
def cluster_image(needs_binaries: None) -> ClusterImages:
    """Provides cluster images from the lab's cache, or builds them."""
    return build
