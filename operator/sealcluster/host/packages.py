"""Installs packages on a host that no cluster has claimed. It is no job, because jobs need the claim, and commands such as tar."""

from __future__ import annotations

from sealcluster.core.needs import Installation
from sealcluster.core.ops import JobResult, Value, words
from sealcluster.core.redact import decode_log
from sealcluster.host.jobs import masked
from sealcluster.host.scripts import Layout, program
from sealcluster.ssh.connection import Connection

TIMEOUT = 900.0

DETACHED = 'text=$(cat) && log=$(mktemp) && exec 3<"$log" 4>"$log" && rm "$log" && setsid -w sh -c "$text" </dev/null >&4 2>&1; rc=$?'
"""Runs the script on standard input in a session of its own. A lost connection must not end a package manager halfway."""


async def install(connection: Connection, layout: Layout, installation: Installation) -> JobResult:
    """See `core.ports.HostPort.install`."""
    values: dict[str, Value] = {
        "R": layout.prefix,
        "manager": installation.manager,
        "packages": words(installation.packages),
        "commands": words(sorted(installation.provides.commands)),
        "modules": words(sorted(installation.provides.modules)),
    }
    script = program("install_packages", values).encode()
    output = await connection.execute(f'{DETACHED}; tail -n 200 <&3; exit "$rc"', script, within=TIMEOUT, doing="installing packages")
    log = decode_log(output.stdout).strip("\n") or output.stderr[-2000:]
    return masked(JobResult(output.rc, log), connection.redact)
