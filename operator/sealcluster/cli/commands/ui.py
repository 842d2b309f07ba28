"""`sealcluster ui`."""

from __future__ import annotations

import asyncio
import os
import secrets
import sys
import tempfile
import webbrowser
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from sealcluster.cli.context import Context
from sealcluster.cli.environment import selected_namespace
from sealcluster.cli.options import ManagementOptions
from sealcluster.cli.output.terminal import print_secret

if TYPE_CHECKING:
    from sealcluster.kube.client import KubeClient
    from sealcluster.ui.clusters import Reader

LOOPBACK = "127.0.0.1"


def ui(
    management: ManagementOptions,
    context: Context,
    port: Annotated[
        int, typer.Option(metavar="PORT", show_default=False, help="Port on 127.0.0.1 (default: a free one).", min=0, max=65535)
    ] = 0,
    browser: Annotated[bool, typer.Option(help="Open the page in the browser, if there is a desktop.")] = True,
) -> None:
    """Show all clusters in a browser, until interrupted. Changes nothing. Of the hosts, it asks only the API servers of self-managed clusters.

    `kubectl seal ui` shows the SealClusters of a management cluster that your kubeconfig may read. The address contains a secret, so that other users
    of this workstation see nothing.
    """
    try:
        if management.given or context.program.startswith("kubectl"):
            context.environment.run(_managed(context, management, port, browser=browser))
        else:
            from sealcluster.cli.live_records import LiveRecords  # noqa: PLC0415 - it imports aiohttp, which is slow to load

            context.environment.run(serve(LiveRecords(context), port, browser=browser))
    except KeyboardInterrupt:
        return  # the normal end


async def _managed(context: Context, management: ManagementOptions, port: int, *, browser: bool) -> None:
    from sealcluster.ui.clusters import KubeReader  # noqa: PLC0415 - it imports aiohttp, which is slow to load

    async with context.environment.management_client(management.kubeconfig, management.context) as client:
        namespaces = (management.namespace,) if management.namespace else await _readable(client, management)
        await serve(KubeReader(client, namespaces), port, browser=browser)


async def _readable(client: KubeClient, management: ManagementOptions) -> tuple[str, ...]:
    """All namespaces (an empty tuple) if the user may list SealClusters there, else the one of the kubeconfig's context."""
    from sealcluster.kube.errors import Refused  # noqa: PLC0415 - the client is slow to load; most commands need none
    from sealcluster.kube.resources import SEALCLUSTERS  # noqa: PLC0415 - the same

    try:
        await client.first(SEALCLUSTERS)
    except Refused:
        return (selected_namespace(management),)
    return ()


async def serve(reader: Reader, port: int, *, browser: bool) -> None:
    """Serves the page on loopback. A random path keeps out other users of this computer, and pages of other sites."""
    from aiohttp import web  # noqa: PLC0415 - slow to load; most commands need none

    from sealcluster.ui.server import Pages, Server  # noqa: PLC0415 - the same

    async def authenticate(_request: web.Request) -> Reader:
        return reader

    secret = secrets.token_urlsafe(24)
    application = web.Application()
    application.add_subapp(f"/{secret}/", Pages(authenticate).application())
    async with Server(application, LOOPBACK, port) as server:
        address = f"http://{LOOPBACK}:{server.port}/{secret}/"
        print_secret(f"{address}\n", "the page's address")
        with tempfile.NamedTemporaryFile("w", prefix="sealcluster-", suffix=".html") as start:
            # The browser gets the address through this private file, because every user can read its arguments.
            start.write(f'<!doctype html><meta http-equiv="refresh" content="0; url={address}"><a href="{address}">SealCluster</a>')
            start.flush()
            if browser and (sys.platform == "darwin" or os.environ.get("DISPLAY") or os.environ.get("WAYLAND_DISPLAY")):
                await asyncio.to_thread(webbrowser.open, Path(start.name).as_uri())
            await asyncio.Event().wait()
