"""Reads the admin kubeconfig that `render.kubeconfig` writes, from a Secret that a tenant may have edited.

Accepts exactly the fields that we write, because other kubeconfig fields can name programs to run and files to read.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import Any

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError
from sealcluster.readers import yaml_reader

MAX_SIZE = 64 << 10
"""Maximum size in bytes. Our kubeconfigs have 8 KiB."""

_CLUSTER = {
    "server": re.compile(r"https://[\w.:\[\]-]{1,300}", re.ASCII),
    "tls-server-name": re.compile(r"[A-Za-z0-9.-]{1,253}"),
    "certificate-authority-data": re.compile(r"[A-Za-z0-9+/]+={0,2}"),
}
_USER = {key: re.compile(r"[A-Za-z0-9+/]+={0,2}") for key in ("client-certificate-data", "client-key-data")}


@dataclass(frozen=True, slots=True)
class PublishedKubeconfig:
    """TLS settings and credentials from the kubeconfig. Keys and certificates are base64 of PEM."""

    tls_server_name: str
    authority: str
    certificate: str
    key: str = field(repr=False)
    server: str
    """The URL that the text names. The operator never connects to it."""


def read_published(text: str, source: str) -> PublishedKubeconfig:
    """Parse the kubeconfig. Raises TerminalError naming `source` (``Secret ns/name``) if it is not ours; the error quotes nothing of it."""
    try:
        documents = yaml_reader.load(text, MAX_SIZE)
    except yaml_reader.UNREADABLE as error:
        raise _not_ours(source, f"it {yaml_reader.describe(error)}") from None
    config = documents[0] if len(documents) == 1 and isinstance(documents[0], dict) else {}
    cluster = _texts(config.get("clusters"), "cluster", _CLUSTER, source)
    user = _texts(config.get("users"), "user", _USER, source)
    return PublishedKubeconfig(
        tls_server_name=cluster["tls-server-name"],
        authority=cluster["certificate-authority-data"],
        certificate=user["client-certificate-data"],
        key=user["client-key-data"],
        server=cluster["server"],
    )


def _texts(entries: Any, what: str, wanted: dict[str, re.Pattern[str]], source: str) -> dict[str, str]:
    entry = entries[0] if isinstance(entries, list) and len(entries) == 1 else None
    found = entry.get(what) if isinstance(entry, dict) else None
    if not isinstance(found, dict) or set(found) != set(wanted):
        raise _not_ours(source, f"it must have one {what} with {', '.join(wanted)} and nothing else")
    for key, pattern in wanted.items():
        if not isinstance(found[key], str) or not pattern.fullmatch(found[key]):
            raise _not_ours(source, f"its {key} is invalid")
    return found


def _not_ours(source: str, problem: str) -> TerminalError:
    return TerminalError(
        f"reading the kubeconfig in {source}: {problem}",
        reason=Reason.STORAGE_REFUSED,
        remedy="delete the Secret: the operator writes it again",
    )
