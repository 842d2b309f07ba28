"""Operations on etcd: its members, snapshots and restore."""

from __future__ import annotations

from dataclasses import field
from typing import Annotated

from sealcluster.core.facts import DEFAULT_QUOTA, FULL
from sealcluster.core.ops.declaration import Op, operation, tokens_in
from sealcluster.core.ops.inputs import Certificate, File, Inputs, Word, Words, word
from sealcluster.core.safety.authorisation import Loss

QUOTA_RULE = {"default_quota": DEFAULT_QUOTA, "full_percent": round(100 * FULL)}
"""The inputs with which a script tells whether etcd is full."""


def _loss_of_member(op: EtcdMember) -> Loss | None:
    if op.action != "remove":
        return None
    return Loss.COMPARED_MEMBER if op.compared else Loss.MEMBER


@operation(script="op_etcd_member", repeatable=False, secrets={}, unit="", destroys=_loss_of_member)
class EtcdMember(Op):
    """Change the etcd membership from a healthy member: ``remove``, ``promote`` or ``update`` the member with this ID, or ``add`` a learner."""

    action: str
    member_id: str
    """For ``add``: the peer URL of the new member."""
    url: str = ""
    """For ``update``: its new peer URL."""
    compared: bool = False
    """For ``remove``: the member stays unless the others pass the test of `CompareMembers`."""


@operation(script="op_compare_members", repeatable=True, secrets={}, unit="", destroys=None)
class CompareMembers(Op):
    """Check that the voters of etcd apart from this one have equal hashes. Ends with `NOT_PROVEN` if two of them differ."""

    member_id: str


@operation(script="op_defragment_etcd", repeatable=True, secrets={}, unit="", destroys=None)
class DefragmentEtcd(Op):
    """Shrink the database of the etcd member on this host to what it holds. The member answers nobody meanwhile."""

    used: int
    """Bytes that the new database may take beside the old one."""
    compact: int = 0
    """Revision before which all members first drop the history; 0: they keep it."""


@operation(script="op_clear_space_alarm", repeatable=True, secrets={}, unit="", destroys=None)
class ClearSpaceAlarm(Op):
    """Clear etcd's alarm NOSPACE, so that it accepts writes again. Fails if etcd has another alarm."""


@operation(script="op_admit_writes", repeatable=True, secrets={}, unit="", destroys=None)
class AdmitWrites(Op):
    """Clear all alarms that a restored etcd has inherited. If it is full, drop its history and shrink its database."""

    def inputs(self) -> Inputs:
        return Inputs({**QUOTA_RULE})


@operation(script="op_patch_etcd", repeatable=False, secrets={}, unit="", destroys=None)
class PatchEtcd(Op):
    """Restart the control plane of this host with another tag of etcd's image. Safe to repeat."""

    tag: Word
    node: str
    """Name of the host's Node."""


@operation(script="op_raise_etcd_quota", repeatable=False, secrets={}, unit="", destroys=None)
class RaiseEtcdQuota(Op):
    """Restart the control plane of this host with another quota of etcd. It writes nothing to etcd, which is full. Safe to repeat."""

    quota: int
    node: str
    """Name of the host's Node."""


@operation(script="op_take_snapshot", repeatable=True, secrets={}, unit="", destroys=Loss.SNAPSHOTS)
class TakeSnapshot(Op):
    """Take a snapshot of the etcd member on this host, prove it by restoring it on trial, then delete those that `core.etcd.retention` lets go."""

    version: str
    """Kubernetes version of the cluster."""
    keep: int
    spared: Annotated[tuple[int, ...], lambda numbers: " ".join(map(str, numbers))] = ()
    """Numbers of older snapshots that stay."""
    urgent: bool = False
    """True if it runs with the usual priority, not with the lowest."""
    data_uid: str = ""
    """UID of kube-system, which the member must still have. If it is empty, the member's data must continue those of the host's snapshots."""
    least_revision: int = 0
    """The revision that it must have beside that UID."""
    reserve_mib: int = 0
    """The space that daily snapshots leave free, if that is more than 15% of the disk."""


@operation(script="op_delete_backups", repeatable=True, secrets={}, unit="", destroys=Loss.BACKUPS)
class DeleteBackups(Op):
    """Delete backups that this host keeps for the cluster."""

    files: Words


@operation(script="op_prepare_restore", repeatable=True, secrets={}, unit="", destroys=None)
class PrepareRestore(Op):
    """Check that this host can take part in a restore. The host with the snapshot builds the new data. Nothing stops."""

    revision: Annotated[int | None, lambda number: "" if number is None else number] = None
    """Revision of the snapshot, on the host that has it. 0: the data of its member, which can be read only once that has stopped."""
    above: int = 0
    """The highest revision that etcd is known to have had."""
    size: int = 0
    """Bytes of the snapshot."""
    version: str = ""
    """Earlier Kubernetes version to which the control plane returns; empty: it keeps its version."""


@operation(script="op_resume_control_plane", repeatable=False, secrets={}, unit="", destroys=None)
class ResumeControlPlane(Op):
    """Undo `PrepareRestore` and `StopControlPlane`."""


@operation(script="op_stop_control_plane", repeatable=False, secrets={}, unit="", destroys=None)
class StopControlPlane(Op):
    """Stop etcd and the static pods that use it, and keep their manifests aside for `RestoreSnapshot` or `StartEtcdMember`."""

    version: str = ""
    """Keep those aside with which the host ran this earlier Kubernetes version. Empty: those that run now."""


@operation(script="op_restore_snapshot", repeatable=False, secrets={}, unit="", destroys=Loss.NEWER_WRITES)
class RestoreSnapshot(Op):
    """Make a snapshot of this host a new etcd cluster with this host as its only member, then start the control plane."""

    revision: int
    """0: the data of this host's member instead of a snapshot."""


@operation(script="op_start_etcd_member", repeatable=False, secrets={}, unit="", destroys=Loss.MEMBER_DATA)
class StartEtcdMember(Op):
    """Start etcd without its old data as a new member of these, then the rest of the control plane."""

    members: tuple[tuple[str, str], ...]
    """(name, peer URL), this host included."""
    image: str = ""
    """etcd's image on the first member. The host takes it if its own is of an older minor version."""
    kept_as: str = "before-restore"
    """Suffix of the directory in which the old data stay."""

    def inputs(self) -> Inputs:
        members = ",".join(f"{word(name)}={word(url)}" for name, url in self.members)
        return Inputs({"members": members, "cluster_image": self.image, "kept_as": self.kept_as})


@operation(script="op_refresh_configuration", repeatable=True, secrets={"config": tokens_in}, unit="", destroys=None)
class RefreshConfiguration(Op):
    """Write again what kubeadm keeps in the cluster, after a restore. Static pods and kubelets stay as they are."""

    root: str
    node: str
    """Name of the host's Node."""
    version: str
    """Kubernetes version of the control plane."""
    ca: Certificate
    """Certificate (PEM) that `kubeadm join` finds in the cluster."""
    config: bytes = field(default=b"", repr=False)
    """kubeadm's configuration. Empty: only the version and the certificate are written."""
    addons: bool = False
    """Also apply kube-proxy and CoreDNS."""
    parts: tuple[str, ...] = ()
    """Parts in the store with a kubeadm to use instead of the installed one."""
    files: tuple[File, ...] = ()
    """The API server's files that the configuration names."""
    rotated: bool = False
    """Also remove former CAs from those that aggregated API servers accept."""
