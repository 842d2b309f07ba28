"""Real CAs of an imaginary company."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

from sealcluster.pki.chains import Chain, to_pem
from sealcluster.pki.keys import PrivateKey, key_pem
from simulator.clock import EPOCH

BEGINNING = datetime.fromtimestamp(EPOCH, UTC) - timedelta(days=1)


@dataclass(frozen=True)
class CompanyCA:
    """A CA with its issuers."""

    chain: Chain
    key: PrivateKey

    @property
    def pair(self) -> tuple[str, str]:
        """The certificates and the key in PEM."""
        return to_pem(self.chain), key_pem(self.key).decode()

    @property
    def secret(self) -> dict[str, str]:
        """The data of its Secret."""
        return dict(zip(("tls.crt", "tls.key"), self.pair, strict=True))


def issue(
    name: str, issuer: CompanyCA | None, *, days: int = 3650, begins: datetime = BEGINNING, extensions: Sequence[x509.ExtensionType] = ()
) -> CompanyCA:
    """Return a CA. The same arguments give the same bytes, so that simulations repeat."""
    key = ec.derive_private_key(int.from_bytes(hashlib.sha224(name.encode()).digest()), ec.SECP256R1())
    subject = x509.Name.from_rfc4514_string(f"CN={name}")
    above = issuer.chain if issuer else ()
    builder = x509.CertificateBuilder().subject_name(subject).issuer_name(above[0].subject if above else subject)
    builder = builder.public_key(key.public_key()).serial_number(1).not_valid_before(begins).not_valid_after(begins + timedelta(days))
    for extension in {each.oid: each for each in (x509.BasicConstraints(ca=True, path_length=None), *extensions)}.values():
        builder = builder.add_extension(extension, critical=True)
    return CompanyCA((builder.sign(issuer.key if issuer else key, hashes.SHA256(), ecdsa_deterministic=True), *above), key)


ROOT = issue("root", None)
