"""An OIDC issuer for the lab: it serves its discovery document and its key over HTTPS, and signs ID tokens."""

import base64
import ipaddress
import json
import ssl
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa

AUDIENCE = "kubernetes"


def _base64(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


@dataclass(frozen=True)
class Issuer:
    """A running issuer."""

    url: str
    certificate: str
    key: rsa.RSAPrivateKey

    def token(self, user: str, groups: Sequence[str], seconds: int = 3600) -> str:
        """Returns an ID token that expires after this time."""
        claims = {"iss": self.url, "aud": AUDIENCE, "sub": user, "groups": list(groups), "exp": int(time.time()) + seconds}
        signed = ".".join(_base64(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "lab"}, claims))
        return f"{signed}.{_base64(self.key.sign(signed.encode(), padding.PKCS1v15(), hashes.SHA256()))}"

    def documents(self) -> dict[str, dict[str, Any]]:
        """Returns what it serves, by path."""
        modulus = self.key.public_key().public_numbers().n.to_bytes(self.key.key_size // 8)
        key = {"kty": "RSA", "alg": "RS256", "use": "sig", "kid": "lab", "n": _base64(modulus), "e": "AQAB"}
        return {"/.well-known/openid-configuration": {"issuer": self.url, "jwks_uri": f"{self.url}/keys"}, "/keys": {"keys": [key]}}


def _self_signed(address: str, key: rsa.RSAPrivateKey) -> bytes:
    name, now = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "lab issuer")]), datetime.now(UTC)
    builder = x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number())
    builder = builder.not_valid_before(now - timedelta(hours=1)).not_valid_after(now + timedelta(days=1))
    builder = builder.add_extension(x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(address))]), critical=False)
    return builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)


@contextmanager
def issuer_at(address: str, folder: Path) -> Iterator[Issuer]:
    """Provides an issuer on a free port of this address."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            document = issuer.documents().get(self.path)
            self.send_response(HTTPStatus.OK if document else HTTPStatus.NOT_FOUND)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(document).encode())

    key = rsa.generate_private_key(65537, 2048)
    certificate, file = _self_signed(address, key), folder / "issuer.pem"
    file.write_bytes(
        certificate + key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(file)
    with ThreadingHTTPServer((address, 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        issuer = Issuer(f"https://{address}:{server.server_port}", certificate.decode(), key)
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        try:
            yield issuer
        finally:
            server.shutdown()
            thread.join()
