"""What the state record keeps of etcd: which data are the cluster's, and how far a restore from a snapshot has come.

A member that starts with an empty or an older disk looks healthy. Only a comparison with what was recorded shows the loss.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from sealcluster.core.etcd.data_identity import DataLoss
from sealcluster.core.state.codec import Record, StoredIfSet


@dataclass(frozen=True, slots=True)
class Setback(Record):
    """An etcd member whose data were seen to have gone back in time."""

    member_id: str
    uid: str
    boot_id: str
    """The boot of its host in which it was last seen."""
    mounts: StoredIfSet[tuple[str, ...]] = ()
    """The mount points of the host's data when it was first seen."""
    caught_up: bool = False
    """True if it was no longer behind when it was last seen."""
    behind_snapshot: bool = False
    """True if the host has a snapshot of newer data."""
    whole_machine: StoredIfSet[bool] = False
    """True if it is etcd's only member, and our own files on its host had gone back too, as after a revert to a snapshot of its VM."""

    @property
    def loss(self) -> DataLoss:
        """The loss that it stands for."""
        return DataLoss.BEHIND_SNAPSHOT if self.behind_snapshot else DataLoss.OLDER_DATA


@dataclass(frozen=True, slots=True)
class DataRecord(Record):
    """What identifies the cluster's data in etcd (`core.etcd.data_identity`)."""

    etcd_cluster_id: str = ""
    """The etcd for which this record holds."""
    uid: str = ""
    """UID of the namespace kube-system; empty until it was learnt."""
    revision: int = 0
    """A revision that a majority of the members has reached. Revisions only rise, so a lower one means that data were lost."""
    setbacks: Mapping[str, Setback] = field(default_factory=dict)
    """By host: the members that were seen with older data than they had before."""
    shown_generation: StoredIfSet[int] = 0
    """The number of a generation of the records that the host of etcd's only member was seen to have. A lower number there later means
    that the host has gone back in time, as after a revert to a snapshot of its VM."""

    def __bool__(self) -> bool:
        return bool(self.etcd_cluster_id)


class Pending(StrEnum):
    """A part of etcd's content that a restore has set back to the snapshot's state, and that has to be brought up to date afterwards."""

    VERSION = "version"
    """The Kubernetes version in kubeadm's configuration, its role bindings, and the CA that `kubeadm join` finds."""
    SETTINGS = "settings"
    ADDONS = "addons"
    """kube-proxy and CoreDNS."""
    NODES = "nodes"
    SECRETS = "secrets"
    ADDRESSES = "addresses"
    """What pods in the hosts' network have stored of addresses that have changed, such as Flannel's annotations."""


@dataclass(frozen=True, slots=True)
class RestoreRecord(Record):
    """The latest restore of etcd from a snapshot."""

    request: str = ""
    """Value of the annotation that asked for it. The same value is never carried out twice."""
    running: bool = False
    """True until all control-plane hosts are members of the restored etcd. Nothing else changes the cluster meanwhile."""
    version: str = ""
    """Earlier Kubernetes version to which the control plane returns with this restore. Empty: it keeps its version."""
    snapshot_time: float = 0.0
    """When the snapshot was taken, by the operator's clock; 0: unknown."""
    reversible: bool = False
    """True if every host still had its old data when this restore began."""
    replacing: bool = False
    """True from just before the first job that replaces data or static pods."""
    aborted: bool = False
    """True if it ended before anything was replaced."""
    pending: tuple[str, ...] = ()
    """What is still as in the snapshot: values of `Pending`."""
    backup: StoredIfSet[str] = ""
    """For a rebuild from one of the cluster's own backups: the ID of that backup."""
    own_keys: StoredIfSet[str] = ""
    """For a rebuild: the digest of the user's own EncryptionConfiguration, if the backup has one."""
