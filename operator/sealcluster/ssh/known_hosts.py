"""Finds the keys of one host in a text in OpenSSH's known_hosts format, as `ssh` does.

asyncssh's reader is not used. It gives up on a whole file for one bad line, knows patterns that `ssh` does not, and skips a key that
it cannot read. The host of that key would count as new, and trust on first use would accept any key for it.
"""

from __future__ import annotations

import base64
import hmac
import ipaddress
import unicodedata
from dataclasses import dataclass
from fnmatch import fnmatchcase
from functools import lru_cache
from typing import NamedTuple

import asyncssh

from sealcluster.readers import user_text

Keys = tuple[asyncssh.SSHKey, ...]
AUTHORITY, REVOKED = "@cert-authority", "@revoked"
_HASHED = "|1|"


@dataclass(frozen=True, slots=True)
class Listed:
    """What known_hosts says of one host."""

    keys: Keys = ()
    authorities: Keys = ()
    revoked: Keys = ()
    is_damaged: bool = False
    """True if a line is meant for this host, but its key or its list of names cannot be read."""

    @property
    def knows(self) -> bool:
        """True if it has a key or a CA for the host."""
        return bool(self.keys or self.authorities)

    def __or__(self, other: Listed) -> Listed:
        is_damaged = self.is_damaged or other.is_damaged
        return Listed(self.keys + other.keys, self.authorities + other.authorities, self.revoked + other.revoked, is_damaged)


class _Line(NamedTuple):
    marker: str
    names: str
    key: str
    mistyped: tuple[str, ...]
    """The names that are meant, if the line has a slip."""


def name_of(address: str, port: int) -> str:
    """Returns the name under which `ssh` lists a host."""
    return address if port == 22 else f"[{address}]:{port}"


def listed(text: str, address: str, port: int) -> Listed:
    """Returns what the text has under the name of exactly this address and port."""
    name, found = name_of(address, port).lower(), Listed()
    for line in _lines(text):
        if _matches(line.names, name):
            found |= _entry(line)
        elif line.marker != REVOKED and any(_is_meant(pattern, address, port) for pattern in line.mistyped):
            found |= Listed(is_damaged=True)
    return found


def _entry(line: _Line) -> Listed:
    try:
        key = (asyncssh.import_public_key(line.key),)
    except ValueError:
        return Listed(is_damaged=line.marker != REVOKED)
    by_marker = {"": Listed(keys=key), AUTHORITY: Listed(authorities=key), REVOKED: Listed(revoked=key)}
    return by_marker.get(line.marker, Listed(is_damaged=True))


@lru_cache(maxsize=8)
def _lines(text: str) -> tuple[_Line, ...]:
    """Returns the lines that are no comments. All hosts of a cluster ask for the same text."""
    found = []
    for line in map(_visible, user_text.plain(text).split("\n")):
        words = line.replace(", ", ",").split()
        marker = words.pop(0) if line.startswith("@") else ""
        if words and not line.startswith("#"):
            names, *key = line.split()[bool(marker) :]
            meant = words[0].strip("\"'").split(",")
            mistyped = (each for each in meant if words[0] != names or each not in names.split(",") or _has_other_notation(each))
            found.append(_Line(marker, names, " ".join(key[:2]), tuple(mistyped)))
    return tuple(found)


def _visible(line: str) -> str:
    """Removes zero-width characters, which come with text that was copied from a web page."""
    if line.isascii():
        return line.strip()
    return "".join(character for character in line if unicodedata.category(character) != "Cf").strip()


def _matches(names: str, name: str) -> bool:
    """Returns True if a hash is that of the name, or if a pattern of the list matches it and no negated one does."""
    if names.startswith(_HASHED):
        return _is_hash_of(names, name)
    matching = [pattern for pattern in names.lower().split(",") if _fits(pattern.removeprefix("!"), name)]
    return bool(matching) and not any(pattern.startswith("!") for pattern in matching)


def _fits(pattern: str, name: str) -> bool:
    has_wildcards = "*" in pattern or "?" in pattern
    return fnmatchcase(name, pattern.replace("[", "[[]")) if has_wildcards else pattern == name


def _is_hash_of(hashed: str, name: str) -> bool:
    try:
        salt, digest = map(base64.b64decode, hashed.removeprefix(_HASHED).split("|"))
    except ValueError:
        return False
    return hmac.digest(salt, name.encode(), "sha1") == digest


def _has_other_notation(pattern: str) -> bool:
    """Returns True for a network, for `address:port`, and for the port 22 in brackets. `ssh` matches none of them."""
    if pattern.startswith(_HASHED):
        return False
    return "/" in pattern or pattern.endswith("]:22") or (":" in pattern and not pattern.startswith("["))


def _is_meant(pattern: str, address: str, port: int) -> bool:
    if "/" not in pattern:
        return any(_matches(pattern, name) for name in (name_of(address, port), f"{address}:{port}", f"[{address}]:{port}"))
    try:
        return ipaddress.ip_address(address) in ipaddress.ip_network(pattern, strict=False)
    except ValueError:
        return False
