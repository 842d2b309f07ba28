"""Builds a cluster image from a directory with manifests and Helm charts, together with the container images that these use."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from sealcluster.api.network import Endpoint, Network, Registry
from sealcluster.core import user_text
from sealcluster.core.builtin import BUILT_FROM, built_from
from sealcluster.core.images import ImageInfo
from sealcluster.images.assembly import image_file
from sealcluster.images.assembly.assemble import EXECUTABLE, PLAIN, Blueprint, assemble
from sealcluster.images.assembly.containers import container_reference, find_containers, pull_containers, registry_tree
from sealcluster.images.assembly.helm import Chart, helm_program, render_chart
from sealcluster.images.assembly.image_file import ImageFile
from sealcluster.images.assembly.scan import Findings
from sealcluster.images.assembly.workshop import Workshop
from sealcluster.images.cluster_image import label
from sealcluster.images.errors import InvalidReference
from sealcluster.images.layers.parts import TEMPLATE_SUFFIX
from sealcluster.render.gotemplate.budget import TemplateError
from sealcluster.render.gotemplate.template import render

_MANIFESTS = (".yaml", ".yml", ".json")
_LISTS = "images/shim/"
"""Where directories that were made for sealos list container images."""
_PACKED_CHART = re.compile(r"charts/([^/]+?)(?:-v?[0-9]+\.[0-9]+\.[0-9][^/]*)?\.tgz")
_CHART = re.compile(r"charts/([^/]+)/Chart\.yaml")
_FOREIGN = {
    "Kubefile": "move its LABEL, ENV and CMD to labels, env and cmd in image.yaml",
    "registry": "remove it, and list its container images under images in image.yaml",
    BUILT_FROM: "remove it: the build writes this file",
}
"""What a directory must not contain, because the build would ignore or replace it, and the remedy."""


async def build_directory(
    shop: Workshop, directory: Path, name: str, architectures: Sequence[str], leave_out: Collection[Path], warn: Callable[[str], None]
) -> dict[str, ImageInfo]:
    """Return the image by architecture. `leave_out`: files that are no part of it, such as the archive that is being written."""
    paths, settings = await shop.run(_read, directory, leave_out)
    charts = _charts(paths)
    labels = dict(settings.labels)
    if not label(labels, "type"):
        labels["sealos.io.type"] = "application"
    cmd = _commands(directory, paths, charts, labels) if settings.cmd is None else settings.cmd
    findings = await shop.run(_scan_manifests, paths, settings.env)
    if charts:
        async with helm_program(shop) as helm:
            for chart in charts:
                await shop.run(findings.scan, await render_chart(helm, directory, chart), str(directory / chart.path))
    references = _references(findings, settings.images, warn)
    files = await shop.run(lambda: {path: (file, EXECUTABLE if file.stat().st_mode & 0o100 else PLAIN) for path, file in paths.items()})
    images = {}
    for arch in architectures:
        containers = await find_containers(shop, references, arch, {})
        await pull_containers(shop, containers, arch)
        listed = built_from(container.input for container in containers), PLAIN
        blueprint = Blueprint(name, arch, labels, settings.env, cmd, {**files, BUILT_FROM: listed}, registry_tree(containers))
        images[arch] = await assemble(shop, blueprint)
    return images


def _read(directory: Path, leave_out: Collection[Path]) -> tuple[dict[str, Path], ImageFile]:
    """The files of the image by path, and its settings."""
    for name, remedy in _FOREIGN.items():
        if (directory / name).exists() and not (name == "Kubefile" and (directory / image_file.NAME).exists()):
            raise InvalidReference(f"building {directory}: the build cannot use {name}", remedy=remedy)
    unwanted = {file.resolve() for file in leave_out}
    paths = {file.relative_to(directory).as_posix(): file for file in _walk(directory) if file.resolve() not in unwanted}
    own = paths.pop(image_file.NAME, None)
    settings = image_file.read_image_file(own) if own else ImageFile()
    lines = [line.partition("#")[0].strip() for path, file in paths.items() if path.startswith(_LISTS) for line in _text(file).splitlines()]
    return paths, replace(settings, images=(*settings.images, *filter(None, lines)))


def _walk(directory: Path) -> Iterator[Path]:
    """All files except hidden ones. A link may not lead outside, so that no foreign file gets into an image unnoticed."""

    def fail(error: OSError) -> None:
        raise error

    for folder, folders, names in os.walk(directory, onerror=fail):
        folders[:] = sorted(name for name in folders if not name.startswith("."))
        linked = [name for name in folders if Path(folder, name).is_symlink()]
        for file in (Path(folder, name) for name in sorted([*names, *linked]) if not name.startswith(".")):
            if not file.is_file() or not file.resolve().is_relative_to(directory.resolve()):
                raise InvalidReference(f"building {directory}: {file} is not a regular file in it", remedy="copy the content there")
            if not str(file).isprintable():
                raise InvalidReference(f"building {directory}: the name {str(file)!a} is not printable UTF-8", remedy="rename the file")
            yield file


def _text(file: Path) -> str:
    """Not `user_text.read`: manifests can be larger than anything that people type, and templates must be UTF-8."""
    try:
        return user_text.plain(file.read_text(encoding="utf-8"))
    except UnicodeDecodeError:
        raise InvalidReference(f"reading {file}: the file is not UTF-8 text", remedy="save it as UTF-8") from None


def _charts(paths: Collection[str]) -> list[Chart]:
    charts = []
    for path in sorted(paths):
        if found := _CHART.fullmatch(path) or _PACKED_CHART.fullmatch(path):
            values = f"charts/{found[1]}.values.yaml"
            charts.append(Chart(found[1], path.removesuffix("/Chart.yaml"), values if values in paths else ""))
    return charts


def _is_manifest(path: str) -> bool:
    return path.startswith("manifests/") and path.removesuffix(TEMPLATE_SUFFIX).endswith(_MANIFESTS)


def _commands(directory: Path, paths: Collection[str], charts: Sequence[Chart], labels: Mapping[str, str]) -> list[str]:
    """Charts come first, because manifests often use the kinds that a chart defines."""
    if label(labels, "type") != "application":
        return []
    commands = [shlex.join(["helm", "upgrade", "--install", *chart.arguments, "--create-namespace"]) for chart in charts]
    if any(map(_is_manifest, paths)):
        source = "--kustomize manifests" if "manifests/kustomization.yaml" in paths else "--recursive --filename manifests"
        commands.append(f"kubectl apply --server-side --force-conflicts {source}")
    if not commands:
        raise InvalidReference(
            f"building {directory}: it contains nothing to install",
            remedy="put manifests into manifests/ or charts into charts/NAME/, or list commands under cmd in image.yaml",
        )
    return commands


def _scan_manifests(paths: Mapping[str, Path], env: Mapping[str, str]) -> Findings:
    """Templates are rendered as for a cluster with the default settings."""
    network, endpoint, registry = Network(), Endpoint(), Registry()
    cluster = {
        "podSubnet": network.pod_subnet,
        "serviceSubnet": network.service_subnet,
        "dnsDomain": network.dns_domain,
        "apiServerHost": endpoint.domain,
        "apiServerPort": endpoint.port,
        "registryDomain": registry.domain,
        "registryPort": registry.port,
    }
    variables = {**env, **{name: str(value) for name, value in cluster.items()}}
    findings = Findings()
    for path, file in paths.items():
        if not _is_manifest(path):
            continue
        try:
            findings.scan(render(_text(file), variables, name=str(file)) if path.endswith(TEMPLATE_SUFFIX) else _text(file), str(file))
        except TemplateError as error:
            raise InvalidReference(str(error), remedy="correct the template, or give its variables defaults in image.yaml") from error
    return findings


def _references(findings: Findings, listed: Sequence[str], warn: Callable[[str], None]) -> list[str]:
    """The images to pack. Warns of those that a site without internet would lack."""
    own_registry = f"{Registry().domain}:{Registry().port}"
    wanted = {container_reference(text) for text in listed}
    inside = {}
    for text, file in findings.containers.items():
        try:
            ref = container_reference(text)
        except InvalidReference as error:
            raise InvalidReference(
                f"scanning {file}: {error.message}", remedy="correct it, or give its variables defaults in image.yaml"
            ) from error
        if ref.registry == own_registry:
            inside[ref] = file
        else:
            wanted.add(ref)
    served = {(ref.repository, ref.tag_or_digest) for ref in wanted}
    lacking = {str(ref): file for ref, file in inside.items() if (ref.repository, ref.tag_or_digest) not in served}
    lacking |= {text: file for text, file in findings.others.items() if text not in listed and text not in findings.containers}
    for text, file in lacking.items():
        warn(f"{file} names the image {text[:200]!a}, which is not packed; if pods need it, list it under images in image.yaml")
    return [str(ref) for ref in wanted]
