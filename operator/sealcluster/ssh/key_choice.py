"""Decides which keys a login offers, and in which order. sshd allows six attempts, so the keys that the user named come first."""

from __future__ import annotations

import logging
from collections.abc import Iterator, Sequence
from copy import copy
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import asyncssh

from sealcluster.core.ports import Credentials
from sealcluster.readers import user_text

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class NamedKey:
    """A key of the Secret or of a file."""

    public: bytes
    private: asyncssh.SSHKey | None
    """None if only an agent can sign with it."""


def offers(credentials: Credentials, stored: Sequence[Any], agent: Sequence[asyncssh.SSHKeyPair]) -> list[asyncssh.SSHKeyPair]:
    """The keys to offer. `stored`: the key of the Secret as asyncssh takes it, if it can be used. Reads files and decrypts keys."""
    of_secret = asyncssh.load_keypairs(list(stored))
    named = [NamedKey(pair.key_public_data, None) for pair in of_secret] or list(_named(credentials.private_key or "", None))
    named += _files(credentials)
    certificates = list(_certificates(credentials.identity.certificates))
    chosen: list[asyncssh.SSHKeyPair] = []
    for key in named:
        pairs = _signers(key, of_secret, agent)
        renewed = [_certified(pairs[-1], found) for found in certificates if pairs and found.key.public_data == key.public]
        chosen += [*renewed, *(pair for pair in pairs if not (renewed and pair.has_cert))]
        chosen += [pair for pair in agent if pair.has_cert and _public(pair) == key.public]
    chosen += [_certified(pair, found) for found in certificates for pair in agent if found.key.public_data == pair.public_data]
    if not (credentials.identity.only and named):
        chosen += agent
    unique: dict[bytes, asyncssh.SSHKeyPair] = {}
    for pair in chosen:
        unique.setdefault(pair.public_data, pair)
    return list(unique.values())


def _signers(key: NamedKey, of_secret: Sequence[asyncssh.SSHKeyPair], agent: Sequence[asyncssh.SSHKeyPair]) -> list[asyncssh.SSHKeyPair]:
    """Key pairs that sign with this key; the last one has no certificate. A key on a hardware token is left to the agent."""
    local = [pair for pair in of_secret if pair.key_public_data == key.public]
    if not local and key.private is not None:
        local = list(asyncssh.load_keypairs([key.private]))
    of_agent = [pair for pair in agent if pair.public_data == key.public]
    on_token = any(pair.algorithm.startswith(b"sk-") for pair in of_agent)
    return of_agent if on_token else local or of_agent


def _certified(pair: asyncssh.SSHKeyPair, certificate: asyncssh.SSHCertificate) -> asyncssh.SSHKeyPair:
    certified = copy(pair)
    certified.set_certificate(certificate)
    return certified


def _public(certified: asyncssh.SSHKeyPair) -> bytes:
    """The key in a certificate of the agent; empty if asyncssh cannot read it."""
    try:
        return asyncssh.public_key.decode_ssh_certificate(certified.public_data).key.public_data
    except ValueError as error:
        log.debug("reading a certificate of ssh-agent: %s", error)
        return b""


def _files(credentials: Credentials) -> Iterator[NamedKey]:
    for path in credentials.identity.keys:
        text = _read(path)
        found = [] if text == credentials.private_key else list(_named(text, credentials.passphrase))
        yield from found or _named(_read(f"{path}.pub"), None)  # a locked key in PEM format hides its public half


def _named(text: str, passphrase: str | None) -> Iterator[NamedKey]:
    """Yield the key in the text, if there is one. Like ssh, we pass over files that are of no use."""
    if not text:
        return
    try:
        private = asyncssh.import_private_key(text, passphrase)
        yield NamedKey(private.public_data, private)
    except ValueError:
        try:
            yield NamedKey(asyncssh.import_public_key(text).public_data, None)
        except ValueError:
            log.debug("passing over a key file that is locked or unreadable")  # the error's text may quote the key


def _certificates(paths: Sequence[str]) -> Iterator[asyncssh.SSHCertificate]:
    for path in paths:
        try:
            yield asyncssh.import_certificate(_read(path))
        except ValueError as error:
            log.warning("passing over the certificate %s: %s", path, error)


def _read(path: str) -> str:
    try:
        return user_text.read(Path(path)) if Path(path).is_file() else ""
    except (OSError, ValueError) as error:
        log.warning("passing over %s: %s", path, error)
        return ""
