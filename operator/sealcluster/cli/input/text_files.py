"""Reads every text file that an option names; `-` is standard input."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

from sealcluster.core.errors import TerminalError, invalid_spec
from sealcluster.readers import user_text, user_yaml


def display_name(path: Path) -> str:
    """Returns the name of the source for messages."""
    return "standard input" if str(path) == "-" else str(path)


def read(path: Path, what: str = "") -> str:
    """Returns the text. Raises TerminalError if there is none.

    `what` describes the content in messages, if the file name does not.
    """
    try:
        return user_text.read_from(sys.stdin.buffer) if str(path) == "-" else user_text.read(path.expanduser())
    except OSError as error:
        raise unreadable(path, what, str(error.strerror or error)) from error
    except ValueError as error:
        raise unreadable(path, what, str(error)) from None


def read_documents(path: Path, what: str = "") -> list[Any]:
    """Returns the YAML documents of a file. Raises TerminalError."""
    return parse_documents(read(path, what), path, what)


def parse_documents(text: str, path: Path, what: str = "") -> list[Any]:
    """Returns the YAML documents in the text of this file. Raises TerminalError."""
    try:
        return user_yaml.load(text)
    except user_yaml.Unreadable as error:
        raise unreadable(path, what, str(error)) from None


def read_nonempty(path: Path, what: str) -> str:
    """Like `read`, but refuses an empty text. That happens when another option has already read standard input."""
    text = read(path, what)
    if not text.strip():
        remedy = "use standard input for one option only" if str(path) == "-" else ""
        raise unreadable(path, what, "it is empty", remedy)
    return text


def unreadable(path: Path, what: str, cause: str, remedy: str = "") -> TerminalError:
    """Returns the error for a file whose content cannot be used."""
    source = f"{what} from {display_name(path)}" if what else display_name(path)
    return invalid_spec(f"reading {source}: {cause}", remedy)
