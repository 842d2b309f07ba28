"""`sealcluster snapshots`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.api import SealClusterStatus
from sealcluster.cli import errors
from sealcluster.cli.context import Context, emit, show
from sealcluster.cli.errors import print_message
from sealcluster.cli.managers.choice import manager_of
from sealcluster.cli.options import ClusterArgument, Format, ManagementOptions, OutputOptions, warn_of_options
from sealcluster.cli.output.columns import table
from sealcluster.core.errors import invalid_spec
from sealcluster.rules.self_managed.self_management import operator_entry
from sealcluster.status.backups import NO_BACKUP, OLD_BACKUP


def snapshots(
    management: ManagementOptions,
    output: OutputOptions,
    context: Context,
    cluster: ClusterArgument = None,
    take: Annotated[bool, typer.Option("--take", help="First take a new snapshot on each control-plane host, and store a backup.")] = False,
    schedule: Annotated[
        bool,
        typer.Option("--schedule", help="Give an adopted cluster the timer that takes snapshots."),
    ] = False,
    signing_key: Annotated[
        bool, typer.Option("--signing-key", help="Only print the public key that verifies the backups, for `recover --signed-by`.")
    ] = False,
) -> None:
    """List the snapshots of etcd on the control-plane hosts and the backups, the newest first.

    Each snapshot was verified by a test restore when it was taken.

    With --take and a management cluster, asks the operator to take new ones, and does not wait for them.
    """
    manager = manager_of(context, management, cluster)
    if signing_key:
        if take or schedule:
            raise invalid_spec("reading --signing-key: it cannot be combined with --take or --schedule", "run one after the other")
        warn_of_options("--signing-key only prints the key", {"--output": output.format is not Format.TEXT})
        key = manager.signing_key()
        if not key:
            remedy = "set spec.etcd.backup, and wait until the cluster is created"
            raise invalid_spec(f"reading the key that verifies the backups of {manager.name}: it has none yet", remedy)
        show([key])
        return
    look = manager.take_snapshots(output.format, schedule=schedule) if take or schedule else manager.look(backups=True)
    if look is None:
        return
    _print(look.status, output.format)
    view = look.report.view if look.report and not take else None
    if view is not None and view.adopted and view.initialized and not view.state.safeguards and operator_entry(view.spec) is None:
        print_message(
            "no snapshots are taken between commands", f"to set a timer on the hosts: sealcluster snapshots {view.name} --schedule"
        )
    for warning in look.status.warnings or ():
        if warning.startswith((NO_BACKUP, OLD_BACKUP)):
            print_message(f"warning: {warning}")
    for message, remedy in look.problems:
        print_message(message, remedy)
    if look.problems:
        raise typer.Exit(errors.BLOCKED)


def _print(status: SealClusterStatus, output: Format) -> None:
    snapshots, backups, copies = status.snapshots or (), status.backups or (), status.backup_copies or ()
    if output is not Format.TEXT:
        lists = {"snapshots": [s.dump() for s in snapshots], "backups": [b.dump() for b in backups]}
        emit({**lists, "backupCopies": [each.dump() for each in copies]}, output)
        return
    rows = [[s.name, s.time, f"{s.size / (1 << 20):.1f} MiB", s.version] for s in snapshots]
    show(table(("SNAPSHOT", "TIME", "SIZE", "KUBERNETES"), rows) if rows else ["there are no snapshots of etcd yet"])
    if copies:
        rows = [[c.name, c.time, f"{c.size / (1 << 20):.1f} MiB", c.version, c.host or "state directory"] for c in copies]
        show(["", *table(("BACKUP", "TIME", "SIZE", "KUBERNETES", "PLACE"), rows)])
    if backups:
        rows = [[b.name, b.time, f"{b.size / (1 << 20):.1f} MiB", b.version, str(b.revision)] for b in backups]
        show(["", *table(("BACKUP", "TIME", "SIZE", "KUBERNETES", "REVISION"), rows)])
