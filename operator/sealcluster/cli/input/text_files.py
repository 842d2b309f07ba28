"""Reads every text file that an option names; `-` is standard input."""

from __future__ import annotations

import hashlib
import os
import re
import sys
from pathlib import Path
from typing import Any

from sealcluster.core.errors import TerminalError, invalid_spec
from sealcluster.readers import user_text, user_yaml

_CHUNK = 1 << 20
_OVERLAP = 1024
"""Characters that are searched twice, so that a match may span two chunks."""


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


def is_file(path: Path) -> bool:
    """Returns True for a regular file. The path may be any text from a document."""
    return os.path.isfile(path)  # noqa: PTH113 - Path.is_file raises an error for a long name or a closed folder


def contains(path: Path, pattern: re.Pattern[str]) -> bool:
    """Returns True if a regular file of any size and encoding has this ASCII text, or may have it because it cannot be read."""
    if not is_file(path):
        return False
    text = ""
    try:
        with path.open("rb") as file:
            while chunk := file.read(_CHUNK):
                text = text[-_OVERLAP:] + chunk.replace(b"\0", b"").decode("ascii", errors="replace")
                if pattern.search(text):
                    return True
    except OSError:
        return True
    return False


def digest(path: Path) -> str:
    """Returns the digest of a regular file of any size; empty if there is none. Raises TerminalError."""
    if not is_file(path):
        return ""
    try:
        with path.open("rb") as file:
            return hashlib.file_digest(file, "sha256").hexdigest()
    except OSError as error:
        raise unreadable(path, "", str(error.strerror or error)) from error


def unreadable(path: Path, what: str, cause: str, remedy: str = "") -> TerminalError:
    """Returns the error for a file whose content cannot be used."""
    source = f"{what} from {display_name(path)}" if what else display_name(path)
    return invalid_spec(f"reading {source}: {cause}", remedy)
