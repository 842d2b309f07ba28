"""One machine: its hardware, files, services and jobs. It knows nothing about operators, clusters or the network."""

from __future__ import annotations

import base64
import hashlib
import ipaddress
import math
import uuid
from dataclasses import dataclass, field
from typing import Any

from sealcluster.core.facts import Disk, JournalEntry, ManagedFile, Owner, Snapshot, StaticPod
from sealcluster.core.ops import CopyFetch, CopyOffer, OpenFirewall, SnapshotSchedule
from sealcluster.core.paths import PROTECTION_MARK, RECORDS_COPY, SNAPSHOT_TIMER
from sealcluster.core.ports import Credentials
from sealcluster.core.records.generation import Generation
from simulator.model import etc_hosts
from simulator.model.data_disks import AbsentDisk
from simulator.model.files import FileSystem
from simulator.model.jobs import JobTable
from simulator.model.registry import Registry
from simulator.model.units import Units

API_SERVER_CRASHES = b"# crashes\n"
"""Ends the manifest of an API server that cannot start."""
MANIFESTS = "/etc/kubernetes/manifests"
RESOLVED_FILE = "/run/systemd/resolve/resolv.conf"
PKI = "/etc/kubernetes/pki"
KUBELET_FLAGS = "/var/lib/kubelet/kubeadm-flags.env"
KUBELET_CONF = "/etc/kubernetes/kubelet.conf"
KUBELET_CERTIFICATE, KUBELET_AUTHORITY = "/var/lib/kubelet/pki/kubelet-client-current.pem", "/var/lib/kubelet/authority"
"""The kubelet's client certificate, and the CA that it trusts."""
ADMIN_CONF = "/etc/kubernetes/admin.conf"
KUBELET = "/var/lib/kubelet"
LOGS = "/var/log"
"""A disk of its own if `Hardware.disks` has it."""
ETCD_DATA = "/var/lib/etcd/member"
STRAY = "stray:"
"""The beginning of that file if etcd has started without the cluster's data."""
BEFORE_REJOIN = "/var/lib/sealcluster/before-rejoin"
REBOOT_REQUEST = "/run/sealcluster-reboot"
SHUTDOWN_SCHEDULE = "/run/systemd/shutdown/scheduled"
SHUTTING_DOWN = "/run/systemd/stopping"
"""Stands for systemd's state."""
REBOOT_REQUIRED = "/run/reboot-required"
WRITEBACK = 30.0
"""Seconds after which the kernel has written unflushed data to the disk."""


@dataclass
class Login:
    """User who may log in and become root."""

    user: str = "root"
    password: str | None = "secret"
    private_key: str | None = None
    agent: str = ""
    """Socket of an ssh-agent that has a key of the user."""
    sudo: bool = True
    sudo_password: str | None = None
    """None: sudo needs no password."""
    offered_to: set[str] = field(default_factory=set)
    """The host keys under which the machine has been sent credentials."""

    def accepts(self, credentials: Credentials) -> bool:
        """True if sshd accepts these credentials."""
        if credentials.user != self.user:
            return False
        by_password = self.password is not None and credentials.password == self.password
        by_key = self.private_key is not None and credentials.private_key == self.private_key
        return by_password or by_key or (bool(self.agent) and credentials.agent == self.agent)

    def becomes_root(self, credentials: Credentials) -> bool:
        """True if sudo works with these credentials."""
        if self.user == "root":
            return True
        if not (self.sudo and credentials.become):
            return False
        return self.sudo_password in (None, credentials.become_password, credentials.password)


@dataclass
class Hardware:
    """Properties of the machine before SealCluster changes it. Tests set them to make a machine unfit."""

    arch: str = "amd64"
    systemd: int = 252
    cpus: int = 4
    memory_mib: int = 8192
    cgroup: int = 2
    ipvs: bool = True
    modules_missing: frozenset[str] = frozenset()
    tools_missing: frozenset[str] = frozenset()
    read_only: frozenset[str] = frozenset()
    distribution: tuple[str, ...] = ("debian",)
    repository: bool = True
    """False if its package repositories do not answer."""
    default_routes: tuple[str, ...] = ("0.0.0.0/0",)
    disks: dict[str, Disk] = field(default_factory=lambda: {"/": Disk(100_000, 80_000), "/var/lib": Disk(100_000, 80_000)})
    routes: tuple[str, ...] = ()
    ipv6: str = ""
    """Its IPv6 address. With one, it also has a default route of that family."""
    swap_mib: int = 0
    noexec: tuple[str, ...] = ()
    nameservers: tuple[str, ...] = ("10.0.0.2",)
    busy_ports: frozenset[int] = frozenset()
    """Ports used by other processes."""


@dataclass
class Offers:
    """Parts that other hosts may download. Ends by itself when nobody asks."""

    port: int
    token: str
    boot: int
    until: float
    tree: str = ""
    """Path of a registry tree whose blobs are offered too."""


@dataclass
class Machine:
    """One machine."""

    name: str
    address: str
    port: int = 22
    machine_id: str = ""
    hardware_id: str = ""
    serial_number: str = ""
    hostname: str = ""
    hardware: Hardware = field(default_factory=Hardware)
    login: Login = field(default_factory=Login)
    host_key: str = ""
    host_keys: int = 0
    """Number of host keys it has had."""
    skew: float = 0.0
    """Seconds by which its clock is ahead."""
    rewrites_hosts: bool = False
    """True: /etc/hosts is rewritten at every boot, for example by cloud-init."""
    bridge: tuple[tuple[int, int], str] = ((0, 0), "")
    """Address of the pods' bridge, and the boot and era in which it was created."""
    is_in_spec: bool = True
    """False once a person has removed it from the spec, or has deleted the cluster."""
    destroyed: bool = False
    """True: it does not finish a reboot that is under way."""
    broken_reboots: bool = False
    """True: enabled units do not start at boot."""
    installing: bool = False
    """True: a package manager installs packages and blocks the shutdown."""

    forwarding: int = 1
    """net.ipv4.ip_forward. The kubelet's unit sets it at every boot."""
    forwarding_files: tuple[tuple[str, int], ...] = ()
    """Other people's files that set it after the image's, with their values."""

    firewall: str = ""
    """`firewalld` or `ufw`. It lets in nothing but SSH and what `firewall_rules` allow."""
    firewall_rules: OpenFirewall | None = None

    former_files: dict[str, str] = field(default_factory=dict)
    """Units and settings that another tool has left, by path."""
    others_files: set[str] = field(default_factory=set)
    """Paths of the files that people have put there."""
    uses_at_claim: tuple[str, ...] = ()
    """What showed that somebody else used the machine when it was claimed as a new host."""
    scripts: dict[str, str] = field(default_factory=dict)
    """The text of each script of the user whose last run has succeeded, by journal step."""
    is_updated_alone: bool = False
    """True during an update at whose beginning no other Node took ordinary pods. One that joins meanwhile comes too late."""
    containerd_root: str = ""
    """The data directory with which the image's script has started containerd; empty if the image names none."""
    needs_containerd: str = ""
    """A package that depends on that of containerd."""
    init_fails: bool = False
    """True: the image's init script fails after it has replaced the programs."""
    peer_address: str = ""
    """The address of its etcd member, if that is not the Node's."""
    redirects: tuple[int, dict[str, str]] = (0, {})
    """The boot in which its connections to peers of etcd were redirected, and the new addresses by the former ones."""

    powered: bool = True
    boots: int = 1
    era: int = 0
    """How often the machine was released or reinstalled. Each era has its own journal."""
    slow: float = 1.0
    """Factor for all durations."""

    files: FileSystem = field(default_factory=FileSystem)
    mounts: dict[str, AbsentDisk | None] = field(default_factory=dict)
    """Its disks for data, by mount point. None: it is mounted."""
    units: Units = field(default_factory=Units)
    store: dict[str, int] = field(default_factory=dict)
    """Content parts by sha256, with their size. The model keeps the bytes."""
    kept: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """The parts that stay in the store after their use, by the description of their image."""
    flushed_at: dict[str, float] = field(default_factory=dict)
    """When kept parts are safe from a loss of power."""
    damaged_parts: set[str] = field(default_factory=set)
    damaged_blobs: set[str] = field(default_factory=set)
    """Content of the store, and of the registry, that differs from its digest."""
    partial: dict[str, int] = field(default_factory=dict)
    """Bytes received of parts whose transfer was interrupted."""
    images: set[str] = field(default_factory=set)
    """Container images in containerd."""
    image_digests: dict[str, str] = field(default_factory=dict)
    """What the tag of each named when it was last pulled."""
    owner: Owner | None = None
    adopted: bool = False
    """True if it ran Kubernetes when it was claimed."""
    fence: int = 0
    generation: Generation | None = None
    journal: dict[str, JournalEntry] = field(default_factory=dict)
    unflushed: list[tuple[JournalEntry, dict[str, JournalEntry]]] = field(default_factory=list)
    """Entries of repeatable steps since the last flush, each with the journal before it."""
    verified_boot: int = 1
    """Boot in which the store was last verified."""
    offers: Offers | None = None
    sends_wrong_pieces: bool = False
    """True: other hosts that download parts from it get something else."""
    jobs: JobTable = field(default_factory=JobTable)
    lacks_curl: bool = False
    registry: Registry = field(default_factory=Registry)
    manifest_copies: dict[str, bytes] = field(default_factory=dict)
    """Copies of the control plane's static pods as kubeadm wrote them."""
    previous_manifests: dict[str, dict[str, bytes]] = field(default_factory=dict)
    """Copies from before each upgrade, by Kubernetes version."""
    kubelet_flags: str = ""
    """Further flags in kubeadm's file for the kubelet."""
    healthy_manifests: dict[str, bytes] = field(default_factory=dict)
    """Copies of edited manifests whose pods ran well."""
    snapshots: tuple[Snapshot, ...] = ()
    """Snapshots of etcd, the newest first."""
    backups: dict[str, tuple[bytes, float]] = field(default_factory=dict)
    """The backups that it keeps, by file: the content, and the time of storage by its own clock."""
    snapshot_contents: dict[int, dict[str, Any]] = field(default_factory=dict)
    """What the cluster's API had, by the revision of the snapshot."""
    snapshot_uids: dict[int, str] = field(default_factory=dict)
    """The UID of kube-system in each of them."""
    last_good_snapshots: frozenset[int] = frozenset()
    """Numbers of those that stay because etcd was found without its data."""
    copy_offer: CopyOffer | None = None
    copy_fetch: CopyFetch | None = None
    offered_copies: dict[str, bytes] = field(default_factory=dict)
    """The backup that its timer has put into its registry, under each name that it has signed."""
    timer_failure: str = ""
    schedule: SnapshotSchedule | None = None
    """What its timer for snapshots goes by."""
    aside: dict[str, bytes] = field(default_factory=dict)
    """Manifests of the control plane that a restore of etcd keeps aside."""
    prepared: tuple[str, dict[str, Any]] | None = None
    """Digest of a restore, and the content of the new data that wait for it."""
    restores: frozenset[str] = frozenset()
    """Digests of the restores that have replaced the data with a snapshot of this machine."""
    etcd_divergence: str = ""
    """What the last comparison of etcd's members has left."""
    damages_snapshots: bool = False
    """True: every new snapshot is damaged, as by a broken disk."""
    hosts_copy: tuple[tuple[str, str], ...] | None = None
    """Entries of SealCluster's block in /etc/hosts, which every boot restores. None: no block was written, or by a release without this."""
    managed: dict[str, str] = field(default_factory=dict)
    """Managed files by path, with their recorded sha256."""
    differences: tuple[str, ...] = ()
    """What a cleaned host reports as different from before its claim. Tests set it."""

    def __post_init__(self) -> None:
        self.machine_id = self.machine_id or hashlib.md5(self.name.encode(), usedforsecurity=False).hexdigest()
        self.hardware_id = self.hardware_id or str(uuid.uuid5(uuid.NAMESPACE_DNS, self.name))
        self.serial_number = self.serial_number or f"S{self.machine_id[:9].upper()}"
        self.hostname = self.hostname or self.name
        if not self.host_key:
            self.change_host_key()
        if not self.hardware.routes:
            self.hardware.routes = ("10.0.0.0/24",)
        self.reset_hosts()

    @property
    def boot_id(self) -> str:
        """Changes at every boot."""
        return hashlib.md5(f"{self.machine_id}/{self.boots}".encode(), usedforsecurity=False).hexdigest()

    @property
    def hosts_text(self) -> str:
        """Content of /etc/hosts."""
        return self.files.text(etc_hosts.PATH)

    @property
    def node_ips(self) -> list[str]:
        """Addresses with which its kubelet and its static pods are set up; none before that."""
        flags = self.files.text(KUBELET_FLAGS)
        return flags.removeprefix("--node-ip=").split(",") if flags else []

    @property
    def peer_url(self) -> str:
        """The URL in its static pod of etcd."""
        return f"https://{self.peer_address or (*self.node_ips, self.address)[0]}:2380"

    def change_host_key(self) -> None:
        """Create another host key, as a reinstallation does."""
        self.host_keys += 1
        blob = b"\0\0\0\x0bssh-ed25519\0\0\0 " + hashlib.sha256(f"{self.machine_id} {self.host_keys}".encode()).digest()
        self.host_key = f"ssh-ed25519 {base64.b64encode(blob).decode()}"

    def admits(self, address: str, port: int = 0) -> bool:
        """True if the firewall lets this address in: at this port, or without one at every port."""
        rules = self.firewall_rules
        return not self.firewall or (rules is not None and (address in rules.addresses or 0 < port == rules.port))

    def leave_file(self, path: str) -> None:
        """Write a file of which a person has no other copy."""
        self.others_files.add(path)
        self.files.force(path, f"the only copy of {path}".encode())

    def reset_hosts(self) -> None:
        """Write /etc/hosts as on a new machine."""
        self.files.force(etc_hosts.PATH, etc_hosts.base(self.hostname).encode())

    def restore_hosts(self) -> None:
        """Put SealCluster's block back into /etc/hosts, as kubelet's drop-in does."""
        if self.hosts_copy is not None:
            self.files.force(etc_hosts.PATH, etc_hosts.with_block(self.hosts_text, self.hosts_copy).encode())

    def record(self, entry: JournalEntry, *, flushed: bool = True) -> None:
        """Append to the journal, even if the disk is full (space is reserved). A flushed entry also flushes earlier ones."""
        if flushed:
            self.unflushed.clear()
        else:
            self.unflushed.append((entry, dict(self.journal)))
        self.journal.pop(entry.step, None)  # the newest entry is last
        self.journal[entry.step] = entry

    def lose_power(self, now: float) -> list[JournalEntry]:
        """Lose unflushed data: the last journal entries, and half of the stored parts.

        `now`: the model's time. Returns the lost entries.
        """
        kept = [entry for entry, _ in self.unflushed if now + self.skew - entry.time >= WRITEBACK]
        lost = self.unflushed[len(kept) :]
        if lost:
            self.journal = lost[0][1]
        for entry, _ in lost:
            self.jobs.runs.pop((entry.step, entry.digest, entry.attempt), None)
        self.unflushed.clear()
        for digest in sorted(self.store)[::2]:
            if not self.keeps(digest) or self.flushed_at.get(digest, math.inf) > now:
                del self.store[digest]
        return [entry for entry, _ in lost]

    def keeps(self, digest: str) -> bool:
        """Tell whether this is the description or a part of an image that the machine keeps."""
        return any(digest in (description, *parts) for description, parts in self.kept.items())

    def drop_part(self, digest: str) -> None:
        """Delete a part from the store after its use, unless it is kept."""
        if not self.keeps(digest):
            self.store.pop(digest, None)

    def damage(self, digest: str) -> None:
        """Let the disk change some content. A part in the store and its blob in the registry are one file."""
        self.damaged_parts |= {digest} & self.store.keys()
        self.damaged_blobs |= {digest for tree in self.registry.trees.values() if digest in tree.blobs}

    def verify_store(self) -> None:
        """Verify the digests of parts from an earlier boot. Intact parts can then be used."""
        if self.verified_boot != self.boots:
            for digest in self.damaged_parts:
                self.store.pop(digest, None)
            self.damaged_parts.clear()
        self.verified_boot = self.boots

    def offered_port(self, now: float) -> int | None:
        """Port on which it offers parts to other hosts."""
        offers = self.offers
        return offers.port if offers is not None and self.powered and offers.boot == self.boots and now < offers.until else None

    def managed_files(self) -> dict[str, ManagedFile]:
        """Managed files with their recorded and actual digests."""
        return {path: ManagedFile(recorded, self.files.sha256(path)) for path, recorded in self.managed.items()}

    def static_pods(self) -> dict[str, StaticPod]:
        """Manifests with a copy, as digests."""
        found = {}
        for name, content in self.manifest_copies.items():
            written = hashlib.sha256(content).hexdigest()
            healthy = hashlib.sha256(self.healthy_manifests.get(name, content)).hexdigest()
            found[name] = StaticPod(written, healthy, self.files.sha256(f"{MANIFESTS}/{name}"))
        return found

    def damaged_manifests(self) -> frozenset[str]:
        """Manifests from which no kubelet starts a pod: empty, cut off, or with null bytes."""
        damaged = set()
        for name, written in self.manifest_copies.items():
            content, copy = self.files.read(f"{MANIFESTS}/{name}"), self.healthy_manifests.get(name, written)
            if content is None or content == copy:
                continue
            # The model's manifests have their flags last, so one with fewer flags is the beginning of its former version.
            is_cut_off = copy.startswith(content) and not content.endswith(b"\n")
            if is_cut_off or b"\0" in content:
                damaged.add(name)
        return frozenset(damaged)

    def disks(self) -> dict[str, Disk]:
        """Disk usage by path. If the disk is full, all are."""
        if self.files.full:
            return {path: Disk(disk.total, 0) for path, disk in self.hardware.disks.items()}
        return dict(self.hardware.disks)

    def directory_failure(self) -> str:
        """Where the kubelet can make no directory for a new pod, and why; empty if it can."""
        logs = self.hardware.disks.get(LOGS)
        if self.files.full:
            return f"{KUBELET}/pods: No space left on device"
        return f"{LOGS}/pods: No space left on device" if logs is not None and not logs.free else ""

    def leftovers(self) -> tuple[str, ...]:
        """Traces of a Kubernetes installation."""
        paths = [p for p in (KUBELET_CONF, ADMIN_CONF, MANIFESTS, PKI, ETCD_DATA, "/etc/cni/net.d") if self.files.exists(p)]
        return tuple(paths + [f"{unit}.service" for unit in ("kubelet", "containerd") if unit in self.units.table])

    def connect_pods(self, subnet: str) -> None:
        """Create the bridge of the pods. It keeps its address until the next boot, whatever the Node says later."""
        if self.bridge[0] != (self.boots, self.era):
            self.bridge = (self.boots, self.era), str(ipaddress.ip_network(subnet)[1])

    def release(self) -> None:
        """Remove journal, fencing number, owner and snapshots."""
        self.journal.clear()
        self.unflushed.clear()
        self.owner, self.fence, self.generation = None, 0, None
        self.snapshots, self.aside, self.prepared, self.restores = (), {}, None, frozenset()
        self.kept, self.flushed_at, self.damaged_parts, self.damaged_blobs = {}, {}, set(), set()
        self.backups = {}
        self.offers = self.firewall_rules = self.schedule = self.copy_offer = self.copy_fetch = None
        self.offered_copies, self.timer_failure = {}, ""
        self.units.remove(SNAPSHOT_TIMER)
        self.store.clear()
        self.files.remove(BEFORE_REJOIN)
        self.adopted = False
        self.files.remove(RECORDS_COPY)
        self.files.remove(PROTECTION_MARK)
        self.mounts = {point: absent for point, absent in self.mounts.items() if absent is None}
        self.era += 1

    def reinstall(self) -> None:
        """Install a new system on the same hardware. Everything on the disk is lost, and the machine has a new ID."""
        self.files, self.units, self.jobs, self.registry = FileSystem(), Units(), JobTable(), Registry()
        self.store, self.partial, self.images, self.managed, self.journal = {}, {}, set(), {}, {}
        self.manifest_copies, self.healthy_manifests, self.previous_manifests, self.hosts_copy = {}, {}, {}, None
        self.scripts, self.others_files, self.mounts = {}, set(), {}
        self.release()
        self.machine_id = hashlib.md5(f"{self.machine_id}+".encode(), usedforsecurity=False).hexdigest()
        self.boots += 1
        self.change_host_key()
        self.reset_hosts()
