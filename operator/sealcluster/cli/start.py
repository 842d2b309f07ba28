"""Starts the command line. `sealcluster image` loads neither the engine nor the other commands, which would take longer than a second build."""

from __future__ import annotations

import sys

import typer

from sealcluster.cli.commands import image
from sealcluster.cli.errors import ErrorHandlingGroup


def main() -> None:
    """Run the command line."""
    if sys.argv[1:2] == ["image"]:
        app = typer.Typer(
            cls=ErrorHandlingGroup,
            rich_markup_mode=None,
            pretty_exceptions_enable=False,
            context_settings={"help_option_names": ["-h", "--help"]},
        )
        app.add_typer(image.group, name="image")
    else:
        from sealcluster.cli.main import app  # noqa: PLC0415 - see above
    app()
