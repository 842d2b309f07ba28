"""SSH server of a machine: host key, user, sudo."""

from __future__ import annotations

import errno
import hashlib

import asyncssh

from sealcluster.core.errors import SealError
from sealcluster.core.ports import HostKeyPolicy, HostTarget
from sealcluster.render.fingerprint import fingerprint
from sealcluster.ssh.errors import login_failure, sudo_refused
from sealcluster.ssh.host_keys import changed_key, unknown_key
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
        _check_key(network.bastion_key, network.bastion, target.bastion.keys, f"bastion {network.bastion}")
    _check_key(machine.host_key, machine.address, target.keys, target.name)


def authenticate(machine: Machine, target: HostTarget) -> None:
    """Log in and become root."""
    machine.login.offered_to.add(machine.host_key)
    if not machine.login.accepts(target.credentials):
        raise failure(target, asyncssh.PermissionDenied(""))
    if not machine.login.becomes_root(target.credentials):
        raise sudo_refused(target.name, target.credentials.user, 1, "sudo: a password is required")


def _check_key(shown: str, address: str, policy: HostKeyPolicy, host: str) -> None:
    if policy.known_hosts is not None and shown in policy.known_hosts and fingerprint(shown) not in policy.replaced:
        return
    lines = (line.partition(" ") for line in (policy.known_hosts or "").splitlines())
    listed = tuple(fingerprint(key) for names, _, key in lines if address in names.split(",") and fingerprint(key) not in policy.replaced)
    if listed:
        raise changed_key(host, shown, listed)
    if policy.pinned and policy.pinned != shown:
        raise changed_key(host, shown, (fingerprint(policy.pinned),))
    if not policy.pinned and not policy.trust_on_first_use:
        raise unknown_key(host, fingerprint(shown))
