"""Reads `image.yaml`, in which a recipe or a user's directory gives the settings of an image."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from pathlib import Path

from sealcluster.images.errors import InvalidReference
from sealcluster.readers import user_text, user_yaml

NAME = "image.yaml"


@dataclass(frozen=True, slots=True)
class ImageFile:
    """The fields of the file."""

    labels: Mapping[str, str] = field(default_factory=dict)
    env: Mapping[str, str] = field(default_factory=dict)
    cmd: tuple[str, ...] | None = None
    images: tuple[str, ...] = ()
    """Container images to pack in addition to those that are found."""
    exclude: tuple[str, ...] = ()
    """Container images to leave out, with * for any text."""


def read_image_file(path: Path) -> ImageFile:
    """Read and check the file."""
    try:
        documents = user_yaml.load(user_text.read(path))
    except ValueError as error:
        raise InvalidReference(f"reading {path}: {error}") from None
    known = [item.name for item in fields(ImageFile)]
    document = documents[0] if documents else {}
    if len(documents) > 1 or not isinstance(document, dict):
        raise InvalidReference(f"reading {path}: it must be one map with the fields {', '.join(known)}")
    for key in document:
        if key not in known:
            raise InvalidReference(f"reading {path}: unknown field {str(key)[:40]!a}", remedy=f"the fields are {', '.join(known)}")
    cmd = document.get("cmd")
    return ImageFile(
        labels=_map(document.get("labels"), f"{path}: labels"),
        env=_map(document.get("env"), f"{path}: env"),
        cmd=None if cmd is None else _list(cmd, f"{path}: cmd"),
        images=_list(document.get("images"), f"{path}: images"),
        exclude=_list(document.get("exclude"), f"{path}: exclude"),
    )


def _map(value: object, what: str) -> dict[str, str]:
    if not isinstance(value, dict | None):
        raise InvalidReference(f"reading {what} must be a map")
    return {_text(key, what): _text(item, f"{what}.{key}") for key, item in (value or {}).items()}


def _list(value: object, what: str) -> tuple[str, ...]:
    if not isinstance(value, list | None):
        raise InvalidReference(f"reading {what} must be a list", remedy="begin each item with a dash")
    return tuple(_text(item, f"{what}[{number}]") for number, item in enumerate(value or ()))


def _text(value: object, what: str) -> str:
    """YAML would turn 1.10 into 1.1, and 010 into 8."""
    if not isinstance(value, str):
        raise InvalidReference(f"reading {what} must be text", remedy="put it in quotes")
    return value
