"""Passes connections from a port on loopback to an API server of a cluster, through SSH."""

from __future__ import annotations

import asyncio
import base64
import os
import socket
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from sealcluster.api import Host, SealCluster
from sealcluster.cli.context import Context
from sealcluster.cli.errors import print_message
from sealcluster.cli.hosts.targets import target_resolver
from sealcluster.cli.output.terminal import echo
from sealcluster.cli.state import private_files
from sealcluster.cli.state.settings import Settings
from sealcluster.core.errors import SealError, TransientError, invalid_spec
from sealcluster.core.host_view import HostView
from sealcluster.core.ports import Management
from sealcluster.kube.kubeconfig import PublishedKubeconfig, read_published
from sealcluster.render.kubeconfig import admin_kubeconfig
from sealcluster.ssh.tunnel import splice

LOOPBACK = "127.0.0.1"
OPEN_SECONDS = 30.0
"""Limit for a tunnel to one host, including the login. A connection to a host that has lost its power looks open for a minute."""

Tunnel = Callable[[], Awaitable[socket.socket]]


class ApiProxy:
    """Gives each client a tunnel to the first control-plane host whose API server answers. A host that fails is asked last next time."""

    def __init__(self, tunnels: Sequence[tuple[str, Tunnel]]) -> None:
        self._tunnels = dict(tunnels)

    async def connect(self) -> socket.socket:
        """Returns a connection to an API server. Raises SealError, with the failure of the last host."""
        failure: SealError = TransientError("reaching the API server: no control-plane host is on record")
        for name, tunnel in list(self._tunnels.items()):
            try:
                async with asyncio.timeout(OPEN_SECONDS):
                    return await tunnel()
            except SealError as error:
                failure = error
            except OSError as error:
                cause = str(error) or f"host {name} does not answer"
                failure = TransientError(f"reaching the API server: {cause}", remedy="`sealcluster status` shows the state of the hosts")
            self._tunnels[name] = self._tunnels.pop(name)
        raise failure

    async def handle(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serves one client."""
        try:
            await splice((reader, writer), await asyncio.open_connection(sock=await self.connect()))
        except SealError as error:
            print_message(f"warning: {error.message}", error.remedy)
        except asyncio.CancelledError:
            return  # the proxy ends; asyncio would print a traceback for each cancelled client
        finally:
            writer.close()


async def serve(context: Context, cluster: SealCluster, management: Management, port: int) -> None:
    """Runs the proxy until it is cancelled. Raises SealError at once if no API server can be reached."""
    text, (state, _) = await management.load_kubeconfig(), await management.load_state()
    if text is None or state is None:
        raise TransientError(
            f"reading the kubeconfig of {cluster.name}: it does not exist yet",
            remedy="wait until the control plane runs; `sealcluster status` shows the progress",
        )
    published = read_published(text, f"the records of {cluster.name}")
    resolve = await target_resolver(cluster, management)
    async with context.environment.connect(context.common.root, Settings()) as connections:

        async def tunnel(host: Host) -> socket.socket:
            address = HostView(host.name, host, state.inventory[host.name]).node_ip
            return await connections.tunnel(await resolve(host), address, int(cluster.spec.endpoint.port))

        hosts = [host for host in cluster.spec.hosts if host.is_control_plane and host.name in state.inventory]
        proxy = ApiProxy([(host.name, partial(tunnel, host)) for host in hosts])
        (await proxy.connect()).close()
        server = await _listen(proxy, port)
        try:
            port = server.sockets[0].getsockname()[1]
            with _kubeconfig(context.common.root, cluster.name, published, port) as file:
                print_message(
                    f"{cluster.name} is at https://{LOOPBACK}:{port} until you press Ctrl-C; in another shell, set KUBECONFIG to:"
                )
                echo(str(file))
                await asyncio.Event().wait()
        finally:
            server.close()  # without waiting for clients: a watch never ends


async def _listen(proxy: ApiProxy, port: int) -> asyncio.Server:
    try:
        return await asyncio.start_server(proxy.handle, LOOPBACK, port)
    except OSError as error:
        raise invalid_spec(
            f"listening on {LOOPBACK}:{port}: {os.strerror(error.errno or 0).lower()}", "pass another --port, or none to get a free one"
        ) from error


@contextmanager
def _kubeconfig(root: Path, name: str, published: PublishedKubeconfig, port: int) -> Iterator[Path]:
    """Yields a private file with the admin kubeconfig for this port, and removes it afterwards."""
    pems = (base64.b64decode(text).decode() for text in (published.authority, published.certificate, published.key))
    file = (root / ".proxy" / f"{name}-{port}.kubeconfig").absolute()
    private_files.write(file, admin_kubeconfig(name, f"https://{LOOPBACK}:{port}", published.tls_server_name, *pems).encode())
    try:
        yield file
    finally:
        file.unlink(missing_ok=True)
