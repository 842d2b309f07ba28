"""The SealCluster object."""

from collections.abc import Mapping
from typing import Literal

from pydantic import ConfigDict, Field

from sealcluster.api.base import ApiModel
from sealcluster.api.scalars import DnsLabel
from sealcluster.api.spec import SealClusterSpec
from sealcluster.api.status import SealClusterStatus

GROUP = "sealcluster.io"
VERSION = "v1alpha1"
KIND = "SealCluster"
PLURAL = "sealclusters"
API_VERSION: Literal["sealcluster.io/v1alpha1"] = "sealcluster.io/v1alpha1"

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
"""The annotation in which a client-side `kubectl apply` keeps the manifest as it was given."""

RETRY_ANNOTATION = f"{GROUP}/retry"
"""A new value makes the operator forget recorded failures and retry now. status.lastHandledRetryAt holds the last value that was
handled."""

ACKNOWLEDGE_LOST_ANNOTATION = f"{GROUP}/acknowledge-lost"
"""`<host>=<machine-id>`: this host is permanently lost and may be released without being cleaned. Separate several with commas. Each releases
its host once; for a machine that has joined again, append `@` and any text. `<host>=<machine-id>/<fingerprint>` confirms that
the host was reinstalled and has this SSH host key now. It stays in the spec, and joins again. With `@backup-<id>` after the
value of each control-plane host, as the status prints it, a lost control plane is rebuilt from that backup."""

ACKNOWLEDGE_DATA_ANNOTATION = f"{GROUP}/acknowledge-data"
"""`<host>`: this host may leave although it holds the only copy of a PVC's data. Separate several with commas. Each lets one removal begin; for a later
host with the same name, append `@` and any text. `add-on/<name>@<digest>`, from the message: the change of this add-on may cost the listed data.
`disk/<host>@<digest>`, from the message: this host goes on without the data that it lacks now."""

POWER_ANNOTATION = f"{GROUP}/power"
"""`on:<host>`, `off:<host>` or `cycle:<host>`: control this host's power through its BMC. `is-off:<host>`: this host is off, so its pods and volumes may
fail over; separate several with commas. Each value is carried out or refused once; to ask for the same again, append `@` and any text."""

REPAIR_ANNOTATION = f"{GROUP}/repair"
"""`<host>`: allow the repairs of `spec.hostRepair.rebuild` once for this host. To ask again, append `@` and any text."""

SNAPSHOT_ANNOTATION = f"{GROUP}/snapshot"
"""A new value makes every control-plane host take a snapshot of etcd now."""

RESTORE_ANNOTATION = f"{GROUP}/restore"
"""`<host>/<revision>`: restore etcd from this snapshot. Everything that was written since then is lost. The same value is never carried out
twice; to restore the same snapshot again, append `@` and any text. Removing the annotation aborts a restore that has replaced no data yet."""

ROTATE_AUTHORITIES_ANNOTATION = f"{GROUP}/rotate-authorities"
"""A new value rotates the cluster's CAs. The old ones stay accepted until `retire-authorities` has the same value.
A value that ends with `@unless-running` continues a rotation that is under way, instead of beginning another one after it."""

ROTATE_ALL_KEYS_ANNOTATION = f"{GROUP}/rotate-all-keys"
"""Like `rotate-authorities`, and also replaces the service-account key, the signer of backups, the key that encrypts Secrets and the
registry's password. All older tokens stop working once `retire-authorities` has the same value."""

RETIRE_AUTHORITIES_ANNOTATION = f"{GROUP}/retire-authorities"
"""The value of `rotate-authorities` or `rotate-all-keys` whose old keys are no longer accepted once every host has new certificates."""

ROTATE_ENCRYPTION_KEY_ANNOTATION = f"{GROUP}/rotate-encryption-key"
"""A new value makes API servers encrypt Secrets with a new key, those that exist included."""

TAKE_OVER_ANNOTATION = f"{GROUP}/take-over"
"""The value of status.takeOver: manage the cluster with these records and the hosts' keys, although the hosts have seen newer records or
another manager. Each value is valid only once."""

TAKEN_BACK_ANNOTATION = f"{GROUP}/taken-back"
"""Set by `sealcluster take-back`: the command line manages the cluster, and the operator leaves it alone."""

SUPPLIED_IMAGES_ANNOTATION = f"{GROUP}/supplied-images"
"""Set by the command line: digests of images that it has put on the hosts, because the operator cannot reach their sources."""

ACCEPT_ANNOTATION = f"{GROUP}/accept"
"""Names of the differences that the conversion of an adopted cluster may make, separated by commas. `*` stands for any text, and
`<host>=<name>` accepts a difference on one host only."""

APPROVE_ANNOTATION = f"{GROUP}/approve"
"""Digest of the updates that a person approves, if `spec.rollout.approval` is Manual or an upgrade removes an API in use."""

ACCEPT_UNAVAILABLE_ANNOTATION = f"{GROUP}/accept-unavailable"
"""The value that the reason GateClosed or DrainBlocked names: the work goes on although these workloads may lose all their pods. It is valid
for no other workload and no later rollout."""

APPROVE_REMOVAL_ANNOTATION = f"{GROUP}/approve-removal"
"""The value of status.removal.digest: these hosts may be drained and reset. Each value is valid only once."""

ARGOCD_LABEL = f"{GROUP}/argocd"
"""`true`: register the cluster in Argo CD once it is Ready, if the operator is configured for Argo CD."""

FINALIZER = f"{GROUP}/finalizer"
"""Keeps a SealCluster, its state record and its PKI until the last host is released."""


class Metadata(ApiModel):
    """The metadata fields that SealCluster uses. Others are ignored."""

    model_config = ConfigDict(extra="ignore")

    name: DnsLabel
    """Name of the cluster. Its Secrets and files are named after it."""

    namespace: str | None = None
    """Namespace of the object. Absent in manifests for the CLI."""

    uid: str | None = None
    """Unique ID, set by the API server."""

    generation: int | None = None
    """Number of the current spec, counted by the API server."""

    resource_version: str | None = None
    """Version of the whole object, set by the API server."""

    deletion_timestamp: str | None = None
    """Time of the deletion request. Absent while the object is not being deleted."""

    annotations: Mapping[str, str] = Field(default={})
    """Annotations of the object."""

    labels: Mapping[str, str] = Field(default={})
    """Labels of the object."""

    finalizers: tuple[str, ...] = ()
    """Finalizers, which delay the deletion of the object."""


class SealCluster(ApiModel):
    """Kubernetes cluster that SealCluster builds and manages on Linux hosts over SSH, from sealos cluster images."""

    api_version: Literal["sealcluster.io/v1alpha1"] = API_VERSION
    """API version of the object."""

    kind: Literal["SealCluster"] = "SealCluster"
    """Kind of the object."""

    metadata: Metadata
    """Standard object metadata."""

    spec: SealClusterSpec
    """Desired state of the cluster."""

    status: SealClusterStatus = SealClusterStatus()
    """Observed state of the cluster. Only SealCluster writes it."""

    @property
    def name(self) -> str:
        """Name of the cluster."""
        return self.metadata.name

    @property
    def deleting(self) -> bool:
        """True if the object is being deleted."""
        return self.metadata.deletion_timestamp is not None
