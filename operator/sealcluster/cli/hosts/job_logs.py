"""Prints and follows the logs of jobs on hosts, for `sealcluster logs`."""

from __future__ import annotations

import asyncio
import secrets
from collections.abc import Sequence

from sealcluster.api import Host, SealCluster
from sealcluster.cli.context import Context
from sealcluster.cli.environment import Shell
from sealcluster.cli.errors import print_message
from sealcluster.cli.hosts.job_log_scripts import LogFollower, show_script
from sealcluster.cli.hosts.run_command import PrefixedOutput
from sealcluster.cli.hosts.targets import target_resolver
from sealcluster.cli.output.terminal import echo
from sealcluster.cli.state.records import Records
from sealcluster.core.errors import SealError
from sealcluster.core.ports import Management
from sealcluster.core.rotation.authorities import keys
from sealcluster.core.safety.masking import current_mask
from sealcluster.engine.masking import LearningReader

INTERVAL = 2.0
"""Seconds between two reads with --follow."""
READ_TIMEOUT = 30.0
"""Seconds for reading the logs of one host once."""


async def show_job_logs(context: Context, records: Records, cluster: SealCluster, host: Host, *, jobs: int, lines: int, step: str) -> None:
    """Prints the logs of the newest jobs on one host."""
    management, mask = await _learn_secrets(records, cluster), current_mask()
    target = await (await target_resolver(cluster, management))(host)
    async with context.environment.connect(context.common.root, records.settings()) as connections:
        echo(f"\njobs on {host.name}, newest last")
        script = show_script(jobs, lines, step)
        # The last line of a running job may be incomplete, and so may a secret at its end.
        await connections.shell(target).command(
            script,
            within=READ_TIMEOUT,
            on_line=lambda line: echo(f"  {mask.log(line, unfinished=True)}"),
            data_mark=f"={secrets.token_hex(8)}",  # no line has it, but it makes this one of our own readers
        )


async def follow_job_logs(context: Context, records: Records, cluster: SealCluster, hosts: Sequence[Host], interval: float) -> None:
    """Prints new log lines of jobs on these hosts every `interval` seconds, until interrupted. Reports an unreachable host once."""
    management, mask = await _learn_secrets(records, cluster), current_mask()
    output = PrefixedOutput(hosts)

    async def follow(host: Host, shell: Shell) -> None:
        follower = LogFollower(f"={secrets.token_hex(8)}", lambda line: output.line(host.name, mask.log(line)))
        reported = ""
        while True:
            try:
                await shell.command(follower.next_script(), within=READ_TIMEOUT, on_line=follower.read_line, data_mark=follower.mark)
                follower.finish()
                reported = ""
            except SealError as error:
                if error.message != reported:
                    reported = error.message
                    print_message(f"{host.name}: {error.message}")
            await asyncio.sleep(interval)

    resolve = await target_resolver(cluster, management)
    targets = [(host, await resolve(host)) for host in hosts]
    async with context.environment.connect(context.common.root, records.settings()) as connections, asyncio.TaskGroup() as group:
        for host, target in targets:
            group.create_task(follow(host, connections.shell(target)))


async def _learn_secrets(records: Records, cluster: SealCluster) -> Management:
    """Teaches the mask what jobs are given, because a script may print it. Returns the records, which teach it the rest."""
    reader = LearningReader(records.management, current_mask())
    await reader.learn_rest(cluster.spec)
    pki = await reader.load_pki()
    if pki is not None:  # logs are shown line by line, so the pattern for whole keys does not find these
        current_mask().learn(private for pair in (pki.ca, pki.etcd, pki.proxy, pki.sa) for private in keys(pair))
    return reader.port
