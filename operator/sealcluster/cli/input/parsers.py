"""Parsers for the values of options: address lists in sealos' syntax, jump hosts, NAME=VALUE pairs and durations."""

from __future__ import annotations

import ipaddress
import re
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from sealcluster import api
from sealcluster.core.errors import invalid_spec

MAX_RANGE = 2000
"""Addresses in one range."""
_RANGE = re.compile(r"(\d+\.\d+\.\d+\.\d+)-(\d+\.\d+\.\d+\.\d+)")
_ADDRESSES = re.compile(r",|,?\d+\.\d+\.\d+\.\d+[-\d.:,/]*")
_HOST_NAME = re.compile(r"[-\w.@,]+")
_NAME = re.compile(r"([-\w]+\.)*[A-Za-z][-\w]*", re.ASCII)
"""A DNS name, or an alias in ~/.ssh/config."""
_VARIABLE = re.compile(r"\w+=")
_JUMP = re.compile(r"(?P<scheme>ssh://)?(?:(?P<user>[^@:\s]+(?:@[^@:\s]+)?)@)?\[?(?P<host>[^@:\s\[\]/]+)\]?(?::(?P<port>\d{1,5}))?")


def comma_separated(texts: str | Sequence[str] | None) -> list[str]:
    """Returns the items of an option that takes a comma-separated list and may be repeated."""
    text = texts if isinstance(texts, str) else ",".join(texts or ())
    return [item.strip() for item in text.split(",") if item.strip()]


def refuse_strays(images: Sequence[str], address_lists: Sequence[str]) -> None:
    """Raises TerminalError if an argument belongs to an option. The shell makes one of everything after a space in a list."""
    unfinished = any(text.endswith(",") for text in address_lists)
    for text in images:
        if _VARIABLE.match(text):
            remedy = "repeat --env for each variable"
        elif _ADDRESSES.fullmatch(text) or (unfinished and _HOST_NAME.fullmatch(text) and not Path(text).is_file()):
            remedy = "separate the addresses of --masters and --nodes by commas, without spaces"
        else:
            continue
        shown = f"{text.partition('=')[0]}=…" if "=" in text else text  # a value may be secret
        raise invalid_spec(f"reading the arguments: {shown!r} stands where an image is expected", remedy)


def parse_addresses(texts: str | Sequence[str] | None, option: str) -> list[tuple[str, int | None]]:
    """Parses ``ip``, ``name``, each with ``:port``, ``ip-ip`` and networks, comma-separated.

    Returns each address with its SSH port; None: the port of the cluster. A network stands for all its host addresses.
    """
    found: list[tuple[str, int | None]] = []
    for item in comma_separated(texts):
        try:
            found += _parse_item(item)
        except ValueError as error:
            why = "" if isinstance(error, ipaddress.AddressValueError) else f" ({error})"  # its text is for programmers
            forms = "use the form 10.0.0.11, 10.0.0.11:2222, 10.0.0.11-10.0.0.15, 10.0.0.8/29 or m1.example.com"
            raise invalid_spec(
                f"reading {option}: {item!r} is not an IPv4 address, range, network or host name{why}",
                "pass the login name with --user" if "@" in item else forms,
            ) from error
    duplicates = sorted({address for (address, _), count in Counter(found).items() if count > 1})
    if duplicates:
        raise invalid_spec(f"reading {option}: {', '.join(duplicates)} is listed twice")
    return found


def _parse_item(item: str) -> list[tuple[str, int | None]]:
    if match := _RANGE.fullmatch(item):
        first, last = (ipaddress.IPv4Address(g) for g in match.groups())
        if last < first or int(last) - int(first) >= MAX_RANGE:
            raise ValueError(f"the range is empty or has more than {MAX_RANGE:,} addresses")
        return [(str(ipaddress.IPv4Address(n)), None) for n in range(int(first), int(last) + 1)]
    if "/" in item:
        network = ipaddress.IPv4Network(item)
        if network.num_addresses > 2048:
            raise ValueError("the network has more than 2,046 host addresses")
        return [(str(address), None) for address in network.hosts()]
    address, colon, port = item.partition(":")
    if colon and not (port.isdecimal() and 1 <= int(port) <= 65535):
        raise ValueError("the port must be between 1 and 65535")
    return [(address if _NAME.fullmatch(address) else str(ipaddress.IPv4Address(address)), int(port) if colon else None)]


def parse_bastion(text: str) -> dict[str, Any]:
    """Returns spec.ssh.bastion for the value of --bastion."""
    return chained(parse_jumps(text, "--bastion"))


def parse_jumps(text: str, source: str) -> list[dict[str, Any]]:
    """Parses jump hosts as `ssh -J` takes them: ``[user@]host[:port]``, also after ``ssh://``, comma-separated."""
    found = []
    for item in text.split(","):
        match = _JUMP.fullmatch(item.strip())
        if match is None:
            raise invalid_spec(f"reading {source}: {item!r} does not have the form [user@]host[:port]")
        jump: dict[str, Any] = {"address": match["host"]}
        if match["port"]:
            jump["port"] = int(match["port"])
        if match["user"]:
            jump["user"] = unquote(match["user"]) if match["scheme"] else match["user"]
        found.append(jump)
    return found


def chained(jumps: Sequence[dict[str, Any]]) -> dict[str, Any]:
    """Returns spec.ssh.bastion for jump hosts that are passed in this order."""
    return {**jumps[-1], "via": list(jumps[:-1])} if len(jumps) > 1 else jumps[0]


def parse_pairs(items: list[str] | None, option: str) -> dict[str, str]:
    """Parses ``NAME=VALUE`` items. The last value of a name wins."""
    pairs = {}
    for item in items or ():
        name, equals, value = item.partition("=")
        if not equals or not name:
            raise invalid_spec(f"reading {option}: {item!r} does not have the form NAME=VALUE")
        pairs[name] = value
    return pairs


def parse_duration(text: str, option: str) -> float:
    """Returns a duration such as ``1h30m`` in seconds."""
    try:
        return api.duration(text).total_seconds()
    except ValueError as error:
        raise invalid_spec(f"reading {option}: {text!r} is not a duration", "use the form 90s, 30m or 1h30m") from error
