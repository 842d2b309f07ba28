"""Builds a cluster image from a directory with manifests and Helm charts, together with the container images that these use."""

from __future__ import annotations

import os
import shlex
import tempfile
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from sealcluster.api.network import Endpoint, Network, Registry
from sealcluster.core.add_ons.add_on import ADD_ON, KUSTOMIZATION, Chart, charts_in, is_manifest
from sealcluster.core.images.builtin import BUILT_FROM, built_from
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.objects import field_at
from sealcluster.images.assembly import image_file
from sealcluster.images.assembly.assemble import EXECUTABLE, PLAIN, Blueprint, assemble
from sealcluster.images.assembly.build_context import BuildContext
from sealcluster.images.assembly.containers import find_containers, pull_containers, registry_tree
from sealcluster.images.assembly.helm import helm_program, render_chart
from sealcluster.images.assembly.image_file import ImageFile
from sealcluster.images.assembly.scan import Findings, documents_of
from sealcluster.images.cluster_image import label
from sealcluster.images.errors import InvalidReference
from sealcluster.images.layers.parts import TEMPLATE_SUFFIX
from sealcluster.readers import user_text
from sealcluster.render.gotemplate.budget import TemplateError
from sealcluster.render.gotemplate.template import render

_LISTS = "images/shim/"
"""Where directories that were made for sealos list container images."""
_FOREIGN = {
    "Kubefile": "move its LABEL, ENV and CMD to labels, env and cmd in image.yaml",
    "registry": "remove it, and list its container images under images in image.yaml",
    BUILT_FROM: "remove it: the build writes this file",
}
"""What a directory must not contain, because the build would ignore or replace it, and the remedy."""


async def build_directory(
    build: BuildContext, directory: Path, name: str, architectures: Sequence[str], leave_out: Collection[Path], warn: Callable[[str], None]
) -> dict[str, ImageInfo]:
    """Return the image by architecture. `leave_out`: files that are no part of it, such as the archive that is being written."""
    paths, settings = await build.run(_read, directory, leave_out)
    charts = charts_in(paths)
    labels = dict(settings.labels)
    if not label(labels, "type"):
        labels["sealos.io.type"] = "application"
    cmd = _commands(directory, paths, charts, labels) if settings.cmd is None else settings.cmd
    if settings.cmd is None and cmd:
        labels.setdefault(ADD_ON, "true")
    findings = await build.run(_scan_manifests, paths, settings.env)
    await _scan_charts(build, directory, paths, settings.env, findings)
    references, lacking = findings.references(settings.images, settings.exclude, f"{Registry().domain}:{Registry().port}")
    for text, file in lacking.items():
        warn(f"{file} names the image {text[:200]!a}, which is not packed; if pods need it, list it under images in image.yaml")
    files = await build.run(lambda: {path: (file, EXECUTABLE if file.stat().st_mode & 0o100 else PLAIN) for path, file in paths.items()})
    images = {}
    for arch in architectures:
        containers = await find_containers(build, references, arch, {})
        await pull_containers(build, containers, arch)
        listed = built_from(container.input for container in containers), PLAIN
        blueprint = Blueprint(name, arch, labels, settings.env, cmd, {**files, BUILT_FROM: listed}, registry_tree(containers))
        images[arch] = await assemble(build, blueprint)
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


def _commands(directory: Path, paths: Collection[str], charts: Sequence[Chart], labels: Mapping[str, str]) -> list[str]:
    """Return the commands with which earlier releases and other tools install an add-on. Manifests often use the kinds that a chart defines."""
    if label(labels, "type") != "application":
        return []
    commands = [shlex.join(["helm", "upgrade", "--install", *chart.arguments, "--create-namespace"]) for chart in charts]
    if any(map(is_manifest, paths)):
        source = "--kustomize manifests" if KUSTOMIZATION in paths else "--recursive --filename manifests"
        commands.append(f"kubectl apply --server-side --force-conflicts {source}")
    if not commands:
        raise InvalidReference(
            f"building {directory}: it contains nothing to install",
            remedy="put manifests into manifests/ or charts into charts/NAME/, or list commands under cmd in image.yaml",
        )
    return commands


def _scan_manifests(paths: Mapping[str, Path], env: Mapping[str, str]) -> Findings:
    findings, data = Findings(), _template_data(paths, env)
    texts = {path.removesuffix(TEMPLATE_SUFFIX): (_rendered(file, data), str(file)) for path, file in paths.items() if is_manifest(path)}
    for text, file in texts.values():
        findings.scan(text, file)
    # An inner Kustomization is applied before the one that includes it.
    for path in sorted((path for path in texts if path.endswith("/kustomization.yaml")), key=lambda path: -path.count("/")):
        for document in documents_of(*texts[path]):
            changes = field_at(document, "images")
            findings.rename(changes if isinstance(changes, list) else ())
    return findings


async def _scan_charts(build: BuildContext, directory: Path, paths: Mapping[str, Path], env: Mapping[str, str], findings: Findings) -> None:
    charts = charts_in(paths)
    if not charts:
        return
    with tempfile.TemporaryDirectory() as scratch:
        async with helm_program(build) as helm:
            for chart in charts:
                ready = await build.run(_with_rendered_values, chart, paths, env, Path(scratch))
                await build.run(findings.scan, await render_chart(helm, directory, ready), str(directory / chart.path))


def _with_rendered_values(chart: Chart, paths: Mapping[str, Path], env: Mapping[str, str], scratch: Path) -> Chart:
    """Return the chart with a rendered copy of its values, if these are a template."""
    template = paths.get(f"charts/{chart.release}.values.yaml{TEMPLATE_SUFFIX}")
    if template is None:
        return chart
    copy = scratch / f"{chart.release}.yaml"
    copy.write_text(_rendered(template, _template_data(paths, env)), encoding="utf-8")
    return replace(chart, values=(str(copy),))


def _template_data(paths: Mapping[str, Path], env: Mapping[str, str]) -> dict[str, object]:
    """Return what templates see in a cluster with the default settings and values."""
    network, endpoint, registry = Network(), Endpoint(), Registry()
    cluster = {
        "podSubnet": network.pods,
        "serviceSubnet": network.services,
        "dnsDomain": network.dns_domain,
        "apiServerHost": endpoint.domain,
        "apiServerPort": endpoint.port,
        "registryDomain": registry.domain,
        "registryPort": registry.port,
    }
    variables = {**env, **{name: str(value) for name, value in cluster.items()}}
    file = paths.get("values.yaml")
    defaults = next(iter(documents_of(_text(file), str(file))), None) if file is not None else None
    values = defaults if isinstance(defaults, dict) else {}
    facts = {"hasLoadBalancers": False, "hasSeveralHosts": False, "firstAddress": ""}
    return {**variables, "Env": variables, "Values": {**variables, **values}, "Cluster": facts}


def _rendered(file: Path, data: Mapping[str, object]) -> str:
    """Return the text of a file, rendered if it is a template."""
    try:
        return render(_text(file), data, name=str(file)) if file.name.endswith(TEMPLATE_SUFFIX) else _text(file)
    except TemplateError as error:
        raise InvalidReference(str(error), remedy="correct the template, or give its variables defaults in image.yaml") from error
