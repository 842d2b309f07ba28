"""Reads certificates: their expiry, and their differences from the policy."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.x509.oid import NameOID

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError
from sealcluster.pki.authority import Authority
from sealcluster.pki.chains import extension, has_issued
from sealcluster.pki.leaf_certificates import LeafSpec
from sealcluster.pki.signing import USAGE_OIDS


@dataclass(frozen=True, slots=True)
class CertificateFacts:
    """Fields of a certificate as plain values. Contains no secrets."""

    common_name: str
    organizations: tuple[str, ...]
    dns_names: tuple[str, ...]
    addresses: tuple[str, ...]
    usages: tuple[str, ...]
    not_before: datetime
    not_after: datetime
    """Timezone-aware, UTC."""


def read_certificate(pem: str, what: str) -> CertificateFacts:
    """Parse the first certificate in `pem`; `what` names it in errors."""
    certificate = _load(pem, what)
    try:
        return _facts(certificate)
    except (ValueError, UnsupportedAlgorithm, x509.DuplicateExtension, x509.InvalidVersion):
        raise TerminalError(f"reading the certificate {what}: it is malformed", reason=Reason.PKI_INVALID) from None


def problems(pem: str, leaf: LeafSpec, ca: Authority, now: datetime) -> tuple[str, ...]:
    """Reasons to issue this certificate again; empty if it matches the policy.

    Additional names are accepted, as kubeadm does; for example the address of a removed host does no harm. Missing names are a problem.
    """
    try:
        found = read_certificate(pem, leaf.name)
    except TerminalError as error:
        return (error.message,)
    wrong = []
    groups = [] if leaf.groups_optional and not found.organizations else sorted(leaf.organizations)
    if (found.common_name, sorted(found.organizations)) != (leaf.common_name, groups):
        wrong.append(f"{leaf.name} is issued to {found.common_name!r}, groups {list(found.organizations)}")
    missing = [name for name in leaf.dns_names if name not in found.dns_names]
    missing += [address for address in leaf.addresses if address not in found.addresses]
    if missing:
        wrong.append(f"{leaf.name} lacks the names {', '.join(missing)}")
    if set(leaf.usages) - set(found.usages):
        wrong.append(f"{leaf.name} is for {', '.join(found.usages) or 'nothing'}, not {', '.join(leaf.usages)}")
    if not is_signed_by(pem, ca):
        wrong.append(f"{leaf.name} is not signed by the cluster's CA {ca.name!r}")
    if found.not_after <= now:
        wrong.append(f"{leaf.name} expired at {found.not_after.isoformat()}")
    return tuple(wrong)


def is_signed_by(pem: str, ca: Authority) -> bool:
    """True if this CA signed the certificate. Raises TerminalError for other text."""
    return has_issued(ca.certificate, _load(pem, "to check its CA"))


def _load(pem: str, what: str) -> x509.Certificate:
    try:
        return x509.load_pem_x509_certificate(pem.encode())
    except (ValueError, x509.InvalidVersion):
        raise TerminalError(f"reading the certificate {what}: it is not PEM", reason=Reason.PKI_INVALID) from None


def _facts(certificate: x509.Certificate) -> CertificateFacts:
    subject = certificate.subject
    names = extension(certificate, x509.SubjectAlternativeName)
    usages = extension(certificate, x509.ExtendedKeyUsage)
    by_oid = {oid: name for name, oid in USAGE_OIDS.items()}
    common = subject.get_attributes_for_oid(NameOID.COMMON_NAME)
    return CertificateFacts(
        common_name=str(common[0].value) if common else "",
        organizations=tuple(str(a.value) for a in subject.get_attributes_for_oid(NameOID.ORGANIZATION_NAME)),
        dns_names=tuple(names.get_values_for_type(x509.DNSName)) if names else (),
        addresses=tuple(str(a) for a in names.get_values_for_type(x509.IPAddress)) if names else (),
        usages=tuple(by_oid.get(oid, oid.dotted_string) for oid in usages) if usages else (),
        not_before=certificate.not_valid_before_utc,
        not_after=certificate.not_valid_after_utc,
    )
