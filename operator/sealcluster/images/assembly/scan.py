"""Finds the container images in Kubernetes manifests. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase

from sealcluster.core.objects import DEFINITION, field_at
from sealcluster.images.assembly.containers import container_reference
from sealcluster.images.errors import InvalidReference
from sealcluster.readers import yaml_reader

_CONTAINER_LISTS = ("containers", "initContainers", "ephemeralContainers")
_MAX_SIZE = 64 << 20  # the definitions of some custom resources have megabytes
_PLACEHOLDER = "auto"
"""What manifests name as the image of a container if a webhook puts the real one there."""
_NAME = r"[a-z0-9][-a-z0-9._]{0,127}"
_VERSION = r"(?::\w[-\w.]{0,127}(?:@sha256:[0-9a-f]{64})?|@sha256:[0-9a-f]{64})"
_WITH_REGISTRY = re.compile(
    rf"(?<![-\w./:@])([-a-z0-9]{{1,63}}(?:\.[-a-z0-9]{{1,63}}){{1,8}}(?::[0-9]{{1,5}})?(?:/{_NAME}){{1,8}}{_VERSION})"
)
"""A reference that is unmistakable anywhere in a text."""
_REFERENCE = rf"{_NAME}(?::[0-9]{{1,5}}(?=/))?(?:/{_NAME}){{0,8}}{_VERSION}?"
_IMAGE_KEY = r"(?i:image(?:[-_]?(?:name|ref|reference))?)"
_AFTER_KEY = re.compile(rf"""{_IMAGE_KEY}["']? {{0,8}}[=: ] {{0,8}}["']?({_REFERENCE})(?=["'\s,}}]|$)""")
"""A reference after a flag, variable or key whose name ends in `image`, `imageName` or the like."""
_NO_IMAGES = ("true", "false", "null")


@dataclass(slots=True)
class Findings:
    """References, each with the first file that has it."""

    containers: dict[str, str] = field(default_factory=dict)
    """Those of containers and of image volumes."""
    others: dict[str, str] = field(default_factory=dict)
    """Those in other fields, such as `imageName`, and in flags, variables and ConfigMaps. An operator may start them, or they may name something
    else, such as a virtual machine's disk."""

    def scan(self, text: str, file: str) -> None:
        """Add the images in a stream of YAML documents."""
        for document in documents_of(text, file):
            if field_at(document, "kind") in (DEFINITION, "Secret"):  # warnings must not quote a Secret
                continue
            for image, certain in _images(document, ""):
                (self.containers if certain else self.others).setdefault(image, file)
            data = field_at(document, "data") if field_at(document, "kind") == "ConfigMap" else None
            for key, value in data.items() if isinstance(data, dict) else ():
                self.others |= {image: file for image in _mentions(f"{key}={value}") if image not in self.others}

    def rename(self, changes: Sequence[object]) -> None:
        """Change the images of containers as the list `images` of a Kustomization says."""
        for change in changes:
            if isinstance(change, dict):
                self.containers = {_renamed(image, change): file for image, file in self.containers.items()}

    def doubt_invalid(self) -> None:
        """Count images of containers as only mentioned if they are no references, as when a part of them comes from the cluster."""
        for text in list(self.containers):
            try:
                container_reference(text)
            except InvalidReference:
                self.others[text] = self.containers.pop(text)

    def references(self, listed: Sequence[str], excluded: Sequence[str], own_registry: str) -> tuple[list[str], dict[str, str]]:
        """Return the images to pack, and those that a site without internet would lack, each with its file."""
        wanted = {container_reference(text) for text in listed}
        inside = {}
        for text, file in self.containers.items():
            if _is_excluded(text, excluded):
                continue
            try:
                ref = container_reference(text)
            except InvalidReference as error:
                remedy = "give its variables defaults in image.yaml" if file.endswith(".tmpl") else "correct it, or exclude it"
                raise InvalidReference(f"scanning {file}: {error.message}", remedy=remedy) from error
            if ref.registry == own_registry:
                inside[ref] = file
            else:
                wanted.add(ref)
        served = {(ref.repository, ref.tag_or_digest) for ref in wanted}
        packed = {str(ref) for ref in wanted}
        lacking = {str(ref): file for ref, file in inside.items() if (ref.repository, ref.tag_or_digest) not in served}
        unpacked = (text for text in self.others if _full_name(text) not in packed and text not in self.containers)
        lacking |= {text: self.others[text] for text in unpacked if not _is_excluded(text, excluded)}
        return sorted(packed), lacking


def documents_of(text: str, file: str) -> list[object]:
    """Return the documents of a manifest. Raises InvalidReference if it cannot be read."""
    try:
        return yaml_reader.load_manifests(text, _MAX_SIZE)
    except yaml_reader.UNREADABLE as error:
        raise InvalidReference(f"reading {file}: the manifest {yaml_reader.describe(error)}") from None


def _images(value: object, parent: str) -> Iterator[tuple[str, bool]]:
    """Every image below the value, and whether a kubelet pulls it. `parent`: the key of the value, or of the list that it is in."""
    if image := _named_in_field(parent, value):
        yield image, False
    if isinstance(value, list):
        if parent in ("args", "command"):
            yield from ((image, False) for image in _mentions(" ".join(map(str, value))))
        for item in value:
            yield from _images(item, parent)
    if not isinstance(value, dict) or _is_for_windows(value):
        return
    if parent == "env":
        yield from ((image, False) for image in _mentions(f"{value.get('name')}={value.get('value', '')}"))
    for key, item in value.items():
        if not isinstance(item, str):
            yield from _images(item, str(key))
        elif key == "image" and item.strip() not in ("", _PLACEHOLDER):
            yield item.strip(), parent in _CONTAINER_LISTS
        elif item and (parent, key) == ("image", "reference"):
            yield item.strip(), True
        else:
            yield from _images(item, str(key))


def _named_in_field(key: str, value: object) -> str:
    """Return the image that a field seems to name, by its key or by the form of its value; empty if it names none."""
    is_image_key = re.search(rf"{_IMAGE_KEY}s?$", key) is not None
    match value:
        case {"repository": str(repository)} if is_image_key and repository:
            name = "/".join(str(part) for part in (field_at(value, "registry"), repository) if part)
            tag = field_at(value, "tag")
            return f"{name}:{tag}" if tag else name
        case str() if value not in (*_NO_IMAGES, _PLACEHOLDER):
            form = _REFERENCE if is_image_key else _WITH_REGISTRY.pattern
            return value if re.fullmatch(form, value) else ""
    return ""


def _is_for_windows(pod: Mapping[str, object]) -> bool:
    return "windows" in (field_at(pod, "nodeSelector", "kubernetes.io/os"), field_at(pod, "os", "name"))


def _mentions(text: str) -> Iterator[str]:
    """Yield what looks like the reference of an image in a text."""
    yield from _WITH_REGISTRY.findall(text)
    yield from (found for found in _AFTER_KEY.findall(text) if found not in (*_NO_IMAGES, _PLACEHOLDER))


def _renamed(image: str, change: Mapping[str, object]) -> str:
    name = re.sub(rf"{_VERSION}$", "", image)
    if name != change.get("name"):
        return image
    tag = f":{change['newTag']}" if change.get("newTag") else ""
    digest = f"@{change['digest']}" if change.get("digest") else ""
    return f"{change.get('newName') or name}{tag + digest or image.removeprefix(name)}"


def _full_name(text: str) -> str:
    try:
        return str(container_reference(text))
    except InvalidReference:  # it may name something else than a container image
        return text


def _is_excluded(text: str, patterns: Sequence[str]) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in patterns for name in (text, _full_name(text)))
