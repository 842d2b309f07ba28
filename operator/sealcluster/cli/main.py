"""The command line: `sealcluster`, also installed as `kubectl-seal`. Each command is a file in `commands`, which is loaded when it is used."""

from __future__ import annotations

import importlib
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any

import typer

from sealcluster.cli.commands.version import version_option
from sealcluster.cli.errors import ErrorHandlingGroup
from sealcluster.cli.typer_support import Command, flatten_options

GROUPS = {
    "Create and change": {
        "run": "Create a cluster, or add images and hosts to it.",
        "apply": "Bring a cluster to the state in a manifest.",
        "edit": "Edit the manifest, see the plan, and apply it.",
        "upgrade": "Find newer versions, see the plan, and apply it.",
        "retry": "Resume, repair, and renew certificates.",
        "adopt": "Print a manifest to adopt a running cluster.",
        "pivot": "Hand a cluster over to an operator.",
        "take-back": "Take a self-managed cluster back from its operator.",
        "delete": "Clean and release the hosts, or leave them running.",
    },
    "Prepare": {
        "gen": "Print the manifest that `run` would apply.",
        "convert": "Convert a sealos Clusterfile into a manifest.",
        "validate": "Check manifests without any connection.",
        "schema": "Print a schema for editors or Kustomize.",
        "preflight": "Run every check on every host.",
        "plan": "Show what SealCluster would do on each host.",
        "image": "Build, inspect and move cluster images.",
    },
    "Use": {
        "status": "Show the state of a cluster and its hosts.",
        "list": "List the clusters.",
        "ui": "Show all clusters in a browser.",
        "kubeconfig": "Print the admin kubeconfig, or a personal one.",
        "proxy": "Let kubectl reach a cluster through SSH.",
        "exec": "Run a command as root on the hosts.",
    },
    "Renew keys": {
        "rotate-authorities": "Rotate a cluster's CAs, or all its keys.",
        "rotate-encryption-key": "Encrypt the cluster's Secrets with a new key.",
    },
    "Back up and recover": {
        "power": "Control host power, or fence a dead host.",
        "repair": "Repair a sick host or its etcd member.",
        "snapshots": "List or take snapshots of etcd.",
        "backup": "Write an encrypted backup to a file.",
        "restore": "Restore etcd from a snapshot.",
        "recover": "Bring back lost records from a backup or from a host.",
        "take-over": "Resume managing a cluster from outdated records.",
    },
    "Get help": {
        "logs": "Show failed steps and job logs from hosts.",
        "support": "Write an archive for a bug report.",
        "version": "Print the version.",
        "help": "Explain a command.",
    },
}
"""Summary of each command, by task. Its file has a function of its name, whose docstring is its help text, or a `group` of subcommands."""
COMMANDS = {name: summary for group in GROUPS.values() for name, summary in group.items()}
_NEED_RECORDS = ("run", "apply", "edit", "take-back", "delete")
"""Commands that are refused for a cluster in a management cluster, which is what people use `kubectl seal` for."""


@cache
def _load(name: str) -> Any:
    summary, word = COMMANDS[name], name.replace("-", "_")
    module = importlib.import_module(f"sealcluster.cli.commands.{word}")
    parent = typer.Typer(rich_markup_mode=None)
    if hasattr(module, "group"):
        parent.add_typer(module.group, name=name, help=summary)
    else:
        function = getattr(module, f"{word}_", None) or getattr(module, word)  # list_ and others avoid Python's own names
        parent.command(name, cls=Command, short_help=summary)(flatten_options(function))
    return typer.main.get_group(parent).commands[name]


class _Commands(Mapping[str, Any]):
    def __getitem__(self, name: str) -> Any:
        return _load(name)

    def __iter__(self) -> Iterator[str]:
        return iter(COMMANDS)

    def __len__(self) -> int:
        return len(COMMANDS)


class _Root(ErrorHandlingGroup):
    def __init__(self, **settings: Any) -> None:
        super().__init__(**{**settings, "commands": _Commands()})

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        """Lists the commands by task, without loading them."""
        width = max(map(len, COMMANDS))
        groups = GROUPS
        if str(ctx.info_name).startswith("kubectl"):
            groups = {task: {name: text for name, text in group.items() if name not in _NEED_RECORDS} for task, group in GROUPS.items()}
            groups["Not for clusters in a management cluster"] = {name: COMMANDS[name] for name in _NEED_RECORDS}
        for task, group in groups.items():
            with formatter.section(task):
                formatter.write_dl([(name.ljust(width), summary) for name, summary in group.items()])


app = typer.Typer(
    cls=_Root,
    callback=version_option,
    no_args_is_help=True,
    help="Turn bare Linux machines into Kubernetes clusters.",
    epilog="To start, write a manifest with `sealcluster gen`, then use preflight, plan and apply. "
    "`sealcluster COMMAND --help` lists the options of a command.",
    rich_markup_mode=None,
    pretty_exceptions_enable=False,
    context_settings={"help_option_names": ["-h", "--help"]},
)
