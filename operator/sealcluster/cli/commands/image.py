"""`sealcluster image`: builds cluster images."""

from __future__ import annotations

from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from sealcluster.cli.context import emit, make_context, show
from sealcluster.cli.image_session import in_workshop
from sealcluster.cli.options import CommonOptions, Format, OutputOptions, RegistryOptions
from sealcluster.cli.typer_support import Command, flatten_options

if TYPE_CHECKING:
    from sealcluster.images.assembly.export import Saved
    from sealcluster.images.assembly.workshop import Workshop

# ruff: noqa: PLC0415 - the image adapter is slow to load, and all other commands start through this module too

group = typer.Typer(no_args_is_help=True, help="Build, inspect and move cluster images.", rich_markup_mode=None)


def build(
    ctx: typer.Context,
    source: Annotated[str, typer.Argument(metavar="SOURCE", help="kubernetes:vX.Y.Z or flannel:vX.Y.Z.")],
    registries: RegistryOptions,
    output: OutputOptions,
    common: CommonOptions,
    file: Annotated[Path | None, typer.Option(metavar="FILE", dir_okay=False, help="Archive to write (default: NAME.tar).")] = None,
    arch: Annotated[list[str] | None, typer.Option(metavar="ARCH", help="amd64 (default) or arm64. Repeatable.")] = None,
) -> None:
    """Build a cluster image and write it to an OCI archive."""
    from sealcluster.images.assembly import export

    target = file or Path(f"{source.replace(':', '-')}.tar")

    async def work(shop: Workshop) -> list[Saved]:
        return await export.save(shop, {source: await export.built_in(shop, source, arch or ["amd64"])}, target)

    saved = in_workshop(make_context(ctx, common), registries, source, work)
    if output.format is Format.TEXT:
        show([*(f"{image.name}  {image.arch}  {image.digest}" for image in saved), f"wrote {target}"])
    else:
        emit({"file": str(target), "images": [asdict(image) for image in saved]}, output.format)


group.command("build", cls=Command, short_help="Build an image and write it to an archive.")(flatten_options(build))
