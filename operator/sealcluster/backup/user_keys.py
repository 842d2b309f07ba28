"""The age keys that a user holds, as the texts that `age-keygen` writes."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path

import pyrage
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from sealcluster.backup.signatures import SIGNER_COMMENT, parse_signers
from sealcluster.core.errors import invalid_spec
from sealcluster.readers import user_text

_POST_QUANTUM_IDENTITY = "AGE-SECRET-KEY-PQ-"


@dataclass(frozen=True)
class UserKey:
    """A pair of keys."""

    public: str
    private: str = field(repr=False)

    @classmethod
    def generate(cls) -> UserKey:
        """Return a new pair."""
        identity = pyrage.x25519.Identity.generate()
        return cls(str(identity.to_public()), str(identity))

    def identity_file(self, signer: str) -> str:
        """Return the content of an identity file for age, which also has the public key with which `recover` verifies the backup."""
        return f"# public key: {self.public}\n{SIGNER_COMMENT}{signer}\n{self.private}\n"


@dataclass(frozen=True)
class KeyFile:
    """What an identity file holds."""

    identities: list[pyrage.x25519.Identity] = field(repr=False)
    signers: list[Ed25519PublicKey]
    """The keys that verify its backups. A file of `age-keygen` has none."""


def read_key_file(path: Path) -> KeyFile:
    """Read an identity file, once, because it may be a pipe. Raises TerminalError if it has no private key that opens backups."""
    doing = f"reading the identity file {path}"
    try:
        lines = [line.strip() for line in user_text.read(path).splitlines()]
        keys = [line for line in lines if line and not line.startswith("#")]
        identities = [pyrage.x25519.Identity.from_str(key) for key in keys if not key.startswith(_POST_QUANTUM_IDENTITY)]
        signers = parse_signers(line if line.startswith(SIGNER_COMMENT) else "" for line in lines)
    except (OSError, ValueError) as error:
        raise invalid_spec(f"{doing}: {getattr(error, 'strerror', None) or error}") from None
    except pyrage.IdentityError:  # its message may quote the key
        raise invalid_spec(f"{doing}: it holds a line that is not an age private key (AGE-SECRET-KEY-1…)") from None
    if keys and not identities:
        remedy = "pass the file of the classic key (AGE-SECRET-KEY-1…) that `sealcluster backup` or `age-keygen -pq=false` has written"
        raise invalid_spec(f"{doing}: it holds only a post-quantum key, for which SealCluster encrypts no backup", remedy)
    if not identities:
        raise invalid_spec(f"{doing}: it holds no age private key (AGE-SECRET-KEY-1…)")
    return KeyFile(identities, signers)


def is_public_key(text: str) -> bool:
    """Return True if a backup can be encrypted for this key."""
    try:
        pyrage.x25519.Recipient.from_str(text)
    except pyrage.RecipientError:
        return False
    return True
