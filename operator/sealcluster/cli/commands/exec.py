"""`sealcluster exec`."""

from __future__ import annotations

import shlex
from typing import Annotated

import typer

from sealcluster.api.roles import ROLE_NAMES
from sealcluster.cli import errors
from sealcluster.cli.context import Context
from sealcluster.cli.errors import print_message
from sealcluster.cli.hosts.run_command import PrefixedOutput, Result, run_on_hosts
from sealcluster.cli.hosts.targets import select_hosts
from sealcluster.cli.input.parsers import parse_duration
from sealcluster.cli.managers.choice import manager_of, recorded_manager
from sealcluster.cli.options import ClusterOption, ManagementOptions
from sealcluster.cli.state.settings import Settings
from sealcluster.cli.typer_support import FOREIGN_COMMAND
from sealcluster.core.errors import invalid_spec
from sealcluster.core.ports import Management


def exec_(
    management: ManagementOptions,
    context: Context,
    words: Annotated[list[str], typer.Argument(metavar=FOREIGN_COMMAND, help="Command with its arguments, or one quoted shell text.")],
    cluster: ClusterOption = None,
    roles: Annotated[
        list[str] | None,
        typer.Option(
            "-r",
            "--roles",
            metavar="ROLES",
            help="Only hosts with one of these roles: control-plane, worker, registry.",
        ),
    ] = None,
    hosts: Annotated[list[str] | None, typer.Option(metavar="HOSTS", help="Only these hosts, by name or address, comma-separated.")] = None,
    timeout: Annotated[
        str,
        typer.Option(metavar="DURATION", help="Stop waiting after this time. The command keeps running on the host."),
    ] = "10m",
) -> None:
    """Run a command as root on the hosts of a cluster, in parallel. Each line of output starts with the name of its host.

    Exits with code 1 if the command failed on any host.

    Example: sealcluster exec -r control-plane -- 'crictl ps | grep etcd'
    """
    seconds = parse_duration(timeout, "--timeout")
    # Unlike other commands, it uses a management cluster only if an option says so: it runs anything as root.
    manager = manager_of(context, management, cluster) if management.given else recorded_manager(context, cluster)
    applied = manager.cluster()
    selectors = {*ROLE_NAMES, *(word for host in applied.spec.hosts for word in (host.name, host.address))}
    if any(text.endswith(",") for text in (*(hosts or ()), *(roles or ()))) and words[0].split(",")[0] in selectors:
        raise invalid_spec(
            f"reading the arguments: {words[0]!r} stands where the command is expected",
            "separate hosts and roles by commas, without spaces",
        )
    selected = select_hosts(applied, hosts=",".join(hosts or ()), roles=",".join(roles or ()))
    text = words[0] if len(words) == 1 else shlex.join(words)
    output = PrefixedOutput(selected)

    async def work(records: Management) -> list[Result]:
        async with context.environment.connect(context.common.root, Settings()) as connections:
            return await run_on_hosts(connections, applied, records, selected, text, seconds, output.line)

    failed = [result for result in manager.with_records(work) if result.exit_code != 0]
    for result in failed:
        print_message(f"{result.host}: {result.error or f'exit code {result.exit_code}'}")
    if failed:
        raise typer.Exit(errors.FAILED)
