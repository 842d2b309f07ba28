"""Passes on what the user's `ssh` knows of new hosts. It is the operator that logs in to them, and it would trust any key on first use."""

from __future__ import annotations

from dataclasses import replace

from sealcluster.api import Host, HostKeyPolicy, SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.cli.input.credentials import KNOWN_HOSTS, secret_name
from sealcluster.cli.input.request import Request, referring_to
from sealcluster.cli.input.ssh_servers import Server, way_to
from sealcluster.cli.state.records import Records
from sealcluster.core import ports
from sealcluster.core.errors import TerminalError
from sealcluster.core.records.sides import Texts
from sealcluster.core.state import StateRecord
from sealcluster.ssh import known_hosts
from sealcluster.ssh.host_keys import Trust, line_of

_MARK = "copied-by-sealcluster"
"""The comment of our lines. They are renewed while their host is new, so that `ssh-keygen -R` helps."""


def with_new_host_keys(records: Records, state: StateRecord, request: Request) -> Request:
    """Returns the request with those keys in the known_hosts of its login Secret. A cluster that has its list elsewhere keeps to that."""
    spec, name = request.cluster.spec, secret_name(request.cluster)
    reference = spec.ssh.host_keys.known_hosts_secret_ref
    if reference is not None and (reference.name, reference.key) != (name, KNOWN_HOSTS):
        return request
    data = request.referenced.get(("Secret", name)) or records.secret(name)
    lines = before = data.get(KNOWN_HOSTS, "").splitlines()
    for server in dict.fromkeys(server for _, server in _new_servers(spec, state)):
        listed_as = known_hosts.name_of(server.address, server.port)
        lines = [line for line in lines if not (line.endswith(_MARK) and listed_as in line.split())]
        if not known_hosts.listed("\n".join(lines), server.address, server.port).knows:
            lines += _lines_of_user(server, listed_as)
    if lines == before:
        return request
    data = {**data, KNOWN_HOSTS: "".join(f"{line}\n" for line in lines) or "\n"}
    return replace(request, cluster=referring_to(request, name, data), referenced={**request.referenced, ("Secret", name): data})


def refuse_first_use(spec: SealClusterSpec, state: StateRecord, texts: Texts) -> None:
    """Raises TerminalError if an operator with these Secrets would accept any key of a host of which the user's `ssh` would not."""
    for host, server in _new_servers(spec, state):
        keys = spec.ssh_settings(host).host_keys
        reference = keys.known_hosts_secret_ref
        text = texts.get(("Secret", reference.name), {}).get(reference.key) if reference else None
        policy = ports.HostKeyPolicy(trust_on_first_use=keys.policy is HostKeyPolicy.TRUST_ON_FIRST_USE, known_hosts=text)
        is_open = Trust.of(policy, host.name, server.address, server.port).trust_on_first_use
        if is_open and not server.known_to_user().allows_first_use:
            name = known_hosts.name_of(server.address, server.port)
            how = f"add its line to the key {reference.key} of Secret {reference.name}" if reference else "write its line into a file"
            raise TerminalError(
                f"leaving {host.name} to an operator: it has no key for {name} and would accept any, but your ssh would not",
                reason=Reason.HOST_KEY_UNKNOWN,
                remedy=f"compare the fingerprint on the host's console, and {how}; run, apply and retry take such lines with --known-hosts FILE",
            )


def _new_servers(spec: SealClusterSpec, state: StateRecord) -> list[tuple[Host, Server]]:
    """Returns the hosts without a recorded key, and the jump hosts that only they use, each with the host that it leads to."""
    recorded = {*state.inventory, *state.first_keys}
    in_use = {server for host in spec.hosts if host.name in recorded for server in way_to(spec, host)}
    return [(host, server) for host in spec.hosts for server in way_to(spec, host) if server not in in_use]


def _lines_of_user(server: Server, name: str) -> list[str]:
    """Returns lines for the keys that the command line itself would trust, unless that is any key, and for the revoked ones."""
    trust = Trust.of(ports.HostKeyPolicy(trust_on_first_use=True), server.address, server.address, server.port, server.known_to_user())
    trusted = {} if trust.trust_on_first_use else {"": trust.keys, f"{known_hosts.AUTHORITY} ": trust.authorities}
    by_marker = {**trusted, f"{known_hosts.REVOKED} ": trust.revoked}
    return [f"{marker}{name} {line_of(key)} {_MARK}" for marker, keys in by_marker.items() for key in dict.fromkeys(keys)]
