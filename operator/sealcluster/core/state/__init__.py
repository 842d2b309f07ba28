"""The state record of one cluster: everything that must survive a restart of the operator and cannot be observed.

SealCluster decides what to do by looking at the hosts and at the cluster's API. Some things cannot be seen there: that a host which is no longer
in the spec still has to be cleaned, that `kubeadm init` has succeeded on a host which is now down, or that a request was already carried out.
Forgetting them would leave machines behind, create a second cluster, or restore etcd twice. So they are written down here.

An operator stores the record as JSON in the Secret `<name>-state`, and the command line in a file. An intention is stored *before* the first
change of a host, so that a crash in between leaves a record of it. Each write is a compare-and-swap, so that two operators cannot overwrite each
other. Keys and current passwords are stored elsewhere.

`StateRecord` is the whole. It is immutable: its methods return changed copies, which phases store through `Executor.update_state`. Its parts
are in the modules of this package, by topic, and `codec` turns them into JSON. Older and newer releases read the same record, so fields are never
renamed or removed, and each new one is marked `StoredIfSet`. `migration` fills in what an older record lacks.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, TypeVar, cast

from sealcluster.api.roles import SEALOS_ROLES
from sealcluster.core.records.generation import Generation
from sealcluster.core.state.add_ons import GuestRecord, NetworkRecord
from sealcluster.core.state.codec import Record, StoredIfSet, parse, stored_fields
from sealcluster.core.state.etcd import DataRecord, Pending, RestoreRecord
from sealcluster.core.state.hosts import Departure, FirstKey, InventoryEntry
from sealcluster.core.state.images import ImageRecord
from sealcluster.core.state.keys import EncryptionRecord, RotationRecord
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.core.state.migration import Derived, derive_made_from, derive_pod_networks
from sealcluster.core.state.power import BmcRecord, Outage
from sealcluster.core.state.removal import NO_MACHINE, LostClaim, RemovedMachine, UnlistedLoss
from sealcluster.core.state.repair import Treatment
from sealcluster.core.state.requests import Refusal
from sealcluster.core.state.rollout import FlagCheck, MovedRecord, RanRecord

FORMAT = 2
"""The newest format. Only a record with an unfinished rotation of all keys has it: earlier releases would leave that half done."""
USUAL_FORMAT = 1
TAKEOVERS = 1000
"""How far the fencing number jumps when records are taken over or recovered.

An old record does not know how high the number has risen since. The jump is larger than the number of operators that can have started
meanwhile, so that hosts obey the new manager.
"""
MAX_INDENTED = 50
"""Number of hosts up to which the JSON has line breaks. Larger records are written often, and line breaks make that ten times slower."""
KEPT_GENERATIONS = 32
"""Earlier generations that a record knows by their IDs. Hosts that lag further behind are recognised by the number."""
_CAS_ROTATED, _ALL_KEYS_ROTATED = "sealcluster.io/rotate-authorities", "sealcluster.io/rotate-all-keys"
"""Two annotations that `StateRecord.served` has as keys. They are spelled out here, because importing them from `sealcluster.api` would load
all models of the API and slow the start of every command."""
KEPT_RELEASED = 2000
"""How many names of removed hosts `StateRecord.released` keeps: as many as a cluster can have."""
KEPT_STEPS_BACK = 5
"""How many rollbacks of etcd the record remembers.

Retention spares the last backup from before each one, so that a wrong restore can be undone. A person may try several snapshots before
the right one.
"""
NOT_A_RECORD = "reading the state record: it is not a SealCluster state record"


@dataclass(frozen=True, slots=True)
class StateRecord(Record):
    """The state record of one cluster.

    Several flags, from `hardened` on, say with which defaults the cluster was created. A newer release may have better defaults, but
    must not change a running cluster unasked, so it applies them only where the flag is set.
    """

    cluster_id: str
    fence: int = 0
    """The fencing number of the operator that manages the cluster. Each new operator raises it, and hosts refuse work with a lower
    number than they have seen, so a former operator that still runs can change nothing."""
    holder: str = ""
    """Identity of that operator."""
    init: InitRecord = field(default_factory=InitRecord)
    data: StoredIfSet[DataRecord] = field(default_factory=DataRecord)
    inventory: Mapping[str, InventoryEntry] = field(default_factory=dict)
    """The hosts that SealCluster has changed and not yet released, by name. This includes hosts that are no longer in the spec."""
    guests: Mapping[str, GuestRecord] = field(default_factory=dict)
    """Results of the application images, by name."""
    pod_networks: StoredIfSet[Mapping[str, NetworkRecord]] = field(default_factory=dict)
    """By name of the image. A pod network stays here when its entry is deleted, because it stays in the cluster."""
    rootfs: Mapping[str, str] = field(default_factory=dict)
    """Digest of the rootfs image that created the cluster, by architecture."""
    images: Mapping[str, ImageRecord] = field(default_factory=dict)
    """By name of the image. Records of releases that did not store them take the current digests once."""
    version: str = ""
    """The Kubernetes version of the rootfs image. During an upgrade over several minor versions, it is the one that the control plane
    has reached so far."""
    upgrade_path: Mapping[str, ImageRecord] = field(default_factory=dict)
    """Rootfs images of the minor versions between the running one and the spec's, by minor version (``v1.35``). They stay until every host has
    passed them."""
    former_rootfs: StoredIfSet[Mapping[str, ImageRecord]] = field(default_factory=dict)
    """Rootfs images from before upgrades, by Kubernetes version. Hosts keep them while a snapshot leads back to that version."""
    keeps_images: StoredIfSet[bool] = False
    """True if hosts keep a copy of the images. Clusters of earlier releases get it with their next change or retry."""
    made_from: Mapping[str, str] = field(default_factory=dict)
    """Spec fields that are fixed after creation, with their values at the start of `kubeadm init` (`api.made_from`)."""
    proxy_settings: StoredIfSet[str] = ""
    """Identifies the settings that the pods of kube-proxy have read, which they do only when they start (`rules.rollout.kube_proxy`).
    Empty: they run with those in `made_from`."""
    accepted: Mapping[str, Any] = field(default_factory=dict)
    """The last accepted spec, as in YAML. The cluster is managed by it while a newer one is refused."""
    first_documents: StoredIfSet[Mapping[str, Any]] = field(default_factory=dict)
    """`init` and `join` of `spec.kubeadm` before their first change. Hosts that an earlier release has joined keep no note of what they
    have got, and count as having these. Empty: they are those in `accepted`."""
    hardened: bool = False
    """True if the cluster was initialised with the hardened defaults (`render.kubeadm.hardening`). Recorded by `rules.records.creation_flags`.
    Clusters of earlier releases never get them."""
    balanced: bool = False
    """True if every kubelet and kube-proxy reaches the API through the load balancer, and no longer depends on the one control-plane
    host through which its host joined. Recorded like `hardened`. Clusters of earlier releases change over at the start of their next
    update."""
    redundant: bool = False
    """True if the registry has copies, and CoreDNS is kept on two hosts. Recorded like `hardened`. Other clusters get it with their
    next change. It has no effect while a host is foreign."""
    safeguards: bool = False
    """True if `sealcluster snapshots --schedule` has asked for `rules.etcd.safeguards`. Only an adopted cluster goes without them otherwise."""
    protects_hosts: StoredIfSet[bool] = False
    """True if kubelets reserve memory and CPU and delay a shutdown by default (`render.kubeadm.protection`). Recorded like `hardened`."""
    registry_tls: StoredIfSet[str] = ""
    """A `RegistryTls`. Recorded like `hardened`, and as the cluster changes to a rootfs image with or without TLS."""
    pull_targets: StoredIfSet[tuple[str, ...]] = ()
    """``address:port`` of the read-only registries, while some hosts have yet to change over to TLS. They are stored because a new
    operator must probe them in its very first observation of a host."""
    first_registry_password: StoredIfSet[str] = field(default="", repr=False)
    """The registry's first password, once a rotation has replaced it. The digests of add-ons are salted with it, so without it every
    add-on would look changed."""
    ecdsa_keys: StoredIfSet[bool] = False
    """True if control-plane hosts may create P-256 keys (`rules.keys.certificates.creates_ecdsa_keys`). Recorded like `hardened`."""
    adopted: bool = False
    """True if another tool has made the cluster. Recorded before the first host is claimed."""
    converted: bool = False
    """True from the start of an adopted cluster's conversion to a built-in image. Until then, nothing is installed or cleaned there."""
    upgrade_start: str = ""
    """Kubernetes version from which the upgrade over several minor versions began; empty at all other times."""
    network_worked_before: str = ""
    """The digest of the rollout under way, if the pod network worked before one of its updates began. If the network fails now, the
    rollout is the likely cause, and stops before it reaches further hosts."""
    moved: StoredIfSet[MovedRecord] = field(default_factory=MovedRecord)
    removed_apis: StoredIfSet[Mapping[str, int]] = field(default_factory=dict)
    """The requested APIs that the pending upgrade removes, as API version and resource, each with the first minor version without it."""
    checked_disks: StoredIfSet[Mapping[str, str]] = field(default_factory=dict)
    """By host: the digest of the images for which its disks had enough room before the upgrade began (`rules.rollout.disks`). Without
    it, an upgrade could be refused halfway for the space that it has used itself."""
    flag_check: FlagCheck = field(default_factory=FlagCheck)
    pki_created: bool = False
    """True once the cluster's CAs were stored. If they are missing afterwards, they were lost, and new ones must not be created."""
    first_keys: Mapping[str, FirstKey] = field(default_factory=dict)
    """By host name, for hosts in the spec that are not in the inventory yet. The inventory then keeps the key."""
    bastion_keys: Mapping[str, str] = field(default_factory=dict)
    """Host keys of bastions that were accepted on first use, by ``address:port``."""
    changing: str = ""
    """Host with an unfinished change of the etcd membership (a join or a removal). While this host is unreachable, no other host may begin one."""
    restore: RestoreRecord = field(default_factory=RestoreRecord)
    rotation: RotationRecord = field(default_factory=RotationRecord)
    retired_keys: StoredIfSet[tuple[str, ...]] = ()
    """Fingerprints of the CAs and service-account keys that rotations have retired (`core.rotation.retired_keys`)."""
    encryption: EncryptionRecord = field(default_factory=EncryptionRecord)
    snapshot_request: str = ""
    """Value of the annotation that last asked for snapshots."""
    approval: str = ""
    """The latest new value of the annotation that approves updates."""
    awaited_removal: StoredIfSet[str] = ""
    """The value that approves the removal of hosts for which a spec waits; empty once a spec is accepted."""
    removed_machines: StoredIfSet[Mapping[str, RemovedMachine]] = field(default_factory=dict)
    """By machine ID: the removals that count for `spec.rollout.removalPeriod`."""
    served: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By annotation: digests of the values that were carried out (`core.requests`). A GitOps tool may apply an old value again, and
    that must not repeat a restore or a rotation."""
    refusals: Mapping[str, Refusal] = field(default_factory=dict)
    """By annotation: the latest request that was refused, and why."""
    released: tuple[str, ...] = ()
    """Names of hosts that have left the cluster, the latest last. A restore of etcd may bring their Nodes back."""
    lost_claims: Mapping[str, LostClaim] = field(default_factory=dict)
    """By the name of the volume, until the claim is deleted or the system that has its data is back."""
    unlisted_losses: StoredIfSet[Mapping[str, UnlistedLoss]] = field(default_factory=dict)
    """By host, until its PVCs are in `lost_claims`."""
    bmcs: StoredIfSet[Mapping[str, BmcRecord]] = field(default_factory=dict)
    outages: StoredIfSet[Mapping[str, Outage]] = field(default_factory=dict)
    repairs: StoredIfSet[Mapping[str, float]] = field(default_factory=dict)
    """By host: when `spec.hostRepair` last ordered its power to be cut. `bmcs` and `outages` are by host too."""
    power_request: StoredIfSet[str] = ""
    """The latest value of the annotation `power` that was accepted."""
    treatments: StoredIfSet[Mapping[str, Treatment]] = field(default_factory=dict)
    """By host: how far its automatic repair has come."""
    repair_request: StoredIfSet[str] = ""
    """The latest value of the annotation `repair` that was accepted."""
    allowed_rejoins: StoredIfSet[tuple[str, ...]] = ()
    """Hosts whose Nodes were missing when a person asked for a repair or a restore, until they have one again."""
    from_backup: bool = False
    """True while this record, and the keys that are stored beside it, may be older than what the hosts have: `recover` wrote them, or a host has
    seen a higher fencing number or an unknown generation. Nothing is changed until a control-plane host has confirmed
    them, or a person takes the cluster over."""
    generation: str = ""
    """The current `Generation` as text: a version of these records that hosts remember. A host that knows a newer one reveals that the
    records were restored from an old copy. Empty until the running cluster is first changed."""
    earlier_generations: tuple[str, ...] = ()
    """The IDs of the generations before it, the oldest first."""
    newer_generation: str = ""
    """The newest generation that a host has shown and that this record never had. It is the evidence that this record is out of date."""
    ran: RanRecord = field(default_factory=RanRecord)
    backed_up_keys: str = ""
    """The digest of the cluster's keys at the last backup that followed a change of them. If it differs from today's, a new backup is
    due."""
    refused_backups: StoredIfSet[tuple[str, ...]] = ()
    """The latest copies that were found damaged or forged, as ``<worker>/<file>``. The state directory has no name there."""
    steps_back: StoredIfSet[tuple[float, ...]] = ()
    """The times at which etcd was rolled back to older data, by a restore for example, the latest last. See `KEPT_STEPS_BACK`."""
    rebuild: str = ""
    """Digest (SHA-256, hex) of the snapshot of etcd from which `kubeadm init` has to build the control plane again, because all its hosts were lost.
    Empty: no such thing was asked for, or it is done."""
    published_host: StoredIfSet[str] = ""
    """The value of `spec.endpoint.host` that has answered last, and that clients were told (`rules.network.endpoint_host`)."""
    derived: Mapping[str, Derived] = field(default_factory=dict, compare=False, repr=False)
    """By the name of the field: what `migrated` has filled in. This is not stored."""

    @property
    def current_generation(self) -> Generation:
        """The generation that hosts are shown."""
        return Generation.parse(self.generation) or Generation()

    @property
    def has_rotated_all_keys(self) -> bool:
        """True if a rotation of all keys was ever requested. Snapshots may then hold tokens of a former key."""
        return _ALL_KEYS_ROTATED in self.served

    def knows(self, generation: Generation) -> bool:
        """True if this record has, or once had, this generation."""
        ids = (*self.earlier_generations, self.current_generation.id)
        return generation.id in ids or generation.number < int(ids[0].partition(":")[0])

    def with_generation(self, parts: Mapping[str, str], manager: str = "") -> StateRecord:
        """A copy with the next generation.

        `parts` has the new digests of those parts of the records that have changed, by name. The digests of the other parts are kept,
        and so is the manager unless another one is given.
        """
        now = self.current_generation
        new = Generation(now.number + 1, manager or now.manager, tuple(sorted({**dict(now.parts), **parts}.items())))
        earlier = (*self.earlier_generations, now.id)[-KEPT_GENERATIONS:]
        return replace(self, generation=str(new), earlier_generations=earlier)

    def with_host(self, entry: InventoryEntry) -> StateRecord:
        """A copy with this entry in the inventory."""
        first_keys = {name: key for name, key in self.first_keys.items() if name != entry.name}
        return replace(self, inventory={**self.inventory, entry.name: entry}, first_keys=first_keys)

    def with_changed_host(self, name: str, **changes: Any) -> StateRecord:
        """A copy in which the host's entry has these values, unless the host has been removed meanwhile."""
        entry = self.inventory.get(name)
        return self if entry is None else self.with_host(replace(entry, **changes))

    def with_mounts(self, mounts: Mapping[str, Mapping[str, str]]) -> StateRecord:
        """A copy in which these hosts have these mounts, unless they have been removed meanwhile."""
        changed = {name: replace(entry, mounts=mounts[name]) for name, entry in self.inventory.items() if name in mounts}
        return replace(self, inventory={**self.inventory, **changed})

    def with_departure(self, name: str, departure: Departure) -> StateRecord:
        """A copy in which the host has this departure, unless it has been removed meanwhile."""
        entry = self.inventory.get(name)
        return self if entry is None else self.with_host(entry.with_departure(departure))

    def with_rejoin_ended(self, name: str) -> StateRecord:
        """A copy in which a host whose join was undone may join again.

        Its Node is gone, so the marks of a drain and of a move to another address are cleared too.
        """
        return self.with_departure(name, Departure.NONE).with_changed_host(name, drained="", moved_from="")

    def with_drained(self, name: str, why: str) -> StateRecord:
        """A copy in which the host is drained for this reason, or at work ("")."""
        return self.with_changed_host(name, drained=why)

    def with_machine(self, name: str, machine_id: str, host_key: str) -> StateRecord:
        """A copy that knows which machine this host is."""
        return self.with_changed_host(name, machine_id=machine_id, host_key=host_key)

    def without_host(self, name: str) -> StateRecord:
        """A copy without this host. If its `kubeadm init` is not known to have succeeded, another host may make the next attempt."""
        init = replace(self.init, host="") if self.init.host == name and not self.init.initialized else self.init
        changing = "" if self.changing == name else self.changing
        of_hosts = ("inventory", "bmcs", "outages", "repairs", "treatments")
        by_host: dict[str, Any] = {key: _without(getattr(self, key), name) for key in of_hosts}
        return replace(self, init=init, changing=changing, **by_host)

    def with_outage(self, name: str, outage: Outage | None) -> StateRecord:
        """A copy in which the host has this outage, or none."""
        others = _without(self.outages, name)
        return replace(self, outages=others | {name: outage} if outage is not None and name in self.inventory else others)

    def is_treated(self, name: str) -> bool:
        """True from the first step of the host's treatment, or from the request for it, until the host is well."""
        treatment = self.treatments.get(name)
        return treatment is not None and bool(treatment.cause or treatment.asked)

    def with_treatment(self, name: str, **changes: Any) -> StateRecord:
        """A copy in which the host's treatment has these values, unless the host has been removed meanwhile."""
        treatment = replace(self.treatments.get(name, Treatment()), **changes)
        return replace(self, treatments={**self.treatments, name: treatment}) if name in self.inventory else self

    def with_allowed_rejoins(self, names: Iterable[str]) -> StateRecord:
        """A copy in which exactly these hosts are allowed to join again, as far as they are in the inventory."""
        return replace(self, allowed_rejoins=tuple(sorted(self.inventory.keys() & names)))

    def with_released(self, *names: str) -> StateRecord:
        """A copy that remembers that these hosts have left, because a restore of etcd may bring their Nodes back."""
        if not self.init.initialized:
            return self
        earlier = (name for name in self.released if name not in names)
        return replace(self, released=(*earlier, *names)[-KEPT_RELEASED:])

    def with_machine_lost(self, name: str) -> StateRecord:
        """A copy that remembers that all data of this host were given up, so that the status can later list the PVCs that had data
        there.

        The loss stands even if the machine comes back, because one that was reverted has the same ID and key as before, but not the data.
        """
        return self._with_loss(name, (), may_return=False)

    def with_directories_lost(self, name: str, directories: Iterable[str]) -> StateRecord:
        """A copy that remembers that these data directories of the host were given up, so that the status can later list their PVCs."""
        earlier = self.unlisted_losses.get(name)
        if earlier is not None and not earlier.directories:
            return self
        return self._with_loss(name, tuple(sorted({*(earlier.directories if earlier else ()), *directories})))

    def _with_loss(self, name: str, directories: tuple[str, ...], *, may_return: bool = True) -> StateRecord:
        entry = self.inventory.get(name)
        if entry is None:
            return self
        loss = UnlistedLoss(entry.machine_digest if may_return else NO_MACHINE, directories)
        return replace(self, unlisted_losses={**self.unlisted_losses, name: loss})

    def with_step_back(self, time: float) -> StateRecord:
        """A copy that remembers that etcd was rolled back at this time, so that retention spares the last backup from before it."""
        return replace(self, steps_back=tuple(dict.fromkeys((*self.steps_back, time)))[-KEPT_STEPS_BACK:])

    def _before_rebuild(self, lost: Collection[str]) -> StateRecord:
        """A copy that lists what must be corrected in etcd once it is rebuilt from a snapshot.

        The snapshot still has the Nodes of the lost hosts, and may predate a rotation of keys. `kubeadm init` writes everything else
        again.
        """
        secrets = (Pending.SECRETS,) if self.encryption.request or self.has_rotated_all_keys else ()
        has_rotated_cas = self.has_rotated_all_keys or _CAS_ROTATED in self.served
        former_cas = (Pending.VERSION,) if has_rotated_cas else ()  # this step also withdraws the former CAs in the snapshot
        pending = (*former_cas, Pending.NODES, *secrets)
        return replace(self.with_released(*lost), restore=RestoreRecord(self.restore.request, pending=pending))

    def without_control_plane(self, snapshot: str, lost: Collection[str] | None = None) -> StateRecord:
        """A copy from which the next `kubeadm init` builds the control plane again, from the snapshot of etcd with this digest.

        `lost` names the hosts that have run it. By default, these are all control-plane hosts.
        """
        if lost is None:
            lost = [name for name, entry in self.inventory.items() if "control-plane" in entry.roles]
        fence = self.fence + TAKEOVERS  # newer than every record that was written since the backup
        state = self._before_rebuild(lost)
        for name in lost:
            state = state.with_machine_lost(name).without_host(name)
        init = InitRecord(self.init.attempt)  # etcd's new ID follows from the attempt's number, so none may be used twice
        return replace(state, fence=fence, rebuild=snapshot, init=init, changing="", from_backup=True)

    def with_guest(self, image: str, record: GuestRecord) -> StateRecord:
        """A copy with this result for the application image."""
        return replace(self, guests={**self.guests, image: record})

    def without_guest(self, image: str) -> StateRecord:
        """A copy without a result for the application image."""
        return replace(self, guests={name: record for name, record in self.guests.items() if name != image})

    def migrated(self) -> StateRecord:
        """A copy with what an earlier release has not recorded, as far as the accepted spec tells it."""
        found = {
            "made_from": derive_made_from(self.accepted, self.made_from) if self.init.initialized or self.rebuild else None,
            "pod_networks": None if self.pod_networks else derive_pod_networks(self.accepted, self.guests),
        }
        derived = {name: each for name, each in found.items() if each is not None}
        values: dict[str, Any] = {name: each.value for name, each in derived.items()}
        return replace(self, derived={**self.derived, **derived}, **values)

    def as_stored(self) -> StateRecord:
        """A copy without what the next reader would derive again."""
        values: dict[str, Any] = {name: each.to_store(getattr(self, name), self.accepted) for name, each in self.derived.items()}
        return replace(self, derived={}, **values)

    def dumps(self) -> str:
        """Serializes to JSON in a stable order, with the number of the format."""
        indent = 1 if len(self.inventory) <= MAX_INDENTED else None
        inventory = {name: replace(entry, roles=tuple(SEALOS_ROLES[r] for r in entry.roles)) for name, entry in self.inventory.items()}
        number = FORMAT if self.rotation.unfinished else USUAL_FORMAT
        return json.dumps(
            {"format": number, **stored_fields(self.as_stored()), "inventory": inventory},
            sort_keys=True,
            indent=indent,
            default=stored_fields,
        )

    @classmethod
    def loads(cls, text: str) -> StateRecord:
        """Parses a record of any release with this format or an earlier one. Raises ValueError for a newer format and for anything else."""
        try:
            data = json.loads(text)
        except RecursionError as error:
            raise ValueError(NOT_A_RECORD) from error
        if not isinstance(data, dict) or not isinstance(data.get("cluster_id"), str):
            raise ValueError(NOT_A_RECORD)
        if not isinstance(number := data.pop("format", 0), int) or number > FORMAT:
            raise ValueError("reading the state record: a newer release wrote it; run that release or a newer one")
        try:
            roles = {stored: str(role) for role, stored in SEALOS_ROLES.items()}
            for entry in data.get("inventory", {}).values():
                entry["roles"] = [roles[role] for role in entry.get("roles", ())]
            return cast("StateRecord", parse(cls, data)).migrated()
        except (TypeError, AttributeError, KeyError) as error:
            raise ValueError(f"reading the state record: {error}") from error


V = TypeVar("V")


def _without(values: Mapping[str, V], name: str) -> dict[str, V]:
    return {key: value for key, value in values.items() if key != name}
