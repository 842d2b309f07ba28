"""Checks that every source of a built-in image answers, without downloading the large files."""

from __future__ import annotations

from collections.abc import Awaitable, Sequence
from dataclasses import dataclass

from sealcluster.api.built_in import OPERATOR
from sealcluster.api.remedies import on_command_line
from sealcluster.core.errors import SealError
from sealcluster.core.images.builtin import KUBERNETES
from sealcluster.images.assembly.build_context import BuildContext, together
from sealcluster.images.assembly.chart import download_chart
from sealcluster.images.assembly.containers import check_configuration, find_first_container
from sealcluster.images.builtin.builder import read_document
from sealcluster.images.builtin.kubeadm import constants_address, kubeadm_images
from sealcluster.images.builtin.recipe import Download, load_recipe, revision_up_to
from sealcluster.images.operator.package import locked_wheels


@dataclass(frozen=True, slots=True)
class Finding:
    """The result for one source."""

    source: str
    problem: str = ""
    remedy: str = ""


async def check_sources(build: BuildContext, revision: int, refs: Sequence[str], architectures: Sequence[str]) -> list[Finding]:
    """Return a finding for each source, also after one has failed."""
    findings = []
    for ref in refs:
        recipe = load_recipe(revision_up_to(revision, ref), ref)
        containers = list(recipe.containers(ref).values())
        if ref.startswith(f"{KUBERNETES}:"):
            release = recipe.release(ref)
            findings.append(await _finding(constants_address(release), _add_kubeadm_images(build, release, containers)))
        files = [_finding(download.url, _file(build, download)) for arch in architectures for download in recipe.downloads(ref, arch)]
        files += [_finding(document.url, read_document(build, document)) for document in recipe.documents(ref)]
        if chart := recipe.chart(ref):
            files.append(_finding(chart, download_chart(build, chart)))
        if recipe.name == OPERATOR:
            addresses = dict.fromkeys(wheel.address for arch in architectures for wheel in locked_wheels(arch))
            files += [_finding(address, _wheel(build, address)) for address in addresses]
        wanted: list[Sequence[str]] = [[text] for text in containers]
        if optional := recipe.optional_container(ref):
            wanted.append(optional)
        images = [_finding(f"{choices[0]} ({arch})", _container(build, choices, arch)) for arch in architectures for choices in wanted]
        findings += await together([*files, *images])
    return findings


async def _finding(source: str, check: Awaitable[object]) -> Finding:
    try:
        await check
    except SealError as error:
        return Finding(source, error.message, on_command_line(error.remedy))
    return Finding(source)


async def _add_kubeadm_images(build: BuildContext, release: str, containers: list[str]) -> None:
    constants = await build.sources.read(constants_address(release))
    containers += kubeadm_images(release, constants.decode(errors="replace")).references


async def _file(build: BuildContext, download: Download) -> None:
    await build.sources.checksum(download.checksum, download.url)
    await build.sources.probe(download.url)


async def _wheel(build: BuildContext, address: str) -> None:
    async with build.downloads:
        await build.sources.probe(address)


async def _container(build: BuildContext, choices: Sequence[str], arch: str) -> None:
    """Registries send blobs from other hosts than manifests, and a firewall may block only those. So the smallest blob is pulled too."""
    container = await find_first_container(build, choices, arch)
    await build.run(build.store.hold, container.manifest.config.digest)
    await build.sources.blob(container.ref, container.manifest.config, build.auth, lambda _: None)
    await check_configuration(build, container, arch)
