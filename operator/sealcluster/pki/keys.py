"""Creates, parses, checks and writes private and public keys.

Key material must never appear in a `repr` or an exception. So errors here are raised ``from None`` with our own text.
"""

from __future__ import annotations

from enum import StrEnum

from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.asymmetric.types import PublicKeyTypes
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
    load_pem_private_key,
)

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError

PrivateKey = rsa.RSAPrivateKey | ec.EllipticCurvePrivateKey
PublicKey = rsa.RSAPublicKey | ec.EllipticCurvePublicKey

_MIN_RSA_BITS = 2048
_MAX_RSA_BITS = 8192
_MIN_RSA_EXPONENT = 65537
_CURVES = ("secp256r1", "secp384r1", "secp521r1")


class KeyAlgorithm(StrEnum):
    """Key type of a new CA. kubeadm uses RSA-2048 in every release; P-256 is faster and works too."""

    RSA_2048 = "RSA-2048"
    ECDSA_P256 = "ECDSA-P256"


def generate_key(algorithm: KeyAlgorithm = KeyAlgorithm.RSA_2048) -> PrivateKey:
    """Create a private key. RSA takes about 0.1 s of CPU, so callers on an event loop should use a thread."""
    if algorithm is KeyAlgorithm.ECDSA_P256:
        return ec.generate_private_key(ec.SECP256R1())
    return generate_rsa_key()


def algorithm_of(key: PrivateKey) -> KeyAlgorithm:
    """The algorithm for a new key in place of this one."""
    return KeyAlgorithm.RSA_2048 if isinstance(key, rsa.RSAPrivateKey) else KeyAlgorithm.ECDSA_P256


def generate_rsa_key() -> rsa.RSAPrivateKey:
    """Create an RSA-2048 key, for uses that need RSA."""
    return rsa.generate_private_key(public_exponent=_MIN_RSA_EXPONENT, key_size=2048)


def key_pem(key: PrivateKey) -> bytes:
    """The key as kubeadm writes it: unencrypted ``RSA PRIVATE KEY`` (PKCS #1) or ``EC PRIVATE KEY`` (SEC 1)."""
    return key.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, NoEncryption())


def public_pem(key: PublicKey) -> bytes:
    """The public key as ``PUBLIC KEY`` (PKIX), the form of kubeadm's sa.pub."""
    return key.public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)


def spki(key: PublicKey) -> bytes:
    """SubjectPublicKeyInfo in DER, which identifies a key independently of its container."""
    return key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)


def public_key_of(pem: bytes, what: str) -> PublicKey:
    """The public half of a PEM private key. It saves the 50 ms in which OpenSSL validates the private half, which is safe because that is not used."""
    key = load_key(pem, what, validate=False)
    if isinstance(key, rsa.RSAPrivateKey) and not _consistent(key.private_numbers()):  # hosts must not get a damaged key
        raise TerminalError(
            f"reading the private key of {what}: it is damaged", reason=Reason.PKI_INVALID, remedy="restore it from a backup"
        )
    return key.public_key()


def _consistent(key: rsa.RSAPrivateNumbers) -> bool:
    """True if the numbers of the key fit one another. OpenSSL also tests the primes, which takes the time."""
    if min(key.p, key.q) < 3 or key.p * key.q != key.public_numbers.n or key.iqmp * key.q % key.p != 1:
        return False
    exponents = ((key.p - 1, key.dmp1), (key.q - 1, key.dmq1))
    return all(key.d % order == part and key.public_numbers.e * part % order == 1 for order, part in exponents)


def load_key(pem: bytes, what: str, *, validate: bool = True) -> PrivateKey:
    """Parses a private key. Validating an RSA key is slow, and only a key that signs needs it."""
    try:
        key = load_pem_private_key(pem, password=None, unsafe_skip_rsa_key_validation=not validate)
    except (ValueError, TypeError, UnsupportedAlgorithm):
        raise TerminalError(f"reading the private key of {what}: not an unencrypted PEM private key", reason=Reason.PKI_INVALID) from None
    if not isinstance(key, rsa.RSAPrivateKey | ec.EllipticCurvePrivateKey):
        raise TerminalError(f"reading the private key of {what}: only RSA and ECDSA keys work with Kubernetes", reason=Reason.PKI_INVALID)
    accept_public_key(key.public_key(), what)
    return key


def accept_public_key(key: PublicKeyTypes, what: str) -> PublicKey:
    """Return the key if it is strong enough: RSA with 2048 to 8192 bits and a safe exponent, or a NIST curve. Raises TerminalError otherwise."""
    if isinstance(key, rsa.RSAPublicKey):
        exponent = key.public_numbers().e
        if not _MIN_RSA_BITS <= key.key_size <= _MAX_RSA_BITS:
            raise _weak(what, f"an RSA key of {key.key_size} bits; {_MIN_RSA_BITS} to {_MAX_RSA_BITS} are accepted")
        if exponent < _MIN_RSA_EXPONENT:
            raise _weak(what, f"an RSA key with the public exponent {exponent}")
        return key
    if isinstance(key, ec.EllipticCurvePublicKey):
        if key.curve.name not in _CURVES:
            raise _weak(what, f"an ECDSA key on {key.curve.name}; P-256, P-384 and P-521 are accepted")
        return key
    raise _weak(what, f"a key of an unsupported type ({type(key).__name__}); RSA and ECDSA are accepted")


def _weak(what: str, found: str) -> TerminalError:
    return TerminalError(f"checking the key of {what}: it is {found}", reason=Reason.PKI_INVALID)


def derived_key(secret: bytes) -> ec.EllipticCurvePrivateKey:
    """Return the P-256 key that these 48 secret bytes stand for."""
    curve = ec.SECP256R1()
    return ec.derive_private_key(int.from_bytes(secret) % (curve.group_order - 1) + 1, curve)
