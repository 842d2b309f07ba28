"""Finds what the user's `ssh` knows of a host's key: in its known_hosts files, under the name that it would look up.

A spec has only addresses, but `HostKeyAlias` and `UserKnownHostsFile` stand under the aliases of ~/.ssh/config. So the aliases that
lead to the address are searched at each login. That also works for a manifest, and after the configuration has changed.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from urllib.parse import urlsplit

from sealcluster.core.errors import TerminalError
from sealcluster.ssh import known_hosts
from sealcluster.ssh.known_hosts import Listed
from sealcluster.ssh.user_config import KeyChecking, host_config, key_checking, settings_in

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class UserKnownHosts:
    """What the user's files say of one host."""

    listed: Listed = field(default_factory=Listed)
    without_port: Listed = field(default_factory=Listed)
    """Lines without the host's port. `ssh` accepts their keys, but another key counts as new: that port may lead to another machine."""
    alias: str = ""
    """The HostKeyAlias, which a host certificate must name."""
    is_strict: bool = False
    """True if `ssh` refuses an unknown host without asking."""
    places: tuple[tuple[Path, str], ...] = ()
    """The files that list the host, each with the name that it has there."""


def look_up(config: Path, address: str, port: int, user: str, jump: str = "") -> UserKnownHosts:
    """Returns what `ssh` knows of the host. `jump`: the address of the jump host next to it. Runs `ssh -G`, and reads files."""
    try:
        ways = [[key_checking(config, name, user, port) for name in names] for names in _names(config, address, port, jump) if names]
    except TerminalError as error:
        log.warning("looking for %s in the default known_hosts files only: %s", address, error.message)
        ways = [[KeyChecking.by_default(address)]]
    found = [_read(way, port) for way in ways]
    deciding = next((each for each in found if each.listed.knows or each.listed.is_damaged), found[0])
    revoked = tuple(key for each in found for key in each.listed.revoked + each.without_port.revoked)
    return replace(deciding, listed=replace(deciding.listed, revoked=revoked))


def _names(config: Path, address: str, port: int, jump: str) -> tuple[list[str], ...]:
    """Returns the names by which `ssh` gets to the host, in groups. The first group that knows a key decides.

    Aliases that describe the whole way come before the address. Those that need `-p` or `-J` for it come last.
    """
    whole, partial = [], []
    for alias in dict.fromkeys(_aliases(config, address)):
        entry = host_config(config, alias)
        leads_elsewhere = entry.address != address or entry.command or entry.port not in (0, port)
        if leads_elsewhere or (entry.jump and jump not in _last_jump(config, entry.jump)):
            continue
        if (entry.port or 22) == port and bool(entry.jump) == bool(jump):
            whole.append(alias)
        else:
            partial.append(alias)
    return whole, [address], partial


def _aliases(config: Path, address: str) -> Iterator[str]:
    """Yields the names whose HostName may be this address. Only `ssh` can tell for sure."""
    names: list[str] = []
    for keyword, words in settings_in(config):
        if keyword in ("host", "match"):
            names = [name for word in words for name in word.split(",") if re.fullmatch(r"\w[-\w.@]*", name)]
        elif keyword == "hostname" and (match := re.fullmatch(re.escape(words[0].lower()).replace("%h", "(.+)"), address)):
            yield from match.groups() or names


def _last_jump(config: Path, jumps: str) -> tuple[str, str]:
    """Returns the name and the address of the last host of a ProxyJump."""
    name = urlsplit("//" + jumps.rpartition(",")[2].removeprefix("ssh://").rpartition("@")[2]).hostname or jumps
    return name, host_config(config, name).address


def _read(ways: list[KeyChecking], port: int) -> UserKnownHosts:
    listed, without_port, places = Listed(), Listed(), []
    for way in ways:
        name, own_port = (way.alias, 22) if way.alias else (way.address, port)
        for file in way.files:
            text = _text(file)
            listed |= (found := known_hosts.listed(text, name, own_port))
            if own_port != 22:
                without_port |= known_hosts.listed(text, name, 22)
            if found.knows or found.is_damaged:
                places.append((file, known_hosts.name_of(name, own_port)))
    return UserKnownHosts(listed, without_port, ways[0].alias, any(way.is_strict for way in ways), tuple(dict.fromkeys(places)))


def _text(file: Path) -> str:
    """Returns the text of a known_hosts file. Like `ssh`, we go on without one that cannot be read."""
    try:
        return file.read_text(encoding="utf-8", errors="replace") if file.is_file() else ""
    except OSError as error:
        log.warning("passing over %s: %s", file, error)
        return ""
