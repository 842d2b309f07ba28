"""Opens the copies that the hosts' timers make. Hosts have no age, so these are encrypted and then signed with openssl.

Such a file has one line, ``sealcluster-copy-1 <file> <bytes> <SHA-256> <signature>``, and then as many bytes with that digest. They are the tar
file of every backup, as ``openssl enc -aes-256-ctr -pbkdf2`` encrypts it. The signature (ECDSA, P-256) covers the words before it.
`host/scripts/libraries/offer_copy.sh` writes them.
"""

from __future__ import annotations

import base64
import hashlib
import re
import tarfile
from collections.abc import Iterator
from itertools import chain
from pathlib import Path

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

from sealcluster.backup import archive
from sealcluster.core.etcd.backup_content import BadBackup
from sealcluster.core.ports import PKI, Opened
from sealcluster.pki.backup_key import TimerKeys, backup_keys, timer_keys

MARK = b"sealcluster-copy-1 "
LONGEST_LINE = 1024
_LINE = re.compile(rb"(" + MARK + rb"([0-9a-f]{8})-[0-9a-f]+-([!-~]+) ([0-9]{1,15}) ([0-9a-f]{64})) ([+/=0-9A-Za-z]+)\n")
_SALTED = 16
"""Bytes that openssl puts before the encrypted data: a mark of eight, and the salt."""
_DAMAGED = "it is damaged or truncated"


def open_copy(blocks: Iterator[bytes], pki: PKI, name: str, database: Path | None) -> Opened:
    """Verify and decrypt a copy that is stored under this name. Raises BadBackup, and may have written a part of `database` then."""
    start = archive.beginning(blocks, LONGEST_LINE)
    line = _LINE.match(start, 0, LONGEST_LINE)
    if line is None:
        raise BadBackup(_DAMAGED)
    statement, key_id, signed_name, size, digest, signature = line.groups()
    keys = _signer(pki, key_id.decode(), statement, signature)
    if signed_name.decode() != name:
        raise BadBackup(f"it was signed as {signed_name.decode()}, and somebody has renamed it")
    encrypted = _checked(chain([start[line.end() :]], blocks), int(size), digest.decode())
    try:
        opened = archive.read_blocks(_decrypted(encrypted, keys.passphrase), database)
    except (tarfile.TarError, ValueError) as error:
        _finish(encrypted)  # what changed bytes decrypt to must not show in a message
        raise BadBackup(str(error)) from error
    _finish(encrypted)
    return opened


def _signer(pki: PKI, key_id: str, statement: bytes, signature: bytes) -> TimerKeys:
    """Return the cluster's keys with this ID. Raises BadBackup unless they have signed the statement."""
    keys = next((timer_keys(key) for key in backup_keys(pki) if key.id == key_id), None)
    if keys is None:
        raise BadBackup("it is not encrypted for the cluster's key")
    try:
        keys.signer.public_key().verify(base64.b64decode(signature), statement, ec.ECDSA(hashes.SHA256()))
    except (InvalidSignature, ValueError) as error:
        raise BadBackup("it was not signed with this key, or it was changed afterwards") from error
    return keys


def _checked(blocks: Iterator[bytes], size: int, digest: str) -> Iterator[bytes]:
    """Pass the blocks on. Raises BadBackup as soon as they are too long, and at their end if they have another digest."""
    found = hashlib.sha256()
    for block in blocks:
        size -= len(block)
        if size < 0:
            raise BadBackup(_DAMAGED)
        found.update(block)
        if block:
            yield block
    if found.hexdigest() != digest:
        raise BadBackup(_DAMAGED)


def _finish(encrypted: Iterator[bytes]) -> None:
    """Read to the end, where the digest is compared."""
    for _ in encrypted:
        pass


def _decrypted(blocks: Iterator[bytes], passphrase: str) -> Iterator[bytes]:
    start = archive.beginning(blocks, _SALTED)
    decryptor = cipher(passphrase, start[_SALTED // 2 : _SALTED]).decryptor()
    return map(decryptor.update, chain([start[_SALTED:]], blocks))


def cipher(passphrase: str, salt: bytes) -> Cipher[modes.CTR]:
    """Return the cipher that `openssl enc` uses with this passphrase and salt."""
    derived = hashlib.pbkdf2_hmac("sha256", passphrase.encode(), salt, 10_000, 48)
    return Cipher(algorithms.AES(derived[:32]), modes.CTR(derived[32:]))
