"""Tells whether a backup was made by the cluster whose public key the user has kept."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from sealcluster.core.errors import TerminalError, invalid_spec
from sealcluster.core.etcd.backup_content import signed_text
from sealcluster.core.ports import Opened
from sealcluster.pki.backup_signature import parse_public_key, verifies
from sealcluster.readers import user_text

_SOURCE = "pass a file with the key that `sealcluster snapshots --signing-key` has printed"
_UNVERIFIED = "pass --unverified, but only if nobody else could write to the place of this backup"
SIGNER_COMMENT = "# signed by: "
"""Stands before the public key in the identity file that `sealcluster backup` writes, so that the user keeps one file for both keys."""


def read_public_keys(path: Path) -> list[Ed25519PublicKey]:
    """The keys in a file, one per line. Raises TerminalError if there is none, or if a line is something else."""

    def refused(why: str) -> TerminalError:
        return invalid_spec(f"reading --signed-by {path}: {why}", _SOURCE)

    try:
        lines = [line.strip() for line in user_text.read(path).splitlines()]
        if any(line.startswith(SIGNER_COMMENT) for line in lines):
            lines = ["" if line.startswith("AGE-SECRET-KEY-") else line for line in lines]
        keys = parse_signers(lines)
    except (OSError, ValueError) as error:
        raise refused(getattr(error, "strerror", None) or str(error)) from None
    if not keys:
        raise refused("it holds no public key")
    return keys


def parse_signers(lines: Iterable[str]) -> list[Ed25519PublicKey]:
    """Return the keys in these lines, each alone or after `SIGNER_COMMENT`. Raises ValueError for a line that is no key and no comment."""
    keys = []
    for number, line in enumerate((line.removeprefix(SIGNER_COMMENT) for line in lines), start=1):
        if line and not line.startswith(("#", "-----")):
            try:
                keys.append(parse_public_key(line))
            except ValueError:  # the line is not quoted: it may be a private key
                raise ValueError(f"line {number} is no public key that signs backups") from None
    return keys


def reason_to_distrust(backup: Opened, keys: Sequence[Ed25519PublicKey], stored_as: str = "") -> str | None:
    """Return why the backup cannot be trusted, or None if one of the keys has signed it.

    `stored_as` is its name in the store. Names decide which backup is the newest, so an old one must keep its own.
    """
    signature = backup.signature
    if signature is None:
        return "it is not signed"
    if not any(verifies(key, signature.value, signed_text(backup.manifest, signature.name)) for key in keys):
        return "it was not signed with this key, or it was changed afterwards"
    if stored_as not in ("", signature.name):
        return f"it was signed as {signature.name}, and somebody has renamed it"
    return None


def require_signature(backup: Opened, keys: Sequence[Ed25519PublicKey], source: str, stored_as: str = "") -> None:
    """Raise TerminalError if there is a `reason_to_distrust` the backup. Without keys, there always is one."""
    why = reason_to_distrust(backup, keys, stored_as)
    if why is None:
        return
    if backup.signature is None:
        remedy = f"name another backup; early releases signed none, so for one of those {_UNVERIFIED}"
    elif not keys:
        why = "the identity file does not name its signer, and --signed-by is missing"
        remedy = f"with --signed-by FILE, {_SOURCE}; if that key is lost, {_UNVERIFIED}"
    else:
        remedy = f"name another backup, or pass the cluster's public key of that time with --signed-by FILE; otherwise {_UNVERIFIED}"
    raise invalid_spec(f"verifying the backup {source}: {why}", remedy)
