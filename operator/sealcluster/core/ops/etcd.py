"""Operations on etcd: its members, snapshots and restore."""

from __future__ import annotations

from dataclasses import dataclass

from sealcluster.core.ops.declaration import Op, operation
from sealcluster.core.ops.inputs import Inputs, word


@operation(script="op_etcd_member", repeatable=False, secrets={}, unit="")
@dataclass(frozen=True, slots=True)
class EtcdMember(Op):
    """Change the etcd membership from a healthy member: ``remove`` or ``promote`` the member with this ID, or ``add`` a learner."""

    action: str
    member_id: str
    """For ``add``: the peer URL of the new member."""

    def inputs(self) -> Inputs:
        return Inputs({"action": self.action, "member_id": self.member_id})


@operation(script="op_take_snapshot", repeatable=True, secrets={}, unit="")
@dataclass(frozen=True, slots=True)
class TakeSnapshot(Op):
    """Take a snapshot of the etcd member on this host, prove it by restoring it on trial, then delete all but the newest `keep` and `spared`."""

    version: str
    """Kubernetes version of the cluster."""
    keep: int
    spared: tuple[int, ...] = ()
    """Numbers of older snapshots that stay."""

    def inputs(self) -> Inputs:
        return Inputs({"version": self.version, "keep": self.keep, "spared": " ".join(map(str, self.spared))})


@operation(script="op_stop_control_plane", repeatable=False, secrets={}, unit="")
@dataclass(frozen=True, slots=True)
class StopControlPlane(Op):
    """Stop etcd and the static pods that use it, and keep their manifests aside for `RestoreSnapshot` or `StartEtcdMember`."""

    version: str = ""
    """Keep those aside with which the host ran this earlier Kubernetes version. Empty: those that run now."""

    def inputs(self) -> Inputs:
        return Inputs({"version": self.version})


@operation(script="op_restore_snapshot", repeatable=False, secrets={}, unit="")
@dataclass(frozen=True, slots=True)
class RestoreSnapshot(Op):
    """Make a snapshot of this host a new etcd cluster with this host as its only member, then start the control plane."""

    revision: int

    def inputs(self) -> Inputs:
        return Inputs({"revision": self.revision})


@operation(script="op_start_etcd_member", repeatable=False, secrets={}, unit="")
@dataclass(frozen=True, slots=True)
class StartEtcdMember(Op):
    """Start etcd without its old data as a new member of these, then the rest of the control plane."""

    members: tuple[tuple[str, str], ...]
    """(name, peer URL), this host included."""

    def inputs(self) -> Inputs:
        return Inputs({"members": ",".join(f"{word(name)}={word(url)}" for name, url in self.members)})
