"""Reads text files as editors and Windows save them, so that the same visible text gives the same result."""

from __future__ import annotations

import codecs
import re
from pathlib import Path
from typing import BinaryIO

from sealcluster.readers import der

MAX_BYTES = 4 << 20
BYTE_ORDER_MARK = "\ufeff"
_ENCODINGS = (
    (codecs.BOM_UTF32_LE, "utf-32"),  # begins like the mark of UTF-16
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)
_MARKS = re.compile(f"^{BYTE_ORDER_MARK}+", re.MULTILINE)
_DOS_END_OF_FILE = "\x1a"


def read(path: Path) -> str:
    """Returns the text of a file. Raises OSError, and ValueError as `read_from` does."""
    with path.open("rb") as file:
        return read_from(file, path.name)


def read_from(file: BinaryIO, name: str = "") -> str:
    """Returns the `plain` text of UTF-8, or of UTF-16 or UTF-32 with a byte order mark.

    Raises ValueError with a sentence that quotes nothing, because the text may be secret.
    """
    data = file.read(MAX_BYTES + 1)
    if len(data) > MAX_BYTES:
        raise ValueError(f"it is longer than {MAX_BYTES >> 20} MiB")
    if conversion := der.how_to_convert(data, name):
        raise ValueError(conversion)
    mark, encoding = next((known for known in _ENCODINGS if data.startswith(known[0])), (b"", "utf-8"))
    if mark and data == mark:
        raise ValueError("it is not a text file")
    if not mark and b"\0" in data:
        raise ValueError("it is not a text file, or is UTF-16 without a byte order mark: save it as UTF-8")
    try:
        return plain(data.decode(encoding))
    except UnicodeDecodeError as error:
        line = data.count(b"\n", 0, error.start) + 1
        raise ValueError(f"line {line} is not {encoding.upper()} text: save the file as UTF-8") from None


def plain(text: str) -> str:
    """Returns the text with Unix line breaks and without byte order marks. Joined files have one in the middle."""
    return _MARKS.sub("", text.replace("\r\n", "\n").replace("\r", "\n")).removesuffix(_DOS_END_OF_FILE)
