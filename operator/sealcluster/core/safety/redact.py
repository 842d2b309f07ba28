"""Masks secrets in logs, errors and job results, and makes the output of hosts printable.

Escaping control characters keeps a host's escape sequences out of terminals, logs and status. Masking is for people: a secret may be
an ordinary word, so whatever is parsed must be read before it is masked.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Iterable, Iterator

CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ud800-\udfff]")
"""Control characters except line breaks and tabs. Those that change the direction of writing count, and so do separators that some tools
treat as line ends: both can disguise a line. A surrogate stands for a byte that is not UTF-8, and would be written as that byte."""


def escaped(text: str) -> str:
    """Return the text with a visible escape in place of each control character."""
    return CONTROL.sub(lambda found: _escape(ord(found[0])), text.replace("\r\n", "\n"))


def _escape(code: int) -> str:
    return f"\\x{code:02x}" if code <= 0xFF else f"\\u{code:04x}"


def escaped_in_quotes(document: str) -> str:
    """Return JSON or YAML with the same content and no raw control character. In YAML, those must stand in double quotes."""
    return CONTROL.sub(lambda found: f"\\u{ord(found[0]):04x}", document)


def decode_printable(content: bytes) -> str:
    """Decode any bytes to text. Escapes control characters except line breaks and tabs."""
    return escaped(content.decode(errors="backslashreplace"))


def whole_words(text: str, limit: int) -> str:
    """Cut a text that is yet to be masked. A word that the limit splits goes too, because no mask finds half a secret."""
    return text if len(text) <= limit else text[: limit + 1].rpartition(" ")[0]


_COLOURS = re.compile(rb"\x1b\[[0-9;:]*[mK]|\x1b\(B")
"""What scripts print to colour their text. `tput sgr0` also selects the character set, and grep also erases the line's rest."""


def decode_log(content: bytes) -> str:
    """`decode_printable` for what people read: without colour codes. They go before masking, because one may split a secret."""
    return decode_printable(_COLOURS.sub(b"", content))


MASK = "***"

MIN_LENGTH = 4
"""Shorter values are not treated as secrets: masking them would damage ordinary words."""
_LONG_ENOUGH_INSIDE = 8
"""The parts of shorter secrets would be found in any base64 by chance."""

_PATTERNS = (
    re.compile(r"-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(?:-----END [A-Z ]*PRIVATE KEY-----|\Z)", re.DOTALL),
    re.compile(r"(?<![a-z0-9])[a-z0-9]{6}\.[a-z0-9]{16}(?![a-z0-9])"),
    re.compile(r"(?i)(?<=authorization: )(?:basic|bearer) +\S+"),
    re.compile(r"(?<=client-key-data: )\S+|AGE-SECRET-KEY-1[0-9A-Z]+"),
)
"""Always treated as secrets: private keys, bootstrap tokens, HTTP credentials."""
_KEY_WITHOUT_BEGINNING = re.compile(r"\A(?:(?!-----BEGIN ).)*?-----END [A-Z ]*PRIVATE KEY-----", re.DOTALL)
_PARTIAL_CHARACTER = re.compile(r"(?:\\x[89ab][0-9a-f]){0,3}")
"""Rest of a multi-byte character, as `decode_printable` escapes it."""


class Redactor:
    """Masks the given secrets: as plain text, as base64, and each long line of a multi-line secret. `encoded` ones only as base64."""

    def __init__(self, secrets: Iterable[str | None] = (), encoded: Iterable[str] = ()) -> None:
        values = set(map(in_base64, encoded))
        for secret in secrets:
            if secret:
                values |= _forms(secret)
        self._values = sorted(values, key=len, reverse=True)

    def __repr__(self) -> str:
        return f"Redactor({len(self._values)} values)"

    def plus(self, secrets: Iterable[str | None]) -> Redactor:
        """A redactor that also masks these secrets."""
        more = Redactor(secrets)
        more._values = sorted({*self._values, *more._values}, key=len, reverse=True)
        return more

    def __call__(self, text: str, *, cut: bool = False, unfinished: bool = False) -> str:
        """The text with secrets masked.

        `cut`: the text's beginning is missing, so mask the rest of a secret there. `unfinished`: its end is missing, so mask the
        beginning of a secret there.
        """
        if cut:
            text = _KEY_WITHOUT_BEGINNING.sub(MASK, self._mask_leading_part(text))
        if unfinished:
            text = self._mask_trailing_part(text)
        for value in self._values:
            text = text.replace(value, MASK)
        for pattern in _PATTERNS:
            text = pattern.sub(MASK, text)
        return text

    def _mask_leading_part(self, text: str) -> str:
        """Mask the end of a secret at the beginning of the text."""
        partial = _PARTIAL_CHARACTER.match(text)
        start = partial.end() if partial else 0
        known = text[start : start + MIN_LENGTH]
        rests = (value[at:] for value in self._values for at in _positions(known, value) if text.startswith(value[at:], start))
        longest = max(map(len, rests), default=0)
        return MASK + text[start + longest :] if longest else text

    def _mask_trailing_part(self, text: str) -> str:
        """Mask the beginning of a secret at the end of the text."""
        known = text[-MIN_LENGTH:]
        ends = (at + MIN_LENGTH for value in self._values for at in _positions(known, value) if text.endswith(value[: at + MIN_LENGTH]))
        longest = max(ends, default=0)
        return text[:-longest] + MASK if longest else text


def _positions(piece: str, value: str) -> Iterator[int]:
    """Positions of `piece` in `value`; none for a piece shorter than `MIN_LENGTH`."""
    at = value.find(piece) if len(piece) == MIN_LENGTH else -1
    while at >= 0:
        yield at
        at = value.find(piece, at + 1)


def in_base64(secret: str) -> str:
    """Returns the secret as a Secret or an HTTP header has it."""
    return base64.b64encode(secret.encode(errors="replace")).decode()


def _inside_base64(secret: str) -> Iterator[str]:
    """Yields what a secret becomes inside a longer text in base64, such as a login, for each of the three offsets."""
    data = secret.encode(errors="replace")
    for offset in range(3):
        whole_groups = (len(data) - offset) // 3
        yield base64.b64encode(data[offset : offset + 3 * whole_groups]).decode()


def telling_lines(secret: str) -> set[str]:
    """Return the lines of a secret that are secrets by themselves, such as those of a key's body."""
    lines = (line.strip() for line in secret.splitlines())
    return {line for line in lines if len(line) >= 16 and not line.startswith("-----")}


def _forms(secret: str) -> set[str]:
    stripped = secret.strip()
    forms = {stripped, in_base64(stripped)}
    if len(stripped.splitlines()) > 1:
        forms |= telling_lines(stripped)
    elif len(stripped) >= _LONG_ENOUGH_INSIDE:
        forms.update(_inside_base64(stripped))
    return {form for form in forms if len(form) >= MIN_LENGTH}
