"""Prints without colours: text with its control characters escaped, and secrets so that other users cannot read them."""

from __future__ import annotations

import io
import os
import stat
import sys

import typer

from sealcluster.core.errors import invalid_spec
from sealcluster.core.safety.redact import escaped


def echo(text: str, *, err: bool = False) -> None:
    """Prints a text and a line break. It escapes in a pipe or a file too, because `tee`, `grep` and `cat` pass those on to a terminal."""
    typer.echo(escaped(text), file=sys.stderr if err else None)  # a live display replaces sys.stderr


def print_secret(text: str, what: str) -> None:
    """Prints a secret to standard output, unchanged except on a terminal. A file gets mode 0600 first, or TerminalError is raised."""
    if _is_shared_file():
        try:
            os.fchmod(sys.stdout.fileno(), 0o600)
        except OSError as error:
            raise invalid_spec(
                f"writing {what}: other users have access to the file, and its mode cannot be changed ({error.strerror})",
                "redirect the output into a file that you own, or into one with mode 0600",
            ) from error
    sys.stdout.write(escaped(text) if sys.stdout.isatty() else text)
    sys.stdout.flush()


def _is_shared_file() -> bool:
    """Returns True if standard output is a regular file to which others than its owner have access."""
    try:
        mode = os.fstat(sys.stdout.fileno()).st_mode
    except io.UnsupportedOperation:  # a stream in memory
        return False
    return stat.S_ISREG(mode) and bool(mode & 0o077)
