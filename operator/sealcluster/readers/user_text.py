"""Reads text files as editors and Windows save them, so that the same visible text gives the same result."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import BinaryIO

MAX_BYTES = 4 << 20
BYTE_ORDER_MARK = "\ufeff"
CONVERT = "save it as UTF-8, or convert a binary certificate or key to PEM"
"""The remedy for bytes that are no text."""
_MARKS = re.compile(f"^{BYTE_ORDER_MARK}+", re.MULTILINE)
_DOS_END_OF_FILE = "\x1a"


def read(path: Path) -> str:
    """Returns the text of a file. Raises OSError, and ValueError as `read_from` does."""
    with path.open("rb") as file:
        return read_from(file)


def read_from(file: BinaryIO) -> str:
    """Returns the `plain` text of UTF-8, or of the UTF-16 that PowerShell writes.

    Raises ValueError with a sentence that quotes nothing, because the text may be secret.
    """
    data = file.read(MAX_BYTES + 1)
    if len(data) > MAX_BYTES:
        raise ValueError(f"it is longer than {MAX_BYTES >> 20} MiB")
    try:
        text = data.decode(json.detect_encoding(data))
    except UnicodeDecodeError as error:
        line = data.count(b"\n", 0, error.start) + 1
        raise ValueError(f"line {line} is not UTF-8 text: {CONVERT}") from None
    if "\0" in text:
        raise ValueError(f"it is not a text file: {CONVERT}")
    return plain(text)


def plain(text: str) -> str:
    """Returns the text with Unix line breaks and without byte order marks. Joined files have one in the middle."""
    return _MARKS.sub("", text.replace("\r\n", "\n").replace("\r", "\n")).removesuffix(_DOS_END_OF_FILE)
