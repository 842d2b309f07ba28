"""What the state record keeps of an image, and how the same image is asked for again. Pure.

A reference keeps the meaning that it had at first use: neither a tag that is pushed again nor a newer SealCluster changes a running cluster.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, replace

from sealcluster.api.built_in import add_on_name
from sealcluster.api.images import ClusterImage
from sealcluster.core.builtin import ChartScan, Origin, inputs_of, is_built_in, is_chart, recipe_of
from sealcluster.core.digest import digest
from sealcluster.core.images import ImageInfo
from sealcluster.core.state import ImageRecord, StateRecord


@dataclass(frozen=True, slots=True)
class Request:
    """The arguments of `Images.resolve` for one image."""

    name: str
    ref: str
    digest: str = ""
    origin: Origin | None = None
    """Only for the name of a built-in image, and for a chart."""


def request_for(state: StateRecord, image: ClusterImage, arch: str) -> Request:
    """How to ask for an entry of `spec.images`."""
    name, ref = str(image.name), str(image.ref)
    record = _record_for(state, image, arch)
    if is_chart(ref):
        return _chart_request(record, image, arch)
    if is_built_in(ref) and image.recipe is None and _means_docker_hub(state, record, ref):
        return Request(name, ref, state.image_digest(name, ref, arch), Origin(docker_hub=True))
    same_recipe = record is not None and image.recipe in (None, record.recipe)
    return _request(record if same_recipe else None, name, ref, arch, Origin(image.recipe or 0))


def scan_digest(image: ClusterImage) -> str:
    """Return the identity of the settings that choose the container images of a chart; empty for other entries."""
    if not is_chart(image.ref):
        return ""
    return digest(json.dumps([image.values, image.chart.dump() if image.chart is not None else None], sort_keys=True))


def _chart_request(record: ImageRecord | None, image: ClusterImage, arch: str) -> Request:
    settings = image.chart
    scan = ChartScan(images=settings.images, excluded=settings.exclude_images) if settings is not None else ChartScan()
    if record is None or (record.ref, record.scan) != (image.ref, scan_digest(image)):
        return Request(image.name, image.ref, "", Origin(scan=scan))
    return Request(image.name, image.ref, record.digests.get(arch, ""), Origin(inputs=record.inputs.get(arch, {}), scan=scan))


def step_request(record: ImageRecord | None, rootfs: ImageInfo, ref: str, arch: str) -> Request:
    """How to ask for an image on the way to `rootfs`. A built-in one gets the same recipe."""
    on_docker_hub = is_built_in(rootfs.ref) and not recipe_of(rootfs)
    recipe = recipe_of(rootfs) if is_built_in(rootfs.ref) else 0
    return _request(record, rootfs.name, ref, arch, Origin(recipe, docker_hub=on_docker_hub))


def recorded(record: ImageRecord | None, image: ImageInfo, arch: str, scan: str = "") -> ImageRecord:
    """The record with this image. What it had for other architectures stays if reference and recipe are the same."""
    recipe = recipe_of(image) if is_built_in(image.ref) else 0
    if record is None or (record.ref, record.recipe, record.scan) != (image.ref, recipe, scan):
        record = ImageRecord(image.ref, recipe=recipe, scan=scan)
    inputs = {arch: {item.source: item.digest for item in inputs_of(image)}} if recipe or scan else {}
    return replace(record, digests={**record.digests, arch: image.digest}, inputs={**record.inputs, **inputs})


def _record_for(state: StateRecord, image: ClusterImage, arch: str) -> ImageRecord | None:
    """Return the record of this entry. An edit that is taken back before the control plane has followed means what still runs."""
    latest, ran = state.images.get(image.name), state.ran.images.get(image.name)
    entries = ((entry["name"], entry["ref"], entry.get("recipe")) for entry in state.ran.spec.get("images", ()))
    if ran is None or ran.ref != image.ref or (image.name, image.ref, image.recipe) not in entries:
        return latest
    same_image = latest is not None and (latest.ref, latest.recipe) == (ran.ref, ran.recipe)
    return latest if same_image and arch not in ran.digests else ran


def _request(record: ImageRecord | None, name: str, ref: str, arch: str, new: Origin) -> Request:
    if record is None or record.ref != ref:
        return Request(name, ref, "", new if is_built_in(ref) else None)
    origin = Origin(record.recipe, record.inputs.get(arch, {}), docker_hub=not record.recipe)
    return Request(name, ref, record.digests.get(arch, ""), origin if is_built_in(ref) else None)


def _means_docker_hub(state: StateRecord, record: ImageRecord | None, ref: str) -> bool:
    """True if the cluster has pulled this repository under its short name. Its other tags then come from there too."""
    if record is None and add_on_name(ref):
        return False
    if record is None:
        return (
            state.init.initialized and not state.images and not state.adopted
        )  # made by a release that recorded no images, and had none built in
    return not record.recipe and record.ref.partition(":")[0] == ref.partition(":")[0]
