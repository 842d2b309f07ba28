"""Parses users' Secrets: credentials and registry logins. Pure functions, shared by the operator (Secrets) and the CLI (files)."""

from __future__ import annotations

import base64
import binascii
import json
from collections.abc import Iterable, Mapping
from typing import Any

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError
from sealcluster.core.hosts.identity import AGENT, IDENTITY, OF_THIS_COMPUTER, Identity
from sealcluster.core.ports import Credentials
from sealcluster.core.ports.images import IDENTITY_TOKEN
from sealcluster.readers import user_text

CREDENTIAL_KEYS = ("username", "password", "ssh-privatekey", "passphrase", "ssh-certificate", "become-password")
"""The keys of `kubernetes.io/basic-auth` and `kubernetes.io/ssh-auth`, plus three of our own."""
DOCKER_CONFIG_KEY = ".dockerconfigjson"


def missing(source: str, what: str = "it does not exist", remedy: str = "create it in the namespace of the SealCluster") -> TerminalError:
    """The error for a missing or unusable Secret, or a part of it. `source` is ``Secret ns/name``."""
    return TerminalError(f"reading {source}: {what}", reason=Reason.SECRET_MISSING, remedy=remedy)


def encode(data: Mapping[str, str]) -> dict[str, str]:
    """Encode values as the `data` of a Secret."""
    return {key: base64.b64encode(value.encode()).decode() for key, value in data.items()}


def decode(secret: Mapping[str, Any]) -> dict[str, bytes]:
    """Decode a Secret (`data`) or ConfigMap (plain `data` and `binaryData`) into bytes by key."""
    data = secret.get("data") or {}
    if secret.get("kind") == "ConfigMap":
        binary = {key: base64.b64decode(value) for key, value in (secret.get("binaryData") or {}).items()}
        return {key: value.encode() for key, value in data.items()} | binary
    return {key: base64.b64decode(value) for key, value in data.items()}


def texts(kind: str, found: Mapping[str, Any]) -> dict[str, str]:
    """The keys of a Secret or ConfigMap that are UTF-8 text. No spec can use the others, so they are neither copied nor changed."""
    data = decode({**found, "kind": kind})
    decoded = {key: value.decode(errors="replace") for key, value in data.items()}
    return {key: text for key, text in decoded.items() if text.encode() == data[key]}


def shared_texts(kind: str, found: Mapping[str, Any]) -> dict[str, str]:
    """Like `texts`, but without the keys in which only the command line has a say."""
    return {key: text for key, text in texts(kind, found).items() if key not in OF_THIS_COMPUTER}


def text_of(data: Mapping[str, bytes], key: str, source: str) -> str:
    """One key as text. Raises SecretMissing if it is absent or not UTF-8."""
    if key not in data:
        raise missing(source, f"it has no key {key!r}", f"add the key {key!r}; present: {', '.join(sorted(data)) or 'none'}")
    try:
        return data[key].decode()
    except UnicodeDecodeError as error:
        raise missing(source, f"its key {key!r} is not UTF-8 text", user_text.CONVERT) from error


def credentials(data: Mapping[str, bytes], source: str, version: str, agent: str | None = None) -> Credentials:
    """Parse SSH credentials. A byte order mark, and a line break after a name or password, are removed.

    Without `become-password`, sudo gets `password`. `agent`: $SSH_AUTH_SOCK of the command line. The operator passes None: it
    uses nothing of its own machine.
    """
    found = {key: user_text.plain(text_of(data, key, source)) for key in CREDENTIAL_KEYS if data.get(key)}
    value = {key: text if key.startswith("ssh-") else text.rstrip("\r\n") for key, text in found.items()}
    identity = identity_in(data, source) if agent is not None else Identity()
    agent = identity.socket(agent or "") if data.get(AGENT) else ""
    if not value.get("password") and not value.get("ssh-privatekey") and not agent:
        if data.get(AGENT):
            raise missing(source, "its key is in ssh-agent, and none runs", "start ssh-agent and add the key, or pass --key FILE")
        raise missing(
            source, "it has neither 'password' nor 'ssh-privatekey'", "add one of them (kubernetes.io/basic-auth or kubernetes.io/ssh-auth)"
        )
    return Credentials(
        user=value.get("username") or "root",
        password=value.get("password"),
        private_key=value.get("ssh-privatekey"),
        passphrase=value.get("passphrase"),
        certificate=value.get("ssh-certificate"),
        agent=agent,
        identity=identity,
        become_password=value.get("become-password") or value.get("password"),
        version=version,
    )


def identity_in(data: Mapping[str, bytes], source: str) -> Identity:
    """The user's key files that the command line has noted in a Secret."""
    try:
        return Identity.loads(data[IDENTITY].decode()) if IDENTITY in data else Identity()
    except ValueError as error:
        raise missing(source, f"its key {IDENTITY!r} is damaged", "pass --key FILE again") from error


def registry_auths(configs: Iterable[tuple[str, Mapping[str, bytes]]]) -> dict[str, tuple[str, str]]:
    """User and password by registry from the (source, data) of dockerconfigjson Secrets. The first entry for a registry wins."""
    merged: dict[str, tuple[str, str]] = {}
    for source, data in configs:
        text = user_text.plain(text_of(data, DOCKER_CONFIG_KEY, source))
        try:
            found = {_registry(name): _login(entry) for name, entry in json.loads(text)["auths"].items()}
        except (ValueError, KeyError, TypeError, AttributeError, RecursionError, binascii.Error) as error:
            # The parser's message quotes the text, which is secret.
            raise missing(
                source,
                f"its key {DOCKER_CONFIG_KEY!r} is not a docker configuration with 'auths'",
                "create it with kubectl create secret docker-registry",
            ) from error
        for name, login in found.items():
            if login is not None:
                merged.setdefault(name, login)
    return merged


def _registry(name: str) -> str:
    name = name.removeprefix("https://").removeprefix("http://").rstrip("/")
    return name.removesuffix("/v1").removesuffix("/v2")


def _login(entry: Mapping[str, Any]) -> tuple[str, str] | None:
    user, password = entry.get("username"), entry.get("password")
    if not (user and password) and entry.get("auth"):
        user, separator, password = base64.b64decode(entry["auth"], validate=True).decode().partition(":")
        if not separator:
            raise ValueError("auth without colon")
    if entry.get("identitytoken") and not password:  # a password comes first, as for the kubelet and in earlier releases
        user, password = IDENTITY_TOKEN, entry["identitytoken"]
    if not (user and password) and not entry.get("auth"):
        return None
    if not isinstance(user, str) or not isinstance(password, str):
        raise TypeError("username and password must be strings")
    f"{user}:{password}".encode()  # a lone surrogate, which JSON can express, could not be sent to a registry
    return user, password
