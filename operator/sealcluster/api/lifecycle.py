"""Certificate lifetimes, rollout limits and the deletion policy."""

import re
from collections.abc import Mapping
from enum import StrEnum
from typing import Annotated, Any

from pydantic import AfterValidator, Field, Strict, model_validator

from sealcluster.api.base import ApiModel, Immutable, ScalarRule
from sealcluster.api.gates import Gate
from sealcluster.api.hosts import Host
from sealcluster.api.messages import matching
from sealcluster.api.references import KeyRef, SecretRef
from sealcluster.api.scalars import MAX_HOSTS, Duration, Flag, Labels

CA_FIELDS = {name: f"spec.certificates.{name}SecretRef" for name in ("ca", "etcd", "proxy")}
"""The field for each CA that a user can supply, by Cluster API's name of that CA."""
CA_KEYS = ("tls.crt", "tls.key")


class DeletionPolicy(StrEnum):
    """What happens to the hosts when the SealCluster is deleted."""

    RETAIN = "Retain"
    RESET = "Reset"


class Certificates(ApiModel):
    """Lifetime and names of the control plane's certificates."""

    validity: Duration = "10y"
    """Lifetime of certificates issued from now on, at most caValidity. They are renewed after two thirds of it.
    Numbers with units, such as 1h30m: y (365 days), w, d, h, m (minutes) or s."""

    ca_validity: Annotated[Duration, Immutable("the CAs were created with it")] = "100y"
    """Lifetime of the CAs that SealCluster creates.
    Numbers with units, such as 1h30m: y (365 days), w, d, h, m (minutes) or s."""

    extra_sans: Annotated[
        tuple[
            Annotated[
                str,
                matching(
                    r"^(\*\.)?[a-zA-Z0-9]([-a-zA-Z0-9.]*[a-zA-Z0-9])?$",
                    "must be an IPv4 address or a DNS name, such as api.example.com or *.example.com",
                    max_length=253,
                ),
            ],
            ...,
        ],
        Field(max_length=64),
    ] = ()
    """Additional DNS names, in lower case, and IPv4 addresses (subject alternative names) in the API servers' certificates. New ones are applied
    at once."""

    ca_secret_ref: SecretRef | None = None
    """Secret with your own CA for Kubernetes: its certificate and issuers in tls.crt, and its key in tls.key. It takes effect when the cluster
    is created, and when its CAs are rotated. Default: SealCluster creates the CA."""

    etcd_secret_ref: SecretRef | None = None
    """Secret with your own CA for etcd, in the form of caSecretRef. It must be a separate CA."""

    proxy_secret_ref: SecretRef | None = None
    """Secret with your own CA for the front proxy, in the form of caSecretRef. It must be a separate CA."""

    @property
    def ca_secrets(self) -> dict[str, str]:
        """The Secret of each CA that the user supplies, by the CA's name."""
        references = {"ca": self.ca_secret_ref, "etcd": self.etcd_secret_ref, "proxy": self.proxy_secret_ref}
        return {name: str(reference.name) for name, reference in references.items() if reference is not None}


class Drain(ApiModel):
    """How a Node is drained before its host is removed."""

    timeout: Duration = "5m"
    """How long evictions may fail before manual action is requested (reason DrainBlocked). SealCluster keeps retrying.
    Numbers with units, such as 1h30m: y (365 days), w, d, h, m (minutes) or s."""

    delete_empty_dir_data: Flag = True
    """Whether to evict pods with emptyDir volumes, whose data is then lost. If false, such pods block the drain."""

    force: Flag = False
    """Whether to evict pods that no controller will recreate. If false, such pods block the drain."""


class Task(ApiModel):
    """Script for the operating system of every host, such as for security updates, a kernel or a driver."""

    config_map_key_ref: KeyRef
    """Key of a ConfigMap with the script. Every host runs it once like a host script, after its Node has been drained. It runs again when its text
    changes, and after an interruption. To ask for a reboot, it creates the file /run/sealcluster-reboot."""

    timeout: Duration = "30m"
    """How long the script may run on a host.
    Numbers with units, such as 1h30m: y (365 days), w, d, h, m (minutes) or s."""


class Reboot(StrEnum):
    """When hosts are rebooted."""

    NEVER = "Never"
    IF_REQUIRED = "IfRequired"


class Window(ApiModel):
    """Time in which updates may begin."""

    schedule: Annotated[
        str,
        matching(
            r"^\S+( \S+){4}$",
            "must be the five fields of cron with one space between them, such as 0 22 * * sat",
            max_length=128,
        ),
    ]
    """Times at which the window opens, in cron's format as in CronJobs: minute, hour, day of the month, month and day of the week. For example,
    0 22 * * sat means Saturdays at 22:00."""

    duration: Duration
    """How long the window stays open.
    Numbers with units, such as 1h30m: y (365 days), w, d, h, m (minutes) or s."""

    time_zone: Annotated[
        str,
        matching(r"^[A-Za-z0-9_+-]+(/[A-Za-z0-9_+-]+)*$", "must be a time zone such as Europe/Berlin", max_length=64),
    ] = "UTC"
    """Time zone of the schedule, such as Europe/Berlin."""


class Approval(StrEnum):
    """Whether a person approves updates."""

    AUTOMATIC = "Automatic"
    MANUAL = "Manual"


class RemovalApproval(StrEnum):
    """Which removals of hosts a person approves. Each value is stricter than the one before it."""

    NEVER = "Never"
    LARGE = "Large"
    ALWAYS = "Always"


class LocalVolumePolicy(StrEnum):
    """What happens before a host leaves that has the only copy of a volume."""

    ACKNOWLEDGE = "Acknowledge"
    WARN = "Warn"


_MAX_UNAVAILABLE_MESSAGE = "must be a number from 1 to 2000 without quotes, or a percentage from 1% to 100%"


def _check_max_unavailable(value: int | str) -> int | str:
    valid = 1 <= value <= MAX_HOSTS if isinstance(value, int) else re.fullmatch("(100|[1-9][0-9]?)%", value) is not None
    if not valid:
        raise ValueError(_MAX_UNAVAILABLE_MESSAGE)
    return value


class Rollout(ApiModel):
    """How hosts are drained, updated and removed from the cluster."""

    max_unavailable: Annotated[
        Annotated[int, Strict()] | str,
        AfterValidator(_check_max_unavailable),
        Field(json_schema_extra={"x-kubernetes-int-or-string": True}),
        ScalarRule(
            f"type(self) == int ? self >= 1 && self <= {MAX_HOSTS} : self.matches('^(100|[1-9][0-9]?)%$')",
            _MAX_UNAVAILABLE_MESSAGE,
        ),
    ] = 1
    """Maximum number of hosts that are drained at the same time, control-plane hosts included: a number, or a percentage of the number
    of workers, rounded down to at least one host. Hosts that are down, or have left to join again, count too."""

    topology_key: Annotated[str, Field(min_length=1, max_length=317)] | None = None
    """A label that every worker has in spec.hosts, such as its rack. Only workers with one value of it are out of service at a time, up to
    maxUnavailable. They pass the gates together, so replicas of your storage must be spread over its values. Default: hosts with different
    values of topology.kubernetes.io/zone are not drained at the same time."""

    drain: Drain = Drain()
    """How Nodes are drained."""

    gates: Annotated[tuple[Gate, ...], Field(max_length=16)] | None = None
    """Objects of the cluster that must be healthy before the next host is drained for an update, a reboot, its maintenance or its removal, such as
    the volumes of a replicated storage. With such gates, these hosts go one at a time, or in batches by topologyKey. A repair waits only if it
    drains a Ready Node, and renewals of certificates never do. The gate for applications needs no entry: builtIn: Applications only tunes it."""

    hold: Labels | None = None
    """Labels that select the workers to hold back, as in a nodeSelector: a worker must have them all in spec.hosts. Held workers keep their pods,
    repairs and certificates, but get no update, host script, task or reboot, and the cluster is Ready without these. Remove the field, or a
    worker's label, to let them follow. It may not select a control-plane host. Default: no worker is held."""

    local_volumes: LocalVolumePolicy | None = None
    """What happens before a host is removed, renamed or given another role while it holds the only copy of a PVC's data. Acknowledge: it waits for an
    annotation that names the host; the status has the command. Warn: it begins at once. Default: Acknowledge."""

    windows: Annotated[tuple[Window, ...], Field(max_length=16)] = ()
    """Times in which the update of a host may begin, whatever it consists of, and that of the pod network. An update that has begun is
    finished. Default: at any time."""

    approval: Approval = Approval.AUTOMATIC
    """Whether updates begin by themselves. Manual: they wait until a person approves them with an annotation; the status has the command. Every
    change of the rootfs or patch images, settings, host scripts, task or pod network needs a new approval. Other add-ons need none,
    and nor do reboots that the operating system asks for."""

    removal_approval: RemovalApproval | None = None
    """Which edits of spec.hosts wait until a person approves them with an annotation; the status has the command. Large: those that shrink the
    control plane, replace several of its hosts, remove more than one worker and more than a quarter of them, or remove a host and keep none
    that takes ordinary pods. Always: those that remove any host. A new name or role removes a host too. A laxer value counts only for later
    edits, and the operator's settings may be stricter. Default: Large."""

    removal_period: Duration | None = None
    """With removalApproval Large, the machines that were removed within this period count together with those that an edit removes, so that
    several small edits cannot add up to a large removal. Default: 24h.
    Numbers with units, such as 1h30m: y (365 days), w, d, h, m (minutes) or s."""

    task: Task | None = None
    """Script that runs once on every host, on up to maxUnavailable at a time. Updates of Kubernetes, its settings and a reboot share the same drain."""

    reboot: Reboot = Reboot.NEVER
    """Whether hosts are rebooted, one after another and drained. IfRequired: when the operating system asks for it, with the file
    /run/reboot-required (Debian, Ubuntu) or /run/reboot-needed (SUSE), or with the command needs-restarting (Red Hat and relatives). Never: only
    people reboot hosts, and scripts that create the file /run/sealcluster-reboot."""

    @model_validator(mode="before")
    @classmethod
    def _refuse_nulls_in_hold(cls, data: Any) -> Any:
        """Refuses a label without a value. Dropping it, like any other null, would select other workers."""
        hold = data.get("hold") if isinstance(data, Mapping) else None
        if isinstance(hold, Mapping) and None in hold.values():
            raise ValueError('hold: has a label without a value: give it one, or "" for the empty value')
        return data

    def holds(self, host: Host) -> bool:
        """Returns True if `hold` selects this host."""
        return bool(self.hold) and host.has_labels(self.hold or {})

    @property
    def built_in_gate(self) -> Gate | None:
        """The entry that tunes the gate for applications, if there is one."""
        return next((gate for gate in self.gates or () if gate.built_in is not None), None)

    @property
    def object_gates(self) -> tuple[Gate, ...]:
        """All entries of `gates`, so that their numbers stay, if any selects objects; otherwise none."""
        gates = self.gates or ()
        return gates if any(gate.built_in is None for gate in gates) else ()
