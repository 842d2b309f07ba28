"""The port for certificates, and the keys of a cluster."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Protocol


@dataclass(frozen=True, slots=True)
class PKI:
    """Certificate authorities of the cluster as (certificate PEM, key PEM) under Cluster API's names, and the service-account key.

    While an authority is replaced, its texts hold the former one and the new one: see `core.rotation.authorities`.
    """

    ca: tuple[str, str] = field(repr=False)
    etcd: tuple[str, str] = field(repr=False)
    proxy: tuple[str, str] = field(repr=False)
    sa: tuple[str, str] = field(repr=False)
    """(public PEM, private PEM). For its rotation, see `core.rotation.service_account_keys`."""
    registry_password: str = field(default="", repr=False)
    encryption: str = field(default="", repr=False)
    """EncryptionConfiguration (YAML) with the keys that encrypt Secrets in etcd. Empty for clusters of releases that did not encrypt them."""


@dataclass(frozen=True, slots=True)
class NodeIdentity:
    """Names in the certificates of one control-plane host."""

    name: str
    address: str
    sans: tuple[str, ...] = ()
    """More subject alternative names of the API server: DNS names and addresses."""
    etcd_server_sans: tuple[str, ...] = ()
    """More names of the host's etcd member, for clients."""
    etcd_peer_sans: tuple[str, ...] = ()
    """More names of the host's etcd member, for other members."""
    new: bool = False
    """True until kubeadm has run on the host. Until then we issue the certificate of its kubelet, which renews it later."""
    super_admin: bool = False
    """True if the host has or needs a super-admin.conf. Only the one that runs `kubeadm init` gets it, and people may delete it."""


@dataclass(frozen=True, slots=True)
class CertificatePolicy:
    """Values that all leaf certificates of a cluster share."""

    version: str
    """Kubernetes version."""
    service_subnet: str
    dns_domain: str
    validity_seconds: int
    ca_validity_seconds: int
    endpoint: str = "apiserver.cluster.local"
    """Name of the control plane in kubeconfigs and certificates."""


class Certs(Protocol):
    """Certificate authority operations. They only use the CPU; slow ones run in a thread."""

    async def create(self, policy: CertificatePolicy, custom: Mapping[str, tuple[str, str]] | None = None) -> PKI:
        """Create the CAs that are not among the user's `custom` ones, a random registry password and a key for the encryption of Secrets."""

    async def add_successors(self, pki: PKI, policy: CertificatePolicy, custom: Mapping[str, tuple[str, str]] | None = None) -> PKI:
        """Return the PKI with a new CA beside each one (`core.rotation.authorities`). From then on, the new ones sign."""

    def custom_chains(self, pki: PKI) -> dict[str, str]:
        """Return the user's certificates (PEM) of each signing CA that a user has supplied, by the CA's name."""

    def succeeds(self, pair: tuple[str, str], certificate: str) -> bool:
        """Return True if the CA with this certificate has signed the link of this CA (`core.rotation.authorities`)."""

    async def service_account_key(self) -> tuple[str, str]:
        """Create a key pair for service-account tokens, in the form of `PKI.sa`."""

    def token_key_id(self, pki: PKI) -> str:
        """Return the ID by which tokens name the service-account key that signs now."""

    def registry_password(self) -> str:
        """Return a random password for the cluster's registry."""

    def encryption_key(self) -> str:
        """Return a random key for the encryption of Secrets, in base64."""

    def missing(self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, found: Mapping[str, str], now: float) -> tuple[str, ...]:
        """Return the names (see `ops.GenerateCSRs`) of required leaf certificates that are absent, foreign, expired or lack a name."""

    async def sign(
        self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, requests: Mapping[str, str], now: float
    ) -> dict[str, str]:
        """Sign CSRs (PEM by name). Only the key comes from the request. Subject, names and usages come from the policy."""

    async def sign_kubelet(
        self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, requests: Mapping[str, str], now: float
    ) -> dict[str, str]:
        """Sign the requests of any host's kubelet: ``client`` and ``server``."""

    def renewals(self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, found: Mapping[str, str]) -> dict[str, float]:
        """Return when each of the found certificates is to be renewed (see `core.keys.renewal`). Those that end with their CA are left out."""

    def is_of_other_authority(self, pki: PKI, pem: str) -> bool:
        """True if the CA that signs now has not signed this certificate."""

    def is_premature(self, pki: PKI, pem: str, now: float) -> bool:
        """True if the certificate begins after `now`, and a new one would not: all CAs have begun. False for other text."""

    def kubeconfig_renewal(self, pki: PKI, text: str, now: float) -> float | None:
        """Return when the client certificate in an admin kubeconfig is to be renewed. 0: it is not valid; None: never, or the text has none."""

    def expiry(self, pem: str) -> float:
        """Return the certificate's notAfter in seconds since the epoch."""

    def names(self, pem: str) -> tuple[str, ...]:
        """Return the DNS names and addresses in a certificate; none for a text that is no certificate."""

    def verify(self, pki: PKI) -> None:
        """Raise TerminalError if these authorities and keys cannot be used."""

    def ca_hash(self, pki: PKI) -> str:
        """Return ``sha256:<hex>`` of the CA's public key, which kubeadm needs for discovery."""

    def kubeconfig(self, pki: PKI, name: str, address: str, port: int, domain: str, policy: CertificatePolicy, now: float) -> str:
        """Return an admin kubeconfig for `https://address:port` with `tls-server-name` `domain` and a new client certificate."""
