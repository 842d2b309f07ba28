"""What Helm and kubectl make of a YAML scalar without quotes. Their parser, written in Go, has other rules than Python's."""

from __future__ import annotations

import math
import re

Scalar = str | bool | int | float | None

_MEANINGS: dict[str, Scalar] = {
    **dict.fromkeys(("y", "yes", "on", "true"), True),
    **dict.fromkeys(("n", "no", "off", "false"), False),
    **dict.fromkeys(("", "~", "null")),
    ".inf": math.inf,
    "+.inf": math.inf,
    "-.inf": -math.inf,
}
_WORDS: dict[str, Scalar] = {
    **{spelling: meaning for word, meaning in _MEANINGS.items() for spelling in (word, word.title(), word.upper())},
    **dict.fromkeys((".nan", ".NaN", ".NAN"), math.nan),
}
_NUMBER_START = re.compile(r"[-+0-9]|\.[0-9]")
_STRAY_UNDERSCORE = re.compile(r"(?<![0-9])_|_(?![0-9])")
_SIGN_AFTER_0B = re.compile(r"^0b([-+])")
_INTEGERS = (
    (re.compile(r"[-+]?0[xX][0-9a-fA-F]+"), 16),
    (re.compile(r"[-+]?0[oO]?[0-7]+"), 8),
    (re.compile(r"[-+]?0[bB][01]+"), 2),
    (re.compile(r"[-+]?(0|[1-9][0-9]{0,19})"), 10),
)
_64_BITS = range(-(1 << 63), 1 << 64)
_FLOAT = re.compile(r"[-+]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([eE][-+]?[0-9]+)?")


def plain_value(text: str) -> Scalar:
    """Returns the value that Helm and kubectl read where this text stands without quotes."""
    if text in _WORDS:
        return _WORDS[text]
    if not _NUMBER_START.match(text):
        return text
    if text.startswith(".") and _STRAY_UNDERSCORE.search(text):
        return text
    digits = _SIGN_AFTER_0B.sub(r"\g<1>0b", text.replace("_", ""))
    for pattern, base in _INTEGERS:
        if pattern.fullmatch(digits) and int(digits, base) in _64_BITS:
            return int(digits, base)
    if _FLOAT.fullmatch(digits) and math.isfinite(float(digits)):
        return float(digits)
    return text
