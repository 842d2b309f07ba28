"""Names the hosts that a manifest removes, and asks a person at a terminal. A wrong edit would cost their data."""

from __future__ import annotations

import sys

import typer

from sealcluster.api import SealCluster
from sealcluster.cli.errors import print_message
from sealcluster.core.errors import invalid_spec
from sealcluster.core.host_view import HostView
from sealcluster.core.state import StateRecord


def confirm_removals(cluster: SealCluster, before: SealCluster | None, state: StateRecord | None, *, yes: bool) -> None:
    """Raises TerminalError if the user declines. Without a terminal it only names the hosts, so that scripts go on."""
    specs = {host.name: host for host in cluster.spec.hosts}
    inventory = state.inventory if state else {}
    for host in before.spec.hosts if before else ():
        if host.name not in specs and host.name not in inventory:
            print_message(f"{host.name} ({host.address}) will be removed from {cluster.name}; nothing was set up on it")
    leaving = [entry for name, entry in inventory.items() if HostView(name, specs.get(name), entry).leaving]
    for entry in leaving:
        after = ", then joins again" if entry.name in specs else ""
        print_message(f"{entry.name} ({entry.address}) will be drained, removed from {cluster.name} and cleaned{after}")
    # A removal that has begun cannot be declined.
    if yes or all(entry.leaving for entry in leaving) or not sys.stdin.isatty():
        return
    question = f"Remove {len(leaving)} host{'s' if len(leaving) != 1 else ''}? [y/N]"
    if typer.prompt(question, err=True, default="", show_default=False).strip().lower() not in ("y", "yes"):
        raise invalid_spec(f"changing {cluster.name}: not confirmed")
