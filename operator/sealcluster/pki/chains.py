"""The chain of a user's CA, and how one of our certificates carries it.

It travels as `data:` URLs in the extension that tells where an issuer's certificates are. So whatever holds the CA, be
it a record, a backup or a host, has its chain too, and nothing can mistake the root in it for a trusted CA.
"""

from __future__ import annotations

import base64
from collections.abc import Iterable
from functools import lru_cache
from typing import TypeVar

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import AuthorityInformationAccessOID

Chain = tuple[x509.Certificate, ...]

_URL = "data:application/pkix-cert;base64,"
_Extension = TypeVar("_Extension", bound=x509.ExtensionType)


def extension(certificate: x509.Certificate, kind: type[_Extension]) -> _Extension | None:
    """Return the certificate's extension of this kind, or None."""
    try:
        return certificate.extensions.get_extension_for_class(kind).value
    except x509.ExtensionNotFound:
        return None


def has_issued(issuer: x509.Certificate, certificate: x509.Certificate) -> bool:
    """Return whether the first certificate's name and key have signed the second one."""
    try:
        certificate.verify_directly_issued_by(issuer)
    except (ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm):
        return False
    return True


@lru_cache(maxsize=64)
def parse_chain(pem: str) -> Chain:
    """Return the certificates in a text. Raises ValueError if it has none."""
    return tuple(x509.load_pem_x509_certificates(pem.encode()))


def to_pem(chain: Iterable[x509.Certificate]) -> str:
    """Return the certificates as one text."""
    return "".join(certificate.public_bytes(Encoding.PEM).decode() for certificate in chain)


def without_root(chain: Iterable[x509.Certificate]) -> Chain:
    """Return the certificates that a server sends, each once. A client that trusts the root has it."""
    return tuple(certificate for certificate in dict.fromkeys(chain) if not has_issued(certificate, certificate))


def carrier(chain: Chain) -> x509.AuthorityInformationAccess:
    """Return the extension that carries the chain."""
    urls = (_URL + base64.b64encode(certificate.public_bytes(Encoding.DER)).decode() for certificate in chain)
    method = AuthorityInformationAccessOID.CA_ISSUERS
    return x509.AuthorityInformationAccess([x509.AccessDescription(method, x509.UniformResourceIdentifier(url)) for url in urls])


def carried_by(certificate: x509.Certificate) -> Chain:
    """Return the chain that a certificate carries. It is empty unless a user has supplied its issuer."""
    urls = (str(entry.access_location.value) for entry in extension(certificate, x509.AuthorityInformationAccess) or ())
    return tuple(x509.load_der_x509_certificate(base64.b64decode(url.removeprefix(_URL))) for url in urls if url.startswith(_URL))
