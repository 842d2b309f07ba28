"""The keys with which API servers encrypt Secrets in etcd, as Kubernetes' own EncryptionConfiguration.

People rotate the keys by editing it (docs/security.md). So it is stored as they know it, and checked whenever it is read.
"""

from __future__ import annotations

import base64
import binascii
import secrets
from collections.abc import Iterator
from functools import lru_cache
from typing import Any

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError
from sealcluster.readers import yaml_reader
from sealcluster.render.yaml_writer import dump

_LARGEST = 64 << 10
_KEY_SIZES = {"secretbox": (32,), "aescbc": (16, 24, 32), "aesgcm": (16, 24, 32)}
"""Bytes that a key may have, for each provider with keys."""
_WITHOUT_KEYS = ("identity", "kms")


def new_encryption() -> str:
    """Return a configuration with a new key."""
    return encryption_config(new_key())


def new_key() -> str:
    """Return a random key (32 bytes in base64)."""
    return base64.b64encode(secrets.token_bytes(32)).decode()


def encryption_config(key: str) -> str:
    """Return a configuration with this key (32 bytes in base64). `identity` lets API servers read Secrets that were written without encryption."""
    return f"""\
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers:
  - secretbox:
      keys:
      - {{name: key1, secret: {key}}}
  - identity: {{}}
"""


@lru_cache(8)
def check_encryption(text: str, source: str) -> str:
    """Return the text. Raises TerminalError if API servers would not start with it. `source` names it, because the text itself is secret."""
    try:
        documents = yaml_reader.load(text, _LARGEST)
        if len(documents) != 1 or documents[0]["kind"] != "EncryptionConfiguration":
            raise _unusable(source, "it is not an EncryptionConfiguration")
        _keys_in_use(documents[0])
        for provider, settings in _providers(documents[0]):
            if provider in _WITHOUT_KEYS:
                continue
            if provider not in _KEY_SIZES or not settings["keys"]:
                raise _unusable(source, "a provider is unknown, or has no keys")
            for key in settings["keys"]:
                if not key["name"] or len(base64.b64decode(key["secret"], validate=True)) not in _KEY_SIZES[provider]:
                    raise _unusable(source, "a key has no name, or is not 32 bytes in base64 (with AES, 16 or 24 are possible too)")
    except (*yaml_reader.UNREADABLE, LookupError, TypeError, AttributeError, binascii.Error):
        raise _unusable(source, "it is malformed") from None  # the parser's message may quote a key
    return text


@lru_cache(8)
def encryption_keys(text: str) -> tuple[str, ...]:
    """Return the keys in a checked configuration, in base64."""
    return tuple(str(key["secret"]) for document in yaml_reader.load(text, _LARGEST) for key in _keys(document)) if text else ()


@lru_cache(8)
def key_names(text: str) -> tuple[str, ...]:
    """Return the names of the keys that encrypt Secrets, the one in use first; none if API servers encrypt them in another way, or not at all."""
    return tuple(str(key["name"]) for key in _keys_in_use(_documents(text)[0]))


def key_in_use(text: str) -> tuple[str, ...]:
    """Return the key that encrypts Secrets, in base64; none if API servers encrypt them in another way, or not at all."""
    return tuple(str(key["secret"]) for key in _keys_in_use(_documents(text)[0])[:1])


def with_keys_of(text: str, other: str) -> str:
    """Return the configuration with those keys of the other one that it lacks, for reading only.

    Their names stay, because encrypted data names its key. API servers try all keys of that name.
    """
    documents, known = _documents(text), set(encryption_keys(text))
    if known >= set(encryption_keys(other)):
        return text
    for provider, settings in _providers(_documents(other)[0]):
        if missing := [key for key in (settings or {}).get("keys", ()) if str(key["secret"]) not in known]:
            known |= {str(key["secret"]) for key in missing}
            for resource in documents[0]["resources"]:
                _add_keys(resource["providers"], provider, missing)
    return dump(documents)


def _add_keys(providers: list[Any], provider: str, keys: list[Any]) -> None:
    copies = [dict(key) for key in keys]
    entry = next((entry for entry in providers if provider in entry), None)
    if entry is None:
        providers.append({provider: {"keys": copies}})
    else:
        entry[provider]["keys"] += copies


def with_key(text: str, name: str, key: str) -> str:
    """Return the configuration with one more key. API servers can read with it, and do not use it to encrypt yet."""
    documents = _documents(text)
    _keys_in_use(documents[0]).append({"name": name, "secret": key})
    return dump(documents)


def with_first_key(text: str, name: str) -> str:
    """Return the configuration with this key in the first place. API servers encrypt with it, and read with all of them."""
    documents = _documents(text)
    _keys_in_use(documents[0]).sort(key=lambda key: str(key["name"]) != name)
    return dump(documents)


def _documents(text: str) -> list[Any]:
    return yaml_reader.load(text, _LARGEST)


def _keys_in_use(document: Any) -> list[Any]:
    """The keys of the first provider for Secrets. Raises ValueError, LookupError or TypeError if there is none, or several in one entry."""
    for resource in document["resources"]:
        if "secrets" in resource["resources"]:
            (settings,) = resource["providers"][0].values()
            return (settings or {}).get("keys") or []
    return []


def _keys(document: Any) -> Iterator[Any]:
    for _, settings in _providers(document):
        yield from (settings or {}).get("keys", ())


def _providers(document: Any) -> Iterator[tuple[str, Any]]:
    """Name and settings of each provider."""
    for resource in document["resources"]:
        for provider in resource["providers"]:
            yield from provider.items()


def _unusable(source: str, problem: str) -> TerminalError:
    return TerminalError(
        f"reading {source}: {problem}",
        reason=Reason.PKI_INVALID,
        remedy="correct it, or copy /etc/kubernetes/pki/encryption.yaml from a control-plane host; until then, the hosts keep their keys",
    )
