"""Derives what hosts pull with from the key of the cluster's CA: the registry's TLS key, a CA for it, and a login.

So nothing more has to be stored, backed up or recovered, and each rotation of the CAs replaces all three. The registry
has a CA of its own because it may run on a worker, whose key must be worth nothing to the control plane.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import lru_cache
from ipaddress import ip_address

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from sealcluster.core.rotation.authorities import Pair, keys
from sealcluster.pki.keys import derived_key

_BEGIN = datetime(1970, 1, 1, tzinfo=UTC)
_END = datetime(9999, 12, 31, 23, 59, 59, tzinfo=UTC)
"""RFC 5280's date for "no expiry". The repair of a host with expired certificates or a wrong clock needs pulls."""


@dataclass(frozen=True, slots=True)
class PullKeys:
    """The registry's keys that belong to one CA of the cluster."""

    authority: str
    """The certificate that hosts trust."""
    server: str = field(repr=False)
    """The registry's private key and its certificates. They share a file, so that no crash leaves half a pair."""
    user: str
    password: str = field(repr=False)


@lru_cache(maxsize=1024)
def pull_keys(cluster_ca: Pair, domain: str) -> tuple[PullKeys, ...]:
    """Return the registry's keys for each private key of the cluster's CA, the newest last.

    During a rotation, the new server's certificates end with a link, so that it is also valid under the former CA.
    """
    found = []
    link_signer = None
    for secret in keys(cluster_ca):
        ca_key, server_key = _private_key(secret, "ca"), _private_key(secret, "server")
        server = server_key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()).decode()
        server += _certificate(server_key, ca_key, domain)
        if link_signer is not None:
            server += _certificate(ca_key, link_signer)
        found.append(PullKeys(_certificate(ca_key, ca_key), server, *pull_login(secret)))
        link_signer = ca_key
    return tuple(found)


def pull_login(ca_key: str) -> tuple[str, str]:
    """Return the user and the password that only read. Each CA has another user, because a user has one password."""
    return f"pull-{_derive(ca_key, 'user')[:4].hex()}", _derive(ca_key, "password")[:20].hex()


def _derive(ca_key: str, purpose: str) -> bytes:
    """Return the secret for one purpose. Never change how: running clusters would get other keys without a link."""
    secret = "".join(ca_key.split()).encode()  # a copy of the Secret may have other line breaks
    return HKDF(hashes.SHA256(), 48, None, f"sealcluster registry {purpose} 1".encode()).derive(secret)


def _private_key(ca_key: str, purpose: str) -> ec.EllipticCurvePrivateKey:
    return derived_key(_derive(ca_key, purpose))


def _key_id(key: ec.EllipticCurvePrivateKey) -> bytes:
    return x509.SubjectKeyIdentifier.from_public_key(key.public_key()).digest


def _name(key: ec.EllipticCurvePrivateKey) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, f"sealcluster registry {_key_id(key)[:4].hex()}")])


def _certificate(key: ec.EllipticCurvePrivateKey, signer: ec.EllipticCurvePrivateKey, domain: str = "") -> str:
    """Return the certificate of the server with this domain, or else of a CA. Equal arguments give an equal text."""
    is_ca = not domain
    usage = x509.KeyUsage(
        digital_signature=not is_ca,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=is_ca,
        crl_sign=False,
        encipher_only=False,
        decipher_only=False,
    )
    builder = (
        x509.CertificateBuilder()
        .subject_name(_name(key))
        .issuer_name(_name(signer))
        .public_key(key.public_key())
        .serial_number(int.from_bytes(_key_id(key)[:16]))
        .not_valid_before(_BEGIN)
        .not_valid_after(_END)
        .add_extension(x509.BasicConstraints(ca=is_ca, path_length=None), critical=True)
        .add_extension(usage, critical=True)
        .add_extension(x509.SubjectKeyIdentifier(_key_id(key)), critical=False)
        .add_extension(x509.AuthorityKeyIdentifier(_key_id(signer), None, None), critical=False)
    )
    if domain:
        builder = builder.add_extension(x509.SubjectAlternativeName([_alternative_name(domain)]), critical=False)
        builder = builder.add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), critical=False)
    return builder.sign(signer, hashes.SHA256(), ecdsa_deterministic=True).public_bytes(Encoding.PEM).decode()


def _alternative_name(domain: str) -> x509.GeneralName:
    """Return the name as clients look for it. sealos' users may have given the registry an address as its domain."""
    try:
        return x509.IPAddress(ip_address(domain))
    except ValueError:
        return x509.DNSName(domain)
