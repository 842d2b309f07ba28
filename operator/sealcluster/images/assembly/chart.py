"""Builds the cluster image of somebody else's Helm chart (`chart:REPOSITORY/NAME:VERSION`), with the container images that it uses."""

from __future__ import annotations

import hashlib
import io
import re
from collections.abc import Collection
from dataclasses import astuple, dataclass, replace
from itertools import accumulate
from urllib.parse import quote, urljoin, urlsplit

from sealcluster.api.network import Registry
from sealcluster.api.remedies import joined
from sealcluster.core.add_ons.add_on import ADD_ON, SUPPORTED_KUBERNETES
from sealcluster.core.digest import digest
from sealcluster.core.images.builtin import BUILT_FROM, UNCERTAIN, UNPACKED, ChartScan, Input, Origin, built_from
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.objects import field_at, printable
from sealcluster.images.assembly.assemble import PLAIN, Blueprint, assemble
from sealcluster.images.assembly.build_context import BuildContext
from sealcluster.images.assembly.chart_index import choose_version, versions_in
from sealcluster.images.assembly.chart_scan import scan_chart
from sealcluster.images.assembly.containers import container_reference, find_containers, pull_containers, registry_tree
from sealcluster.images.digest import hex_of
from sealcluster.images.errors import ArchMismatch, DigestMismatch, ImageAuthFailed, ImageCorrupt, ImageNotFound, InvalidReference, TooLarge
from sealcluster.images.manifest import Descriptor, load_json
from sealcluster.images.store import records
from sealcluster.readers import yaml_reader
from sealcluster.render.part_files import tar_files

_REF = re.compile(r"chart:((?:https?|oci)://(?:[-a-zA-Z0-9._:/~]|%[0-9a-fA-F]{2})+)/([-a-zA-Z0-9._]+):([-a-zA-Z0-9.+]+)")
_PACKED = "charts/chart.tgz"
_CHART_LAYERS = ("application/vnd.cncf.helm.chart.content.v1.tar+gzip", "application/tar+gzip")
_DEFAULT_PORTS = {"http": 80, "https": 443}
_MAX_INDEX = 64 << 20
_MAX_CHART = 16 << 20
_MAX_UNPACKED = 16 << 10
"""Characters of the list of unpacked images, which the state record keeps."""
_UNPACKED_SOURCE = "unpacked"
_UNCERTAIN_SOURCE = "uncertain"
"""These two stand among the inputs for the warnings of the scan, so that the same image can be built again without one."""


@dataclass(frozen=True, slots=True)
class _Place:
    """Where a chart is."""

    repository: str
    name: str
    version: str


async def known_chart_image(build: BuildContext, ref: str, arch: str, wanted: str, origin: Origin) -> ImageInfo | None:
    """Return the image that `chart_image` has built for the same arguments, if the store still has it."""
    return await build.run(lambda: records.load_resolution(build.store, _key(build, ref, arch, wanted, origin)))


def _key(build: BuildContext, ref: str, arch: str, wanted: str, origin: Origin) -> str:
    # What one user was allowed to pull must not become available to another.
    logins = repr(sorted(build.auth.auths.items())) + (" and the workstation's" if build.auth.workstation else "")
    how = digest(wanted or repr(astuple(origin.scan or ChartScan())), logins)
    return records.resolution_key(build.store, f"{ref} {how}", arch, None)


async def chart_image(build: BuildContext, ref: str, arch: str, wanted: str, origin: Origin) -> ImageInfo:
    """Build the image, and remember it in the store. `wanted` is the digest that a cluster recorded: no other image will do."""
    info = await build_chart(build, ref, arch, origin)
    if wanted not in ("", info.digest):
        raise DigestMismatch(
            f"building {ref}: its sources give {info.digest}, but this cluster uses {wanted}",
            remedy="the chart was published again under the same version; set another version in spec.images",
        )
    for meaning in {wanted, info.digest}:
        await build.run(
            lambda text: records.save_resolution(build.store, _key(build, ref, arch, text, origin), hex_of(info.digest)), meaning
        )
    return info


async def build_chart(build: BuildContext, ref: str, arch: str, origin: Origin) -> ImageInfo:
    """Build the image of a chart. With recorded inputs, it has just the container images that it had."""
    place = _place(ref)
    foreign = replace(build, sources=build.sources.for_users())
    build.meter.report("downloading the chart")
    packed = await download_chart(foreign, ref, origin.inputs.get(ref, ""))
    labels = {"sealos.io.type": "application", ADD_ON: "true", SUPPORTED_KUBERNETES: await build.run(_constraint, packed, ref)}
    if origin.inputs:
        references = [source for source in origin.inputs if source not in (ref, _UNPACKED_SOURCE, _UNCERTAIN_SOURCE)]
        labels[UNPACKED] = origin.inputs.get(_UNPACKED_SOURCE, "")
        doubt = origin.inputs.get(_UNCERTAIN_SOURCE, "")
    else:
        scan = origin.scan or ChartScan()
        findings, doubt = await scan_chart(build, place.name, packed, scan)
        references, lacking = findings.references(scan.images, scan.excluded, f"{Registry().domain}:{Registry().port}")
        labels[UNPACKED] = _listed(lacking)
        if "*" in scan.excluded:  # nothing that the scan has missed would be packed
            doubt = ""
    try:
        containers = await find_containers(foreign, references, arch, origin.inputs)
        await pull_containers(foreign, containers, arch)
    except (ImageNotFound, ImageAuthFailed, ArchMismatch) as error:
        error.remedy = joined(error.remedy, "to leave this container image out, list it in chart.excludeImages")
        raise
    inputs = [Input(place.name, place.version, ref, f"sha256:{hashlib.sha256(packed).hexdigest()}"), *(each.input for each in containers)]
    inputs += [Input("not packed", "", _UNPACKED_SOURCE, labels[UNPACKED])] if labels[UNPACKED] else []
    if doubt:
        labels[UNCERTAIN] = doubt
        inputs.append(Input("not known", "", _UNCERTAIN_SOURCE, doubt))
    files = {_PACKED: (packed, PLAIN), BUILT_FROM: (built_from(inputs), PLAIN)}
    return await assemble(build, Blueprint(ref, arch, labels, {}, (), files, registry_tree(containers)))


def _listed(images: Collection[str]) -> str:
    """Return the names of images as one text. If there are hundreds, it ends with the number of those that do not fit."""
    names = [printable(image) for image in images]
    fitting = sum(length <= _MAX_UNPACKED for length in accumulate(len(name) + len(", ") for name in names))
    rest = [f"and {len(names) - fitting} more"] if fitting < len(names) else []
    return ", ".join(names[:fitting] + rest)


async def download_chart(build: BuildContext, ref: str, recorded: str = "") -> bytes:
    """Return the archive of the chart `chart:REPOSITORY/NAME:VERSION`. `recorded` is the digest that it had before, if any."""
    place = _place(ref)
    if place.repository.startswith("oci://"):
        return await _from_registry(build, f"{place.repository}/{place.name}", place.version)
    return await _from_index(build, place, recorded)


def _place(ref: str) -> _Place:
    found = _REF.fullmatch(ref)
    if found is None:
        raise InvalidReference(
            f"reading {ref[:200]!a}: it names no chart", remedy="write chart:https://REPOSITORY/NAME:VERSION, or with oci://"
        )
    return _Place(found[1].rstrip("/"), found[2], found[3])


async def _from_index(build: BuildContext, place: _Place, recorded: str) -> bytes:
    """Download a chart from a repository with an index.yaml."""
    address = f"{place.repository}/index.yaml"
    listed = await build.run(versions_in, await build.sources.read_url(address, build.auth, _MAX_INDEX), place.name, address)
    entry = choose_version(listed, place.version, recorded)
    if entry is None:
        versions = printable(", ".join(each.version for each in listed[:5]))
        remedy = f"use one of its versions, such as {versions}" if listed else "check the name of the chart"
        raise ImageNotFound(f"reading {address}: it has no chart {place.name} in version {place.version}", remedy=remedy)
    if entry.url.startswith("oci://"):
        return await _from_registry(build, entry.url, entry.version)
    packed = await build.sources.read_url(chart_url(address, entry.url), build.auth, _MAX_CHART, index=address)
    if entry.digest not in ("", hashlib.sha256(packed).hexdigest()):
        raise DigestMismatch(f"pulling the chart {place.name}: it does not have the digest that {address} states")
    return packed


def chart_url(index: str, listed: str) -> str:
    """Return the whole URL of a chart that an index lists. On the server of the index, it spells host and port as the index' URL does."""
    try:
        base, url = urlsplit(index), urlsplit(urljoin(index, quote(listed, safe="%/:?#[]@!$&'()*+,;=")))
        origins = {(each.scheme, each.hostname, each.port or _DEFAULT_PORTS.get(each.scheme)) for each in (base, url)}
    except ValueError:
        raise ImageCorrupt(f"reading {index}: the URL of the chart has an invalid host or port") from None
    # A login in the URL would show in messages.
    server = base.netloc if len(origins) == 1 else url.netloc.rpartition("@")[2]
    return url._replace(netloc=server, fragment="").geturl()


async def _from_registry(build: BuildContext, url: str, version: str) -> bytes:
    """Download a chart from an OCI registry, in this version unless the URL has a tag or a digest. Tags cannot have a plus sign."""
    has_version = ":" in url.rpartition("/")[2]
    name = url if has_version else f"{url}:{version}"
    ref = container_reference(name.removeprefix("oci://").replace("+", "_"))
    _, data = await build.sources.manifest(ref, ref.tag_or_digest, build.auth)
    match load_json(data, f"the manifest of {ref}"):
        case {"layers": list(layers)}:
            layer = next((each for each in layers if field_at(each, "mediaType") in _CHART_LAYERS), None)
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
