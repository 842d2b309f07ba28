"""Decides which host keys are accepted, and explains refused ones.

If the user's known_hosts text lists the host, it decides, except for keys that a confirmed reinstallation has replaced.
Otherwise the recorded key decides. A host without either is accepted only
under trust on first use. Checking is always on: without known keys the list of trusted keys is empty, not absent.
"""

from __future__ import annotations

from dataclasses import dataclass

import asyncssh

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import KNOWN_HOSTS_SECRET, worded
from sealcluster.core.errors import HostKeyMismatch, RefusedKey, TerminalError
from sealcluster.core.ports import HostKeyPolicy
from sealcluster.render.fingerprint import fingerprint
from sealcluster.ssh import known_hosts

_PLAIN = (
    "ssh-ed25519",
    "ecdsa-sha2-nistp256",
    "ecdsa-sha2-nistp384",
    "ecdsa-sha2-nistp521",
    "rsa-sha2-512",
    "rsa-sha2-256",
)
_CERTIFICATES = tuple(f"{name}-cert-v01@openssh.com" for name in _PLAIN)


def line_of(key: asyncssh.SSHKey) -> str:
    """The key as one OpenSSH public key line without comment."""
    return " ".join(key.export_public_key().decode().split()[:2])


@dataclass(frozen=True, slots=True)
class Trust:
    """Keys trusted for one host."""

    keys: tuple[asyncssh.SSHKey, ...]
    authorities: tuple[asyncssh.SSHKey, ...]
    revoked: tuple[asyncssh.SSHKey, ...]
    trust_on_first_use: bool

    @classmethod
    def of(cls, policy: HostKeyPolicy, host: str, address: str, port: int) -> Trust:
        """Evaluate the policy for one host. Raises TerminalError if its texts cannot be parsed."""
        keys: tuple[asyncssh.SSHKey, ...] = ()
        authorities: tuple[asyncssh.SSHKey, ...] = ()
        revoked: tuple[asyncssh.SSHKey, ...] = ()
        if policy.known_hosts:
            try:
                keys, authorities, revoked = known_hosts.keys_of(policy.known_hosts, address, port)
                if not (keys or authorities or policy.pinned) and known_hosts.mentions(policy.known_hosts, address, port):
                    raise ValueError("the line of this host cannot be read")
            except ValueError as error:
                raise TerminalError(
                    f"reading known_hosts for host {host}: {error}",
                    reason=Reason.HOST_KEY_UNKNOWN,
                    host=host,
                    remedy="correct the known_hosts text; each line has the form `<names> <type> <base64>`",
                ) from error
        has_only_authorities = bool(authorities) and not keys
        keys = tuple(key for key in keys if key.get_fingerprint() not in policy.replaced)
        if not keys and not has_only_authorities and policy.pinned:
            try:
                keys = (asyncssh.import_public_key(policy.pinned),)
            except asyncssh.KeyImportError as error:
                raise TerminalError(
                    f"reading the recorded key of host {host}: {error}",
                    reason=Reason.HOST_KEY_UNKNOWN,
                    host=host,
                    remedy="the recorded key must be an OpenSSH public key line",
                ) from error
        return cls(keys, authorities, revoked, policy.trust_on_first_use)

    @property
    def knows(self) -> bool:
        """True if the host has known keys. Then trust on first use no longer applies."""
        return bool(self.keys or self.authorities)

    @property
    def known_hosts(self) -> tuple[list[asyncssh.SSHKey], list[asyncssh.SSHKey], list[asyncssh.SSHKey]]:
        """The revoked keys in asyncssh's format. Never None, which would turn off checking.

        `KeyWatcher` accepts the trusted ones. With them, asyncssh would offer only their algorithms, and a host with another kind of key
        could not show it.
        """
        return [], [], list(self.revoked)

    @property
    def algorithms(self) -> list[str]:
        """Host key algorithms to offer. Those of trusted keys come first, so that a host with several keys shows a trusted one."""
        known = {algorithm.decode() for key in self.keys for algorithm in key.sig_algorithms}
        plain = sorted(_PLAIN, key=lambda name: name not in known)
        return [*(_CERTIFICATES if self.authorities else ()), *plain]

    def accepts(self, key: asyncssh.SSHKey) -> bool:
        """Whether this key (not a certificate) is trusted, including trust on first use."""
        if key in self.revoked:
            return False
        return key in self.keys or (not self.knows and self.trust_on_first_use)

    def refusal(self, host: str, presented: asyncssh.SSHKey | None) -> TerminalError:
        """The error for a host key that was not accepted."""
        if self.keys and presented is not None:
            return changed_key(host, line_of(presented), tuple(key.get_fingerprint() for key in self.keys))
        return unknown_key(host, presented.get_fingerprint() if presented else "a certificate")


def changed_key(host: str, key: str, expected: tuple[str, ...]) -> HostKeyMismatch:
    """Return the error for a host that shows this public key instead of one with these fingerprints."""
    return HostKeyMismatch(
        f"checking the host key of {host}: the host presented {fingerprint(key)}, expected {' or '.join(expected)}",
        RefusedKey(key, expected),
        host=host,
        remedy=worded(
            "this may be a man-in-the-middle attack, so compare the fingerprint on the host's console;"
            " if only its key has changed, put the new one into the {}",
            KNOWN_HOSTS_SECRET,
        ),
    )


def unknown_key(host: str, presented: str) -> TerminalError:
    """Return the error for a host without a known key. `presented` describes what it has shown."""
    return TerminalError(
        f"checking the host key of {host}: {presented} is not known",
        reason=Reason.HOST_KEY_UNKNOWN,
        host=host,
        remedy=worded(
            "compare the fingerprint with `ssh-keygen -lf` on the host, then put its key into the {} or allow TrustOnFirstUse",
            KNOWN_HOSTS_SECRET,
        ),
    )


class KeyWatcher(asyncssh.SSHClient):
    """asyncssh calls it for each key that is not revoked. Remembers an unknown key that the host presented."""

    def __init__(self, trust: Trust) -> None:
        self._trust = trust
        self.presented: asyncssh.SSHKey | None = None
        self.accepted: asyncssh.SSHKey | None = None
        """The key accepted on first use."""

    def validate_host_public_key(self, host: str, addr: str, port: int, key: asyncssh.SSHKey) -> bool:
        """Accept a trusted key, or an unknown one on first use if the policy allows it."""
        if key in self._trust.keys:
            return self._trust.accepts(key)
        self.presented = key
        if not self._trust.accepts(key):
            return False
        self.accepted = key
        return True

    def validate_host_ca_key(self, host: str, addr: str, port: int, key: asyncssh.SSHKey) -> bool:
        """Accept a trusted CA. asyncssh then checks the certificate's names and dates."""
        return key in self._trust.authorities
