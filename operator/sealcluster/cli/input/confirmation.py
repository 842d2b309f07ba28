"""Asks for confirmation before a command changes a cluster or loses data."""

from __future__ import annotations

import sys

import typer

from sealcluster.core.errors import invalid_spec
from sealcluster.core.safety.redact import escaped


def confirm(verb: str, name: str, effect: str, *, yes: bool) -> None:
    """Asks the user to type the cluster's name. Raises TerminalError without confirmation. `verb`: what the command does, such as ``delete``."""
    if yes:
        return
    if not sys.stdin.isatty():
        raise invalid_spec(f"confirming to {verb} {name}: there is no terminal to confirm on ({effect})", "pass --yes")
    question = f"{verb.capitalize()} {name}: {effect}. Type the cluster's name to confirm"
    if typer.prompt(escaped(question), err=True, default="", show_default=False) != name:
        raise invalid_spec(f"confirming to {verb} {name}: not confirmed")


def answer(question: str) -> str:
    """Asks the user. The end of the input means no."""
    try:
        return str(typer.prompt(escaped(question), err=True, default="", show_default=False)).strip().lower()
    except typer.Abort:
        return "no"
