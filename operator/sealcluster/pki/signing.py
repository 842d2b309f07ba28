"""Signs certificates. Their content comes from our policy; a host's request only contributes its public key."""

from __future__ import annotations

import ipaddress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError
from sealcluster.pki.authority import BACKDATE, Authority, issuer_identifier, key_usage
from sealcluster.pki.keys import KeyAlgorithm, PublicKey, accept_public_key, generate_key, key_pem
from sealcluster.pki.leaf_certificates import LeafSpec

USAGE_OIDS = {"server": ExtendedKeyUsageOID.SERVER_AUTH, "client": ExtendedKeyUsageOID.CLIENT_AUTH}


@dataclass(frozen=True, slots=True)
class ClientCertificate:
    """A client certificate and its key in PEM."""

    certificate: str
    key: bytes = field(repr=False)


def sign(csr_pem: str, leaf: LeafSpec, ca: Authority, validity: timedelta, now: datetime) -> str:
    """Sign the public key of `csr_pem` as described by `leaf`, valid until `validity` after `now`. Returns PEM, with the CA's link.

    A certificate never outlives its CA. The request's self-signature must be valid, which proves that the host has the private key, and the key
    must be strong. Subject, names and usages of the request are ignored, with one exception: for a leaf with `groups_optional` the request may
    omit the groups. `now` is timezone-aware, UTC.
    """
    if ca.name != leaf.ca:
        raise TerminalError(f"signing {leaf.name}: it belongs to the CA {leaf.ca!r}, not {ca.name!r}", reason=Reason.PKI_INVALID)
    try:
        request = x509.load_pem_x509_csr(csr_pem.encode())
        valid_signature = request.is_signature_valid
        key = request.public_key()
    except (ValueError, UnsupportedAlgorithm, x509.InvalidVersion):
        raise TerminalError(
            f"signing {leaf.name}: the host did not send a certificate signing request", reason=Reason.PKI_INVALID
        ) from None
    if not valid_signature:
        raise TerminalError(f"signing {leaf.name}: the request's signature is invalid", reason=Reason.PKI_INVALID)
    if leaf.groups_optional and _has_only_common_name(request.subject, leaf.common_name):
        leaf = replace(leaf, organizations=())
    return issue(accept_public_key(key, f"the request for {leaf.name}"), leaf, ca, validity, now)


def issue(key: PublicKey, leaf: LeafSpec, ca: Authority, validity: timedelta, now: datetime) -> str:
    """Issue a certificate for `key` as described by `leaf`. For keys from outside use `sign`, which checks them."""
    starts = max(now - BACKDATE, ca.certificate.not_valid_before_utc)
    ends = min(now + validity, ca.certificate.not_valid_after_utc)
    if ends <= now:
        raise TerminalError(
            f"signing {leaf.name}: the CA {ca.name!r} expired at {ends.isoformat()}",
            reason=Reason.PKI_EXPIRED,
            remedy="check the clock; an expired CA cannot be replaced, because that needs a healthy cluster: create a new one",
        )
    builder = (
        x509.CertificateBuilder()
        .subject_name(_subject(leaf))
        .issuer_name(ca.certificate.subject)
        .public_key(key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(starts)
        .not_valid_after(ends)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(key_usage(encipher=isinstance(key, rsa.RSAPublicKey), sign_certificates=False), critical=True)
        .add_extension(x509.ExtendedKeyUsage([USAGE_OIDS[usage] for usage in leaf.usages]), critical=False)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
        .add_extension(issuer_identifier(ca.certificate), critical=False)
    )
    names: list[x509.GeneralName] = [x509.DNSName(name) for name in leaf.dns_names]
    names += [x509.IPAddress(ipaddress.ip_address(address)) for address in leaf.addresses]
    if names:
        builder = builder.add_extension(x509.SubjectAlternativeName(names), critical=False)
    intermediates = ca.intermediates if "server" in leaf.usages else ""
    return builder.sign(ca.key, hashes.SHA256()).public_bytes(Encoding.PEM).decode() + ca.link + intermediates


def create_client(leaf: LeafSpec, ca: Authority, validity: timedelta, now: datetime) -> ClientCertificate:
    """Create a P-256 key and its certificate. P-256 keys take a millisecond to create, and every client supports them."""
    key = generate_key(KeyAlgorithm.ECDSA_P256)
    return ClientCertificate(issue(key.public_key(), leaf, ca, validity, now), key_pem(key))


def _has_only_common_name(subject: x509.Name, common_name: str) -> bool:
    return [(part.oid, part.value) for part in subject] == [(NameOID.COMMON_NAME, common_name)]


def _subject(leaf: LeafSpec) -> x509.Name:
    groups = [x509.NameAttribute(NameOID.ORGANIZATION_NAME, group) for group in leaf.organizations]
    return x509.Name([*groups, x509.NameAttribute(NameOID.COMMON_NAME, leaf.common_name)])
