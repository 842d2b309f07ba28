"""Implements the certificates port `core.ports.Certs`."""

from __future__ import annotations

import asyncio
import base64
import hashlib
import re
import secrets
from collections.abc import Callable, Mapping
from datetime import UTC, datetime, timedelta
from functools import lru_cache

from sealcluster.api.conditions import Reason
from sealcluster.api.scalars import is_certificate_name
from sealcluster.core.errors import TerminalError
from sealcluster.core.keys.kubeconfigs import one_line
from sealcluster.core.keys.renewal import renewal_time
from sealcluster.core.ports import PKI, CertificatePolicy, NodeIdentity
from sealcluster.core.rotation.authorities import certificates, in_use, replaced
from sealcluster.pki.authority import Authority, discovery_hash, is_successor
from sealcluster.pki.bundle import ClusterPKI, add_successors, create_pki, create_service_account_key, load_pki
from sealcluster.pki.chains import to_pem
from sealcluster.pki.encryption import new_encryption, new_key
from sealcluster.pki.inspection import is_signed_by, problems, read_certificate
from sealcluster.pki.leaf_certificates import LeafSpec, admin_leaf, expected_certificates, kubelet_certificates
from sealcluster.pki.name_constraints import check_names
from sealcluster.pki.signing import create_client, sign

KubeconfigWriter = Callable[[str, str, str, str, str, str], str]
"""Turns (cluster name, server URL, TLS server name, CA PEM, certificate PEM, key PEM) into kubeconfig YAML."""

_NOT_ALWAYS = {"kubelet.conf", "super-admin.conf"}
"""`kubeadm certs generate-csr` creates requests for these on every control-plane host, but not every host needs them. See `NodeIdentity`."""


_CLIENT_CERTIFICATE = re.compile(r"^ *client-certificate-data: *([A-Za-z0-9+/=]+) *$", re.MULTILINE)


class Certificates:
    """Implements `Certs`. `clock` returns seconds since the epoch; `write_kubeconfig` is `render.kubeconfig.admin_kubeconfig`."""

    def __init__(self, clock: Callable[[], float], write_kubeconfig: KubeconfigWriter) -> None:
        self._clock = clock
        self._write_kubeconfig = write_kubeconfig

    async def create(self, policy: CertificatePolicy, custom: Mapping[str, tuple[str, str]] | None = None) -> PKI:
        created = await asyncio.to_thread(create_pki, _time(self._clock()), timedelta(seconds=policy.ca_validity_seconds), custom=custom)
        return PKI(**created.pairs(), registry_password=self.registry_password(), encryption=new_encryption())

    async def add_successors(self, pki: PKI, policy: CertificatePolicy, custom: Mapping[str, tuple[str, str]] | None = None) -> PKI:
        validity = timedelta(seconds=policy.ca_validity_seconds)
        return await asyncio.to_thread(add_successors, pki, _time(self._clock()), validity, custom)

    def custom_chains(self, pki: PKI) -> dict[str, str]:
        return {name: to_pem(chain) for name, chain in _loaded(pki).custom_chains().items()}

    def succeeds(self, pair: tuple[str, str], certificate: str) -> bool:
        return is_successor(pair, certificate)

    async def service_account_key(self) -> tuple[str, str]:
        return await asyncio.to_thread(create_service_account_key)

    def token_key_id(self, pki: PKI) -> str:
        """The SHA-256 of the public key in DER, as Kubernetes writes it into the header field `kid`."""
        der = base64.b64decode("".join(_loaded(pki).sa[0].splitlines()[1:-1]))
        return base64.urlsafe_b64encode(hashlib.sha256(der).digest()).decode().rstrip("=")

    def registry_password(self) -> str:
        return secrets.token_urlsafe(24)

    def encryption_key(self) -> str:
        return new_key()

    def missing(self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, found: Mapping[str, str], now: float) -> tuple[str, ...]:
        """Names of this control-plane host's certificates that are absent, expired, issued by another CA, or differ from the policy."""
        loaded = _loaded(pki)
        return tuple(
            leaf.name
            for leaf in _leaves(node, policy)
            if leaf.name not in found or problems(found[leaf.name], leaf, loaded.authority(leaf.ca), _time(now))
        )

    async def sign(
        self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, requests: Mapping[str, str], now: float
    ) -> dict[str, str]:
        """Signed certificates by name. Requests for certificates that the host does not need are skipped."""
        return await asyncio.to_thread(self._sign, pki, node, policy, requests, now)

    async def sign_kubelet(
        self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, requests: Mapping[str, str], now: float
    ) -> dict[str, str]:
        leaves, ca, validity = kubelet_certificates(node), _loaded(pki).ca, timedelta(seconds=policy.validity_seconds)
        if missing := [leaf.name for leaf in leaves if leaf.name not in requests]:
            text = f"signing certificates of the kubelet on {node.name}: the host sent no request for {', '.join(missing)}"
            raise TerminalError(text, reason=Reason.PKI_INVALID, host=node.name, remedy="check the cluster's kubeadm on the host")
        return {leaf.name: await asyncio.to_thread(sign, requests[leaf.name], leaf, ca, validity, _time(now)) for leaf in leaves}

    def renewals(self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, found: Mapping[str, str]) -> dict[str, float]:
        """When each of the found certificates is to be renewed. Unreadable ones and those that end with their CA are left out."""
        loaded = _loaded(pki)
        times = {leaf.name: _renewal(found[leaf.name], loaded.authority(leaf.ca)) for leaf in _leaves(node, policy) if leaf.name in found}
        return {name: time for name, time in times.items() if time is not None}

    def is_of_other_authority(self, pki: PKI, pem: str) -> bool:
        return not is_signed_by(pem, _loaded(pki).ca)

    def is_premature(self, pki: PKI, pem: str, now: float) -> bool:
        if _beginning(pem) <= now:
            return False
        return all(_beginning(ca) <= now for pair in (pki.ca, pki.etcd, pki.proxy) for ca in certificates(pair))

    def kubeconfig_renewal(self, pki: PKI, text: str, now: float) -> float | None:
        """When the client certificate in an admin kubeconfig is to be renewed. None if it ends with its CA, or if somebody else wrote the text."""
        certificate, ca = _CLIENT_CERTIFICATE.search(text), _loaded(pki).ca
        try:
            if certificate is None:
                return None
            client = base64.b64decode(certificate[1]).decode()
            if replaced(pki) and (not is_signed_by(client, ca) or one_line(in_use(pki.ca)[0]) not in text):
                return 0.0
            return 0.0 if self.is_premature(pki, client, now) else _renewal(client, ca)
        except ValueError:
            return None

    def expiry(self, pem: str) -> float:
        return read_certificate(pem, "to check its expiry").not_after.timestamp()

    def names(self, pem: str) -> tuple[str, ...]:
        """The DNS names and addresses in a certificate that can be issued again. A text that is no certificate has none."""
        try:
            found = read_certificate(pem, "to keep its names")
        except TerminalError:  # it counts as missing
            return ()
        return tuple(filter(is_certificate_name, (*map(str.lower, found.dns_names), *found.addresses)))

    def verify(self, pki: PKI) -> None:
        _loaded(pki)

    def ca_hash(self, pki: PKI) -> str:
        """``sha256:<hex>`` of the public key of the CA that clients trust."""
        return discovery_hash(in_use(pki.ca)[0])

    def kubeconfig(self, pki: PKI, name: str, address: str, port: int, domain: str, policy: CertificatePolicy, now: float) -> str:
        """An admin kubeconfig with a new client certificate. Secret."""
        ca = _loaded(pki).ca
        client = create_client(admin_leaf(_minor(policy)), ca, timedelta(seconds=policy.validity_seconds), _time(now))
        host = f"[{address}]" if ":" in address else address
        trusted = in_use(pki.ca)[0] if replaced(pki) else ca.certificate_pem
        return self._write_kubeconfig(name, f"https://{host}:{port}", domain, trusted, client.certificate, client.key.decode())

    def _sign(self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, requests: Mapping[str, str], now: float) -> dict[str, str]:
        loaded = _loaded(pki)
        leaves = {leaf.name: leaf for leaf in _leaves(node, policy)}
        unknown = sorted(set(requests) - set(leaves) - _NOT_ALWAYS)
        if unknown:
            raise TerminalError(
                f"signing certificates of {node.name}: a control-plane host has no certificate {', '.join(unknown)}",
                reason=Reason.PKI_INVALID,
                host=node.name,
            )
        check_names(loaded.custom_chains(), (leaf for name, leaf in leaves.items() if name in requests))
        validity = timedelta(seconds=policy.validity_seconds)
        return {
            name: sign(request, leaves[name], loaded.authority(leaves[name].ca), validity, _time(now))
            for name, request in requests.items()
            if name in leaves
        }


@lru_cache(maxsize=256)
def _beginning(pem: str) -> float:
    """Return a certificate's notBefore in seconds since the epoch; 0 for other text, which counts as missing."""
    try:
        return read_certificate(pem, "to check its beginning").not_before.timestamp()
    except TerminalError:
        return 0.0


def _renewal(pem: str, ca: Authority) -> float | None:
    try:
        found = read_certificate(pem, "to check its life")
    except TerminalError:
        return None
    return renewal_time(found.not_before.timestamp(), found.not_after.timestamp(), ca.certificate.not_valid_after_utc.timestamp())


def _leaves(node: NodeIdentity, policy: CertificatePolicy) -> tuple[LeafSpec, ...]:
    return expected_certificates(node, policy, _minor(policy))


def _minor(policy: CertificatePolicy) -> int:
    return int(policy.version.removeprefix("v").split(".")[1])


def _time(seconds: float) -> datetime:
    return datetime.fromtimestamp(int(seconds), UTC)


@lru_cache(maxsize=8)
def _loaded(pki: PKI) -> ClusterPKI:
    """The parsed PKI. Cached, because every observation compares the certificates of every control-plane host with the policy."""
    return load_pki({"ca": pki.ca, "etcd": pki.etcd, "proxy": pki.proxy, "sa": pki.sa})
