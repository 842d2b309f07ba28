"""A test authority, and clients of an ingress controller that never repeat a request."""

import http.client
import json
import socket
import ssl
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

TIMEOUT = 10
PAUSE = 0.05
"""Seconds between two requests of `requests_meanwhile`."""


@dataclass(frozen=True)
class Certificate:
    """A server's certificate, its key, and the certificate of its authority, as PEM."""

    certificate: str
    key: str
    authority: str

    def secret(self, namespace: str, name: str) -> str:
        """Returns the manifest of a Secret with it."""
        metadata, data = {"namespace": namespace, "name": name}, {"tls.crt": self.certificate, "tls.key": self.key}
        return json.dumps({"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/tls", "metadata": metadata, "stringData": data})


def of_a_new_authority(names: Sequence[str]) -> Certificate:
    """Returns a certificate for these DNS names."""
    authority_key, key = (ec.generate_private_key(ec.SECP256R1()) for _ in range(2))
    now = datetime.now(UTC)

    def issue(subject: str, public_key: ec.EllipticCurvePublicKey, extension: x509.ExtensionType) -> str:
        issuer, own = (x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, text)]) for text in ("test authority", subject))
        builder = x509.CertificateBuilder(issuer, own, public_key, x509.random_serial_number())
        builder = builder.not_valid_before(now - timedelta(hours=1)).not_valid_after(now + timedelta(days=1))
        signed = builder.add_extension(extension, critical=False).sign(authority_key, hashes.SHA256())
        return signed.public_bytes(serialization.Encoding.PEM).decode()

    return Certificate(
        issue(names[0], key.public_key(), x509.SubjectAlternativeName([x509.DNSName(name) for name in names])),
        key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode(),
        issue("test authority", authority_key.public_key(), x509.BasicConstraints(ca=True, path_length=0)),
    )


def answer(address: str, name: str, trusted: Certificate | None = None, *, path: str = "/", sends_name: bool = True) -> str:
    """Returns the status of a GET with the target of its redirect or its body, or else the error.

    With `trusted`, it uses HTTPS and accepts only that authority. Without `sends_name`, the handshake names no server.
    """
    try:
        with closing(http.client.HTTPConnection(address)) as connection:
            connection.sock = socket.create_connection((address, 443 if trusted else 80), TIMEOUT)
            if trusted:
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                context.load_verify_locations(cadata=trusted.authority)
                context.check_hostname = sends_name
                connection.sock = context.wrap_socket(connection.sock, server_hostname=name if sends_name else None)
            connection.request("GET", path, headers={"Host": name})
            response = connection.getresponse()
            return f"{response.status} {response.getheader('Location') or response.read().decode()}"
    except (OSError, http.client.HTTPException) as error:
        return repr(error)


@contextmanager
def requests_meanwhile(request: Callable[[], str]) -> Iterator[list[str]]:
    """Provides the growing list of the answers to a request that is sent again and again."""
    answers: list[str] = []
    stop = threading.Event()

    def send() -> None:
        while not stop.wait(PAUSE):
            answers.append(request())

    thread = threading.Thread(target=send, daemon=True)
    thread.start()
    try:
        yield answers
    finally:
        stop.set()
        thread.join()
