"""Reads and checks the CAs that users supply. `pki.authority` makes them the cluster's."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import lru_cache
from itertools import combinations

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from cryptography.x509.oid import ExtendedKeyUsageOID

from sealcluster.api.conditions import Reason
from sealcluster.api.lifecycle import CA_FIELDS
from sealcluster.core.errors import TerminalError
from sealcluster.core.rotation.authorities import Pair, certificates, keys
from sealcluster.pki.chains import Chain, extension, has_issued, parse_chain, to_pem
from sealcluster.pki.keys import accept_public_key, key_pem, load_key, public_key_of, spki

SHORTEST_LIFE = timedelta(days=30)
"""An expired CA cannot be rotated, so people need time to get the next one."""
_CLOCK_TOLERANCE = timedelta(minutes=5)
_MAX_CHAIN_BYTES = 12 << 10
"""The chain is in every kubeconfig and handshake, and during a rotation there are two."""
_MAX_TEXT = 64 << 10
_PURPOSES = {"serverAuth": ExtendedKeyUsageOID.SERVER_AUTH, "clientAuth": ExtendedKeyUsageOID.CLIENT_AUTH}
_MALFORMED = (ValueError, TypeError, UnsupportedAlgorithm, x509.InvalidVersion, x509.DuplicateExtension, x509.UnsupportedGeneralNameType)
_ISSUE_AGAIN = "have it issued with basicConstraints=critical,CA:TRUE and keyUsage=critical,keyCertSign, and without extendedKeyUsage"
NEXT_CA = "put the next CA, with a new key, into its Secret; on the command line, pass it to `sealcluster run` with --ca-dir"


@dataclass(frozen=True, slots=True)
class CustomCA:
    """A user's CA."""

    chain: Chain
    """Its certificate, then each one's issuer, as far as the user has supplied them."""
    key_pem: bytes = field(repr=False)


def refusal(name: str, cause: str, remedy: str) -> TerminalError:
    """Return the error for the CA with this name."""
    return TerminalError(f"checking the CA of {CA_FIELDS[name]}: {cause}", reason=Reason.CUSTOM_CA_REFUSED, remedy=remedy)


@lru_cache(maxsize=64)
def read_custom(name: str, pair: Pair) -> CustomCA:
    """Parse certificates in any order and a key. Raises TerminalError if they can never be this CA of a cluster."""
    if max(map(len, pair)) > _MAX_TEXT:
        raise refusal(name, "its certificate or key is larger than 64 KiB", "supply only the CA, its issuers and its key")
    key = _read_key(name, pair)
    try:
        chain = _ordered(name, parse_chain("\n".join(certificates(pair))), key)
        for depth, certificate in enumerate(chain):
            _check_usage(name, certificate, chain[:depth])
            _check_encoding(name, certificate)
    except _MALFORMED:
        remedy = "export the CA and its issuers again as X.509 certificates in PEM format, or convert a PKCS #7 bundle to that"
        raise refusal(name, "its certificate is not PEM, or is damaged", remedy) from None
    if len(to_pem(chain)) > _MAX_CHAIN_BYTES:
        raise refusal(name, "its chain is larger than 12 KiB", "leave out the root")
    return CustomCA(chain, key)


def check_custom(given: Mapping[str, Pair], now: datetime) -> None:
    """Raise TerminalError unless these can become CAs of one cluster now."""
    chains = {name: read_custom(name, pair).chain for name, pair in given.items()}
    for name, chain in chains.items():
        for certificate in chain:
            _check_life(name, certificate, now)
    for first, second in combinations(chains, 2):
        if _are_related(chains[first], chains[second]):
            cause = f"it has the key of the CA of {CA_FIELDS[first]}, or one is below the other, so clients of one could use both"
            raise refusal(second, cause, "have your root issue a separate CA for each, or leave this one to SealCluster")


def check_successor(name: str, pair: Pair, present: Mapping[str, str]) -> None:
    """Raise TerminalError unless this CA can follow the cluster's `present` custom CAs (chains in PEM, by name)."""
    chain = read_custom(name, pair).chain
    if any(chain[0].public_key() == parse_chain(text)[0].public_key() for text in present.values()):
        raise refusal(name, "it has the key of a CA in use, and a rotation needs the next CA from you", NEXT_CA)
    if any(_are_related(chain, parse_chain(text)) for text in present.values()):
        raise refusal(name, "it is above or below a CA that the rotation is to replace", NEXT_CA)
    if name in present and chain[0].not_valid_before_utc < parse_chain(present[name])[0].not_valid_before_utc:
        raise refusal(name, "it is older than the CA in use, so it may have been retired", NEXT_CA)


def _are_related(first: Chain, second: Chain) -> bool:
    """Return whether two CAs have the same key, or one has issued a certificate of the other's chain."""
    if first[0].public_key() == second[0].public_key():
        return True
    return any(has_issued(upper[0], certificate) for upper, lower in ((first, second), (second, first)) for certificate in lower)


def _read_key(name: str, pair: Pair) -> bytes:
    """Return the one private key, as kubeadm writes keys."""
    found = keys(pair)
    if len(found) != 1:
        raise refusal(name, f"its key holds {len(found)} private keys in PEM format", "supply exactly the key of this CA")
    if "ENCRYPTED" in found[0]:
        raise refusal(name, "its key has a passphrase", "hosts need it unencrypted: openssl pkey -in FILE -out FILE.pem")
    try:
        public_key_of(found[0].encode(), "the CA")  # it finds a damaged key without OpenSSL's slow validation
        return key_pem(load_key(found[0].encode(), "the CA", validate=False))
    except TerminalError as error:
        raise refusal(name, error.message, "use RSA with 2048 to 8192 bits, or ECDSA on P-256, P-384 or P-521") from None


def _ordered(name: str, found: Chain, key: bytes) -> Chain:
    """Return the key's certificate, followed by its issuers."""
    public = public_key_of(key, "the CA")
    left = list(dict.fromkeys(found))
    certificate = next((each for each in left if each.public_key() == public), None)
    if certificate is None:
        raise refusal(name, "its key belongs to none of its certificates", "supply the key with which the CA was requested")
    chain = []
    while certificate is not None:
        chain.append(certificate)
        left.remove(certificate)
        certificate = next((each for each in left if has_issued(each, chain[-1])), None)
    if left:
        cause = f"{_named(left[0])} has not issued {_named(chain[-1])}, or has signed it with SHA-1"
        raise refusal(name, cause, "supply only the CA and its issuers, without a gap")
    return tuple(chain)


def _check_usage(name: str, certificate: x509.Certificate, below: Sequence[x509.Certificate]) -> None:
    """Raise TerminalError unless this CA permits the CAs below it, and the cluster's certificates."""
    subject = _named(certificate)
    constraints = extension(certificate, x509.BasicConstraints)
    if constraints is None or not constraints.ca:
        raise refusal(name, f"{subject} is not a CA", _ISSUE_AGAIN)
    depth = sum(each.subject != each.issuer for each in below)
    if constraints.path_length is not None and constraints.path_length < depth:
        raise refusal(name, f"{subject} permits only {constraints.path_length} CAs below it", "have a higher CA issue it")
    usage = extension(certificate, x509.KeyUsage)
    if usage is not None and not usage.key_cert_sign:
        raise refusal(name, f"the key usage of {subject} lacks keyCertSign", _ISSUE_AGAIN)
    purposes = extension(certificate, x509.ExtendedKeyUsage)
    if purposes is None or ExtendedKeyUsageOID.ANY_EXTENDED_KEY_USAGE in purposes:
        return
    for purpose in ("clientAuth",) if name == "proxy" else _PURPOSES:
        if _PURPOSES[purpose] not in purposes:
            raise refusal(name, f"the extended key usage of {subject} lacks {purpose}", _ISSUE_AGAIN)


def _check_encoding(name: str, certificate: x509.Certificate) -> None:
    """Raise TerminalError for a certificate that Go cannot read. Its clients refuse a server that merely sends one."""
    subject, key = _named(certificate), certificate.public_key()
    if certificate.serial_number < 0 or not certificate.subject:
        raise refusal(name, f"{subject} has a negative serial number or no name", "have it issued again")
    if isinstance(key, Ed25519PublicKey):
        return
    remedy = "use plain RSA or a named NIST curve; if it is the root, leave it out"
    try:
        encoded = spki(accept_public_key(key, subject))
    except TerminalError as error:
        raise refusal(name, error.message, remedy) from None
    if encoded not in certificate.tbs_certificate_bytes:
        raise refusal(name, f"Kubernetes cannot read the form of the key in {subject}", remedy)


def _check_life(name: str, certificate: x509.Certificate, now: datetime) -> None:
    subject, begins, ends = _named(certificate), certificate.not_valid_before_utc, certificate.not_valid_after_utc
    if begins > now + _CLOCK_TOLERANCE:
        raise refusal(name, f"{subject} is valid only from {begins:%Y-%m-%d %H:%M} UTC", "wait until then, or check the clock")
    if ends < now + SHORTEST_LIFE:
        verb = "expired" if ends < now else "expires"
        raise refusal(name, f"{subject} {verb} on {ends:%Y-%m-%d}", f"supply a CA that lasts more than {SHORTEST_LIFE.days} days")


def _named(certificate: x509.Certificate) -> str:
    return repr(certificate.subject.rfc4514_string()[:200])
