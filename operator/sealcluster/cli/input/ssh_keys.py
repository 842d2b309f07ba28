"""Decides which Secrets get the keys that ~/.ssh/config names for hosts and jump hosts."""

from __future__ import annotations

from collections.abc import Container
from dataclasses import dataclass, field, replace
from typing import Any

from sealcluster.cli.input.build_spec import find_host
from sealcluster.cli.input.credentials import default_keys
from sealcluster.cli.input.ssh_names import Target, targets
from sealcluster.cli.options import ClusterOptions, LoginOptions
from sealcluster.core.digest import digest
from sealcluster.core.hosts.identity import Identity
from sealcluster.core.objects import field_at

Document = dict[str, Any]


@dataclass(frozen=True)
class ConfiguredKeys:
    """The keys that ~/.ssh/config names."""

    common: Identity = field(default_factory=Identity)
    """For a cluster without credentials."""
    own: dict[str, Identity] = field(default_factory=dict)
    """Those of single hosts and jump hosts, by the Secret that gets each."""

    @property
    def files(self) -> list[str]:
        """Paths of all keys."""
        return list(dict.fromkeys(path for identity in (self.common, *self.own.values()) for path in identity.keys))


def refer_to_keys(spec: Document, options: ClusterOptions, login: LoginOptions, *, new: bool, known: Container[str] = ()) -> ConfiguredKeys:
    """Gives hosts and jump hosts with keys of their own a Secret for them. The login options replace the keys of hosts, as with `ssh -i`.

    `new`: the cluster has no credentials yet. `known`: as for `targets`.
    """
    found = [target for option in ("--masters", "--nodes") for target in targets(options, option, known)]
    given = login.key or login.password_file or login.ask_password
    configured = sorted((target.identity for target in found), key=lambda identity: not identity.keys)
    keys = ConfiguredKeys(configured[0] if configured and new and not given else Identity())
    is_self_managed = any(field_at(image, "values", "selfManaged", "enabled") for image in spec.get("images", ()))
    is_for_operator = is_self_managed and login.key is not None  # the keys of ~/.ssh/config must not get into the cluster

    def refer(section: Document, identity: Identity) -> None:
        simple = len(identity.keys) == 1 and identity == Identity(identity.keys)
        name = f"{options.name}-ssh-{digest(identity.keys[0] if simple else identity.dumps())[:8]}"
        keys.own[name] = identity
        section["credentialsSecretRef"] = {"name": name}

    for target in found:
        host = find_host(spec["hosts"], target, spec["ssh"])
        if host is None:  # `adopt` keeps only the first
            continue
        identity = keys.common if given or not target.identity.keys else target.identity
        if identity != keys.common:
            refer(host.setdefault("ssh", {}), identity)
        bastion = host.get("ssh", {}).get("bastion") or spec["ssh"].get("bastion") or {}
        for section, jump in zip((*bastion.get("via", ()), bastion), () if is_for_operator else target.jumps, strict=False):
            if (of_jump := _of_jump(jump, identity, login)) is not None:
                refer(section, of_jump)
    return keys


def _of_jump(jump: Target, of_host: Identity, login: LoginOptions) -> Identity | None:
    """Returns the keys for a jump host; None if those of the host are all that ssh would try."""
    if login.key and not login.key.is_file():  # a pipe cannot be read again
        return None
    given = (str(login.key.absolute()),) if login.key else ()
    if jump.identity.keys:
        paths = (*jump.identity.keys, *given)
    else:
        first = given or of_host.keys
        paths = (*first, *default_keys()) if first else ()
    identity = replace(jump.identity, keys=tuple(dict.fromkeys(paths)))
    return identity if identity.keys and identity not in (of_host, Identity(given)) else None
