"""Finds the secrets of a lab machine by their content, and tells which servers of its cluster accept them."""

import base64
import http.client
import io
import re
import ssl
import tarfile
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_pem_private_key

from sealab.machines import Machine

SERVERS = {"API server": (6443, "/api"), "etcd": (2379, "/version"), "etcd's peers": (2380, "/version"), "kubelet": (10250, "/healthz")}
"""The port of each, and a path that needs a login."""
_SKIPPED = ("/proc", "/sys", "/dev", "/usr", "/etc/ssl/certs", "/run/containerd", "/var/lib/containerd", "/var/lib/registry")
"""What holds only the kernel's files, packages and container images."""
_KEY = re.compile(rb"-----BEGIN (?:RSA |EC )?PRIVATE KEY-----\n[^-]+-----END [A-Z ]+-----\n")
_CERTIFICATE = re.compile(rb"-----BEGIN CERTIFICATE-----\n[^-]+-----END CERTIFICATE-----\n")
_EMBEDDED = re.compile(rb"LS0tLS1CRUdJTi[A-Za-z0-9+/]{200,}=*")
_TOKEN = re.compile(rb"eyJhbGci[\w-]+\.[\w-]+\.[\w-]+")


@dataclass(frozen=True)
class Copy:
    """The files of a machine that hold keys, certificates or tokens, by path. PEM in base64 is decoded."""

    files: dict[str, bytes]

    @classmethod
    def of(cls, machine: Machine) -> "Copy":
        """Searches the machine."""
        skipped = " -o ".join(f"-path {path}" for path in _SKIPPED)
        command = (
            f"find / \\( {skipped} \\) -prune -o -type f -size -200k -print0 | "
            "xargs -0 grep -IlsZE 'BEGIN .*(PRIVATE KEY|CERTIFICATE)|LS0tLS1CRUdJTi|eyJhbGci' | tar -c --hard-dereference --null -T -"
        )
        with tarfile.open(fileobj=io.BytesIO(machine.exec(command, check=False).stdout)) as archive:
            texts = {f"/{each.name}": file.read() for each in archive if (file := archive.extractfile(each))}
        return cls({path: _EMBEDDED.sub(lambda found: base64.b64decode(found[0]), text) for path, text in texts.items()})

    def _all(self, pattern: re.Pattern[bytes]) -> set[bytes]:
        return {found for text in self.files.values() for found in pattern.findall(text)}

    def keys(self) -> set[bytes]:
        """Returns the private keys."""
        return self._all(_KEY)

    def certificates(self) -> set[bytes]:
        """Returns the certificates."""
        return self._all(_CERTIFICATE)

    def tokens(self) -> set[str]:
        """Returns the service-account tokens."""
        return {token.decode() for token in self._all(_TOKEN)}

    def pairs(self, certificates: set[bytes]) -> Iterator[tuple[str, bytes]]:
        """Yields the subject of each of these certificates whose key is in the copy, and both in PEM."""
        form = Encoding.PEM, PublicFormat.SubjectPublicKeyInfo
        loaded = {pem: load_pem_private_key(pem, None, unsafe_skip_rsa_key_validation=True) for pem in self.keys()}
        by_public = {key.public_key().public_bytes(*form): pem for pem, key in loaded.items()}
        for pem in certificates:
            certificate = x509.load_pem_x509_certificate(pem)
            if key := by_public.get(certificate.public_key().public_bytes(*form)):
                yield certificate.subject.rfc4514_string(), pem + key


def accepts(machine: Machine, server: str, *, pair: Path | None = None, token: str = "") -> bool:
    """Tells whether the server knows who this is, with or without any rights. A server that is down raises an error."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE  # the question is whom the server trusts
    if pair is not None:
        context.load_cert_chain(pair)
    port, path = SERVERS[server]
    with closing(http.client.HTTPSConnection(machine.address, port, context=context, timeout=30)) as connection:
        try:
            connection.request("GET", path, headers={"Authorization": f"Bearer {token}"} if token else {})
            answer = connection.getresponse()
            return answer.status != http.client.UNAUTHORIZED and b"system:anonymous" not in answer.read()
        except (ssl.SSLError, ConnectionResetError, BrokenPipeError):  # etcd refuses in the handshake
            return False
