"""Gives the subcommands of `sealcluster image` the image service, with the store and the network settings that `run` uses."""

from __future__ import annotations

import sys
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar

import typer

from sealcluster.cli.context import Context
from sealcluster.cli.environment import network_settings
from sealcluster.cli.input import text_files
from sealcluster.cli.options import RegistryOptions
from sealcluster.cli.state.records import Settings
from sealcluster.core.ports import PullAuth

if TYPE_CHECKING:
    from sealcluster.images.assembly.workshop import Workshop
    from sealcluster.images.service import ImageService

T = TypeVar("T")


def with_service(context: Context, registries: RegistryOptions, work: Callable[[ImageService], Awaitable[T]]) -> T:
    """Returns the result of some work with the image service."""
    from sealcluster.images.service import ImageService  # noqa: PLC0415 - slow to load; most commands need none
    from sealcluster.images.settings import ImageSettings  # noqa: PLC0415 - as above

    settings = Settings().updated(registries.insecure_registry, registries.registry_ca, registries.mirror)
    mirror, proxy, no_proxy = network_settings(settings)
    context.common.root.mkdir(mode=0o700, parents=True, exist_ok=True)
    image_settings = ImageSettings(
        store=context.common.root / ".store",
        plain_http=frozenset(settings.insecure_registries),
        extra_ca=text_files.read(Path(settings.registry_ca)) if settings.registry_ca else "",
        proxy=proxy,
        no_proxy=frozenset(no_proxy),
        mirror=mirror,
    )

    async def session() -> T:
        service = ImageService(image_settings)
        try:
            return await work(service)
        finally:
            await service.close()

    return context.environment.run(session())


def in_workshop(context: Context, registries: RegistryOptions, name: str, work: Callable[[Workshop], Awaitable[T]]) -> T:
    """Returns the result of a build."""

    async def build(service: ImageService) -> T:
        async with service.workshop(name, PullAuth(), report) as shop:
            return await work(shop)

    return with_service(context, registries, build)


def report(line: str) -> None:
    """Prints a line of progress."""
    typer.echo(line, err=True, file=sys.stderr)
