"""Observed state of a cluster: `status` of a SealCluster. It informs people and tools; the engine never reads it.

Texts and lists are bounded, so that an object with 2,000 hosts stays under 1 MiB. Unknown fields are ignored, so that an older
CLI can read the status of a newer operator.
"""

from enum import StrEnum
from typing import Annotated

from pydantic import Field, StringConstraints

from sealcluster.api.roles import Role
from sealcluster.api.scalars import MAX_HOSTS, unique_by
from sealcluster.api.status_base import Count, Name, Short, StatusModel, Time

MAX_PLAN_STEPS = 50
"""Steps of the plan in the status. `sealcluster plan` prints the whole plan."""

MAX_HOST_STATUSES = 4000
"""Twice the limit of spec.hosts, because all hosts may be replaced at once."""

MAX_MENDS = 16
MAX_WARNINGS = 32
MAX_WARNING = 512
MAX_SNAPSHOTS = 50
"""Snapshots of etcd in the status, the newest first."""
MAX_BACKUPS = 30
"""Backups in the status, the newest first."""

MAX_TIMELINE = 300
"""Entries of status.timeline, the newest ones."""

MAX_CLUSTERFILE = 262144
"""Characters of status.clusterfile."""

MAX_VERSION = 64
MAX_ARCH = 16
MAX_RETRY = 128
"""Characters of texts from images, hosts, Nodes and annotations. `sealcluster.status.builder` truncates longer ones."""


class ConditionStatus(StrEnum):
    """Status of a condition."""

    TRUE = "True"
    FALSE = "False"
    UNKNOWN = "Unknown"


class Condition(StatusModel):
    """Standard Kubernetes condition."""

    type: Annotated[str, StringConstraints(min_length=1, max_length=316)]
    """Type of the condition, such as Ready."""

    status: ConditionStatus
    """Whether the condition holds."""

    reason: Annotated[str, StringConstraints(min_length=1, max_length=1024, pattern="^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$")]
    """Stable one-word reason for the status. docs/reasons.md explains all reasons and what to do about them."""

    message: Annotated[str, StringConstraints(max_length=32768)]
    """Details in plain text."""

    last_transition_time: Time
    """Time when the condition last changed its status."""

    observed_generation: Count | None = None
    """Generation of the spec that the condition refers to."""


class HostState(StrEnum):
    """State of a host, for display."""

    PENDING = "Pending"
    CHECKING = "Checking"
    PREPARING = "Preparing"
    JOINING = "Joining"
    READY = "Ready"
    UPDATING = "Updating"
    NOT_READY = "NotReady"
    MAINTENANCE = "Maintenance"
    LEAVING = "Leaving"
    UNREACHABLE = "Unreachable"
    FAILED = "Failed"
    EXCLUDED = "Excluded"


class HostStatus(StatusModel):
    """Last observed state of a host."""

    name: Name
    """Name of the host in spec.hosts, or its last name there if it is being removed."""

    address: Annotated[str, StringConstraints(max_length=64)] | None = None
    """Address of the host in the spec, or its last address if the host is being removed. With more than 200 hosts, omitted if the spec
    has it."""

    roles: Annotated[tuple[Role, ...], Field(max_length=3)] | None = None
    """Roles of the host in the spec, or its last roles if the host is being removed. With more than 200 hosts, omitted if the spec has
    them."""

    state: HostState
    """Current state of the host."""

    reason: Annotated[str, StringConstraints(max_length=128)] | None = None
    """Reason of the host's problem, if it has one. docs/reasons.md explains all reasons."""

    message: Short | None = None
    """Current activity or problem of the host, in one line."""

    node_ready: bool | None = None
    """Whether the Node is Ready. Absent if the host has no Node yet. With more than 200 hosts, omitted if state implies it."""

    version: Annotated[str, StringConstraints(max_length=MAX_VERSION)] | None = None
    """Version of the kubelet. With more than 200 hosts, omitted if it equals status.version."""

    machine_id: Annotated[str, StringConstraints(max_length=64)] | None = None
    """Content of /etc/machine-id, which identifies the machine when its address changes."""

    host_key_fingerprint: Annotated[str, StringConstraints(max_length=96)] | None = None
    """SHA256 fingerprint of the SSH host key."""

    arch: Annotated[str, StringConstraints(max_length=MAX_ARCH)] | None = None
    """CPU architecture as in OCI images: amd64 or arm64."""


class NetworkStatus(StatusModel):
    """IPv4 networks in force."""

    pod_subnet: Annotated[str, StringConstraints(max_length=18)]
    """IPv4 network of the pods."""

    service_subnet: Annotated[str, StringConstraints(max_length=18)]
    """IPv4 network of the Services."""


class NodeCounts(StatusModel):
    """Counts of ready and desired Nodes."""

    control_plane: Annotated[str, StringConstraints(max_length=16)] = "0/0"
    """Ready and desired control-plane hosts, such as 2/3."""

    workers: Annotated[str, StringConstraints(max_length=16)] = "0/0"
    """Ready and desired workers outside the control plane, such as 4/5."""

    ready: Count = 0
    """Number of ready Nodes."""

    desired: Count = 0
    """Number of hosts in the spec."""


class PhaseStart(StatusModel):
    """Phase in progress."""

    phase: Annotated[str, StringConstraints(max_length=64)]
    """Name of the phase."""

    since: Time
    """Time when the first step of the phase began."""


class Progress(StatusModel):
    """Progress of the current change, for display."""

    phase: Annotated[str, StringConstraints(max_length=64)]
    """Earliest unfinished phase."""

    done: Count
    """Number of hosts (in some phases: images or steps) that this phase has finished."""

    total: Count
    """Number of all of them."""

    message: Short
    """Progress as text, such as: joining the control plane 2/3."""

    under_way: Annotated[tuple[PhaseStart, ...], Field(max_length=64, json_schema_extra={"x-kubernetes-list-type": "atomic"})] | None = None
    """All phases that have begun and are not finished. Several can be in progress, because phases do not wait for each other."""


class PhaseRun(StatusModel):
    """Time that one phase took on one host."""

    host: Name | None = None
    """Host on which the phase ran. Absent for work on the cluster as a whole, and in clusters of more than 20 hosts."""

    phase: Annotated[str, StringConstraints(max_length=64)]
    """Name of the phase."""

    since: Time
    """Time when the first step began."""

    until: Time | None = None
    """Time when the last step ended. Absent while a step runs."""


class PlanStep(StatusModel):
    """One planned action."""

    host: Name | None = None
    """Host on which it runs. Absent for an action on the cluster as a whole."""

    phase: Annotated[str, StringConstraints(max_length=64)]
    """Phase that it belongs to."""

    what: Short
    """What will be done, such as: join the cluster."""

    why: Short | None = None
    """Why it is needed."""

    waiting_for: Short | None = None
    """What must happen first. Absent if it can run now."""

    blocked_by: Short | None = None
    """Gates, pods and PDBs that would block a drain, if it began now."""


class PlanStatus(StatusModel):
    """Changes that SealCluster is about to make."""

    digest: Annotated[str, StringConstraints(max_length=80)]
    """Digest of the whole plan. It changes with the plan."""

    total: Count
    """Number of steps in the whole plan."""

    steps: Annotated[tuple[PlanStep, ...], Field(max_length=MAX_PLAN_STEPS)] = ()
    """First steps of the plan. sealcluster plan prints all of them."""


class RolloutStatus(StatusModel):
    """Update of the hosts to the images, the settings and the task in the spec, or update of the pod network."""

    digest: Annotated[str, StringConstraints(max_length=80)]
    """Digest of what the update brings. Setting the annotation sealcluster.io/approve to this value approves it."""

    updated: Count
    """Number of hosts that are up to date."""

    total: Count
    """Number of hosts that take part. New hosts, held workers and hosts in maintenance do not."""

    minutes_left: Count | None = None
    """Estimate from the steps that are finished. Absent if there are none yet."""


class RemovalStatus(StatusModel):
    """Removal of hosts that waits for a person's approval."""

    digest: Annotated[str, StringConstraints(max_length=80)]
    """Setting the annotation sealcluster.io/approve-removal to this value approves the removal of exactly these machines."""

    hosts: Annotated[tuple[Name, ...], Field(max_length=MAX_HOSTS, json_schema_extra={"x-kubernetes-list-type": "atomic"})]
    """Names of the hosts that would be drained and reset."""


class RuntimeStatus(StatusModel):
    """Container runtime of the cluster's image."""

    containerd: Annotated[str, StringConstraints(max_length=MAX_VERSION)]
    """Version of containerd."""

    runc: Annotated[str, StringConstraints(max_length=MAX_VERSION)]
    """Version of runc."""

    hosts: Count
    """Number of hosts that run both. A host does not count if it awaits an update of the images, does not answer, or has other binaries."""


class NewerRecipe(StatusModel):
    """Newer recipe of a built-in image. Nothing changes until the image's entry in spec.images asks for it."""

    image: Name
    """Name of the image in spec.images."""

    recipe: Count
    """The newest revision. Setting recipe of the image to this value updates the hosts."""

    mends: Annotated[tuple[Short, ...], Field(max_length=MAX_MENDS, json_schema_extra={"x-kubernetes-list-type": "atomic"})]
    """Faults of the cluster's recipe that this one does not have, those of the newest revision first."""


class AddOnState(StrEnum):
    """State of an add-on."""

    PENDING = "Pending"
    STARTING = "Starting"
    READY = "Ready"
    DEGRADED = "Degraded"
    FAILED = "Failed"
    UNMANAGED = "Unmanaged"
    REMOVING = "Removing"
    REMOVED = "Removed"


class AddOnStatus(StatusModel):
    """Last observed state of an add-on."""

    name: Name
    """Name of the entry in spec.images."""

    state: AddOnState
    """Pending: a step is left. Starting, Ready and Degraded tell of its workloads. Failed: a step has failed or was refused. Unmanaged: it
    was installed once, or Argo CD or Flux tracks it."""

    message: Annotated[str, StringConstraints(max_length=MAX_WARNING)] | None = None
    """Details in one line."""


class Failure(StatusModel):
    """Details of a failed step."""

    host: Name | None = None
    """Host on which the step failed. Absent if the failure concerns the whole cluster."""

    phase: Annotated[str, StringConstraints(max_length=64)]
    """Phase of the step."""

    step: Short
    """Step that failed."""

    exit_code: int | None = Field(default=None, json_schema_extra={"format": "int32"})
    """Exit code, if a command failed."""

    reason: Annotated[str, StringConstraints(max_length=128)]
    """Reason of the failure. docs/reasons.md explains all reasons."""

    message: Annotated[str, StringConstraints(max_length=2048)]
    """Description of the failure."""

    remedy: Annotated[str, StringConstraints(max_length=1024)] | None = None
    """What you can do about the failure."""

    output: Annotated[str, StringConstraints(max_length=8192)] | None = None
    """Last lines of the command's output, without secrets."""

    evidence: Name | None = None
    """Name of the Secret with more details in its key evidence.json: longer output, the log of the systemd unit, and earlier failures of
    other steps."""

    time: Time
    """Time of the failure."""


class CertificateExpiry(StatusModel):
    """Certificate that expires first."""

    soonest_expiry: Time
    """Time when the certificate expires."""

    host: Name
    """Host that holds the certificate."""

    name: Short
    """Name of the certificate."""


class SnapshotStatus(StatusModel):
    """Snapshot of etcd that was verified by a test restore."""

    name: Annotated[str, StringConstraints(max_length=300)]
    """Name of the snapshot: the host on whose disk it is, and the revision of etcd, such as m1/48213. A higher revision is newer."""

    time: Time
    """Time when the snapshot was taken, by the clock of the host."""

    size: Count
    """Size of the snapshot in bytes."""

    version: Annotated[str, StringConstraints(max_length=MAX_VERSION)]
    """Kubernetes version of the cluster when the snapshot was taken."""


class BackupStatus(StatusModel):
    """Backup of the cluster in its S3 store."""

    name: Annotated[str, StringConstraints(max_length=1024)]
    """URL of the backup (s3://BUCKET/…), as `sealcluster recover` takes it."""

    time: Time
    """Time when the snapshot of etcd in the backup was taken, by the clock of its host."""

    size: Count
    """Size of the backup in bytes."""

    revision: Count
    """Revision of etcd."""

    version: Annotated[str, StringConstraints(max_length=MAX_VERSION)]
    """Kubernetes version of the cluster when the snapshot was taken."""


class BackupCopyStatus(StatusModel):
    """Backup of the cluster on a worker or in the state directory of the CLI. It is verified when it is used."""

    name: Short
    """Name by which a rebuild is confirmed. All copies of one backup have the same."""

    host: Short | None = None
    """The worker that keeps it. Absent for the state directory."""

    time: Time
    """Time when the snapshot of etcd in the backup was taken, by the clock of its host."""

    size: Count
    """Size of the backup in bytes."""

    version: Annotated[str, StringConstraints(max_length=MAX_VERSION)]
    """Kubernetes version of the cluster when the snapshot was taken."""


class RequestState(StrEnum):
    """How far a request has come."""

    WAITING = "Waiting"
    RUNNING = "Running"
    DONE = "Done"
    REFUSED = "Refused"
    ABORTED = "Aborted"


class RequestStatus(StatusModel):
    """A value of an annotation that asks for something once."""

    annotation: Short
    """Name of the annotation."""

    value: Short
    """The value. A long one is shortened."""

    state: RequestState
    """Waiting, Running, Done, Refused or Aborted. Only a value that is Waiting may still begin."""

    message: Short | None = None
    """Why it waits or was refused."""

    follow_up: Annotated[tuple[Short, ...], Field(max_length=40, json_schema_extra={"x-kubernetes-list-type": "atomic"})] | None = None
    """What you must change yourself after a rotation of all keys."""


class SealClusterStatus(StatusModel):
    """Observed state of the cluster."""

    observed_generation: Annotated[int, Field(json_schema_extra={"format": "int64"})] = -1
    """Generation of the spec that the status refers to. -1 until the operator has seen the object."""

    conditions: Annotated[tuple[Condition, ...], Field(max_length=64), *unique_by("type", "type")] = ()
    """Conditions of the cluster. Ready, Reconciling and Stalled have the meaning that kstatus defines, so Flux, Helm and kubectl wait
    understand them."""

    phase: Annotated[str, StringConstraints(max_length=64)] | None = None
    """Summary of the conditions in one word, for display. Tools should read the conditions instead."""

    progress: Progress | None = None
    """Progress of the current change."""

    initialized: bool | None = None
    """Whether kubeadm init has succeeded. For display; the state record is authoritative."""

    version: Annotated[str, StringConstraints(max_length=MAX_VERSION)] | None = None
    """Kubernetes version of the cluster."""

    end_of_life: Annotated[str, StringConstraints(max_length=10), Field(json_schema_extra={"format": "date"})] | None = None
    """Day from which the minor version of status.version gets no more fixes, such as 2027-10-28. Absent if SealCluster does not know it."""

    runtime: RuntimeStatus | None = None
    """Versions of containerd and runc. Absent if the images do not tell them."""

    endpoint: Short | None = None
    """URL at which an API server of the cluster was seen to answer."""

    network: NetworkStatus | None = None
    """IPv4 networks in force, also if spec.network does not name them."""

    nodes: NodeCounts | None = None
    """Counts of ready and desired Nodes, for display."""

    hosts: Annotated[
        tuple[HostStatus, ...], Field(max_length=MAX_HOST_STATUSES, json_schema_extra={"x-kubernetes-list-type": "atomic"})
    ] = ()
    """State of every host in the spec and of every host that is being removed."""

    plan: PlanStatus | None = None
    """Changes that SealCluster is about to make."""

    rollout: RolloutStatus | None = None
    """Progress of an update of the hosts. Absent if all of them are up to date."""

    removal: RemovalStatus | None = None
    """Hosts that the spec removes once a person has approved that. Until then, the previous spec stays in force. Absent if no removal waits."""

    timeline: (
        Annotated[tuple[PhaseRun, ...], Field(max_length=MAX_TIMELINE, json_schema_extra={"x-kubernetes-list-type": "atomic"})] | None
    ) = None
    """When phases ran on the hosts, the oldest first. Keeps the last runs of each phase on each host. For display."""

    newer_recipes: (
        Annotated[tuple[NewerRecipe, ...], Field(max_length=64, json_schema_extra={"x-kubernetes-list-type": "atomic"})] | None
    ) = None
    """Built-in images for which this SealCluster has a recipe that fixes something."""

    add_ons: Annotated[tuple[AddOnStatus, ...], Field(max_length=64, json_schema_extra={"x-kubernetes-list-type": "atomic"})] | None = None
    """State of each add-on in spec.images."""

    warnings: (
        Annotated[
            tuple[Annotated[str, StringConstraints(max_length=MAX_WARNING)], ...],
            Field(max_length=MAX_WARNINGS, json_schema_extra={"x-kubernetes-list-type": "atomic"}),
        ]
        | None
    ) = None
    """What people should know although it prevents nothing, such as NetworkPolicies that nothing enforces."""

    take_over: Short | None = None
    """Value for the annotation sealcluster.io/take-over, which the command take-over sets. Present only while the hosts have seen newer
    records or another manager. It is unrelated to takeOver in spec.images."""

    retire_authorities: Short | None = None
    """Value for the annotation sealcluster.io/retire-authorities. Present only while a rotation waits for that approval."""

    last_failure: Failure | None = None
    """Most recent failure. Kept until the cluster is Ready again."""

    certificates: CertificateExpiry | None = None
    """Certificate that expires first."""

    snapshots: (
        Annotated[tuple[SnapshotStatus, ...], Field(max_length=MAX_SNAPSHOTS, json_schema_extra={"x-kubernetes-list-type": "atomic"})]
        | None
    ) = None
    """Snapshots of etcd on the disks of the control-plane hosts, the newest first. Those of unreachable hosts are missing."""

    backups: (
        Annotated[tuple[BackupStatus, ...], Field(max_length=MAX_BACKUPS, json_schema_extra={"x-kubernetes-list-type": "atomic"})] | None
    ) = None
    """The newest backups in the S3 store of spec.etcd.backup, the newest content first."""

    backup_copies: (
        Annotated[tuple[BackupCopyStatus, ...], Field(max_length=MAX_BACKUPS, json_schema_extra={"x-kubernetes-list-type": "atomic"})]
        | None
    ) = None
    """The backups of spec.etcd.automaticBackups that would survive the loss of the control-plane hosts, the newest first. Those of
    unreachable workers are missing."""

    backup_signing_key: Short | None = None
    """Public key that verifies the backups. Keep it beside your age identity, for `sealcluster recover --signed-by`."""

    requests: Annotated[tuple[RequestStatus, ...], Field(max_length=16, json_schema_extra={"x-kubernetes-list-type": "atomic"})] | None = (
        None
    )
    """The latest restore, rotations and request for snapshots, and values of their annotations that wait or were refused."""

    clusterfile: Annotated[str, StringConstraints(max_length=MAX_CLUSTERFILE)] | None = None
    """The cluster as a sealos Clusterfile, without secrets. If it has more than 262144 characters, a comment replaces it."""

    operator_lease: Annotated[str, StringConstraints(max_length=320)] | None = None
    """Lease that the operator who wrote this status renews, as NAMESPACE/NAME. Once it has expired, the status may be out of date."""

    last_handled_retry_at: Annotated[str, StringConstraints(max_length=MAX_RETRY)] | None = None
    """Last value of the annotation sealcluster.io/retry that the operator has handled. A value of more than 128 characters is shortened and
    ends with its digest."""
