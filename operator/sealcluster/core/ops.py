"""Operations on a host, as typed values without shell code. The host adapter turns them into scripts.

Every operation is idempotent unless its docstring says otherwise. Fields with secrets are excluded from `repr`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

PIECE = 1 << 20
"""Bytes of the pieces in which hosts exchange parts."""

DISCOVERY_FILE = "in/discovery"
"""Path of `KubeadmJoin.discovery` in the job's directory."""


@dataclass(frozen=True, slots=True)
class File:
    """A file to write as a whole (temporary file, fsync, rename). Its owner is root."""

    path: str
    content: bytes = field(repr=False)
    mode: int = 0o600


@dataclass(frozen=True, slots=True)
class Claim:
    """Write the owner file and create the working directories. Refused if the host belongs to another cluster (exit code 77)."""

    cluster_id: str
    name: str
    hostname: str | None = None
    ports: tuple[str, ...] = ()
    """Ports and ranges (``2379-2381``) that no outgoing connection of the host may use from now on."""


@dataclass(frozen=True, slots=True)
class InstallRootfs:
    """Unpack parts (tar, gzip) from the store and write rendered files below `root`, except in `registry/`.

    Removes files of an earlier image that the new one does not have. Unless `keep_parts` is True, it then removes the parts from the store.
    """

    root: str
    parts: tuple[str, ...]
    files: tuple[File, ...] = ()
    """Paths relative to `root`."""
    keep_parts: bool = False


@dataclass(frozen=True, slots=True)
class FetchParts:
    """Download parts by digest from a registry (`GET /v2/<repository>/blobs/sha256:<hex>`), verify and store them."""

    server: str
    """host:port. Plain HTTP, inside the hosts' own network."""
    repository: str
    digests: tuple[str, ...]
    username: str = ""
    password: str = field(default="", repr=False)


@dataclass(frozen=True, slots=True)
class Pieces:
    """A part with the digests (SHA-256, hex) of its pieces, each of PIECE bytes but the last."""

    part: str
    size: int
    digests: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class OfferParts:
    """Let other hosts of the cluster download the parts in the store, also those that are still being received. Ends by itself when nobody asks any more."""

    address: str
    """Where the host offers them. Plain TCP, inside the hosts' own network."""
    port: int
    token: str = field(repr=False)
    """Only those who know it get anything."""
    tree: str = ""
    """The registry's docker-distribution directory, whose blobs are offered too."""


@dataclass(frozen=True, slots=True)
class ExchangeParts:
    """Download parts from several other hosts, piece by piece, and offer them like `OfferParts`. Parts that no source has stay missing: no failure."""

    offer: OfferParts
    """The port and the token are the same on all hosts."""
    parts: tuple[Pieces, ...]
    sources: tuple[str, ...]
    """Addresses of other hosts."""
    reserve: str = ""
    """Address of a host that is only asked while the others have nothing new."""


@dataclass(frozen=True, slots=True)
class CommitRegistry:
    """Add blobs from the store and link files to the docker-distribution directory `root`.

    `blobs` are moved from the store. `links` maps paths below `root` to digests, the content of the link files. `parts` stay in the store and are
    also offered as blobs of `parts_repository`, instead of earlier ones. `indexes` are blobs that the operation itself brings, as (digest, text).
    """

    root: str
    blobs: tuple[str, ...]
    links: tuple[tuple[str, str], ...]
    parts: tuple[str, ...] = ()
    parts_repository: str = ""
    indexes: tuple[tuple[str, str], ...] = ()
    versions: tuple[tuple[str, tuple[str, ...]], ...] = ()
    """By Kubernetes version: those of the links that came with it. They go with the first operation for which no host runs it any more."""
    running: tuple[str, ...] = ()
    """Kubernetes versions that hosts run. Empty while unknown: nothing is removed."""


@dataclass(frozen=True, slots=True)
class WriteHosts:
    """Replace our marked block in /etc/hosts. All other lines stay. Without entries, the block is removed."""

    entries: tuple[tuple[str, str], ...]
    """(address, name)."""


@dataclass(frozen=True, slots=True)
class HoldAddress:
    """Run the service that gives this host the control plane's address while the host leads etcd. Without an address, the service is removed."""

    address: str = ""
    port: int = 6443
    """Port of the API servers."""
    unused: bool = False
    """True if no host of the cluster can have the address yet. The job fails if another machine answers for it."""


@dataclass(frozen=True, slots=True)
class RunScript:
    """Run an image's script as sealos does: ``cd <cwd>; export env; bash <text>``. Not idempotent, so the journal must record it."""

    cwd: str
    text: str
    """Value of the label, such as ``init-cri.sh $registryDomain $registryPort && bash init.sh``. Bash expands the variables from `env`."""
    env: Mapping[str, str] = field(default_factory=dict, repr=False)
    unit: str = ""
    """The systemd service that the script starts. Its log explains a failure."""
    joined: bool = False
    """The host is part of a cluster: kubelet is stopped while the script runs. If the script installs another containerd, all containers start anew."""
    hardened: bool = False
    """As for `KubeadmInit`. Only for joined hosts: the script writes kubelet's unit again."""
    ports: tuple[str, ...] = ()
    """As for `Claim`. Hosts that an earlier release claimed have none yet."""


@dataclass(frozen=True, slots=True)
class PrepareRegistry:
    """Link the registry's data directory to `tree` and write the htpasswd file. Runs before the image's init-registry script."""

    data: str
    tree: str
    htpasswd_path: str
    htpasswd: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class PullImages:
    """Pull the container images of a role, several at a time: kubeadm's own list, filtered by `role`, and `images`."""

    root: str
    version: str
    role: str
    """``control-plane``: all images of kubeadm; ``worker``: only kube-proxy and pause."""
    images: tuple[str, ...] = ()
    layers: tuple[str, ...] = ()
    """Blobs in the store that containerd gets first, so that it does not download them. They are deleted at the end."""
    optional: tuple[str, ...] = ()
    """More images that these layers belong to. Where one fails, kubelet pulls it when a pod needs it."""


@dataclass(frozen=True, slots=True)
class GenerateCSRs:
    """Write the CAs, and let kubeadm create leaf keys and certificate signing requests on the host. Existing keys are kept.

    `JobResult.output` holds the CSRs: for each one a line ``== <name>`` (``apiserver``, ``etcd/server``, ``admin.conf``, …) and its PEM.
    """

    root: str
    config: bytes = field(repr=False)
    """kubeadm's InitConfiguration and ClusterConfiguration with the node's name and addresses."""
    authorities: tuple[File, ...] = field(repr=False)


@dataclass(frozen=True, slots=True)
class InstallCertificates:
    """Write signed leaf certificates next to their keys, and add them to the kubeconfigs, which already contain the keys."""

    certificates: Mapping[str, str]
    """PEM by name, for files (``apiserver``) and kubeconfigs (``admin.conf``)."""
    ca: str
    server: str = ""
    """URL of the API server in the kubeconfigs; empty: keep the one that kubeadm chose."""


@dataclass(frozen=True, slots=True)
class KubeadmInit:
    """Run ``kubeadm init`` with this configuration. Never repeated without `KubeadmReset`."""

    config: bytes = field(repr=False)
    files: tuple[File, ...] = ()
    directory: str = "/var/lib/sealos/data/default"
    """The configuration is kept below it in `etc/kubeadm-init.yaml` (0600), for people and later upgrades."""
    hardened: bool = False
    """Then let only root read the kubelet's unit and configuration, and make the user `etcd` the owner of etcd's data directory."""
    snapshot: str = ""
    """Digest of a snapshot of etcd in the host's store. etcd then starts with its content, as a new cluster with this host as its only member."""
    member: tuple[str, str] = ("", "")
    """Name and peer URL of that member."""


@dataclass(frozen=True, slots=True)
class KubeadmJoin:
    """Run ``kubeadm join`` with this configuration. Never repeated without `KubeadmReset`."""

    config: bytes = field(repr=False)
    role: str = "worker"
    """``control-plane`` or ``worker``."""
    files: tuple[File, ...] = ()
    """Written before kubelet starts. On a worker, they are recorded as managed."""
    discovery: bytes = b""
    """Kubeconfig with the address and the CA of the cluster, which the configuration names as `DISCOVERY_FILE`."""
    server: str = ""
    """URL of the API server for kubelet on a control-plane host. Empty: the control-plane endpoint."""
    hardened: bool = False
    """As for `KubeadmInit`."""


@dataclass(frozen=True, slots=True)
class KubeadmUpgrade:
    """Run ``kubeadm upgrade`` with the kubeadm of the new root file system. Keeps certificates. Safe to repeat."""

    root: str
    version: str
    """Kubernetes version, such as ``v1.34.4``."""
    node: str
    """Name of the host's Node."""
    role: str = "worker"
    """``control-plane`` or ``worker``."""
    first: bool = False
    """True on the first control-plane host: it also upgrades the cluster's configuration."""
    parts: tuple[str, ...] = ()
    """Parts in the store with another kubeadm to use instead, for a version that the host does not install. They are deleted at the end."""
    patches: str = ""
    """Directory on the host with the user's patches. kubeadm does not remember it from `init` or `join`."""


@dataclass(frozen=True, slots=True)
class KubeadmConfigure:
    """Apply changed kubeadm documents to a joined host: its static pods and its kubelet. Keeps certificates. Safe to repeat."""

    root: str
    node: str
    """Name of the host's Node."""
    config: bytes = field(default=b"", repr=False)
    """As for `KubeadmInit`. Only on control-plane hosts: they store it in the cluster, where all hosts read it."""
    hardened: bool = False
    """As for `KubeadmInit`."""
    patches: str = ""
    """As for `KubeadmUpgrade`."""


@dataclass(frozen=True, slots=True)
class KubeadmReset:
    """Undo ``kubeadm init`` or ``kubeadm join``: run ``kubeadm reset -f``, then remove manifests, PKI, kubeconfigs and etcd data."""


@dataclass(frozen=True, slots=True)
class PutFiles:
    """Write files and record them as managed, so that drift is detected by digest. Files in `remove` are deleted and no longer managed."""

    files: tuple[File, ...] = ()
    remove: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Guest:
    """Unpack the parts of an image into `workdir` and run the image's commands in order. Stops at the first one that fails."""

    workdir: str
    commands: tuple[str, ...]
    env: Mapping[str, str] = field(default_factory=dict, repr=False)
    parts: tuple[str, ...] = ()
    files: tuple[File, ...] = ()


@dataclass(frozen=True, slots=True)
class EtcdMember:
    """Change the etcd membership from a healthy member: ``remove`` or ``promote`` the member with this ID, or ``add`` a learner."""

    action: str
    member_id: str
    """For ``add``: the peer URL of the new member."""


@dataclass(frozen=True, slots=True)
class StopControlPlane:
    """Stop etcd and the static pods that use it, and keep their manifests aside for `RestoreSnapshot` or `StartEtcdMember`."""

    version: str = ""
    """Keep those aside with which the host ran this earlier Kubernetes version. Empty: those that run now."""


@dataclass(frozen=True, slots=True)
class RestoreSnapshot:
    """Make a snapshot of this host a new etcd cluster with this host as its only member, then start the control plane."""

    revision: int


@dataclass(frozen=True, slots=True)
class StartEtcdMember:
    """Start etcd without its old data as a new member of these, then the rest of the control plane."""

    members: tuple[tuple[str, str], ...]
    """(name, peer URL), this host included."""


@dataclass(frozen=True, slots=True)
class TakeSnapshot:
    """Take a snapshot of the etcd member on this host, prove it by restoring it on trial, then delete all but the newest `keep` and `spared`."""

    version: str
    """Kubernetes version of the cluster."""
    keep: int
    spared: tuple[int, ...] = ()
    """Numbers of older snapshots that stay."""


@dataclass(frozen=True, slots=True)
class Reboot:
    """Reboot the host a moment after this job has ended. Does nothing if the host has booted since it was observed."""

    boot_id: str
    """As observed."""


@dataclass(frozen=True, slots=True)
class StartUnits:
    """Start stopped or failed systemd units, in this order."""

    units: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class RestartPods:
    """Restart these containers of the control plane's static pods, and wait until they run again. Kubelet starts those that do not run."""

    containers: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class RequestKubeletCertificates:
    """Create new keys for the host's kubelet, and print a signing request for each: ``client`` and ``server``."""

    root: str
    """Root file system with the cluster's kubeadm."""
    config: bytes = field(repr=False)


@dataclass(frozen=True, slots=True)
class InstallKubeletCertificates:
    """Give the kubelet these certificates (PEM by name) for its new keys and the CA to trust, then restart it."""

    certificates: Mapping[str, str]
    ca: str
    files: tuple[File, ...] = ()


@dataclass(frozen=True, slots=True)
class ConnectKubelet:
    """Let the kubelet use this URL of the API, then restart it."""

    server: str


@dataclass(frozen=True, slots=True)
class TrustAuthorities:
    """Replace the CAs of a control-plane host and the one in its kubeconfigs, then restart its control plane."""

    files: tuple[File, ...]
    ca: str


@dataclass(frozen=True, slots=True)
class KeepManifests:
    """Copy manifests of static pods that run well, so that they can be restored. A file that has changed since is left out."""

    manifests: tuple[tuple[str, str], ...]
    """(file name, sha256 hex)."""


@dataclass(frozen=True, slots=True)
class RestoreManifests:
    """Restore these manifests of static pods if they are missing, as they were when their pods last ran well."""

    names: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class CleanHost:
    """Undo all changes: kubeadm reset, the image's clean scripts, links, rules, mounts, units and files. Journal and owner file go last."""

    root: str
    scripts: tuple[str, ...] = ()
    """Values of the labels with clean scripts, in order. They run in ``<root>/scripts`` if they exist there."""
    env: Mapping[str, str] = field(default_factory=dict, repr=False)
    hosts_names: tuple[str, ...] = ()
    """Host names whose lines in /etc/hosts are removed, even outside our block."""
    subnets: tuple[str, ...] = ()
    """Pod networks. Routes that a network plugin added to them are removed."""


Op = (
    Claim
    | InstallRootfs
    | FetchParts
    | OfferParts
    | ExchangeParts
    | CommitRegistry
    | WriteHosts
    | HoldAddress
    | RunScript
    | PrepareRegistry
    | PullImages
    | GenerateCSRs
    | InstallCertificates
    | KubeadmInit
    | KubeadmJoin
    | KubeadmUpgrade
    | KubeadmConfigure
    | KubeadmReset
    | PutFiles
    | Guest
    | EtcdMember
    | TakeSnapshot
    | StopControlPlane
    | RestoreSnapshot
    | StartEtcdMember
    | Reboot
    | StartUnits
    | RestartPods
    | RequestKubeletCertificates
    | InstallKubeletCertificates
    | ConnectKubelet
    | TrustAuthorities
    | KeepManifests
    | RestoreManifests
    | CleanHost
)


@dataclass(frozen=True, slots=True)
class Job:
    """One operation and its identity in the host's journal: `step` and `digest`. The digest covers all inputs of the result."""

    step: str
    digest: str
    op: Op
    timeout: float = 600.0
    """Seconds after which the host stops the job (RuntimeMaxSec)."""


@dataclass(frozen=True, slots=True)
class JobResult:
    """Result of a job that ended."""

    rc: int
    """Exit code; 0: success."""
    log: str = ""
    """Last lines of the log."""
    output: str = ""
    """Data that the operation returns (see `GenerateCSRs`)."""
    seconds: float = 0.0
    unit: str = ""
    """Systemd unit whose log may explain the failure; empty: none."""
    unit_log: str = ""
    """Last lines of the unit's log, if the job failed."""
