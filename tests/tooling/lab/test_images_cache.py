"""The cache keeps only the newest builds of an image."""

import os
from pathlib import Path

import pytest

from sealab.clusterimage import builder
from sealab.clusterimage.recipes import Recipe
from sealab.oci import Blobs, Entry, Layer, Settings, layer


@pytest.fixture
def inputs(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> list[str]:
    """Provides the inputs of the image `small`. A change of them changes the image."""
    made_of = ["one"]

    def layers(blobs: Blobs, _scratch: Path) -> list[Layer]:
        return [layer(blobs, [Entry("content", content=made_of[0].encode())], "none")]

    recipe = Recipe("small", "v1", sources=(), inputs=lambda: list(made_of), layers=layers, settings=Settings)
    monkeypatch.setattr(builder, "RECIPES", (recipe,))
    monkeypatch.setattr(builder, "CACHE", tmp_path)
    monkeypatch.setattr(builder, "_tool_versions", lambda: ["1"])
    return made_of


def test_a_built_image_is_found_again(inputs: list[str]) -> None:
    first = builder.build("small")
    stamp = first.archive.stat().st_mtime_ns
    again = builder.build("small", "v1")
    assert again == first
    assert again.archive.stat().st_mtime_ns == stamp


def test_the_two_newest_builds_stay(inputs: list[str]) -> None:
    built = []
    for age, content in enumerate(["one", "two", "three"]):
        inputs[:] = [content]
        built.append(builder.build("small"))
        record = built[-1].layout.parent / "image.json"
        os.utime(record, ns=(age, age)) if age < 2 else None
    assert [image.layout.exists() for image in built] == [False, True, True]
    assert len({image.digest for image in built}) == 3
