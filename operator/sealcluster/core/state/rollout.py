"""What the state record keeps while hosts are updated one after another.

How far each host has come is observed, and not recorded. These records hold the results of checks, and how things were before the rollout.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from sealcluster.core.objects import ObjectId
from sealcluster.core.state.codec import Record, StoredIfSet
from sealcluster.core.state.images import ImageRecord


@dataclass(frozen=True, slots=True)
class FlagCheck(Record):
    """What the programs of a Kubernetes version last said about the cluster's flags and feature gates."""

    digest: str = ""
    """Covers the images and the settings."""
    refused: Mapping[str, str] = field(default_factory=dict)
    """By `Setting.key`: how its program has refused it."""
    unanswered: Mapping[str, str] = field(default_factory=dict)
    """By program: an error that names none of the settings."""


@dataclass(frozen=True, slots=True)
class MovedWorkload(Record):
    """A workload that had pods on a host whose drain for an update has begun."""

    api_version: str
    kind: str
    namespace: str
    name: str
    uid: str
    available: int
    """The most pods that it had available before such a drain."""
    time: float
    """When the latest of these drains began."""
    node: StoredIfSet[str] = ""
    """For a DaemonSet, the drained host. Only its pod there is judged, so that a check does not grow with the cluster."""

    @property
    def identity(self) -> ObjectId:
        """Its name in the cluster."""
        return ObjectId(self.api_version, self.kind, self.namespace, self.name)

    def with_best_of(self, earlier: MovedWorkload | None) -> MovedWorkload:
        """A copy that remembers if the same object had more pods before an earlier drain."""
        return replace(self, available=max(self.available, earlier.available)) if earlier and earlier.uid == self.uid else self


@dataclass(frozen=True, slots=True)
class MovedRecord(Record):
    """What the drains of the rollout under way have moved (`rules.rollout.applications`). Empty at all other times."""

    began: float = 0.0
    first_plan: str = ""
    """The digest of the updates for which the first host was drained."""
    hosts: Mapping[str, str] = field(default_factory=dict)
    """For each drained host, the digest of the updates that it was drained for."""
    workloads: Mapping[str, MovedWorkload] = field(default_factory=dict)
    applications: StoredIfSet[Mapping[str, str]] = field(default_factory=dict)
    """For each application in `spec.images`, the digest of what the spec asked of it at the first drain."""

    def __bool__(self) -> bool:
        return bool(self.hosts)


@dataclass(frozen=True, slots=True)
class RanRecord(Record):
    """The images and settings that the control plane still runs while the spec asks for others. Empty at all other times.

    A control-plane host that has to join or be rebuilt before the update must match the running ones, which the spec no longer tells.
    """

    spec: Mapping[str, Any] = field(default_factory=dict)
    """The fields of the spec that only an update brings to hosts, as in YAML."""
    version: str = ""
    """Kubernetes version of these images."""
    images: Mapping[str, ImageRecord] = field(default_factory=dict)
    """What their references named, by name."""
    in_force: bool = False
    """True while these fields replace those of the spec, for a rebuild or for the join of a third member of etcd."""
