"""API of SealCluster: models of the resource, conditions and reasons, validation, and the generated CRD.

Depends only on pydantic and the standard library.
"""

from typing import TYPE_CHECKING

from sealcluster.api import deprecated
from sealcluster.api.base import ApiModel
from sealcluster.api.cluster import (
    ACKNOWLEDGE_LOST_ANNOTATION,
    API_VERSION,
    APPROVE_ANNOTATION,
    FINALIZER,
    GROUP,
    KIND,
    PLURAL,
    RESTORE_ANNOTATION,
    RETIRE_AUTHORITIES_ANNOTATION,
    RETRY_ANNOTATION,
    ROTATE_AUTHORITIES_ANNOTATION,
    ROTATE_ENCRYPTION_KEY_ANNOTATION,
    SNAPSHOT_ANNOTATION,
    TAKE_OVER_ANNOTATION,
    VERSION,
    Metadata,
    SealCluster,
)
from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.api.etcd import AddressingStyle, Backup, Etcd, Snapshots
from sealcluster.api.field_errors import FieldError, InvalidSealCluster
from sealcluster.api.hosts import Host, Role, Taint, TaintEffect
from sealcluster.api.images import ClusterImage, ConfigFile, ConfigSource, ConfigStrategy
from sealcluster.api.kubeadm import KubeadmDocuments
from sealcluster.api.lifecycle import Approval, Certificates, DeletionPolicy, Drain, Reboot, Rollout, Task, Window
from sealcluster.api.network import Distribution, Endpoint, LoadBalancer, Network, ProxyMode, Registry
from sealcluster.api.parsing import parse
from sealcluster.api.reasons.catalog import CATALOGUE, Nature, Scope
from sealcluster.api.references import KeyRef, SecretRef
from sealcluster.api.scalars import MAX_HOSTS, duration
from sealcluster.api.spec import SealClusterSpec
from sealcluster.api.ssh import (
    Bastion,
    Become,
    BecomeMethod,
    HostKeyPolicy,
    HostKeys,
    SSHOverride,
    SSHSettings,
)
from sealcluster.api.status import (
    MAX_PLAN_STEPS,
    BackupStatus,
    CertificateExpiry,
    Condition,
    ConditionStatus,
    Failure,
    HostState,
    HostStatus,
    NodeCounts,
    PhaseRun,
    PhaseStart,
    PlanStatus,
    PlanStep,
    Progress,
    RequestState,
    RequestStatus,
    RolloutStatus,
    SealClusterStatus,
    SnapshotStatus,
)
from sealcluster.api.validation.immutable_fields import made_from, settings, validate_change
from sealcluster.api.validation.spec import validate

__all__ = [
    "ACKNOWLEDGE_LOST_ANNOTATION",
    "API_VERSION",
    "APPROVE_ANNOTATION",
    "CATALOGUE",
    "FINALIZER",
    "GROUP",
    "KIND",
    "MAX_HOSTS",
    "MAX_PLAN_STEPS",
    "PLURAL",
    "RESTORE_ANNOTATION",
    "RETIRE_AUTHORITIES_ANNOTATION",
    "RETRY_ANNOTATION",
    "ROTATE_AUTHORITIES_ANNOTATION",
    "ROTATE_ENCRYPTION_KEY_ANNOTATION",
    "SNAPSHOT_ANNOTATION",
    "TAKE_OVER_ANNOTATION",
    "VERSION",
    "AddressingStyle",
    "ApiModel",
    "Approval",
    "Backup",
    "BackupStatus",
    "Bastion",
    "Become",
    "BecomeMethod",
    "CertificateExpiry",
    "Certificates",
    "ClusterImage",
    "Condition",
    "ConditionStatus",
    "ConditionType",
    "ConfigFile",
    "ConfigSource",
    "ConfigStrategy",
    "DeletionPolicy",
    "Distribution",
    "Drain",
    "Endpoint",
    "Etcd",
    "Failure",
    "FieldError",
    "Host",
    "HostKeyPolicy",
    "HostKeys",
    "HostState",
    "HostStatus",
    "InvalidSealCluster",
    "KeyRef",
    "KubeadmDocuments",
    "LoadBalancer",
    "Metadata",
    "Nature",
    "Network",
    "NodeCounts",
    "PhaseRun",
    "PhaseStart",
    "PlanStatus",
    "PlanStep",
    "Progress",
    "ProxyMode",
    "Reason",
    "Reboot",
    "Registry",
    "RequestState",
    "RequestStatus",
    "Role",
    "Rollout",
    "RolloutStatus",
    "SSHOverride",
    "SSHSettings",
    "Scope",
    "SealCluster",
    "SealClusterSpec",
    "SealClusterStatus",
    "SecretRef",
    "SnapshotStatus",
    "Snapshots",
    "Taint",
    "TaintEffect",
    "Task",
    "Window",
    "duration",
    "made_from",
    "parse",
    "settings",
    "validate",
    "validate_change",
]

if not TYPE_CHECKING:  # a type checker would take every mistyped name for a deprecated one
    __getattr__ = deprecated.resolve
    __all__ += deprecated.NAMES  # noqa: PLE0605 - a list of strings
