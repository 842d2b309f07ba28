"""Credentials from the login options, as the data of a Secret. Secret values come from files or a prompt, never from arguments."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import typer

from sealcluster.api import SealCluster
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.build_spec import CREDENTIALS
from sealcluster.cli.input.text_files import read, read_nonempty, unreadable
from sealcluster.cli.options import LoginOptions
from sealcluster.core.hosts.identity import AGENT, IDENTITY, ORIGIN, Identity

KNOWN_HOSTS = "known_hosts"
"""Key of the Secret for the text of --known-hosts."""
DEFAULT_KEYS = ("id_ed25519", "id_ecdsa", "id_rsa")
"""Key files in ~/.ssh that are used if the user gives no credentials."""
LOGIN_KEYS = ("ssh-privatekey", "password", AGENT)
"""Keys of a credentials Secret, of which at least one is needed."""
OF_ONE_KEY = ("passphrase", "ssh-certificate", IDENTITY, ORIGIN)
"""Keys of that Secret that belong to its private key alone."""


def from_options(login: LoginOptions) -> dict[str, str]:
    """Returns the data of the Secret, by key. Prompts for the password if the user asked for that."""
    data: dict[str, str] = {}
    for key, what, path in (
        ("passphrase", "the passphrase", login.passphrase_file),
        ("password", "the password", login.password_file),
        ("become-password", "the sudo password", login.become_password_file),
    ):
        if path is not None:
            data[key] = _read_password(path, what)
    if login.ask_password:
        data["password"] = typer.prompt("Login password for the hosts", hide_input=True, err=True)
    if login.key is not None:
        data["ssh-privatekey"] = read_nonempty(login.key, "the private key")
        data |= _beside_key(Identity((str(login.key.absolute()),)))
    if login.known_hosts is not None:
        data[KNOWN_HOSTS] = read(login.known_hosts)
        if not data[KNOWN_HOSTS].strip():  # as ssh-keyscan leaves it if no host answers
            print_message(f"warning: {login.known_hosts} is empty, so no host key is known from it")
    return data


def _read_password(path: Path, what: str) -> str:
    password = read_nonempty(path, what).rstrip("\n")
    if "\n" in password:
        raise unreadable(path, what, "it has several lines", f"leave only {what} in the file")
    if password != password.strip():  # `echo secret > file` on Windows adds a space
        print_message(f"warning: {what} begins or ends with a space, which counts as part of it")
    return password


def secret_name(cluster: SealCluster) -> str:
    """Returns the name of the Secret that the login options fill."""
    reference = cluster.spec.ssh.credentials_secret_ref
    return str(reference.name) if reference else CREDENTIALS


def merge(
    options: Mapping[str, str],
    stored: Mapping[str, str],
    manifest: Mapping[str, str],
    home: Path | None = None,
    preferred: Identity | None = None,
) -> tuple[dict[str, str], str]:
    """Returns the data of the Secret, and the path of the default key if that had to be used.

    Options take precedence over the manifest, and both over what an earlier command stored. A new password also removes a stored key, and
    a new key a stored password. Otherwise wrong credentials would stay in use. Without any, the `preferred` keys or the default ones
    are used, and ssh-agent.
    """
    fresh = {**manifest, **options}
    if any(fresh.get(key) for key in LOGIN_KEYS):
        kept = {key: value for key, value in stored.items() if key not in (*LOGIN_KEYS, *OF_ONE_KEY)}
        return {**kept, **fresh}, ""
    merged = {**stored, **fresh}
    if any(merged.get(key) for key in LOGIN_KEYS):
        return merged, ""
    identity = preferred or Identity()
    identity = replace(identity, keys=identity.keys or default_keys(home))
    return with_keys(merged, identity), _first_private(identity)


def default_keys(home: Path | None = None) -> tuple[str, ...]:
    """Returns the paths of the default keys that exist."""
    paths = ((home or Path.home()) / ".ssh" / name for name in DEFAULT_KEYS)
    return tuple(str(path) for path in paths if path.is_file())


def with_keys(data: Mapping[str, str], identity: Identity) -> dict[str, str]:
    """Returns the data of a Secret with these keys instead of its own, and with ssh-agent if one runs. Only the first key is copied."""
    found = {name: value for name, value in data.items() if name not in ("ssh-privatekey", AGENT, IDENTITY)}
    if path := _first_private(identity):
        found["ssh-privatekey"] = read(Path(path))
    found |= _beside_key(identity)
    return {**found, AGENT: "true"} if identity.socket(os.environ.get("SSH_AUTH_SOCK", "")) else found


def _first_private(identity: Identity) -> str:
    return next((path for path in identity.keys if not path.endswith(".pub")), "")


def _beside_key(identity: Identity) -> dict[str, str]:
    """Returns what a Secret needs besides the copy of the first key: its certificate, and a note of all files if there are more."""
    beside = (f"{path.removesuffix('.pub')}-cert.pub" for path in identity.keys)
    certificates = tuple(dict.fromkeys((*identity.certificates, *(path for path in beside if Path(path).is_file()))))
    identity, first = replace(identity, certificates=certificates), _first_private(identity)
    if identity == Identity((first,) if first else ()):
        return {}
    copied = {"ssh-certificate": read(Path(f"{first}-cert.pub"))} if f"{first}-cert.pub" in certificates else {}
    return {**copied, IDENTITY: identity.dumps()}
