"""Converts the hosts and SSH settings of a Clusterfile. Only checks whether passwords and keys are set, never copies their values."""

from __future__ import annotations

import ipaddress
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from sealcluster.api.roles import SEALOS_ROLES
from sealcluster.render.kubeadm.inputs import FieldError

_ARCHES = ("amd64", "arm64", "x86_64", "aarch64")
_NO_ROLE = "a host must be master, node or both, and registry only in addition"
ROLES = {theirs: str(role) for role, theirs in SEALOS_ROLES.items()}
"""Roles by sealos' names, in the order in which a Clusterfile lists them."""


@dataclass(frozen=True, slots=True)
class RequiredSecret:
    """A Secret that you must create, because the converted SealCluster refers to it."""

    name: str
    keys: tuple[str, ...]
    source: str
    """Where its content is in the Clusterfile."""


def convert_ssh(ssh: Mapping[str, Any], cluster: str) -> tuple[dict[str, Any], tuple[RequiredSecret, ...]]:
    """Return spec.ssh and the required Secrets. If nothing is configured, sealos uses the personal key, which no Secret should get."""
    settings: dict[str, Any] = {"user": str(ssh.get("user") or "root"), "port": _port(ssh.get("port") or 22, "spec.ssh.port")}
    name = f"{cluster}-ssh"
    settings["credentialsSecretRef"] = {"name": name}
    secret = _secret(ssh, name, "spec.ssh") or RequiredSecret(
        name, ("ssh-privatekey",), "a key for these hosts, in place of sealos' ~/.ssh/id_rsa"
    )
    return settings, (secret,)


def convert_hosts(blocks: Any, ssh: Mapping[str, Any], cluster: str) -> tuple[list[dict[str, Any]], tuple[RequiredSecret, ...]]:
    """Return spec.hosts and the required Secrets. Each address of a block becomes one host."""
    if not isinstance(blocks, list) or not blocks:
        raise FieldError("spec.hosts", "must be a list with at least one block of hosts")
    hosts: list[dict[str, Any]] = []
    secrets: list[RequiredSecret] = []
    fields_by_address: dict[str, str] = {}
    registries: list[tuple[str, str]] = []
    for number, block in enumerate(blocks):
        where = f"spec.hosts[{number}]"
        if not isinstance(block, Mapping):
            raise FieldError(where, "must be a map with ips and roles")
        roles = _roles(block.get("roles"), f"{where}.roles")
        if not block.get("ips") and "master" not in roles and block.keys() <= {"ips", "roles"}:  # its hosts were removed
            continue
        if roles == ["registry"]:
            registries += [(address, where) for address, _ in _addresses(block.get("ips"), 22, f"{where}.ips", {})]
            continue
        override, secret, default_port = _override(block.get("ssh"), ssh, f"{where}.ssh", f"{cluster}-ssh-{number + 1}")
        if secret:
            secrets.append(secret)
        env = environment(block.get("env"), f"{where}.env")
        for address, port in _addresses(block.get("ips"), default_port, f"{where}.ips", fields_by_address):
            host: dict[str, Any] = {"name": _name(roles, hosts), "address": address, "roles": [ROLES[role] for role in roles]}
            if port != ssh["port"]:
                host["port"] = port
            if override:
                host["ssh"] = override
            if env:
                host["env"] = env
            hosts.append(host)
    _add_registries(hosts, registries)
    if not any("control-plane" in host["roles"] for host in hosts):
        raise FieldError("spec.hosts", "no host has the role master")
    return hosts, tuple(secrets)


def _add_registries(hosts: list[dict[str, Any]], registries: list[tuple[str, str]]) -> None:
    """`registries`: address and field of each host in a block that has only this role."""
    for address, where in registries:
        roles = next((host["roles"] for host in hosts if host["address"] == address), None)
        if roles is None:
            raise FieldError(f"{where}.roles", _NO_ROLE)
        if ROLES["registry"] not in roles:
            roles.append(ROLES["registry"])


def environment(pairs: Any, where: str) -> dict[str, str]:
    """Return ``K=V`` entries as a map. Like in sealos, the last entry of a name wins."""
    if pairs is None:
        return {}
    if not isinstance(pairs, list):
        raise FieldError(where, "must be a list of NAME=value")
    env = {}
    for number, pair in enumerate(pairs):
        name, separator, value = pair.partition("=") if isinstance(pair, str) else ("", "", "")
        if not separator or not name:
            raise FieldError(f"{where}[{number}]", "must have the form NAME=value")
        env[name] = value
    return env


def _roles(roles: Any, where: str) -> list[str]:
    if not isinstance(roles, list) or not roles:
        raise FieldError(where, "must be a list that contains master or node")
    roles = [SEALOS_ROLES.get(str(role), role) for role in roles]
    unknown = [role for role in roles if role not in ROLES and role not in _ARCHES]
    if unknown:
        raise FieldError(where, f"{unknown[0]!r} must be one of {', '.join(ROLES)} or an architecture")
    found = [role for role in ROLES if role in roles]
    if not found:
        raise FieldError(where, _NO_ROLE)
    return found


def _addresses(ips: Any, default_port: int, where: str, fields_by_address: dict[str, str]) -> list[tuple[str, int]]:
    if not isinstance(ips, list) or not ips:
        raise FieldError(where, "must be a list of addresses")
    found = []
    for number, text in enumerate(ips):
        at = f"{where}[{number}]"
        host, separator, port = str(text).partition(":")
        try:
            address = str(ipaddress.IPv4Address(host))
        except ValueError:
            raise FieldError(at, f"{text!r} is not an IPv4 address, with or without :port") from None
        if address in fields_by_address:
            raise FieldError(at, f"{address} is already in {fields_by_address[address]}")
        fields_by_address[address] = at
        found.append((address, _port(port, at) if separator else default_port))
    return found


def _override(own: Any, common: Mapping[str, Any], where: str, secret_name: str) -> tuple[dict[str, Any], RequiredSecret | None, int]:
    """Return the host's own SSH settings, its Secret and its port."""
    if own is None:
        return {}, None, common["port"]
    if not isinstance(own, Mapping):
        raise FieldError(where, "must be a map")
    override: dict[str, Any] = {}
    if own.get("user") and own["user"] != common["user"]:
        override["user"] = str(own["user"])
    secret = _secret(own, secret_name, where)
    if secret:
        override["credentialsSecretRef"] = {"name": secret_name}
    return override, secret, _port(own.get("port") or common["port"], f"{where}.port")


def _secret(ssh: Mapping[str, Any], name: str, where: str) -> RequiredSecret | None:
    keys, places = [], []
    for key, fields in (("password", ("passwd",)), ("ssh-privatekey", ("pkData", "pk")), ("passphrase", ("pkPasswd",))):
        present = next((each for each in fields if ssh.get(each)), None)
        if present:
            keys.append(key)
            places.append(f"{where}.{present}" + (" (the content of that file)" if present == "pk" else ""))
    return RequiredSecret(name, tuple(keys), ", ".join(places)) if keys else None


def _port(value: Any, where: str) -> int:
    try:
        port = int(value)
    except (TypeError, ValueError):
        port = 0
    if not 0 < port < 65536:
        raise FieldError(where, f"{value!r} is not a port number")
    return port


def _name(roles: list[str], hosts: list[dict[str, Any]]) -> str:
    """Return a name such as ``master-2`` for the second master, because a Clusterfile has no host names."""
    role = "master" if "master" in roles else "node"
    return f"{role}-{sum(host['name'].startswith(role) for host in hosts) + 1}"
