"""Finds the keys of one host in a text in OpenSSH's known_hosts format.

asyncssh skips a line that it cannot read. The host of that line would count as new, and trust on first use would
accept any key for it.
"""

from __future__ import annotations

import unicodedata

import asyncssh

from sealcluster.readers import user_text

Keys = tuple[asyncssh.SSHKey, ...]
_ANY_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI" + "A" * 43


def keys_of(text: str, address: str, port: int) -> tuple[Keys, Keys, Keys]:
    """Returns the host's keys, its certificate authorities and the revoked keys. Raises ValueError."""
    return _match("\n".join(_lines(text)), address, port)


def mentions(text: str, address: str, port: int) -> bool:
    """Returns True if a line is meant for this host, even if its key or its list of names cannot be read."""
    names = (_names(line, address, port) for line in _lines(text) if not line.startswith(("#", "@revoked")))
    return bool(_match("\n".join(f"{each} {_ANY_KEY}" for each in names if each), address, port)[0])


def _lines(text: str) -> list[str]:
    return [_visible(line) for line in user_text.plain(text).split("\n")]


def _visible(line: str) -> str:
    """Removes zero-width characters, which come with text that was copied from a web page."""
    if line.isascii():
        return line.strip()
    return "".join(character for character in line if unicodedata.category(character) != "Cf").strip()


def _names(line: str, address: str, port: int) -> str:
    """Returns the names at the start of a line, without common slips: quotes, a space after a comma, `address:port`."""
    words = line.removeprefix("@cert-authority").replace(", ", ",").split()
    names = words[0].strip("\"'").split(",") if words else []
    return ",".join(address if name in (f"{address}:{port}", f"[{address}]:{port}") else name for name in names)


def _match(text: str, address: str, port: int) -> tuple[Keys, Keys, Keys]:
    found = asyncssh.import_known_hosts(text).match(address, "", port if port != 22 else None)
    return tuple(found[0]), tuple(found[1]), tuple(found[2])
