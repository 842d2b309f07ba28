"""Decides which host keys are accepted, and explains refused ones.

If the cluster's known_hosts text lists the host, it decides. Otherwise the recorded key decides, and without one, the files of the user's
`ssh`. Those files can refuse the recorded key but not replace it, because scripts fill them with whatever `ssh-keyscan` sees. Keys that a
confirmed reinstallation has replaced count nowhere. A host without any known key is accepted only under trust on first use.
Checking is always on: without known keys the list of trusted keys is empty, not absent.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterable
from dataclasses import dataclass, replace

import asyncssh
from asyncssh.public_key import get_default_certificate_algs, get_default_public_key_algs

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import KNOWN_HOSTS_SECRET, worded
from sealcluster.core.errors import HostKeyMismatch, RefusedKey, TerminalError
from sealcluster.core.ports import HostKeyPolicy
from sealcluster.render.fingerprint import fingerprint
from sealcluster.ssh import known_hosts
from sealcluster.ssh.known_hosts import Keys, Listed
from sealcluster.ssh.user_known_hosts import UserKnownHosts

_OF_OPENSSH = ("ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521", "rsa-sha2-512", "rsa-sha2-256")
"""In the order in which `ssh` asks for them, so that a host shows us the key that it shows `ssh`."""
_PLAIN = tuple(dict.fromkeys((*_OF_OPENSSH, *map(bytes.decode, get_default_public_key_algs()))))
_CERTIFICATES = tuple(
    dict.fromkeys((*(f"{name}-cert-v01@openssh.com" for name in _OF_OPENSSH), *map(bytes.decode, get_default_certificate_algs())))
)
_COMPARE = "this may be a man-in-the-middle attack, so compare the fingerprint on the host's console"
_ADD_TO_FILES = "your ssh does not trust it either: compare it with `ssh-keygen -lf` on the host, then add it to your known_hosts"
_ADD_TO_SECRET = "compare the fingerprint with `ssh-keygen -lf` on the host, then put its key into the {} or allow TrustOnFirstUse"
_PASS_KEY = "if it is right, pass the key with --known-hosts FILE"
NO_FILES = UserKnownHosts()
"""For the operator, which has no user."""


def line_of(key: asyncssh.SSHKey) -> str:
    """The key as one OpenSSH public key line without comment."""
    return " ".join(key.export_public_key().decode().split()[:2])


@dataclass(frozen=True, slots=True)
class Trust:
    """Keys trusted for one host."""

    keys: Keys
    authorities: Keys
    revoked: Keys
    trust_on_first_use: bool
    """True if any key is accepted: the policy allows it, and none is known."""
    alias: str = ""
    """The name that a certificate must have, if that is not the address."""
    user: UserKnownHosts | None = None
    """The user's files, if it is they that decide."""

    @classmethod
    def of(cls, policy: HostKeyPolicy, host: str, address: str, port: int, user: UserKnownHosts = NO_FILES) -> Trust:
        """Evaluate the policy and the user's files for one host. Raises TerminalError if they cannot be read or contradict each other."""
        listed = _listed(policy.known_hosts or "", address, port)
        revoked = listed.revoked + user.listed.revoked
        keys = _current(listed.keys, policy)
        if keys or (listed.authorities and not listed.keys):
            return cls(keys, listed.authorities, revoked, trust_on_first_use=False)
        authorities = tuple(key for key in user.authorities if all(key in each.authorities for each in user.demanding))
        if policy.pinned:
            recorded = _recorded(policy.pinned, host)
            _refuse_contradiction(recorded, policy, user, host)
            return cls((recorded,), listed.authorities + authorities, revoked, trust_on_first_use=False, alias=user.alias)
        damaged = [each for each in user.by_name if each.listed.is_damaged and not each.listed.knows]
        if listed.is_damaged or damaged:
            raise _damaged(host, "known_hosts" if listed.is_damaged else str(damaged[0].places[0][0]))
        keys = tuple(key for key in _current(user.keys, policy) if not _refusing(user, key))
        is_new = policy.trust_on_first_use and not listed.knows and user.allows_first_use
        return cls(keys, authorities, revoked, is_new, user.alias, user)

    @property
    def known_hosts(self) -> tuple[list[asyncssh.SSHKey], list[asyncssh.SSHKey], list[asyncssh.SSHKey]]:
        """The revoked keys in asyncssh's format. Never None, which would turn off checking.

        `KeyWatcher` accepts the trusted ones. With them, asyncssh would offer only their algorithms, and a host with another kind of key
        could not show it.
        """
        return [], [], list(self.revoked)

    def algorithms(self, *, with_certificates: bool = True) -> list[str]:
        """Host key algorithms to offer. Those of trusted keys come first, so that a host with several keys shows a trusted one."""
        known = {algorithm.decode() for key in self.keys for algorithm in key.sig_algorithms}
        plain = sorted(_PLAIN, key=lambda name: name not in known)
        certificate_matters = with_certificates and bool(self.authorities or self.revoked)
        return [*(_CERTIFICATES if certificate_matters else ()), *plain]

    def accepts(self, key: asyncssh.SSHKey) -> bool:
        """Whether this key (not a certificate) is trusted, including trust on first use."""
        return key not in self.revoked and (key in self.keys or self.trust_on_first_use)

    def refusal(self, host: str, presented: asyncssh.SSHKey | None) -> TerminalError:
        """The error for a host key that was not accepted. asyncssh does not show us one that is revoked."""
        if presented is None or presented in self.revoked:
            return _revoked(host) if self.revoked else unknown_key(host, "a key that cannot be read")
        expected, user = tuple(key.get_fingerprint() for key in self.keys), self.user
        if user is None and expected:
            return changed_key(host, line_of(presented), expected)
        if user is not None and presented in user.keys and (refusing := _refusing(user, presented)):
            return _disputed(host, presented, refusing)
        if user is not None and user.listed.keys:
            expected = tuple(key.get_fingerprint() for key in user.keys)
            return changed_key(host, line_of(presented), expected, _how_to_forget(user.by_name))
        is_refused_by_ssh = user is not None and (user.is_strict or user.listed.knows)
        return unknown_key(host, presented.get_fingerprint(), _ADD_TO_FILES if is_refused_by_ssh else "")


def _listed(text: str, address: str, port: int) -> Listed:
    """Return what the cluster's text says of a host. It was written for these hosts, so a line without a port counts if none has it."""
    exact = known_hosts.listed(text, address, port)
    if port == 22:
        return exact
    general = known_hosts.listed(text, address, 22)
    if exact.keys:
        return replace(exact, authorities=exact.authorities or general.authorities, revoked=exact.revoked + general.revoked)
    return exact | general


def _current(keys: Keys, policy: HostKeyPolicy) -> Keys:
    return tuple(key for key in keys if key.get_fingerprint() not in policy.replaced)


def _recorded(line: str, host: str) -> asyncssh.SSHKey:
    try:
        return asyncssh.import_public_key(line)
    except ValueError as error:
        raise TerminalError(
            f"reading the recorded key of host {host}: {error}",
            reason=Reason.HOST_KEY_UNKNOWN,
            host=host,
            remedy="the recorded key must be an OpenSSH public key line",
        ) from error


def _refusing(user: UserKnownHosts, key: asyncssh.SSHKey) -> list[UserKnownHosts]:
    """Return the names of the host under which `ssh` refuses this key."""
    return [each for each in user.demanding if key not in each.keys]


def _disputed(host: str, key: asyncssh.SSHKey, refusing: list[UserKnownHosts]) -> TerminalError:
    """Return the error for a key that `ssh` trusts under only some names of the host."""
    name = refusing[0].name
    text = f"checking the host key of {host}: your known_hosts has {key.get_fingerprint()} for this host, but `ssh {name}` refuses it"
    is_listed = any(each.places for each in refusing)
    remedy = _how_to_forget(refusing) if is_listed else f"{_COMPARE}; {_PASS_KEY}, or list it where `ssh {name}` looks for it"
    return TerminalError(text, reason=Reason.HOST_KEY_UNKNOWN, host=host, remedy=remedy)


def _refuse_contradiction(recorded: asyncssh.SSHKey, policy: HostKeyPolicy, user: UserKnownHosts, host: str) -> None:
    """Raise TerminalError if `ssh` would refuse the recorded key under some name. A key of another type may be of the same machine.

    This is no HostKeyMismatch, which would be taken for a sign of a reinstallation.
    """

    def rivals(name: UserKnownHosts) -> list[str]:
        return [key.get_fingerprint() for key in _current(name.listed.keys, policy) if key.algorithm == recorded.algorithm]

    if refusing := [each for each in _refusing(user, recorded) if rivals(each)]:
        expected = " or ".join(rivals(refusing[0]))
        text = f"checking the host key of {host}: {recorded.get_fingerprint()} is recorded, but your ssh expects {expected}"
        raise TerminalError(text, reason=Reason.HOST_KEY_MISMATCH, host=host, remedy=_how_to_forget(refusing))


def _how_to_forget(names: Iterable[UserKnownHosts]) -> str:
    places = dict.fromkeys(place for each in names for place in each.places)
    commands = " && ".join(shlex.join(("ssh-keygen", "-f", str(file), "-R", name)) for file, name in places)
    return f"{_COMPARE}; {_PASS_KEY}; if your known_hosts is outdated, remove the host from it: {commands}"


def _damaged(host: str, source: str) -> TerminalError:
    return TerminalError(
        f"reading {source} for host {host}: the line of this host cannot be read",
        reason=Reason.HOST_KEY_UNKNOWN,
        host=host,
        remedy="correct the known_hosts text; each line has the form `<names> <type> <base64>`",
    )


def _revoked(host: str) -> TerminalError:
    return TerminalError(
        f"checking the host key of {host}: known_hosts has revoked that key, or the CA that has signed it",
        reason=Reason.HOST_KEY_UNKNOWN,
        host=host,
        remedy=worded("give the host a new key, and put that into the {}", KNOWN_HOSTS_SECRET),
    )


def changed_key(host: str, key: str, expected: tuple[str, ...], remedy: str = "") -> HostKeyMismatch:
    """Return the error for a host that shows this public key instead of one with these fingerprints."""
    return HostKeyMismatch(
        f"checking the host key of {host}: the host presented {fingerprint(key)}, expected {' or '.join(expected)}",
        RefusedKey(key, expected),
        host=host,
        remedy=remedy or worded("{}; if only its key has changed, put the new one into the {}", _COMPARE, KNOWN_HOSTS_SECRET),
    )


def unknown_key(host: str, presented: str, remedy: str = "") -> TerminalError:
    """Return the error for a host without a known key. `presented` describes what it has shown."""
    return TerminalError(
        f"checking the host key of {host}: {presented} is not known",
        reason=Reason.HOST_KEY_UNKNOWN,
        host=host,
        remedy=remedy or worded(_ADD_TO_SECRET, KNOWN_HOSTS_SECRET),
    )


class KeyWatcher(asyncssh.SSHClient):
    """asyncssh calls it for each key that is not revoked. Remembers an unknown key that the host presented."""

    def __init__(self, trust: Trust) -> None:
        self._trust = trust
        self.presented: asyncssh.SSHKey | None = None
        self.accepted: asyncssh.SSHKey | None = None
        """The key accepted on first use."""
        self.saw_certificate = False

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
        self.saw_certificate = True
        return key in self._trust.authorities
