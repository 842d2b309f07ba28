"""`sealcluster image`: builds, inspects and moves cluster images. The work itself is in `image_work`, which is slow to load."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from sealcluster.cli.context import Context
from sealcluster.cli.input.pod_network import Network
from sealcluster.cli.options import AddOnsOption, OutputOptions, RegistryOptions
from sealcluster.cli.typer_support import Command, flatten_options

if TYPE_CHECKING:
    from sealcluster.cli.image_work import ImageWork


class Arch(StrEnum):
    """Values of --arch."""

    AMD64 = "amd64"
    ARM64 = "arm64"


@dataclass(frozen=True)
class _OwnOptions:
    """What all subcommands take."""

    arch: Annotated[list[Arch] | None, typer.Option("--arch", metavar="ARCH", help="amd64 or arm64. Repeatable.")] = None
    recipe: Annotated[int | None, typer.Option(metavar="REVISION", min=1, help="Recipe of built-in images (default: the newest).")] = None
    auth_file: Annotated[
        Path | None,
        typer.Option(
            metavar="FILE", envvar="REGISTRY_AUTH_FILE", dir_okay=False, help="Logins for registries (default: Docker's and Podman's)."
        ),
    ] = None


@dataclass(frozen=True)
class ImageOptions(OutputOptions, RegistryOptions, _OwnOptions):
    """The options that all image commands have. The help lists those of the last base first."""


def _work(options: ImageOptions, context: Context) -> ImageWork:
    from sealcluster.cli.image_work import ImageWork  # noqa: PLC0415 - slow to load; other commands do not need it
    from sealcluster.cli.input.registry_logins import WorkstationLogins  # noqa: PLC0415 - as above

    architectures, logins = [str(arch) for arch in dict.fromkeys(options.arch or ())], WorkstationLogins(options.auth_file)
    return ImageWork(context, options, options.format, architectures, options.recipe or 0, logins)


def build(
    source: Annotated[str, typer.Argument(metavar="SOURCE", help="A built-in name such as kubernetes:vX.Y.Z, or a directory.")],
    options: ImageOptions,
    context: Context,
    file: Annotated[Path | None, typer.Option(metavar="FILE", dir_okay=False, help="Archive to write (default: SOURCE.tar).")] = None,
    tag: Annotated[str | None, typer.Option(metavar="NAME", help="Name of a directory's image in the archive.")] = None,
) -> None:
    """Build a cluster image, by default for amd64, and write it to an OCI archive.

    A directory has manifests in manifests/ and Helm charts in charts/. Their container images are packed too.
    """
    _work(options, context).build(source, file, tag)


def bundle(
    file: Annotated[Path, typer.Option(metavar="FILE", dir_okay=False, help="Archive to write. Its name ends in .tar.")],
    options: ImageOptions,
    context: Context,
    images: Annotated[
        list[str] | None, typer.Argument(metavar="IMAGE", help="Cluster images as for `run`, the root file system first.")
    ] = None,
    manifest: Annotated[
        Path | None,
        typer.Option(metavar="FILE", allow_dash=True, help="Take the images of this SealCluster, and pack its charts with their values."),
    ] = None,
    upgrade_from: Annotated[
        str | None, typer.Option(metavar="VERSION", help="Oldest version in the cluster. Adds the minor versions in between.")
    ] = None,
    network: Annotated[
        Network | None, typer.Option(metavar="NAME", help="Pod network to add, as for `run`: flannel, cilium or none.")
    ] = None,
    add_ons: AddOnsOption = None,
) -> None:
    """Write one archive with all images that a cluster or its upgrade needs, by default for amd64.

    At a site without internet, pass the archive to --mirror. The references in the cluster's spec stay the same.
    """
    _work(options, context).bundle(images or (), manifest, file, upgrade_from, network, add_ons or ())


def inspect(
    image: Annotated[str, typer.Argument(metavar="IMAGE", help="A built-in name, a reference or a file.")],
    options: ImageOptions,
    context: Context,
) -> None:
    """Show what a cluster image contains and what it was built from. Pulls or builds it if the store lacks it."""
    _work(options, context).inspect(image)


def push(
    image: Annotated[str, typer.Argument(metavar="IMAGE", help="A built-in name, a reference or an OCI archive.")],
    target: Annotated[str, typer.Argument(metavar="TARGET", help="REGISTRY/REPOSITORY:TAG.")],
    options: ImageOptions,
    context: Context,
) -> None:
    """Push a cluster image to a registry: all architectures of an archive, else by default amd64. Its digest stays the same."""
    _work(options, context).push(image, target)


def push_operator(
    registry: Annotated[str, typer.Argument(metavar="REGISTRY", help="HOST[:PORT][/PATH], below which both get a repository.")],
    options: ImageOptions,
    context: Context,
) -> None:
    """Push the operator's container image, by default for both architectures, and its Helm chart. Print the `helm install` command.

    The image is assembled from this installation of SealCluster, or taken from a bundle in --mirror.
    """
    _work(options, context).push_operator(registry)


def check(
    options: ImageOptions,
    context: Context,
    images: Annotated[
        list[str] | None,
        typer.Argument(metavar="IMAGE", help="Built-in names (default: all, in the versions that `run` would install)."),
    ] = None,
) -> None:
    """Check that every source of the built-in images answers, by default for both architectures. Downloads no large file."""
    _work(options, context).check(images or [])


group = typer.Typer(no_args_is_help=True, rich_markup_mode=None)
for command, summary in (
    (build, "Build an image and write it to an archive."),
    (bundle, "Write one archive for a site without internet."),
    (inspect, "Show what an image contains."),
    (push, "Push an image to a registry."),
    (push_operator, "Push the operator's image and chart to a registry."),
    (check, "Check the sources of the built-in images."),
):
    group.command(cls=Command, short_help=summary)(flatten_options(command))
