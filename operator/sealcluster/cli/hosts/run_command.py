"""Runs a command on many hosts at once, for `sealcluster exec`."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from sealcluster.api import Host, SealCluster
from sealcluster.api.remedies import on_command_line
from sealcluster.cli.environment import Connections
from sealcluster.cli.hosts.targets import target_resolver
from sealcluster.cli.output.terminal import echo
from sealcluster.core.errors import SealError
from sealcluster.core.ports import Management

MAX_PARALLEL = 50
"""Hosts on which the command runs at the same time."""


@dataclass(frozen=True, slots=True)
class Result:
    """Result of the command on one host."""

    host: str
    exit_code: int
    """-1: the command could not run."""
    error: str = ""
    """Why it could not run."""


async def run_on_hosts(
    connections: Connections,
    cluster: SealCluster,
    management: Management,
    hosts: Sequence[Host],
    text: str,
    within: float,
    on_line: Callable[[str, str], None],
) -> list[Result]:
    """Runs the shell text on all hosts in parallel, for at most `within` seconds each. An error on one host does not stop the others."""
    resolve = await target_resolver(cluster, management)
    slots = asyncio.Semaphore(MAX_PARALLEL)

    async def run(host: Host) -> Result:
        async with slots:
            try:
                shell = connections.shell(await resolve(host))
                return Result(host.name, await shell.command(text, within=within, on_line=lambda line: on_line(host.name, line)))
            except SealError as error:
                return Result(host.name, -1, f"{error.message}{f' (remedy: {on_command_line(error.remedy)})' if error.remedy else ''}")

    return list(await asyncio.gather(*(run(host) for host in hosts)))


class PrefixedOutput:
    """Prints each line with the name of its host. Prints whole lines only, so that the output of several hosts does not mix."""

    def __init__(self, hosts: Sequence[Host]) -> None:
        self._width = max(len(h.name) for h in hosts)

    def line(self, host: str, text: str) -> None:
        """Prints one line."""
        echo(f"{host.ljust(self._width)}  {text}")
