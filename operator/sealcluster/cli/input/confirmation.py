"""Asks for confirmation before a command that loses data."""

from __future__ import annotations

import sys

import typer

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError


def confirm(verb: str, name: str, effect: str, *, yes: bool) -> None:
    """Asks the user to type the cluster's name. Raises TerminalError without confirmation. `verb`: what the command does, such as ``delete``."""
    if yes:
        return
    if not sys.stdin.isatty():
        raise TerminalError(
            f"confirming to {verb} {name}: there is no terminal to confirm on ({effect})", reason=Reason.INVALID_SPEC, remedy="pass --yes"
        )
    question = f"{verb.capitalize()} {name}: {effect}. Type the cluster's name to confirm"
    if typer.prompt(question, err=True, default="", show_default=False) != name:
        raise TerminalError(f"confirming to {verb} {name}: not confirmed", reason=Reason.INVALID_SPEC)
