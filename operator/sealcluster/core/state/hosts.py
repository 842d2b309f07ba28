"""What the state record keeps of each host.

The spec cannot serve for this: a host that a person deletes from it must still be reached, recognised and cleaned.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import Enum, auto

from sealcluster.core.digest import digest
from sealcluster.core.state.codec import Record, StoredIfSet

MAINTENANCE = "maintenance"
"""The value of the field `drained` of an entry whose host was drained for a maintenance."""
UNKNOWN_MACHINE = "unknown"
"""Machine ID of a host that did not answer when the records were rebuilt from other hosts."""


class Departure(Enum):
    """Why a host has begun to leave the cluster."""

    NONE = auto()
    REQUESTED = auto()
    """A person has asked for its removal, so it is cleaned."""
    REJOIN = auto()
    """It leaves only to join again, and keeps its data."""
    UNRECORDED = auto()
    """A release before 0.3.0 began its removal, and did not record why."""


@dataclass(frozen=True, slots=True)
class InventoryEntry(Record):
    """A host that we changed and did not release yet, with everything needed to reach and clean it after its removal from the spec."""

    name: str
    address: str
    port: int
    roles: tuple[str, ...]
    machine_id: str
    host_key: str
    """The host's public key in OpenSSH format (``ssh-ed25519 AAAA…``). Never replaced silently."""
    user: str = "root"
    credentials_secret: str = ""
    node_ip: str = ""
    node_ipv6: str = ""
    moved_from: str = ""
    """Set from the start of a move to another node address until its end: the address by which etcd knows the host."""
    leaving: bool = False
    """True once the removal has begun. The host then leaves even if it returns to the spec."""
    removal_requested: StoredIfSet[bool] = False
    """True if a person has asked for that removal. Otherwise a host of the spec only joins again, and keeps its data."""
    drained: str = ""
    """Why the host is away from work: MAINTENANCE, or for an update the boot ID that it had when its Node was drained. Empty: it is at work."""
    registry: bool = False
    """True if the host serves or served the cluster's registry, and not just a copy of it. It is stored so that the registry does not
    move whenever a host is unreachable for a moment."""
    clean: tuple[str, ...] = ()
    """Commands of the image's clean scripts, so that cleaning does not need the image."""
    clean_env: Mapping[str, str] = field(default_factory=dict)
    """Environment of the clean scripts, without secrets."""
    next_host_key: StoredIfSet[str] = ""
    """The SSH host key of a reinstalled or replaced machine, which a person has confirmed. It is trusted only once this entry, which
    stands for the former system, is released."""
    replaced_keys: StoredIfSet[tuple[str, ...]] = ()
    """See `HostKeyPolicy.replaced`."""
    foreign: bool = False
    """True while the host runs what another tool has installed."""
    mounts: StoredIfSet[Mapping[str, str]] = field(default_factory=dict)
    """The mount points that hold its data, as in `MountFacts.mounted`. They reveal a missing disk on a host whose data directories have
    no marker files yet: an adopted one, or one that release 0.3.0 has set up."""
    rejoining: StoredIfSet[bool] = False
    """True while it leaves only to join again. A removal that a release before 0.3.0 began has neither this nor `removal_requested`."""
    preparing: StoredIfSet[bool] = False
    """True from the claim of a host with host scripts until they have run and it has passed all of preflight."""
    replaces_others: StoredIfSet[bool] = False
    """True for a host that had yet to join while others were to leave, and so counts as their replacement. It is cleared when pods
    first work on it."""
    reinstalled: StoredIfSet[bool] = False
    """See `FirstKey.reinstalled`."""
    seen_claimed: StoredIfSet[bool] = False
    """True for a control-plane host on which the owner file was seen before the cluster existed. The entry itself does not prove that
    the host ever had this file, because the entry is written first."""
    joined_settings: StoredIfSet[str] = ""
    """Identity of the settings with which a held worker has joined. If it is empty, these are the ones in `StateRecord.made_from`."""
    volumes_in_the_way: StoredIfSet[Mapping[str, str]] = field(default_factory=dict)
    """While the cluster is being deleted: the path of each PersistentVolume that cleaning would erase, by its name. Only the API knows
    them, and a deletion goes on without it."""

    @property
    def machine_digest(self) -> str:
        """What tells this system from a later one of the same name. A reinstallation may keep the machine ID or the host key, but not both."""
        return digest(self.machine_id, self.host_key)[:12]

    @property
    def departure(self) -> Departure:
        """Whether the host has begun to leave, and why. Only this class knows the three fields that store it."""
        if not self.leaving:
            return Departure.NONE
        if self.rejoining:
            return Departure.REJOIN
        return Departure.REQUESTED if self.removal_requested else Departure.UNRECORDED

    @property
    def has_begun_to_leave(self) -> bool:
        """True once the host leaves even if it is in the spec, for whatever reason."""
        return self.departure is not Departure.NONE

    @property
    def is_being_removed(self) -> bool:
        """True once it is too late to decline its removal. A host that leaves only to join again does not count, because nobody has
        approved a removal then."""
        return self.departure in (Departure.REQUESTED, Departure.UNRECORDED)

    def with_departure(self, departure: Departure) -> InventoryEntry:
        """A copy that has this departure."""
        return replace(
            self,
            leaving=departure is not Departure.NONE,
            removal_requested=departure is Departure.REQUESTED,
            rejoining=departure is Departure.REJOIN,
        )


@dataclass(frozen=True, slots=True)
class FirstKey(Record):
    """Host key of an unclaimed host, accepted on first use or confirmed by a person. From then on, no other key is accepted."""

    address: str
    port: int
    key: str
    """Public key in OpenSSH format."""
    replaced_keys: StoredIfSet[tuple[str, ...]] = ()
    """See `HostKeyPolicy.replaced`."""
    reinstalled: StoredIfSet[bool] = False
    """True if a former system of this host was part of the cluster. The host is missed there until it has joined."""
