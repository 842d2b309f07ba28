"""`sealcluster version`."""

from __future__ import annotations

import platform
from importlib import metadata
from typing import Annotated

import typer

from sealcluster import api
from sealcluster.cli.context import emit
from sealcluster.cli.options import Format, OutputOptions
from sealcluster.cli.output.terminal import echo


def version(output: OutputOptions) -> None:
    """Print the version."""
    own = metadata.version("sealcluster")
    if output.format is Format.TEXT:
        echo(f"sealcluster {own}")
    else:
        emit({"version": own, "apiVersion": api.API_VERSION, "python": platform.python_version()}, output.format)


def _print_and_exit(given: bool) -> None:
    if given:
        version(OutputOptions())
        raise typer.Exit


def version_option(
    _version: Annotated[
        bool, typer.Option("--version", callback=_print_and_exit, is_eager=True, help="Print the version and exit.")
    ] = False,
) -> None:
    """Declares `sealcluster --version`."""
