"""Builds the cluster image of somebody else's Helm chart (`chart:REPOSITORY/NAME:VERSION`), with the container images that it uses."""

from __future__ import annotations

import hashlib
import io
import re
import tarfile
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from urllib.parse import urljoin

from sealcluster.api.network import Registry
from sealcluster.core.add_ons import ADD_ON, SUPPORTED_KUBERNETES, Chart
from sealcluster.core.builtin import BUILT_FROM, UNPACKED, ChartScan, Input, Origin, built_from
from sealcluster.core.digest import digest
from sealcluster.core.images import ImageInfo
from sealcluster.core.objects import field_at, printable
from sealcluster.images.assembly.assemble import PLAIN, Blueprint, assemble
from sealcluster.images.assembly.build_context import BuildContext
from sealcluster.images.assembly.containers import container_reference, find_containers, pull_containers, registry_tree
from sealcluster.images.assembly.helm import helm_program, render_chart
from sealcluster.images.assembly.scan import Findings
from sealcluster.images.digest import hex_of
from sealcluster.images.errors import DigestMismatch, ImageCorrupt, ImageNotFound, InvalidReference, TooLarge
from sealcluster.images.manifest import Descriptor, load_json
from sealcluster.images.store import records
from sealcluster.readers import yaml_reader
from sealcluster.render.part_files import tar_files

_REF = re.compile(r"chart:((?:https?|oci)://[-a-zA-Z0-9._:/~]+)/([-a-zA-Z0-9._]+):([-a-zA-Z0-9.+]+)")
_PACKED = "charts/chart.tgz"
_CHART_LAYER = "application/vnd.cncf.helm.chart.content.v1.tar+gzip"
_MAX_INDEX = 32 << 20
_MAX_CHART = 16 << 20
_MAX_DEPTH = 4
_UNPACKED_SOURCE = "unpacked"
"""Stands among the inputs for the warnings of the scan, so that the same image can be built again without one."""


@dataclass(frozen=True, slots=True)
class _Place:
    """Where a chart is."""

    repository: str
    name: str
    version: str


async def chart_image(build: BuildContext, ref: str, arch: str, wanted: str, origin: Origin) -> ImageInfo:
    """Return the image from the store, or else build it. `wanted` is the digest that a cluster recorded: no other image will do."""
    scan = origin.scan or ChartScan()

    def key(meaning: str) -> str:
        # What one user was allowed to pull must not become available to another.
        how = digest(meaning or repr((scan.values, scan.images, scan.excluded)), repr(sorted(build.auth.auths.items())))
        return records.resolution_key(build.store, f"{ref} {how}", arch, None)

    if known := await build.run(lambda: records.load_resolution(build.store, key(wanted))):
        return known
    info = await build_chart(build, ref, arch, origin)
    if wanted not in ("", info.digest):
        raise DigestMismatch(
            f"building {ref}: its sources give {info.digest}, but this cluster uses {wanted}",
            remedy="the chart was published again under the same version; set another version in spec.images",
        )
    for meaning in {wanted, info.digest}:
        await build.run(lambda text: records.save_resolution(build.store, key(text), hex_of(info.digest)), meaning)
    return info


async def build_chart(build: BuildContext, ref: str, arch: str, origin: Origin) -> ImageInfo:
    """Build the image of a chart. With recorded inputs, it has just the container images that it had."""
    place = _place(ref)
    foreign = replace(build, sources=build.sources.for_users())
    build.meter.report("downloading the chart")
    packed = await download_chart(foreign, ref)
    labels = {"sealos.io.type": "application", ADD_ON: "true", SUPPORTED_KUBERNETES: await build.run(_constraint, packed, ref)}
    if origin.inputs:
        references = [source for source in origin.inputs if source not in (ref, _UNPACKED_SOURCE)]
        labels[UNPACKED] = origin.inputs.get(_UNPACKED_SOURCE, "")
    else:
        references, lacking = await _scan(build, place, packed, origin.scan or ChartScan())
        labels[UNPACKED] = printable(", ".join(lacking))
    containers = await find_containers(foreign, references, arch, origin.inputs)
    await pull_containers(foreign, containers, arch)
    inputs = [Input(place.name, place.version, ref, f"sha256:{hashlib.sha256(packed).hexdigest()}"), *(each.input for each in containers)]
    inputs += [Input("not packed", "", _UNPACKED_SOURCE, labels[UNPACKED])] if labels[UNPACKED] else []
    files = {_PACKED: (packed, PLAIN), BUILT_FROM: (built_from(inputs), PLAIN)}
    return await assemble(build, Blueprint(ref, arch, labels, {}, (), files, registry_tree(containers)))


async def download_chart(build: BuildContext, ref: str) -> bytes:
    """Return the archive of the chart `chart:REPOSITORY/NAME:VERSION`."""
    place = _place(ref)
    return await (_from_registry if place.repository.startswith("oci://") else _from_index)(build, place)


def _place(ref: str) -> _Place:
    found = _REF.fullmatch(ref)
    if found is None:
        raise InvalidReference(
            f"reading {ref[:200]!a}: it names no chart", remedy="write chart:https://REPOSITORY/NAME:VERSION, or with oci://"
        )
    return _Place(*found.groups())


async def _from_index(build: BuildContext, place: _Place) -> bytes:
    """Download a chart from a repository with an index.yaml."""
    address = f"{place.repository}/index.yaml"
    entries = await build.run(_entries, await build.sources.read_url(address, build.auth, _MAX_INDEX), place, address)
    entry = next((each for each in entries if str(each.get("version")).lstrip("v") == place.version.lstrip("v")), None)
    urls = entry.get("urls") if entry is not None else None
    if entry is None or not isinstance(urls, list) or not urls:
        versions = printable(", ".join(str(each.get("version")) for each in entries[:5]))
        remedy = f"use one of its versions, such as {versions}" if entries else "check the name of the chart"
        raise ImageNotFound(f"reading {address}: it has no chart {place.name} in version {place.version}", remedy=remedy)
    url = urljoin(address, str(urls[0]))
    if url.startswith("oci://"):
        repository, _, last = url.rpartition("/")
        return await _from_registry(build, _Place(repository, last.partition(":")[0], last.partition(":")[2] or place.version))
    packed = await build.sources.read_url(url, build.auth, _MAX_CHART)
    if entry.get("digest") and hashlib.sha256(packed).hexdigest() != str(entry["digest"]).removeprefix("sha256:"):
        raise DigestMismatch(f"pulling the chart {place.name}: it does not have the digest that {address} states")
    return packed


def _entries(index: bytes, place: _Place, address: str) -> list[Mapping[str, object]]:
    remedy = "check that this is the URL of a Helm repository; if it is very large, use its oci:// address"
    try:
        documents = yaml_reader.load_manifests(index.decode(), 2 * _MAX_INDEX)
    except yaml_reader.UNREADABLE as error:
        raise ImageCorrupt(f"reading {address}: it {yaml_reader.describe(error)}", remedy=remedy) from None
    if not documents or not isinstance(field_at(documents[0], "entries"), dict):
        raise ImageCorrupt(f"reading {address}: it is no list of charts", remedy=remedy)
    entries = documents[0]["entries"].get(place.name)
    return [each for each in entries if isinstance(each, dict)] if isinstance(entries, list) else []


async def _from_registry(build: BuildContext, place: _Place) -> bytes:
    """Download a chart from an OCI registry. Tags cannot have a plus sign."""
    ref = container_reference(f"{place.repository.removeprefix('oci://')}/{place.name}:{place.version.replace('+', '_')}")
    _, data = await build.sources.manifest(ref, ref.tag, build.auth)
    match load_json(data, f"the manifest of {ref}"):
        case {"layers": list(layers)}:
            layer = next((each for each in layers if field_at(each, "mediaType") == _CHART_LAYER), None)
        case _:
            layer = None
    if layer is None or not isinstance(layer.get("size"), int) or not isinstance(layer.get("digest"), str):
        raise ImageCorrupt(f"pulling {ref}: it is no Helm chart", remedy="check its name")
    if not 0 < layer["size"] <= _MAX_CHART:
        raise TooLarge(f"pulling {ref}: the chart is larger than {_MAX_CHART >> 20} MiB")
    blob = Descriptor(hex_of(layer["digest"]), layer["size"])
    await build.run(build.store.hold, blob.digest)
    await build.sources.blob(ref, blob, build.auth, lambda _: None)
    return await build.run(build.store.path(blob.digest).read_bytes)


def _constraint(packed: bytes, ref: str) -> str:
    """Return the versions of Kubernetes that a chart supports; empty if it does not say."""
    files = tar_files(io.BytesIO(packed), lambda path: path.split("/")[1:] == ["Chart.yaml"], ref)
    try:
        return str(yaml_reader.load(next(iter(files.values())).decode())[0].get("kubeVersion") or "")[:256]
    except (*yaml_reader.UNREADABLE, StopIteration, IndexError, AttributeError):
        raise ImageCorrupt(f"reading {ref}: it has no readable Chart.yaml") from None


async def _scan(build: BuildContext, place: _Place, packed: bytes, scan: ChartScan) -> tuple[list[str], dict[str, str]]:
    """Render the chart, and return the container images to pack and those that it only mentions."""
    findings, release = Findings(), re.sub(r"[^a-z0-9]+", "-", place.name.lower()).strip("-")[:53]
    with tempfile.TemporaryDirectory() as scratch:
        await build.run(_write_for_helm, Path(scratch), packed, scan.values)
        async with helm_program(build) as helm:
            text = await render_chart(helm, Path(scratch), Chart(release, "chart.tgz", release, ("values.json",)), scan.kubernetes)
    await build.run(findings.scan, text, f"the chart {place.name}")
    return findings.references(scan.images, scan.excluded, f"{Registry().domain}:{Registry().port}")


def _write_for_helm(folder: Path, packed: bytes, values: str) -> None:
    """Write the values, and the chart without its schemas: Helm would follow their references to any file or URL of this computer."""
    (folder / "values.json").write_text(values)
    (folder / "chart.tgz").write_bytes(_without_schemas(packed, depth=0))


def _without_schemas(packed: bytes, depth: int) -> bytes:
    if depth > _MAX_DEPTH:
        raise TooLarge(f"reading the chart: its subcharts are nested more than {_MAX_DEPTH} levels deep")
    result = io.BytesIO()
    with tarfile.open(fileobj=result, mode="w:gz", compresslevel=1) as tar:
        for path, data in tar_files(io.BytesIO(packed), lambda path: "values.schema.json" not in path, "the chart").items():
            content = _without_schemas(data, depth + 1) if path.rstrip("/.\\").endswith(".tgz") else data
            member = tarfile.TarInfo(path)
            member.size = len(content)
            tar.addfile(member, io.BytesIO(content))
    return result.getvalue()
