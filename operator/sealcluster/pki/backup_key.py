"""The key that encrypts the backups on workers and in the state directory.

It is derived from the service-account key, like the key that signs backups. So it is wherever the records are, no worker has it,
and a rotation of all keys replaces it.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import lru_cache

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from sealcluster.core.ports import PKI
from sealcluster.core.rotation.service_account_keys import private_keys
from sealcluster.pki.keys import derived_key, key_pem

_PURPOSE = b"sealcluster backup encryption key 1"
_TIMER_PURPOSE = b"sealcluster backup keys of the timer 1"
"""Never change them: stored backups could no longer be opened."""


@dataclass(frozen=True, slots=True)
class BackupKey:
    """The key that is derived from one service-account key."""

    id: str
    """Eight hexadecimal digits that name the key and tell nothing about it."""
    secret: bytes = field(repr=False)
    """The private key for X25519."""
    signer: PKI = field(repr=False)
    """The PKI in which that service-account key signs."""


@lru_cache(maxsize=1024)
def backup_keys(pki: PKI) -> tuple[BackupKey, ...]:
    """Return the keys that open the cluster's backups. The first one is for new backups.

    There are two in the first stage of a rotation. New backups get the new key then, because the next stage deletes the former one.
    """
    keys = []
    for text in reversed(private_keys(pki.sa)):
        source = "".join(text.split()).encode()  # a copy of the Secret may have other line breaks
        derived = HKDF(hashes.SHA256(), 36, None, _PURPOSE).derive(source)
        keys.append(BackupKey(derived[32:].hex(), derived[:32], replace(pki, sa=(pki.sa[0], text))))
    return tuple(keys)


@dataclass(frozen=True, slots=True)
class TimerKeys:
    """The keys with which a host's timer makes backups. They are of kinds that every openssl knows."""

    passphrase: str = field(repr=False)
    signer: ec.EllipticCurvePrivateKey = field(repr=False)
    signer_pem: str = field(repr=False)
    verifier_pem: str
    """The public half of the signer. It is all that workers get."""


@lru_cache(maxsize=1024)
def timer_keys(key: BackupKey) -> TimerKeys:
    """Return the timer's keys, which are derived from this one."""
    derived = HKDF(hashes.SHA256(), 80, None, _TIMER_PURPOSE).derive(key.secret)
    signer = derived_key(derived[32:])
    verifier = signer.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
    return TimerKeys(derived[:32].hex(), signer, key_pem(signer).decode(), verifier.decode())
