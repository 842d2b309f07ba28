"""Passes on what the user's `ssh` knows of new hosts. It is the operator that logs in to them, and it would trust any key on first use."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from sealcluster.api import Host, SealClusterSpec
from sealcluster.api.ssh import jump_hosts
from sealcluster.cli.input.credentials import KNOWN_HOSTS, secret_name
from sealcluster.cli.input.request import Request, referring_to
from sealcluster.cli.state.records import Records
from sealcluster.core.state import StateRecord
from sealcluster.ssh import known_hosts
from sealcluster.ssh.host_keys import line_of
from sealcluster.ssh.user_config import user_file
from sealcluster.ssh.user_known_hosts import look_up

_MARK = "copied-by-sealcluster"
"""The comment of our lines. They are renewed while their host is new, so that `ssh-keygen -R` helps."""


class _Server(NamedTuple):
    address: str
    port: int
    user: str
    jump: str


def with_new_host_keys(records: Records, state: StateRecord, request: Request) -> Request:
    """Returns the request with those keys in the known_hosts of its login Secret. A cluster that has its list elsewhere keeps to that."""
    spec, name = request.cluster.spec, secret_name(request.cluster)
    reference = spec.ssh.host_keys.known_hosts_secret_ref
    if reference is not None and (reference.name, reference.key) != (name, KNOWN_HOSTS):
        return request
    data = request.referenced.get(("Secret", name)) or records.secret(name)
    lines = before = data.get(KNOWN_HOSTS, "").splitlines()
    for server in _new_servers(spec, state):
        listed_as = known_hosts.name_of(server.address, server.port)
        lines = [line for line in lines if not (line.endswith(_MARK) and listed_as in line.split())]
        if not known_hosts.listed("\n".join(lines), server.address, server.port).knows:
            lines += _lines_of_user(server, listed_as)
    if lines == before:
        return request
    data = {**data, KNOWN_HOSTS: "".join(f"{line}\n" for line in lines) or "\n"}
    return replace(request, cluster=referring_to(request, name, data), referenced={**request.referenced, ("Secret", name): data})


def _new_servers(spec: SealClusterSpec, state: StateRecord) -> list[_Server]:
    """Returns the hosts without a recorded key, and the jump hosts that only they use."""
    recorded = {*state.inventory, *state.first_keys}
    in_use = {server for host in spec.hosts if host.name in recorded for server in _way_to(spec, host)}
    return list(dict.fromkeys(server for host in spec.hosts for server in _way_to(spec, host) if server not in in_use))


def _way_to(spec: SealClusterSpec, host: Host) -> Iterator[_Server]:
    ssh, before = spec.ssh_settings(host), ""
    for jump in jump_hosts(ssh.bastion):
        yield _Server(jump.address, jump.port, jump.user, before)
        before = jump.address
    yield _Server(host.address, ssh.port, ssh.user, before)


def _lines_of_user(server: _Server, name: str) -> list[str]:
    listed = look_up(user_file(), *server).listed
    by_marker = {"": listed.keys, f"{known_hosts.AUTHORITY} ": listed.authorities, f"{known_hosts.REVOKED} ": listed.revoked}
    return [f"{marker}{name} {line_of(key)} {_MARK}" for marker, keys in by_marker.items() for key in dict.fromkeys(keys)]
