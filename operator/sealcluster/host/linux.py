"""Parses the system information in the facts script's output. Pure functions.

A host can send anything, so numbers are limited: `str.isdigit` accepts superscripts, and `int` accepts thousands of digits.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Sequence

from sealcluster.api.scalars import is_ipv4
from sealcluster.core.facts import Disk

MAX_DIGITS = 18
_PASSING = frozenset({"temporary", "deprecated", "tentative", "dadfailed"})
LARGEST_NETWORK = 8
"""Prefix length of the largest network that a site uses. A route to a larger one stands for the default route."""
_DATA_DIRECTORIES = (*(f"/var/lib/{name}" for name in ("kubelet", "containerd", "etcd", "sealos", "sealcluster")), "/var/log")


def number(word: str) -> int | None:
    """The number; None if the word is not a plain decimal number or has more than `MAX_DIGITS` digits."""
    return int(word) if word.isascii() and word.isdigit() and len(word) <= MAX_DIGITS else None


_ARCH = {"x86_64": "amd64", "aarch64": "arm64", "armv8l": "arm64", "ppc64le": "ppc64le", "s390x": "s390x", "riscv64": "riscv64"}


def oci_arch(machine: str) -> str:
    """OCI architecture name for ``uname -m``; an unknown name stays as it is."""
    return _ARCH.get(machine, machine)


def integer(value: str) -> int:
    """The number; 0 if the value is not a number."""
    return number(value.strip()) or 0


def timestamp(value: str) -> float:
    """Parse ``date +%s.%N``. A `date` that does not know %N prints it literally."""
    whole, _, fraction = value.strip().partition(".")
    return float(f"{integer(whole)}.{fraction if number(fraction) is not None else 0}")


def shutdown_time(lines: list[str]) -> float | None:
    """Return the time in logind's record of a scheduled shutdown. None without one.

    ``shutdown -k`` only warns, but counts too: logind keeps that in its memory alone, and writes the record of a real shutdown.
    """
    record = {name: value for name, _, value in (line.partition("=") for line in lines)}
    return number(record.get("USEC", "")[:-6])


def systemd_version(line: str) -> int:
    """``systemd 252 (252.38-1)`` → 252."""
    words = line.split()
    return integer(words[1].partition(".")[0].partition("-")[0]) if len(words) > 1 else 0


def disks(lines: list[str]) -> dict[str, Disk]:
    """Parse ``df -P -k / /var/lib``. The lines come in the order of the arguments; their last column shows mount points, not arguments."""
    rows = [line.split() for line in lines if line.split()[1:2] and number(line.split()[1]) is not None]
    found = zip(("/", "/var/lib"), rows, strict=False)
    return {path: Disk(integer(row[1]) // 1024, integer(row[3]) // 1024) for path, row in found if len(row) > 3}


def data_disks(lines: list[str]) -> dict[str, Disk]:
    """Parse lines of a directory and its line of ``df -P -k``."""
    rows = [row for row in map(str.split, lines) if len(row) > 4 and row[0] in _DATA_DIRECTORIES]
    return {row[0]: Disk(integer(row[2]) // 1024, integer(row[4]) // 1024) for row in rows}


def inodes(line: str) -> tuple[int, int]:
    """Parse the number of all inodes and that of the free ones."""
    total, _, free = line.partition(" ")
    return integer(total), integer(free)


def distribution(lines: list[str]) -> tuple[str, ...]:
    """Parse ID, then ID_LIKE of os-release."""
    values = {name: value for name, _, value in (line.partition("=") for line in lines)}
    return tuple(re.findall(r"[a-z0-9._-]{1,32}", f"{values.get('ID', '')} {values.get('ID_LIKE', '')}".lower())[:8])


def cgroup_controllers(lines: list[str]) -> frozenset[str]:
    """Parse the names of controllers. Version 1 calls ``io`` by another name, and images need only one of them."""
    names = " ".join(lines).split()[:64]
    return frozenset("io" if name == "blkio" else name[:32] for name in names)


def addresses(lines: list[str]) -> frozenset[str]:
    """Addresses from ``ip -o addr show`` or from the script's ``fib`` lines, without loopback and link-local ones."""
    found = set()
    for line in lines:
        words = line.split()
        for key in ("inet", "inet6", "fib"):
            if key in words[:-1]:
                try:
                    address = ipaddress.ip_address(words[words.index(key) + 1].partition("/")[0])
                except ValueError:
                    continue
                if not (address.is_loopback or address.is_link_local):
                    found.add(str(address))
    return frozenset(found)


def ipv6_beside(lines: list[str]) -> dict[str, str]:
    """By IPv4 address in ``ip -o addr show``: an IPv6 address of the same interface that will last, if possible a static one."""
    usable = [line for line in lines if not _PASSING.intersection(line.split())]
    found = [(line.split()[1], address) for line in sorted(usable, key=lambda line: " dynamic" in line) for address in addresses([line])]
    best = {interface: address for interface, address in reversed(found) if ":" in address}
    return {address: best[interface] for interface, address in found if ":" not in address and interface in best}


def nameservers(lines: list[str]) -> tuple[str, ...]:
    """IPv4 addresses of the resolvers in resolv.conf. The C library uses three; a second file may add as many."""
    found = filter(is_ipv4, _named_servers(lines))
    return tuple(dict.fromkeys(found))[:6]


def pod_nameservers(lines: list[str]) -> tuple[str, ...]:
    """Return the addresses of both families in resolv.conf that the kubelet passes on: the first three."""
    found = []
    for server in _named_servers(lines):
        try:
            found.append(str(ipaddress.ip_address(server.partition("%")[0])))
        except ValueError:
            continue
    return tuple(found[:3])


def _named_servers(lines: list[str]) -> list[str]:
    return [words[1] for words in map(str.split, lines) if len(words) > 1 and words[0] == "nameserver"]


def _network(line: str) -> ipaddress.IPv4Network | None:
    words = line.split()
    try:
        base, mask = (int.from_bytes(bytes.fromhex(word), "little") for word in (words[1], words[7]))
        return ipaddress.IPv4Network((base, mask.bit_count()))
    except (ValueError, IndexError):
        return None


def _network_of_table(line: str) -> ipaddress.IPv4Network | ipaddress.IPv6Network | None:
    """Lines of other types than unicast begin with the type, such as ``local`` or ``throw``. They lead to no network."""
    try:
        return ipaddress.ip_network(line.split(maxsplit=1)[0])
    except (ValueError, IndexError):
        return None


def routes(main: list[str], tables: Sequence[str] = ()) -> tuple[str, ...]:
    """Parse /proc/net/route, and the lines of ``ip route`` for other tables, into CIDRs.

    Default routes are left out, also those that a VPN has split into parts such as 0.0.0.0/1 and 128.0.0.0/1.
    """
    networks = (*map(_network, main), *map(_network_of_table, tables))
    sites = (n for n in networks if n and n.prefixlen >= LARGEST_NETWORK and not (n.version == 6 and n.is_link_local))
    return tuple(dict.fromkeys(map(str, sites)))


def default_routes(main: list[str], tables: Sequence[str]) -> tuple[str, ...] | None:
    """Return the IPv4 routes that `routes` leaves out. None if not even the heading of /proc/net/route could be read."""
    if not main:
        return None
    usable = [line for line in main if not line.startswith("*")]  # routes that only refuse or drop have no interface
    others = [line.replace("default", "0.0.0.0/0", 1) for line in tables]
    networks = (*map(_network, usable), *map(_network_of_table, others))
    return tuple(dict.fromkeys(str(n) for n in networks if n is not None and n.version == 4 and n.prefixlen < LARGEST_NETWORK))


def dns_before_hosts_file(sources: str) -> bool:
    """Parse the sources of ``hosts:`` in nsswitch.conf. systemd's `resolve` reads /etc/hosts too."""
    known = [source for source in sources.split() if source in ("files", "resolve", "dns")]
    return known[:1] == ["dns"]


def ports(lines: list[str]) -> frozenset[int]:
    """Parse hexadecimal port numbers."""
    return frozenset(int(line, 16) for line in lines if line.strip())


def holders(lines: list[str]) -> dict[int, str]:
    """Parse ``<port> <state> <process id> <command>``, port and state in hexadecimal as in /proc/net/tcp."""
    found = {}
    for line in lines:
        port, state, process, command = (*line.split(" ", 3), "", "", "")[:4]
        kind = "" if state == "0A" else ", outgoing connection"
        found[int(port, 16)] = f"{command or 'unknown'} (process {process}{kind})" if process else f"an unknown process{kind}"
    return found


def units(content: str, asked: tuple[str, ...]) -> dict[str, str]:
    """Parse a line of unit names, then ``systemctl is-active`` for them: ActiveState by the unit names in `asked`."""
    names, _, states = content.partition("\n")
    found = zip(names.split(), states.split(), strict=False)  # systemd may not answer
    return {name if name in asked else name.removesuffix(".service"): state for name, state in found}
