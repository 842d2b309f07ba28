"""Fake certificates and requests: text in PEM format with a JSON body, without cryptography."""

from __future__ import annotations

import base64
import hashlib
import json
import re
import textwrap
from functools import lru_cache
from typing import Any

LEAVES = (
    "apiserver",
    "apiserver-kubelet-client",
    "front-proxy-client",
    "etcd/server",
    "etcd/peer",
    "etcd/healthcheck-client",
    "apiserver-etcd-client",
    "admin.conf",
    "controller-manager.conf",
    "scheduler.conf",
)
MORE_LEAVES = ("kubelet.conf", "super-admin.conf")
"""Files that not every control-plane host needs. See `NodeIdentity`."""


def write(kind: str, **content: object) -> str:
    """Text in PEM format with this label (``CERTIFICATE``, ``PRIVATE KEY``, …)."""
    body = base64.b64encode(json.dumps(content, sort_keys=True).encode()).decode()
    return f"-----BEGIN {kind}-----\n" + "\n".join(textwrap.wrap(body, 64)) + f"\n-----END {kind}-----\n"


@lru_cache(4096)
def read(pem: str) -> dict[str, Any]:
    """The JSON content. Raises ValueError for any other text."""
    lines = [line for line in pem.strip().splitlines() if not line.startswith("-----")]
    content = json.loads(base64.b64decode("".join(lines), validate=True))
    if not isinstance(content, dict):
        raise ValueError("reading a model certificate: it is not one")
    return content


@lru_cache(256)
def identity(ca: str) -> str:
    """Identity of this CA in the certificates that it signed."""
    return hashlib.sha256(ca.encode()).hexdigest()


@lru_cache(1024)
def key_ids(text: str) -> tuple[str, ...]:
    """Identify each key in a file. Both halves of a pair have the same ID, and other text is skipped, as Go does."""
    bodies = re.findall(r"-----BEGIN [A-Z ]+-----([^-]+)-----END", text)
    return tuple(identity("".join(body.split()))[:16] for body in bodies)


@lru_cache(1024)
def accepts(trusted: str, certificate: str) -> bool:
    """Tell whether one of these CAs has signed the certificate or its link."""
    try:
        content = read(certificate)
    except ValueError:  # it is missing or damaged
        return False
    each_ca = re.findall(r"-----BEGIN [^-]+-----[^-]+-----END [^-]+-----\n", trusted)
    return any(identity(ca) in (content["issuer"], content["link"]) for ca in (trusted, *each_ca))


def ca_hash(pem: str) -> str:
    """CA hash that kubeadm's discovery compares."""
    return f"sha256:{identity(pem)}"
