"""`sealcluster backup`."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import Annotated

import typer

from sealcluster.cli import errors
from sealcluster.cli.context import Context
from sealcluster.cli.errors import print_message
from sealcluster.cli.managers.choice import manager_of
from sealcluster.cli.options import ClusterOption, ManagementOptions
from sealcluster.core.errors import invalid_spec
from sealcluster.status.conditions import moment, timestamp


def backup(
    management: ManagementOptions,
    context: Context,
    file: Annotated[str, typer.Argument(metavar="FILE", help="The file to write. It must not exist.")],
    cluster: ClusterOption = None,
    recipients: Annotated[
        list[str] | None,
        typer.Option("--recipient", metavar="KEY", help="Encrypt for this age public key (age1…), and make no new key. Repeatable."),
    ] = None,
) -> None:
    """Take a snapshot of etcd, and write it with the cluster's records and CAs to one signed and encrypted file.

    Without --recipient, a new key that opens the file is written to FILE.key. With both files, `sealcluster recover` brings the cluster
    back after all its control-plane hosts and the state directory are lost. A backup contains no volumes.

    If no new snapshot can be taken, writes the newest one and exits with code 3.
    """
    from sealcluster.cli import backup_file  # noqa: PLC0415 - only this command and `recover` need age

    target = backup_file.Target.of(file, recipients or ())
    manager = manager_of(context, management, cluster)
    if file == manager.name:
        raise invalid_spec(f"reading the arguments: {file} is the cluster, not a file", f"run `sealcluster backup {file}.age -c {file}`")
    began = context.environment.now()
    problems = manager.await_snapshots()
    written = manager.with_subject(lambda context, subject: backup_file.write(context, subject, target, began))
    taken = timestamp(moment(written.snapshot.time))
    print_message(f"wrote {target.file}: {manager.name} as of {taken}, etcd revision {written.snapshot.revision}, without its volumes")
    _tell_how_to_open(target.file, target.key_file, written.signer)
    if not written.is_new:
        for message, remedy in problems:
            print_message(message, remedy)
        remedy = f"`sealcluster status {manager.name}` shows why; then write another backup"
        print_message(f"warning: no new snapshot could be taken, so the file lacks all that was written since {taken}", remedy)
        raise typer.Exit(errors.BLOCKED)


def _tell_how_to_open(file: Path, key_file: Path | None, signer: str) -> None:
    """Print what the user must keep, and the command that opens the backup with it."""
    if key_file is None:
        print_message(f"keep it, your private key and your SSH key outside the cluster, and this line as signer.txt: {signer}")
        keys = ["--identity", "KEY-FILE", "--signed-by", "signer.txt"]
    else:
        print_message(f"wrote {key_file}, the only key that opens it: whoever has both files has the keys of the cluster")
        print_message("keep them in two places outside the cluster and this workstation, and keep your SSH key too")
        keys = ["--identity", str(key_file)]
    command = shlex.join(["sealcluster", "recover", str(file), *keys])
    print_message(f"to get the records back (add --rebuild if all control-plane hosts are lost too): {command}")
