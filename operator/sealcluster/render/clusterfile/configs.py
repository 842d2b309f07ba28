"""Converts a sealos Config object to an entry of spec.configs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from sealcluster.render.configs import STRATEGIES
from sealcluster.render.kubeadm.inputs import FieldError

_FIELDS = ("path", "data", "strategy", "match")


def convert_config(
    document: Mapping[str, Any],
    number: int,
    images: Sequence[Mapping[str, Any]],
    notes: list[str],
) -> dict[str, Any]:
    """Return the entry, and add to `notes` what is dropped. `images` is spec.images. Raises FieldError."""
    metadata, spec = document.get("metadata"), document.get("spec")
    where = f"Config {metadata.get('name', number) if isinstance(metadata, Mapping) else number}"
    if not isinstance(spec, Mapping):
        raise FieldError(f"{where}: spec", "must be a map")
    if not isinstance(spec.get("path"), str) or not spec["path"]:
        raise FieldError(f"{where}: spec.path", "must be the path of a file in the image")
    if not isinstance(spec.get("data"), str):
        raise FieldError(f"{where}: spec.data", "must be text: begin it with |")
    strategy = spec.get("strategy") or "override"
    if strategy not in STRATEGIES:
        raise FieldError(f"{where}: spec.strategy", f"{strategy!r} must be one of {', '.join(STRATEGIES)}")
    unknown = [name for name in spec if name not in _FIELDS]
    notes += [f"{where}: spec.{name} is dropped: it is none of {', '.join(_FIELDS)}" for name in unknown]
    config = {"path": spec["path"].removeprefix("./"), "strategy": strategy, "data": spec["data"]}
    if spec.get("match"):
        matching = [image["name"] for image in images if _short(image["ref"]) == _short(str(spec["match"]))]
        if not matching:
            raise FieldError(f"{where}: spec.match", f"matches {spec['match']}, which is not an image of this cluster")
        config["match"] = matching[0]
    return config


def _short(ref: str) -> str:
    return ref.removeprefix("docker.io/")
