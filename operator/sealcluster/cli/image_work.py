"""Carries out the subcommands of `sealcluster image`, with the store and the network settings that `run` uses."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import TypeVar

import typer

from sealcluster.api.built_in import ADD_ONS, OPERATOR, forms, own_version
from sealcluster.api.remedies import on_command_line
from sealcluster.cli import errors
from sealcluster.cli.context import Context, emit, present, show
from sealcluster.cli.environment import image_settings
from sealcluster.cli.errors import print_message
from sealcluster.cli.input import text_files
from sealcluster.cli.input.image_names import image_name, image_reference
from sealcluster.cli.input.pod_network import Network
from sealcluster.cli.input.registry_logins import WorkstationLogins
from sealcluster.cli.options import Format, RegistryOptions
from sealcluster.cli.output import images as output
from sealcluster.cli.output.heartbeat import Heartbeat
from sealcluster.cli.output.terminal import echo
from sealcluster.cli.state.settings import Settings
from sealcluster.core.errors import SealError, invalid_spec
from sealcluster.core.images.builtin import DEFAULT_NETWORK, ChartScan, Origin, is_built_in, is_chart, newest_release
from sealcluster.core.images.resolved import VERSION, ImageInfo, version_numbers
from sealcluster.core.observed_cluster import ARCHITECTURES
from sealcluster.core.ports import PullAuth
from sealcluster.core.versions.upgrade_path import minors_between
from sealcluster.images.assembly import export, image_file
from sealcluster.images.assembly.build_context import BuildContext
from sealcluster.images.assembly.export import Images, Saved
from sealcluster.images.builtin.check import Finding, check_sources
from sealcluster.images.builtin.recipe import revision_up_to
from sealcluster.images.builtin.releases import stable_address
from sealcluster.images.errors import ImageAuthFailed
from sealcluster.images.operator import publish
from sealcluster.images.reference import DEFAULT_REGISTRY, RegistryReference, parse_reference
from sealcluster.images.service import ImageService
from sealcluster.images.settings import ImageSettings

T = TypeVar("T")
_REGISTRY = re.compile(r"(?:localhost|[^/@:]*\.[^/@:]*|[^/@:]+(?=:))(?::[0-9]+)?(?:/[^/@:]+)*")
"""A first part without a dot or a port would be the name of a user of Docker Hub."""


@dataclass(frozen=True)
class ImageWork:
    """One command with its shared options."""

    context: Context
    registries: RegistryOptions
    format: Format
    architectures: Sequence[str]
    """Empty: the command's default."""
    recipe: int
    logins: WorkstationLogins

    def build(self, source: str, file: Path | None, tag: str | None) -> None:
        """Builds a built-in image or a directory. A name without a version is a directory if there is one."""
        directory = Path(source)
        if is_built_in(source) and not (":" not in source and directory.is_dir()):
            if tag:
                raise invalid_spec("reading --tag: a built-in image keeps its name", "to name it otherwise, use `sealcluster image push`")
            target = file or Path(f"{source.replace(':', '-')}.tar")
            self._save(source, target, lambda _, build: export.collect(build, source, self.architectures, self.recipe))
            return
        if not directory.is_dir():
            raise invalid_spec(f"building {source}: there is no such directory", f"name a directory, {forms('or')}")
        name = tag or image_name(directory.resolve().name)
        parse_reference(name)
        archive = file or Path(f"{image_name(name)}.tar")

        async def images(_: ImageService, build: BuildContext) -> Images:
            from sealcluster.cli.input.manifests import warn_of_empty_keys  # noqa: PLC0415 - it loads the API's models
            from sealcluster.images.assembly.directory import build_directory  # noqa: PLC0415 - it loads the template engine

            built = await build_directory(build, directory, name, self.architectures or ARCHITECTURES[:1], [archive], print_message)
            if (settings := directory / image_file.NAME).is_file():
                warn_of_empty_keys(text_files.read(settings), settings)
            return {name: {arch: await export.assembled(build, info) for arch, info in built.items()}}

        self._save(name, archive, images)

    def bundle(
        self,
        texts: Sequence[str],
        manifest: Path | None,
        file: Path,
        upgrade_from: str | None,
        network: Network | None,
        add_ons: Sequence[str],
    ) -> None:
        """Writes all images, and those on the way to the first one, to one archive."""
        from sealcluster.cli.input.add_ons import add_on_refs, with_network_images  # noqa: PLC0415 - it loads the models and the rules

        if file.suffix != ".tar":
            raise invalid_spec(f"reading --file: --mirror would not take {file} for an archive", "let its name end in .tar")
        content: list[tuple[str, Origin]] = []
        logins = PullAuth()
        if manifest is not None:
            from sealcluster.cli.input.bundle_content import bundle_content  # noqa: PLC0415 - it loads the models and the rules

            content, logins = bundle_content(manifest)
        if not (content or texts):
            raise invalid_spec(f"writing {file}: there is no image to bundle", "name images, or a SealCluster with --manifest FILE")
        listed = [ref for ref, _ in content]
        refs = with_network_images([image_reference(text) for text in texts], network, listed)
        refs += add_on_refs(add_ons, [*listed, *refs])
        content += [(ref, Origin()) for ref in refs]

        async def images(service: ImageService, build: BuildContext) -> Images:
            build = replace(build, auth=replace(build.auth, auths=logins.auths))
            root, origin = content[0]
            steps = await _steps(service, build.auth, root, upgrade_from) if upgrade_from is not None else []
            return await self._collect(build, [*content, *((step, origin) for step in steps)])

        self._save(file.name, file, images)

    async def _collect(self, build: BuildContext, content: Sequence[tuple[str, Origin]]) -> Images:
        """Returns the images of a bundle, and warns of what its charts lack."""
        found: Images = {}
        for ref, origin in content:
            if is_chart(ref):
                images, warnings = await export.chart(build, ref, self.architectures, origin.scan or ChartScan())
                found |= images
                for warning in warnings:
                    print_message(f"warning: {warning}")
                continue
            images = await export.collect(build, ref, self.architectures, origin.recipe or self.recipe, origin.minimums)
            for name, image in images.items():
                if not name or found.setdefault(name, image) != image:
                    problem = f"another image is named {name} too" if name else "its image has no name"
                    raise invalid_spec(f"bundling {ref}: {problem}", "give it a name of its own, with `sealcluster image build --tag`")
        return found

    def inspect(self, text: str) -> None:
        """Shows an image."""
        ref = image_reference(text)

        async def work(service: ImageService, build: BuildContext) -> list[ImageInfo]:
            wanted = self.architectures or ARCHITECTURES[:1]
            origin = Origin(revision_up_to(self.recipe, ref) if is_built_in(ref) else 0)
            return [await service.resolve(image_name(ref), ref, arch, build.auth, _report, origin=origin) for arch in wanted]

        documents = [output.document(info) for info in self._run(ref, work)]
        present(self.format, [line for document in documents for line in (*output.lines(document), "")][:-1], {"images": documents})

    def push(self, text: str, target_text: str) -> None:
        """Pushes one image with all its architectures."""
        target = parse_reference(target_text)
        if not isinstance(target, RegistryReference) or target.digest or "/" not in target_text:
            raise invalid_spec(f"pushing to {target_text}: it does not name a tag in a registry", "write REGISTRY/REPOSITORY:TAG")
        ref = image_reference(text)

        async def work(service: ImageService, build: BuildContext) -> tuple[str, list[Saved]]:
            images = await export.collect(build, ref, self.architectures, self.recipe)
            if len(images) > 1:
                raise invalid_spec(f"pushing {ref}: the archive contains {', '.join(images)}", f"name one: {ref}:{next(iter(images))}")
            [image] = images.values()
            return await service.push(build, image, target), export.listing({str(target): image})

        digest, pushed = self._run(str(target), work)
        document = {"digest": digest, "images": [asdict(image) for image in pushed]}
        present(self.format, [*output.listing(pushed), f"pushed {target}@{digest}"], document)

    def push_operator(self, text: str) -> None:
        """Pushes the operator's container image and chart, and shows the command that installs them."""
        registry, version, ref = text.removeprefix("oci://").rstrip("/"), own_version(), f"{OPERATOR}:v{own_version()}"
        if not _REGISTRY.fullmatch(registry):
            remedy = "write HOST[:PORT][/PATH] or docker.io/ACCOUNT, with no tag or https://; for HTTP, add --insecure-registry HOST:PORT"
            raise invalid_spec(f"pushing to {text.rpartition('@')[2][:200]!a}: it does not name a registry", remedy)
        on_docker_hub = publish.place_in(registry, OPERATOR, version).registry == DEFAULT_REGISTRY
        if on_docker_hub and registry.count("/") != 1:
            raise invalid_spec(f"pushing to {registry}: Docker Hub needs an account, and has no nested names", "write docker.io/ACCOUNT")

        async def work(service: ImageService, build: BuildContext) -> tuple[list[str], list[str]]:
            architectures, recipe = self.architectures or ARCHITECTURES, revision_up_to(self.recipe, ref)
            image, chart = await publish.places(service, build.auth, registry, version, _report)
            operator = await publish.operator_parts(service, build, ref, architectures, recipe, _report)
            pushed = await publish.push_operator(service, build, operator, (image, chart))
            helm_needs_login = await service.is_private(chart) and not self.logins.helm_has(chart.registry)
            needs_secret = await service.is_private(image)
            return pushed, output.install_commands(chart, self._helm_options(chart), helm_login=helm_needs_login, pull_secret=needs_secret)

        (image, chart), commands = self._run(registry, work)
        if self.format is not Format.TEXT:
            emit({"image": image, "chart": chart, "command": commands[-1], "preparation": commands[:-1]}, self.format)
            return
        first = "set REGISTRY_USER and REGISTRY_PASSWORD to a login that may pull from the private repository, and " if commands[1:] else ""
        show([f"pushed {image}", f"pushed {chart}", "", f"To install the operator, {first}run:", *(f"  {line}" for line in commands)])

    def _helm_options(self, chart: RegistryReference) -> list[str]:
        """Returns the options with which Helm reaches the registry as this command did."""
        if chart.host in self._settings().plain_http:
            return ["--plain-http"]
        return ["--ca-file", str(self.registries.registry_ca)] if self.registries.registry_ca else []

    def check(self, refs: Sequence[str]) -> None:
        """Checks all sources, and exits with a code that tells the result."""
        for ref in refs:
            if not is_built_in(ref):
                raise invalid_spec(f"checking {ref}: it is not a built-in image", f"name {forms('or')}")
        findings = self._run("sources", lambda _, build: self._findings(build, refs))
        document = {"sources": [asdict(finding) for finding in findings]}
        present(self.format, output.findings(findings), document)
        raise typer.Exit(errors.BLOCKED if any(finding.problem for finding in findings) else 0)

    async def _findings(self, build: BuildContext, refs: Sequence[str]) -> list[Finding]:
        """Returns a finding for each source of these images. Without any: of those that `run` would choose."""
        from sealcluster.cli.input.versions import default_releases  # noqa: PLC0415 - it loads the models and the rules
        from sealcluster.images.builtin.lookup import Lookup  # noqa: PLC0415 - only this command needs it

        findings = []
        if not refs:
            source = stable_address().rpartition("/")[0]
            try:
                refs = await default_releases(Lookup(self._settings(), build, self.architectures))
                findings.append(Finding(source))
            except SealError as error:  # the other sources may still answer
                refs = [DEFAULT_NETWORK, *(newest_release(name) for name in (*ADD_ONS, OPERATOR))]
                findings.append(Finding(source, error.message, on_command_line(error.remedy)))
        return findings + await check_sources(build, self.recipe, refs, self.architectures or ARCHITECTURES)

    def _save(self, name: str, file: Path, images: Callable[[ImageService, BuildContext], Awaitable[Images]]) -> None:
        if not file.absolute().parent.is_dir():
            raise invalid_spec(f"writing {file}: there is no directory {file.parent}", "create it, or correct --file")
        if file.exists() and not file.is_file():
            raise invalid_spec(f"writing {file}: it is not a regular file", "name a file with --file")

        async def work(service: ImageService, build: BuildContext) -> list[Saved]:
            return await export.save(build, await images(service, build), file)

        saved = self._run(name, work)
        present(self.format, [*output.listing(saved), f"wrote {file}"], {"file": str(file), "images": [asdict(image) for image in saved]})

    def _run(self, name: str, work: Callable[[ImageService, BuildContext], Awaitable[T]]) -> T:
        settings, auth = self._settings(), PullAuth(workstation=self.logins.find if self.logins.files else None)

        async def session() -> T:
            service = ImageService(settings)
            try:
                async with service.build_context(name, auth, _report) as build:
                    return await work(service, build)
            finally:
                await service.close()

        try:
            with Heartbeat(lambda: print_message(f"still working ({name})")):
                return self.context.environment.run(session())
        except ImageAuthFailed as error:
            if not error.from_mirror:
                files = ", ".join(str(file.path) for file in self.logins.files) or "none found"
                error.remedy = f"check the name, and run `docker login` or `podman login`, or pass --auth-file (files with logins: {files})"
            raise

    def _settings(self) -> ImageSettings:
        options = self.registries
        settings = Settings().updated(options.insecure_registry, options.registry_ca, options.mirror)
        return image_settings(self.context.common.root, settings)


async def _steps(service: ImageService, auth: PullAuth, root: str, oldest: str) -> list[str]:
    """Returns the images of all minor versions between the oldest one in a cluster and that of `root`."""
    given = re.fullmatch(r"v?(1\.[0-9]{1,3})(\.[0-9]{1,3})?", oldest)
    wanted = VERSION.search(root.partition("@")[0].rpartition(":")[2])
    if given is None:
        raise invalid_spec(f"reading --upgrade-from: {oldest!a} is not a version", "write it as vX.Y.Z")
    if wanted is None or version_numbers(wanted[0]) < version_numbers(f"{given[1]}.0"):
        raise invalid_spec(f"reading --upgrade-from: the tag of {root} is no version after {oldest}", "name the new root file system first")
    minors = minors_between(f"{given[1]}.0", (), wanted[0])
    known = await service.newest_patches(root, auth) if minors else {}
    if missing := [number for number in minors if number not in known]:
        raise invalid_spec(f"bundling the way to {root}: its source names no release of {', '.join(missing)}", "list these images yourself")
    return [known[number] for number in minors]


def _report(line: str) -> None:
    echo(line, err=True)
