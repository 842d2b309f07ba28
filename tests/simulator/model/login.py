"""SSH server of a machine: host key, user, sudo."""

from __future__ import annotations

import hashlib

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import HostKeyMismatch, TerminalError, TransientError
from sealcluster.core.ports import HostKeyPolicy, HostTarget
from sealcluster.render.fingerprint import fingerprint
from simulator.model.machine import Machine
from simulator.model.network import Network


def sha256(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def check_host_keys(machine: Machine, target: HostTarget, network: Network) -> None:
    """Check the host keys of the bastion and the machine. Raises the same errors as the real adapter."""
    if network.bastion is not None and (target.bastion is None or target.bastion.address != network.bastion):
        raise TransientError(
            "connecting: no route to host", reason=Reason.HOST_UNREACHABLE, host=target.name, remedy="name a bastion in spec.ssh"
        )
    if network.bastion is not None and target.bastion is not None:
        _check_key(network.bastion_key, network.bastion, target.bastion.keys, f"bastion {network.bastion}")
    _check_key(machine.host_key, machine.address, target.keys, target.name)


def authenticate(machine: Machine, target: HostTarget) -> None:
    """Log in and become root."""
    if not machine.login.accepts(target.credentials):
        raise TerminalError(
            f"logging in as {target.credentials.user}: permission denied",
            reason=Reason.AUTHENTICATION_FAILED,
            host=target.name,
            remedy="correct the credentials Secret",
        )
    if not machine.login.becomes_root(target.credentials):
        raise TerminalError(
            "becoming root: sudo refused", reason=Reason.SUDO_FAILED, host=target.name, remedy="allow sudo, or give become-password"
        )


def _check_key(shown: str, address: str, policy: HostKeyPolicy, host: str) -> None:
    if policy.known_hosts is not None and shown in policy.known_hosts:
        return
    if policy.known_hosts is not None and address in policy.known_hosts:
        raise TerminalError("checking the host key: it differs from the one in known_hosts", reason=Reason.HOST_KEY_MISMATCH, host=host)
    if policy.pinned:
        known = policy.pinned == shown
        if not known:
            raise HostKeyMismatch(
                f"checking the host key: the host presented {fingerprint(shown)}, which differs from the recorded one",
                fingerprint(shown),
                host=host,
                remedy="find out why the key changed",
            )
        return
    if not policy.trust_on_first_use:
        raise TerminalError(
            "checking the host key: it is not known", reason=Reason.HOST_KEY_UNKNOWN, host=host, remedy="add it to known_hosts"
        )
