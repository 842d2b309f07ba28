"""`sealcluster help`."""

from __future__ import annotations

from typing import Annotated

import typer


def help_(
    ctx: typer.Context,
    command: Annotated[list[str] | None, typer.Argument(metavar="COMMAND", help="Command to explain.")] = None,
) -> None:
    """List the commands, or explain one, as --help does."""
    root = ctx.find_root()
    with root.command.make_context(root.info_name, [*(command or ()), "--help"]) as asked:
        root.command.invoke(asked)
