"""Condition types and reasons.

Reasons are grouped by the condition that reports them. The summary conditions (Ready, Reconciling, Stalled) repeat the reason of
the condition that decided them. `sealcluster.api.reasons.catalog` explains every reason and what to do about it.
"""

from enum import StrEnum


class ConditionType(StrEnum):
    """Conditions of a SealCluster, in the order of the status."""

    READY = "Ready"
    RECONCILING = "Reconciling"
    STALLED = "Stalled"
    AVAILABLE = "Available"
    PAUSED = "Paused"
    DELETING = "Deleting"
    SPEC_VALID = "SpecValid"
    CREDENTIALS_VALID = "CredentialsValid"
    HOSTS_REACHABLE = "HostsReachable"
    PREFLIGHT_PASSED = "PreflightPassed"
    IMAGE_AVAILABLE = "ImageAvailable"
    REGISTRY_AVAILABLE = "RegistryAvailable"
    CONTROL_PLANE_INITIALIZED = "ControlPlaneInitialized"
    CONTROL_PLANE_HEALTHY = "ControlPlaneHealthy"
    ETCD_HEALTHY = "EtcdHealthy"
    WORKERS_READY = "WorkersReady"
    NETWORK_HEALTHY = "NetworkHealthy"
    ENDPOINT_REACHABLE = "EndpointReachable"
    GUESTS_APPLIED = "GuestsApplied"
    CERTIFICATES_VALID = "CertificatesValid"
    DRIFTED = "Drifted"


class Reason(StrEnum):
    """All reasons of conditions, events and failures. They are stable, so tools can match on them."""

    # Ready and Available
    CLUSTER_READY = "ClusterReady"
    CONTROL_PLANE_SERVING = "ControlPlaneServing"

    # Reconciling
    INITIALIZING = "Initializing"
    PROVISIONING = "Provisioning"
    UPDATING = "Updating"
    PROGRESSING_WITH_RETRY = "ProgressingWithRetry"
    WAIT_TIMED_OUT = "WaitTimedOut"
    AWAITING_REMOVAL_APPROVAL = "AwaitingRemovalApproval"
    HOST_IN_MAINTENANCE = "HostInMaintenance"
    AWAITING_APPROVAL = "AwaitingApproval"
    OUTSIDE_MAINTENANCE_WINDOW = "OutsideMaintenanceWindow"
    AWAITING_RESTORE = "AwaitingRestore"
    STORAGE_REFUSED = "StorageRefused"

    # Paused, Deleting
    PAUSED = "Paused"
    DELETING = "Deleting"
    HOST_NOT_CLEAN = "HostNotClean"

    # Any condition without a problem
    AS_EXPECTED = "AsExpected"
    NOT_YET_OBSERVED = "NotYetObserved"

    # SpecValid
    INVALID_SPEC = "InvalidSpec"
    DUPLICATE_ADDRESS = "DuplicateAddress"
    UPGRADE_NOT_SUPPORTED = "UpgradeNotSupported"
    IMMUTABLE_FIELD = "ImmutableField"

    # CredentialsValid
    SECRET_MISSING = "SecretMissing"
    AUTHENTICATION_FAILED = "AuthenticationFailed"
    SUDO_FAILED = "SudoFailed"
    HOST_KEY_MISMATCH = "HostKeyMismatch"
    HOST_KEY_UNKNOWN = "HostKeyUnknown"

    # HostsReachable
    HOST_UNREACHABLE = "HostUnreachable"
    LOST_HOST_NEEDS_ACKNOWLEDGEMENT = "LostHostNeedsAcknowledgement"
    HOST_NOT_REPAIRED = "HostNotRepaired"
    BMC_UNAVAILABLE = "BmcUnavailable"

    # PreflightPassed
    PREFLIGHT_FAILED = "PreflightFailed"
    CLOCK_SKEW = "ClockSkew"
    DUPLICATE_HOSTNAME = "DuplicateHostname"
    DUPLICATE_MACHINE_ID = "DuplicateMachineID"
    HOST_OF_ANOTHER_CLUSTER = "HostOfAnotherCluster"
    HOST_IDENTITY_CHANGED = "HostIdentityChanged"
    NODE_ADDRESS_MISSING = "NodeAddressMissing"
    DISK_FULL = "DiskFull"
    LEFTOVERS_FOUND = "LeftoversFound"
    ADOPTION_REFUSED = "AdoptionRefused"
    ARCH_MISMATCH = "ArchMismatch"
    CHECK_SCRIPT_FAILED = "CheckScriptFailed"

    # ImageAvailable
    UNSUPPORTED_IMAGE = "UnsupportedImage"
    IMAGE_NOT_FOUND = "ImageNotFound"
    IMAGE_PULL_FAILED = "ImagePullFailed"
    IMAGE_CORRUPT = "ImageCorrupt"
    TEMPLATE_FAILED = "TemplateFailed"

    # RegistryAvailable
    DISTRIBUTION_FAILED = "DistributionFailed"
    CONTAINER_IMAGE_PULL_FAILED = "ContainerImagePullFailed"
    SCRIPT_FAILED = "ScriptFailed"
    HOST_CHANGE_FAILED = "HostChangeFailed"
    REGISTRY_FAILED = "RegistryFailed"

    # ControlPlaneInitialized
    PKI_MISSING = "PKIMissing"
    PKI_INVALID = "PKIInvalid"
    CUSTOM_CA_REFUSED = "CustomCARefused"
    PKI_EXPIRED = "PKIExpired"
    RECORDS_OUTDATED = "RecordsOutdated"
    STATE_UNREADABLE = "StateUnreadable"
    KUBEADM_INIT_FAILED = "KubeadmInitFailed"
    STATE_CONFLICT = "StateConflict"
    FENCED = "Fenced"
    NEEDS_COMMAND_LINE = "NeedsCommandLine"
    NO_OPERATOR = "NoOperator"

    # ControlPlaneHealthy, EtcdHealthy
    CONTROL_PLANE_UNHEALTHY = "ControlPlaneUnhealthy"
    KUBEADM_JOIN_FAILED = "KubeadmJoinFailed"
    KUBEADM_UPGRADE_FAILED = "KubeadmUpgradeFailed"
    ETCD_UNHEALTHY = "EtcdUnhealthy"
    ETCD_FULL = "EtcdFull"
    ETCD_CORRUPT = "EtcdCorrupt"
    ETCD_MEMBERS_DIFFER = "EtcdMembersDiffer"
    DEFRAGMENTATION_FAILED = "DefragmentationFailed"
    QUORUM_AT_RISK = "QuorumAtRisk"
    RESTORE_FAILED = "RestoreFailed"
    SNAPSHOT_FAILED = "SnapshotFailed"
    BACKUP_FAILED = "BackupFailed"

    # WorkersReady, EndpointReachable
    NODES_NOT_READY = "NodesNotReady"
    HOST_UNHEALTHY = "HostUnhealthy"
    HOST_NEEDS_REPAIR = "HostNeedsRepair"
    NODE_PRESSURE = "NodePressure"
    SETTINGS_FAILED = "SettingsFailed"
    HOST_SCRIPT_FAILED = "HostScriptFailed"
    TASK_FAILED = "TaskFailed"
    REBOOT_FAILED = "RebootFailed"
    DRAIN_BLOCKED = "DrainBlocked"
    GATE_CLOSED = "GateClosed"
    DATA_NEEDS_ACKNOWLEDGEMENT = "DataNeedsAcknowledgement"
    DATA_IN_THE_WAY = "DataInTheWay"
    ENDPOINT_UNREACHABLE = "EndpointUnreachable"

    # NetworkHealthy
    NETWORK_UNHEALTHY = "NetworkUnhealthy"

    # GuestsApplied
    GUEST_FAILED = "GuestFailed"
    ADD_ON_NEEDS_CONSENT = "AddOnNeedsConsent"
    ADD_ON_FAILED = "AddOnFailed"
    ADD_ON_UNHEALTHY = "AddOnUnhealthy"

    # CertificatesValid
    CERTIFICATE_FAILED = "CertificateFailed"
    CERTIFICATE_EXPIRING = "CertificateExpiring"

    # Drifted
    DRIFT_FOUND = "DriftFound"

    # Bugs of SealCluster
    INTERNAL_ERROR = "InternalError"
