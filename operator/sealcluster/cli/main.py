"""Entry point of the command line: `sealcluster`, also installed as `kubectl-seal`. Each command is a file in `commands`."""

from __future__ import annotations

from collections.abc import Callable

import typer

from sealcluster.cli.commands import image
from sealcluster.cli.commands.apply import apply
from sealcluster.cli.commands.convert import convert
from sealcluster.cli.commands.delete import delete
from sealcluster.cli.commands.exec import exec_
from sealcluster.cli.commands.gen import gen
from sealcluster.cli.commands.help import help_
from sealcluster.cli.commands.kubeconfig import kubeconfig
from sealcluster.cli.commands.list import list_
from sealcluster.cli.commands.logs import logs
from sealcluster.cli.commands.pivot import pivot
from sealcluster.cli.commands.plan import plan
from sealcluster.cli.commands.preflight import preflight
from sealcluster.cli.commands.recover import recover
from sealcluster.cli.commands.restore import restore
from sealcluster.cli.commands.retry import retry
from sealcluster.cli.commands.rotate_authorities import rotate_authorities
from sealcluster.cli.commands.rotate_encryption_key import rotate_encryption_key
from sealcluster.cli.commands.run import run
from sealcluster.cli.commands.snapshots import snapshots
from sealcluster.cli.commands.status import status
from sealcluster.cli.commands.take_over import take_over
from sealcluster.cli.commands.ui import ui
from sealcluster.cli.commands.validate import validate
from sealcluster.cli.commands.version import version, version_option
from sealcluster.cli.errors import ErrorHandlingGroup
from sealcluster.cli.typer_support import Command, flatten_options

app = typer.Typer(
    cls=ErrorHandlingGroup,
    callback=version_option,
    no_args_is_help=True,
    help="Turn bare Linux machines into Kubernetes clusters.",
    epilog="To start, write a manifest with `sealcluster gen`, then use preflight, plan and apply. "
    "`sealcluster COMMAND --help` lists the options of a command.",
    rich_markup_mode=None,
    pretty_exceptions_enable=False,
    context_settings={"help_option_names": ["-h", "--help"]},
)

COMMANDS: dict[str, tuple[Callable[..., None], str]] = {
    "run": (run, "Create a cluster, or add images and hosts to it."),
    "apply": (apply, "Bring a cluster to the state in a manifest."),
    "validate": (validate, "Check a manifest without any connection."),
    "plan": (plan, "Show what SealCluster would do on each host."),
    "preflight": (preflight, "Run every check on every host."),
    "status": (status, "Show the state of a cluster and its hosts."),
    "list": (list_, "List the clusters."),
    "ui": (ui, "Show all clusters in a browser."),
    "logs": (logs, "Show failed steps and job logs from hosts."),
    "snapshots": (snapshots, "List or take snapshots of etcd."),
    "restore": (restore, "Restore etcd from a snapshot."),
    "rotate-authorities": (rotate_authorities, "Replace a cluster's certificate authorities."),
    "rotate-encryption-key": (rotate_encryption_key, "Encrypt the cluster's Secrets with a new key."),
    "recover": (recover, "Bring back the records of a cluster from a backup."),
    "take-over": (take_over, "Manage a cluster whose hosts have seen newer records."),
    "retry": (retry, "Resume with the manifest that was applied last."),
    "delete": (delete, "Clean and release the hosts, or leave them running."),
    "pivot": (pivot, "Hand a cluster over to an operator."),
    "exec": (exec_, "Run a command as root on the hosts."),
    "kubeconfig": (kubeconfig, "Print the admin kubeconfig of a cluster."),
    "gen": (gen, "Print the manifest that `run` would apply."),
    "convert": (convert, "Convert a sealos Clusterfile into a manifest."),
    "version": (version, "Print the version."),
    "help": (help_, "Explain a command."),
}
"""Function and summary of each command. `sealcluster COMMAND --help` shows the function's docstring."""

for name, (command, summary) in COMMANDS.items():
    app.command(name, cls=Command, short_help=summary)(flatten_options(command))
app.add_typer(image.group, name="image")


def main() -> None:
    """Run the command line."""
    app()
