"""Ports: the interfaces through which the engine uses outside systems. Adapters implement them.

All failures are errors of `core.errors`: TransientError (retried), TerminalError (a person must act) and Fenced.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Collection, Mapping, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Protocol

from sealcluster.core.builtin import Origin
from sealcluster.core.evidence import Evidence
from sealcluster.core.facts import Backup, ClusterFacts, HostFacts, ServingRequest, Snapshot
from sealcluster.core.generation import Generation
from sealcluster.core.images import ImageInfo
from sealcluster.core.ops import Job, JobResult
from sealcluster.core.paths import ADDRESS_UNIT
from sealcluster.core.state import StateRecord

Progress = Callable[[str], None]
"""Receives short lines for people during a long operation."""


@dataclass(frozen=True, slots=True)
class Credentials:
    """SSH login for a host. `repr` shows no secrets."""

    user: str = "root"
    password: str | None = field(default=None, repr=False)
    private_key: str | None = field(default=None, repr=False)
    passphrase: str | None = field(default=None, repr=False)
    certificate: str | None = field(default=None, repr=False)
    """OpenSSH user certificate for the key."""
    become: bool = True
    """Use sudo if the user is not root."""
    become_password: str | None = field(default=None, repr=False)
    version: str = ""
    """Changes whenever the content changes (the Secret's resourceVersion)."""


@dataclass(frozen=True, slots=True)
class HostKeyPolicy:
    """Host keys to accept. Trust on first use applies only if neither `pinned` nor `known_hosts` has a key for the host."""

    trust_on_first_use: bool = False
    pinned: str | None = None
    """The key that we recorded."""
    known_hosts: str | None = None
    """Content of the user's known_hosts file."""


@dataclass(frozen=True, slots=True)
class Bastion:
    """A jump host."""

    address: str
    port: int
    credentials: Credentials
    keys: HostKeyPolicy


@dataclass(frozen=True, slots=True)
class HostTarget:
    """Everything needed to connect to a host."""

    name: str
    address: str
    port: int
    credentials: Credentials
    keys: HostKeyPolicy
    bastion: Bastion | None = None


@dataclass(frozen=True, slots=True)
class FactsQuery:
    """What to observe on a host in addition to the standard facts."""

    units: tuple[str, ...] = ("kubelet", "containerd", "registry", "image-cri-shim", ADDRESS_UNIT)
    files: tuple[str, ...] = ()
    """More files whose SHA-256 is needed. `HostFacts.files` has them with an empty `recorded`."""
    directories: tuple[str, ...] = ()
    """Paths for `HostFacts.directories_missing`."""
    etcd: bool = False
    """Ask the etcd member on this host. For control-plane hosts."""
    certificates: bool = False
    """Return the PEM of leaf certificates. For control-plane hosts."""
    probe: tuple[tuple[str, int], ...] = ()
    """(address, port) pairs to connect to from the host, in parallel, for at most 2 s. `HostFacts.answers` has those that accepted."""
    balancers: tuple[tuple[str, int, str], ...] = ()
    """(address, port, static pod manifest) of load balancers on the host. Like `probe`, but only where the manifest exists: a virtual address that
    nobody serves would take the full 2 s."""
    ports: tuple[int, ...] = ()
    """Ports for `HostFacts.holders`."""
    reboot: bool = False
    """Also ask the operating system whether it needs a reboot. This can take a second."""
    preflight: bool = False
    """Also observe what only preflight needs: tools, kernel modules, routes and leftovers."""


@dataclass(frozen=True, slots=True)
class Fence:
    """Permission to start a job. The host checks the cluster that owns it, and a number that never decreases."""

    cluster_id: str
    number: int
    generation: Generation | None = None
    """The host keeps it unless it has a later one, and refuses the job if that is of another manager."""


@dataclass(frozen=True, slots=True)
class Database:
    """The content of a snapshot of etcd, while it is read from its host."""

    size: int
    sha256: str
    """Digest (hex) that the host computed."""
    blocks: AsyncIterator[bytes]
    """The content in blocks of at most a few MiB. They are read from the host only as fast as they are used."""


class HostPort(Protocol):
    """One host. Raises TransientError if unreachable, or TerminalError (AuthenticationFailed, SudoFailed, HostKeyMismatch, HostKeyUnknown)."""

    @property
    def host_key(self) -> str:
        """The host's accepted public key in OpenSSH format, even if the login failed afterwards. Empty before the first connection."""
        ...

    @property
    def bastion_key(self) -> str:
        """The same for the bastion. Empty if there is none, or before the first connection."""
        ...

    async def facts(self, query: FactsQuery) -> HostFacts:
        """Observe the host in one round trip, without changing anything."""
        ...

    async def run(self, job: Job, attempt: int, fence: Fence) -> JobResult:
        """Start this attempt of the job, or attach to it if it is running or has ended, and wait for its end.

        The same (step, digest, attempt) never starts twice. An exit code other than 0 is a result, not an error. Raises Fenced if the host has seen
        a higher fencing number, TerminalError HostOfAnotherCluster if the host belongs to another cluster, and TransientError if the connection is
        lost (the job continues) or a reboot interrupted the job.
        """
        ...

    async def announce(self, fence: Fence) -> None:
        """Show the host the generation, without a job. Raises the same errors as `run`."""
        ...

    async def read_files(self, paths: Sequence[str], cluster_id: str) -> dict[str, str]:
        """Return the texts of those of these small files that exist. They may be secret. Raises the same errors as `send`."""
        ...

    async def send(self, digest: str, source: Path, cluster_id: str, progress: Progress | None = None) -> int:
        """Upload a content part to the host's store. Resumes a partial upload and verifies the SHA-256. Returns the number of bytes sent.

        Raises the same errors as `run` if the host does not belong to this cluster.
        """
        ...

    async def missing(self, digests: Sequence[str], tree: str = "") -> frozenset[str]:
        """Return the digests that are neither in the store nor among the blobs of the registry directory `tree`, if one is given."""
        ...

    def read_snapshot(self, number: int, cluster_id: str) -> AbstractAsyncContextManager[Database]:
        """Read the snapshot of etcd with this number. It is valid only inside the context.

        Raises TransientError if the host has none, and the same errors as `run` if the host does not belong to this cluster.
        """
        ...


class Hosts(Protocol):
    """All hosts. Connections are pooled, and closed when idle."""

    def host(self, target: HostTarget) -> HostPort:
        """Return the host. It connects at its first use."""
        ...

    async def close(self) -> None:
        """Close all connections."""
        ...


@dataclass(frozen=True, slots=True)
class PullAuth:
    """Registry credentials: (username, password) by registry, merged from all dockerconfigjson Secrets."""

    auths: Mapping[str, tuple[str, str]] = field(default_factory=dict, repr=False)


class Images(Protocol):
    """Cluster images from registries and archives, in one content store."""

    async def resolve(
        self,
        name: str,
        ref: str,
        arch: str,
        auth: PullAuth,
        progress: Progress | None = None,
        *,
        digest: str = "",
        user: object = None,
        origin: Origin | None = None,
    ) -> ImageInfo:
        """Pull missing content, verify it and split it into parts. Raises TerminalError (ImageNotFound, ArchMismatch, UnsupportedImage,
        ImageCorrupt) or TransientError (ImagePullFailed).

        `digest` (``sha256:<hex>``) is the image that the reference named before. It is used even if the reference names another image now.
        `origin` says how a built-in image is assembled. Content stays in the store until `user` releases it."""
        ...

    async def newest_patches(self, ref: str, auth: PullAuth) -> Mapping[str, str]:
        """References of the newest patch of each minor version (``v1.35``) in the same repository, with the same form of tag, or in the same
        archive. Empty for tags without a version."""
        ...

    async def release(self, user: object, keep: Collection[tuple[str, str]] = ()) -> None:
        """Free the content of the images that `user` resolved, except those with these names and references."""
        ...

    def open_part(self, digest: str) -> AbstractAsyncContextManager[Path]:
        """A local file with exactly the bytes of this part or registry blob. It is valid only inside the context."""
        ...


@dataclass(frozen=True, slots=True)
class PKI:
    """Certificate authorities of the cluster as (certificate PEM, key PEM) under Cluster API's names, and the service-account key.

    While an authority is replaced, its texts hold the former one and the new one: see `core.authorities`.
    """

    ca: tuple[str, str] = field(repr=False)
    etcd: tuple[str, str] = field(repr=False)
    proxy: tuple[str, str] = field(repr=False)
    sa: tuple[str, str] = field(repr=False)
    """(public PEM, private PEM)."""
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

    async def create(self, policy: CertificatePolicy) -> PKI:
        """Create certificate authorities, a random registry password and a key for the encryption of Secrets."""
        ...

    async def add_successors(self, pki: PKI, policy: CertificatePolicy) -> PKI:
        """Return the PKI with a new CA beside each one (`core.authorities`). From then on, the new ones sign."""
        ...

    def succeeds(self, pair: tuple[str, str], certificate: str) -> bool:
        """Return True if the CA with this certificate has signed the link of this CA (`core.authorities`)."""
        ...

    def encryption_key(self) -> str:
        """Return a random key for the encryption of Secrets, in base64."""
        ...

    def missing(self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, found: Mapping[str, str], now: float) -> tuple[str, ...]:
        """Return the names (see `ops.GenerateCSRs`) of required leaf certificates that are absent, foreign, expired or lack a name."""
        ...

    async def sign(
        self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, requests: Mapping[str, str], now: float
    ) -> dict[str, str]:
        """Sign CSRs (PEM by name). Only the key comes from the request. Subject, names and usages come from the policy."""
        ...

    async def sign_kubelet(
        self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, requests: Mapping[str, str], now: float
    ) -> dict[str, str]:
        """Sign the requests of any host's kubelet: ``client`` and ``server``."""
        ...

    def renewals(self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, found: Mapping[str, str]) -> dict[str, float]:
        """Return when each of the found certificates is to be renewed (see `core.renewal`). Those that end with their CA are left out."""
        ...

    def is_of_former_authority(self, pki: PKI, pem: str) -> bool:
        """True if the cluster's CA was replaced, and the one that signs now has not signed this certificate."""
        ...

    def kubeconfig_renewal(self, pki: PKI, text: str) -> float | None:
        """Return when the client certificate in an admin kubeconfig is to be renewed; None: never, or the text has none."""
        ...

    def expiry(self, pem: str) -> float:
        """Return the certificate's notAfter in seconds since the epoch."""
        ...

    def ca_hash(self, pki: PKI) -> str:
        """Return ``sha256:<hex>`` of the CA's public key, which kubeadm needs for discovery."""
        ...

    def kubeconfig(self, pki: PKI, name: str, address: str, port: int, domain: str, policy: CertificatePolicy, now: float) -> str:
        """Return an admin kubeconfig for `https://address:port` with `tls-server-name` `domain` and a new client certificate."""
        ...


@dataclass
class DrainPods:
    """The pods that a drain began with. Its first round notes them, and later rounds leave all others alone, as kubectl does.

    A pod that tolerates the cordon, such as Calico's operator, may be replaced on the same Node. Evicting each replacement would never end.
    """

    uids: frozenset[str] | None = None


class Workload(Protocol):
    """The API of the new cluster, through any control-plane host that answers."""

    async def facts(self) -> ClusterFacts:
        """Observe the cluster. Does not raise if the API is down; `reachable` is False then."""
        ...

    async def kubeadm_version(self) -> str:
        """The Kubernetes version in kubeadm's stored configuration; empty if it names none."""
        ...

    async def ensure_token(self, token: str, ttl: float) -> None:
        """Create or extend the Secret of the bootstrap token (``abcdef.0123456789abcdef``), so that it is valid for at least `ttl` seconds."""
        ...

    async def patch_node(self, name: str, labels: Mapping[str, str | None], taints: Sequence[tuple[str, str, str]] | None) -> None:
        """Set labels (None removes one). `taints`, if given, is the complete list of the taints that we manage."""
        ...

    async def set_unschedulable(self, name: str, value: bool) -> None:
        """Cordon or uncordon the Node."""
        ...

    async def evict_pods(self, node: str, *, force: bool = False, empty_dir: bool = True, pods: DrainPods | None = None) -> tuple[int, str]:
        """Try once to evict all pods. Returns the number of remaining pods, and why the first of them is blocked ("" if none is).

        `force`: also pods that no controller recreates. `empty_dir`: also pods that lose an emptyDir volume.
        `pods`: the same object in every round of one drain.
        """
        ...

    async def drain_blockers(self, node: str, *, force: bool = False, empty_dir: bool = True) -> tuple[str, ...]:
        """Return why pods of this Node could not be evicted now, without evicting any. Options as for `evict_pods`."""
        ...

    async def delete_node(self, name: str, uid: str) -> None:
        """Delete the Node with this UID, if it still exists."""
        ...

    async def encrypt_secrets(self) -> None:
        """Write every Secret again, unchanged. API servers then encrypt it with the newest key."""
        ...

    async def serving_requests(self) -> tuple[ServingRequest, ...]:
        """Return the undecided requests of kubelets for serving certificates."""
        ...

    async def decide(self, request: ServingRequest, *, approve: bool) -> None:
        """Approve this request, so that the cluster's controller manager signs the certificate, or deny it, so that the kubelet asks again."""
        ...


@dataclass(frozen=True, slots=True)
class Endpoint:
    """API server of a control-plane host."""

    host: str
    """Empty for the control plane's own address, which moves from host to host."""
    address: str
    port: int


class Workloads(Protocol):
    """Connects to the APIs of new clusters."""

    def open(self, cluster: str, endpoints: Sequence[Endpoint], domain: str, pki: PKI) -> Workload:
        """Return the API of this cluster. Connections are pooled, and opened at the first use."""
        ...


class Management(Protocol):
    """Durable records of one cluster: Kubernetes Secrets in the namespace of the SealCluster, or a directory for the CLI."""

    async def load_state(self) -> tuple[StateRecord | None, str]:
        """Return the state record and its version; (None, "") if there is none."""
        ...

    async def save_state(self, record: StateRecord, version: str) -> str:
        """Store the state record by compare-and-swap and return the new version. An empty `version` creates it. Raises StateConflict."""
        ...

    async def load_pki(self) -> PKI | None:
        """Return the certificate authorities; None if there are none. If some are missing, raises TerminalError PKIMissing with their Secrets."""
        ...

    async def create_pki(self, pki: PKI) -> None:
        """Store new certificate authorities. Never overwrites existing ones (StateConflict)."""
        ...

    async def replace_pki(self, pki: PKI) -> None:
        """Replace the certificate authorities, all or none. The rest of the PKI stays as it is stored."""
        ...

    async def replace_encryption(self, former: str, new: str) -> None:
        """Replace `PKI.encryption`. Raises StateConflict if it is not `former` any more, because a person has changed it."""
        ...

    async def save_kubeconfig(self, text: str) -> None:
        """Store the kubeconfig in `<name>-kubeconfig`, if it differs."""
        ...

    async def load_kubeconfig(self) -> str | None:
        """Return the stored kubeconfig."""
        ...

    async def credentials(self, reference: str) -> Credentials:
        """Read a Secret with SSH credentials (keys: username, password, ssh-privatekey, passphrase, ssh-certificate, become-password).
        Raises TerminalError SecretMissing with the name of the Secret or of the invalid key."""
        ...

    async def text(self, kind: str, reference: str, key: str) -> str:
        """Return one key of a ``Secret`` or ``ConfigMap``. Raises TerminalError SecretMissing."""
        ...

    async def keep_secrets(self, names: frozenset[str]) -> None:
        """Keep copies of exactly these Secrets of the user, as they were read last, until `purge`. They replace Secrets that were deleted
        together with the SealCluster."""
        ...

    async def pull_auth(self, references: Sequence[str]) -> PullAuth:
        """Read and merge dockerconfigjson Secrets."""
        ...

    async def stamp(self, kind: str, reference: str) -> str:
        """Return a text that changes with every change of this Secret or ConfigMap; empty if it does not exist."""
        ...

    async def load_evidence(self) -> tuple[Evidence, ...]:
        """Return the records of failed steps, oldest first; empty if there are none or if they are unreadable."""
        ...

    async def save_evidence(self, entries: tuple[Evidence, ...]) -> None:
        """Replace the records of failed steps."""
        ...

    async def purge(self) -> None:
        """Delete state record, PKI and kubeconfig, after the last host was released."""
        ...


@dataclass(frozen=True, slots=True)
class Records:
    """The records of a cluster in a backup: everything that is needed beside the snapshot of etcd."""

    cluster: Mapping[str, Any]
    """The SealCluster as in YAML, without its namespace. The Secrets that it refers to are not part of a backup."""
    state: StateRecord
    pki: PKI
    kubeconfig: str = field(default="", repr=False)
    series: int = 0
    """`Backup.series` of the backup that is to hold them."""

    @property
    def name(self) -> str:
        """Name of the SealCluster."""
        return str(self.cluster["metadata"]["name"])


@dataclass(frozen=True, slots=True)
class BackupTarget:
    """The folder of one cluster in an S3 store."""

    endpoint: str
    """URL of the server."""
    region: str
    bucket: str
    folder: str
    access_key: str
    secret_key: str = field(repr=False)
    recipients: tuple[str, ...] = ()
    """Public keys of age for which backups are encrypted."""
    ca: str = ""
    """Certificate authorities (PEM) to trust in addition to the system's."""
    virtual_host: bool = False
    """True if the bucket is named in the host instead of the path."""

    @property
    def server(self) -> str:
        """URL to connect to."""
        return self.endpoint.replace("://", f"://{self.bucket}.", 1) if self.virtual_host else self.endpoint

    @property
    def url(self) -> str:
        """``s3://<bucket>/<folder>``."""
        return f"s3://{self.bucket}/{self.folder}"


class Backups(Protocol):
    """Encrypted backups in S3 stores. Each call gives up within a minute if the store does not answer.

    Raises TransientError BackupFailed for everything that can go wrong with a store: nothing that concerns a cluster depends on one.
    """

    async def list(self, target: BackupTarget) -> tuple[Backup, ...]:
        """Return the backups in the folder, the newest content first. Other objects there are ignored."""
        ...

    async def save(self, target: BackupTarget, records: Records, snapshot: Snapshot, database: Database) -> None:
        """Sign, encrypt and store a backup. It appears in the store as a whole or not at all."""
        ...

    async def delete(self, target: BackupTarget, names: Sequence[str]) -> None:
        """Delete these backups. Those that do not exist are ignored."""
        ...


class Clock(Protocol):
    """Time. Tests replace it by a virtual clock."""

    def now(self) -> float:
        """Return the seconds since the epoch."""
        ...

    async def sleep(self, seconds: float) -> None:
        """Wait."""
        ...
