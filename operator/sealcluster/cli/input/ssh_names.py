"""Names in --masters and --nodes: what ~/.ssh/config says of them, as fields of the spec. Addresses are taken as they are."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from sealcluster.api.conditions import Reason
from sealcluster.api.scalars import is_ipv4
from sealcluster.cli.input.parsers import parse_addresses, parse_bastion
from sealcluster.cli.options import ClusterOptions, LoginOptions
from sealcluster.core.digest import digest
from sealcluster.core.errors import TerminalError

if TYPE_CHECKING:
    from sealcluster.ssh.user_config import HostConfig

Document = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Target:
    """How to reach a host of the options. What is empty is the same as for the whole cluster."""

    address: str
    port: int = 0
    user: str = ""
    bastion: Document | None = None
    key: Path | None = None
    bastion_key: Path | None = None


def targets(options: ClusterOptions, option: str) -> list[Target]:
    """Returns the hosts of `--masters` or `--nodes`. Options win over the configuration."""
    addresses = parse_addresses(options.masters if option == "--masters" else options.nodes, option)
    return [Target(address, port or 0) if is_ipv4(address) else _resolved(options, address, port) for address, port in addresses]


def _resolved(options: ClusterOptions, name: str, port: int | None) -> Target:
    host, bastion, bastion_key = _config(name), None, None
    if host.jump and options.bastion is None:
        given = parse_bastion(host.jump)
        jump = _config(given["address"])
        if jump.jump:
            text = f"reading ~/.ssh/config: the jump host of {name} has a jump host itself, which a SealCluster cannot hold"
            raise TerminalError(text, reason=Reason.INVALID_SPEC, remedy="use ProxyJump with one jump host")
        configured = {field: value for field, value in (("user", jump.user), ("port", jump.port)) if value}
        bastion, bastion_key = {**configured, **given, "address": jump.address}, jump.key
    own_port = port or (0 if options.port else host.port)
    return Target(host.address, own_port, "" if options.user else host.user, bastion, host.key, bastion_key)


def _config(name: str) -> HostConfig:
    from sealcluster.ssh.user_config import host_config  # noqa: PLC0415 - slow to load, and most commands name no host

    return host_config(name, Path.home() / ".ssh/config")


def refer_to_keys(spec: Document, options: ClusterOptions, login: LoginOptions, *, new: bool) -> tuple[Path | None, dict[str, Path]]:
    """Gives hosts and jump hosts with a key of their own a Secret for it. Returns the key of a `new` cluster, and the others by Secret."""
    if login.key or login.password_file or login.ask_password:
        return None, {}
    found = {target.address: target for option in ("--masters", "--nodes") for target in targets(options, option)}
    common = next((target.key for target in found.values() if target.key), None) if new else None
    secrets = {}

    def secret(key: Path) -> Document:
        name = f"{options.name}-ssh-{digest(str(key))[:8]}"
        secrets[name] = key
        return {"credentialsSecretRef": {"name": name}}

    for host in spec["hosts"]:
        target = found.get(host["address"], Target(""))
        if target.key and target.key != common:
            host["ssh"] = {**host.get("ssh", {}), **secret(target.key)}
        bastion = host.get("ssh", {}).get("bastion") or spec["ssh"].get("bastion")
        if bastion and target.bastion_key and target.bastion_key != (target.key or common):
            bastion.update(secret(target.bastion_key))
    return common, secrets
