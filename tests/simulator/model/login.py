"""SSH server of a machine: host key, user, sudo."""

from __future__ import annotations

import errno
import hashlib
from functools import lru_cache

import asyncssh

from sealcluster.core.errors import SealError
from sealcluster.core.ports import Bastion, HostTarget
from sealcluster.render.fingerprint import fingerprint
from sealcluster.ssh.errors import login_failure, sudo_refused
from sealcluster.ssh.host_keys import Trust, changed_key, unknown_key
from simulator.model.machine import Machine
from simulator.model.network import Network


def sha256(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def failure(target: HostTarget, error: Exception) -> SealError:
    """Return what the real adapter makes of this exception."""
    return login_failure(target.name, f"{target.address}:{target.port}", target.credentials, error)


def check_host_keys(machine: Machine, target: HostTarget, network: Network) -> None:
    """Check the host keys of the bastion and the machine. Raises the same errors as the real adapter."""
    if network.bastion is not None and (target.bastion is None or target.bastion.address != network.bastion):
        raise failure(target, OSError(errno.EHOSTUNREACH, ""))
    if network.bastion is not None and target.bastion is not None:
        _check_key(network.bastion_key, target.bastion, f"bastion {network.bastion}")
    _check_key(machine.host_key, target, target.name)


def authenticate(machine: Machine, target: HostTarget) -> None:
    """Log in and become root."""
    machine.login.offered_to.add(machine.host_key)
    if not machine.login.accepts(target.credentials):
        raise failure(target, asyncssh.PermissionDenied(""))
    if not machine.login.becomes_root(target.credentials):
        raise sudo_refused(target.name, target.credentials.user, 1, "sudo: a password is required")


def _check_key(shown: str, target: HostTarget | Bastion, host: str) -> None:
    """Decide with the product's own code. A recorded key that only stands for one is just compared."""
    key, pinned = _parsed(shown), target.keys.pinned
    if key is not None and (not pinned or _parsed(pinned) is not None):
        trust = _trust(target.keys, host, target.address, target.port)
        if not trust.accepts(key):
            raise trust.refusal(host, key)
        return
    assert target.keys.known_hosts is None, f"known_hosts cannot list {shown}: give the machine a real key with change_host_key()"
    if pinned and pinned != shown:
        raise changed_key(host, shown, (fingerprint(pinned),))
    if not pinned and not target.keys.trust_on_first_use:
        raise unknown_key(host, fingerprint(shown))


_trust = lru_cache(4096)(Trust.of)


@lru_cache(4096)
def _parsed(line: str) -> asyncssh.SSHKey | None:
    """Return the key; None for a stand-in, as the stored records of earlier releases have them."""
    try:
        return asyncssh.import_public_key(line)
    except asyncssh.KeyImportError:
        return None
