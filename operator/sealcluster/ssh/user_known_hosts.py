"""Finds what the user's `ssh` knows of a host's key: in its known_hosts files, under the name that it would look up.

A spec has only addresses, but `HostKeyAlias` and `UserKnownHostsFile` stand under the aliases of ~/.ssh/config. So the aliases that
lead to the address are searched at each login. That also works for a manifest, and after the configuration has changed.
We cannot tell which of these names the user means, so a key counts only if `ssh` refuses it under none of them.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import reduce
from operator import or_
from pathlib import Path
from urllib.parse import urlsplit

from sealcluster.core.errors import TerminalError
from sealcluster.ssh import known_hosts
from sealcluster.ssh.known_hosts import Keys, Listed
from sealcluster.ssh.user_config import KeyChecking, host_config, key_checking, restricts_host_keys, settings_in

log = logging.getLogger(__name__)
_HEADINGS = ("host", "match")


@dataclass(frozen=True, slots=True)
class UserKnownHosts:
    """What the user's files say of one host."""

    listed: Listed = field(default_factory=Listed)
    without_port: Listed = field(default_factory=Listed)
    """Lines without the host's port. `ssh` accepts their keys, but another key counts as new: that port may lead to another machine."""
    alias: str = ""
    """The HostKeyAlias, which a host certificate must name."""
    is_strict: bool = False
    """True if an unknown key must be refused."""
    places: tuple[tuple[Path, str], ...] = ()
    """The files that list the host, each with the name that it has there."""
    name: str = ""
    """The name that `ssh` is called with; empty if this sums up several."""
    parts: tuple[UserKnownHosts, ...] = ()
    """What the files say under each of those names."""

    @property
    def by_name(self) -> tuple[UserKnownHosts, ...]:
        """What the files say under each name of the host."""
        return self.parts or (self,)

    @property
    def keys(self) -> Keys:
        """The keys that `ssh` accepts under some name."""
        return tuple(dict.fromkeys(key for each in self.by_name for key in each.listed.keys or each.without_port.keys))

    @property
    def authorities(self) -> Keys:
        """The CAs that `ssh` accepts under some name."""
        return tuple(dict.fromkeys(key for each in self.by_name for key in each.listed.authorities or each.without_port.authorities))

    @property
    def allows_first_use(self) -> bool:
        """True if `ssh` takes the host for a new one under each name, and may accept that."""
        return not (self.listed.knows or self.listed.is_damaged or self.is_strict)

    @property
    def demanding(self) -> list[UserKnownHosts]:
        """The names under which `ssh` accepts only what it knows."""
        return [each for each in self.by_name if each.listed.keys or each.is_strict]


def look_up(config: Path, address: str, port: int, user: str, jump: str = "") -> UserKnownHosts:
    """Returns what `ssh` knows of the host. `jump`: the address of the jump host next to it. Runs `ssh -G`, and reads files.

    Raises TerminalError if a configuration that restricts host keys cannot be read.
    """
    try:
        ways = {name: key_checking(config, name, user, port) for name in (*_leading_to(config, address, port, jump), address)}
    except TerminalError as error:
        if restricts_host_keys(config):
            raise
        log.warning("looking for %s in the default known_hosts files only: %s", address, error.message)
        ways = {address: KeyChecking.by_default(address)}
    parts = tuple(_read(name, way, port) for name, way in ways.items())
    return UserKnownHosts(
        listed=reduce(or_, (each.listed | Listed(revoked=each.without_port.revoked) for each in parts)),
        alias=next((each.alias for each in parts if each.authorities), ""),
        is_strict=any(each.is_strict for each in parts),
        places=tuple(dict.fromkeys(place for each in parts for place in each.places)),
        parts=parts,
    )


def _leading_to(config: Path, address: str, port: int, jump: str) -> Iterator[str]:
    """Yields the aliases by which `ssh` gets to the host, also those that need `-p` or `-J` for it."""
    for alias in dict.fromkeys(_aliases(config, address)):
        entry = host_config(config, alias)
        leads_elsewhere = entry.address != address or entry.command or entry.port not in (0, port)
        if not leads_elsewhere and (not entry.jump or jump in _last_jump(config, entry.jump)):
            yield alias


def _aliases(config: Path, address: str) -> Iterator[str]:
    """Yields the names whose HostName may be this address. Only `ssh` can tell for sure.

    A pattern stands for the names in the configuration that it matches, and for one that is made up.
    """
    settings = list(settings_in(config))
    named = [re.sub(r"[*?]", "x", each) for keyword, words in settings if keyword in _HEADINGS for each in _patterns(words)]
    patterns = ["*"]
    for keyword, words in settings:
        if keyword in _HEADINGS:
            patterns = _patterns(words)
        elif keyword == "hostname" and (match := re.fullmatch(re.escape(words[0].lower()).replace("%h", "(.+)"), address)):
            yield from match.groups() or (name for name in named or ["x"] if any(fnmatchcase(name, each) for each in patterns))


def _patterns(words: list[str]) -> list[str]:
    """Returns the names and patterns of a `Host` or `Match` line, without the negated ones."""
    return [each for word in words for each in word.split(",") if re.fullmatch(r"[\w*?][-\w.@*?]*", each)]


def _last_jump(config: Path, jumps: str) -> tuple[str, str]:
    """Returns the name and the address of the last host of a ProxyJump."""
    name = urlsplit("//" + jumps.rpartition(",")[2].removeprefix("ssh://").rpartition("@")[2]).hostname or jumps
    return name, host_config(config, name).address


def _read(name: str, way: KeyChecking, port: int) -> UserKnownHosts:
    listed, without_port, places = Listed(), Listed(), []
    listed_as, own_port = (way.alias, 22) if way.alias else (way.address, port)
    for file in way.files:
        text = _text(file)
        listed |= (found := known_hosts.listed(text, listed_as, own_port))
        if own_port != 22:
            without_port |= known_hosts.listed(text, listed_as, 22)
        if found.knows or found.is_damaged:
            places.append((file, known_hosts.name_of(listed_as, own_port)))
    revoked = _text(way.revoked) if way.revoked else ""
    is_binary = revoked.startswith("SSHKRL")  # we cannot read it, and it may have any unknown key
    if not is_binary:
        listed |= known_hosts.listed("".join(f"{known_hosts.REVOKED} * {line}\n" for line in revoked.splitlines()), listed_as, own_port)
    return UserKnownHosts(listed, without_port, way.alias, way.is_strict or is_binary, tuple(places), name)


def _text(file: Path) -> str:
    """Returns the text of a known_hosts file. Like `ssh`, we go on without one that cannot be read."""
    try:
        return file.read_text(encoding="utf-8", errors="replace") if file.is_file() else ""
    except OSError as error:
        log.warning("passing over %s: %s", file, error)
        return ""
