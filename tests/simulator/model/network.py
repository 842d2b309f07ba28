"""Network: connections of the operator, connections between machines, name resolution and load balancers."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache

from sealcluster.core.network.reach import Reply
from simulator.model import etc_hosts
from simulator.model.machine import Machine

ADDRESS_PORT = re.compile(r"\b(\d{1,3}(?:\.\d{1,3}){3}):(\d+)\b")


@lru_cache(4096)
def _resolve(hosts_text: str, name: str) -> str | None:
    try:
        return str(ipaddress.ip_address(name))
    except ValueError:
        return etc_hosts.resolve(hosts_text, name)


@dataclass
class Network:
    """Machines by address, and faults of their connections."""

    machines: dict[str, Machine] = field(default_factory=dict)
    """By address. Several addresses may belong to one machine. Only `put` adds entries."""
    cut: set[str] = field(default_factory=set)
    """Names of machines that the operator cannot reach."""
    isolated: set[str] = field(default_factory=set)
    """Names of machines without any connection."""
    partitions: set[frozenset[str]] = field(default_factory=set)
    """Pairs of names of machines that cannot reach each other."""
    closed_ports: set[int] = field(default_factory=set)
    """Ports that a firewall between the machines closes."""
    filters: dict[tuple[str, str, int], Reply] = field(default_factory=dict)
    """What a filter between two machines answers, by the names of source and target, and the port."""
    bastion: str | None = None
    """Address of the bastion, if machines can only be reached through one."""
    bastion_key: str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI" + "B" * 43
    """The bastion's host key."""
    bastion_answers: bool = True
    external: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """Addresses of external load balancers, with their backend addresses."""
    strangers: set[str] = field(default_factory=set)
    """Addresses at which a server outside the model answers with a CA of its own."""
    names: dict[str, str] = field(default_factory=dict)
    """Addresses by DNS name."""
    forwarded: dict[tuple[str, int], str] = field(default_factory=dict)
    """Addresses of the machines to whose SSH servers a router forwards, by the router's address and port."""
    _named: dict[str, Machine] | None = None
    _addresses: dict[str, frozenset[str]] | None = None

    def put(self, address: str, machine: Machine) -> None:
        """Give a machine an address."""
        self.machines[address] = machine
        self._named = self._addresses = None

    def renumber(self, addresses: Sequence[tuple[Machine, str]]) -> None:
        """Give each machine this address instead of its own, all at once."""
        for machine, _ in addresses:
            del self.machines[machine.address]
        for machine, address in addresses:
            machine.address = address
            self.put(address, machine)

    @property
    def named(self) -> Mapping[str, Machine]:
        """Every machine by its name. Cached, because it is needed for each of thousands of machines."""
        if self._named is None:
            self._named = {machine.name: machine for machine in self.machines.values()}
        return self._named

    def addresses_of(self, machine: Machine) -> frozenset[str]:
        """All addresses of a machine."""
        if self._addresses is None:
            found: dict[str, set[str]] = {}
            for address, owner in self.machines.items():
                found.setdefault(owner.name, set()).add(address)
            self._addresses = {name: frozenset(addresses) for name, addresses in found.items()}
        addresses = self._addresses.get(machine.name, frozenset())
        return frozenset(address for address in addresses if self.machines[address] is machine)

    def at(self, address: str) -> Machine | None:
        """The machine with this address or DNS name."""
        return self.machines.get(self.names.get(address, address))

    def operator_reaches(self, machine: Machine) -> bool:
        """True if the operator can reach this machine."""
        return self.bastion_answers and machine.powered and machine.name not in self.cut and machine.name not in self.isolated

    def reaches(self, source: Machine, target: Machine) -> bool:
        """True if one machine can reach another."""
        if not (source.powered and target.powered):
            return False
        if source is target:
            return True
        if {source.name, target.name} & self.isolated:
            return False
        return frozenset((source.name, target.name)) not in self.partitions

    def closes(self, source: Machine, target: Machine, port: int) -> bool:
        """True if a firewall between the machines or on the target stops such a connection."""
        return self.filtered(source, target, port) is not None

    def filtered(self, source: Machine, target: Machine, port: int) -> Reply | None:
        """The reply of the first firewall that stops such a connection. ufw drops packets, and firewalld rejects them."""
        if source is target:
            return None
        if port in self.closed_ports:
            return Reply.SILENT
        of_target = Reply.REJECTED if target.firewall == "firewalld" else Reply.SILENT
        return self.filters.get((source.name, target.name, port), None if target.admits(source.address, port) else of_target)

    def resolve(self, machine: Machine, name: str) -> str | None:
        """Resolve a name with this machine's /etc/hosts."""
        return _resolve(machine.hosts_text, name)

    def target(self, source: Machine, address: str) -> Machine | None:
        """The machine at this address, if another one can reach it."""
        if address.startswith("127."):
            return source if source.powered else None
        found = self.at(address)
        return found if found is not None and self.reaches(source, found) else None
