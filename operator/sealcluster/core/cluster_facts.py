"""What was observed of the managed cluster through its Kubernetes API, as plain values: its Nodes, its DNS, its volumes and its add-ons.

The monitors of the engine fill these values, and rules and phases decide by them without asking the API themselves. What a host tells over SSH
is in `core.facts`. The two are apart because either source may answer while the other does not.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum, auto

from sealcluster.core.add_ons.add_on import AddOnFacts
from sealcluster.core.etcd.data_identity import DataMark
from sealcluster.core.power import HeldUp
from sealcluster.core.rollout.flag_check import Setting
from sealcluster.core.volumes import LocalVolume


@dataclass(frozen=True, slots=True)
class NodeFacts:
    """A Node of the new cluster."""

    name: str
    uid: str
    ready: bool
    version: str = ""
    """Version of the kubelet."""
    pod_subnet: str = ""
    """Addresses of its pods, in CIDR notation. Empty until the cluster has allocated them."""
    boot_id: str = ""
    """Boot ID of the host, as its kubelet last reported it."""
    addresses: frozenset[str] = frozenset()
    """Its names and addresses, as its kubelet last reported them."""
    unschedulable: bool = False
    cordoned: bool = False
    """True if we cordoned it. Nodes that others cordoned stay so."""
    has_cordon_mark: bool = False
    """True if it has the annotation of our cordon. A person's uncordon leaves that behind."""
    labels: Mapping[str, str] = field(default_factory=dict)
    taints: tuple[tuple[str, str, str], ...] = ()
    """(key, value, effect)."""
    our_labels: frozenset[str] = frozenset()
    """Keys of the labels that we set, from an annotation of the Node."""
    our_taints: frozenset[tuple[str, str]] | None = None
    """(key, effect) of the taints that we set, from an annotation of the Node; None: we never changed its taints."""
    pressure: tuple[str, ...] = ()
    """Those of its conditions ``DiskPressure``, ``MemoryPressure`` and ``PIDPressure`` that are True."""
    stale: bool = False
    """True if its kubelet has stopped reporting. One that reports NotReady still runs."""
    why_unready: str = ""
    """The message of its condition Ready, unless that is True."""
    awaits_flannel: bool = False
    """True while it has the condition ``NetworkUnavailable`` that its join has set."""


@dataclass(frozen=True, slots=True)
class LeaderLease:
    """The Lease of the scheduler or of the controller manager."""

    renewed: float
    """Seconds since the epoch, by the clock of its holder."""
    seconds: int
    """How long it is valid."""


@dataclass(frozen=True, slots=True)
class ServingRequest:
    """A kubelet's request for its serving certificate that nobody has approved or denied yet."""

    name: str
    """Name of the CertificateSigningRequest."""
    version: str
    """Its resourceVersion. A decision fails if the request has changed since."""
    node: str
    """The Node whose credentials made the request."""
    names: frozenset[str]
    """DNS names and addresses that the certificate would have. Empty if a kubelet of this Node would not ask like this."""


@dataclass(frozen=True, slots=True)
class CrowdedDns:
    """CoreDNS has several pods, and all are on one Node."""

    node: str
    pod: str
    """Name of the pod that is missed least."""
    ready: bool
    """True if even that pod is Ready."""
    tried_with: int = 0
    """Number of other Nodes that could take pods when the move of one of these pods failed; 0: none has."""
    tolerated: frozenset[tuple[str, str]] = frozenset()
    """Key and effect of the taints that the pod tolerates with any value, at least for a while."""


@dataclass(frozen=True, slots=True, order=True)
class DeprecatedApi:
    """A resource in a version of its API that Kubernetes is going to remove."""

    removed_in: int
    """The first minor version without it: 32 for v1.32."""
    api_version: str
    resource: str


class HostAnswer(Enum):
    """What a client finds at the user's own name for the API."""

    OURS = auto()
    """An API server with a certificate of the cluster's CA."""
    FOREIGN = auto()
    """A server with another certificate."""
    SILENT = auto()
    UNRESOLVED = auto()
    LOCAL = auto()
    """An address of the operator's own machine, which was not connected to."""


@dataclass(frozen=True, slots=True)
class HandEdits:
    """The fields that somebody has set in objects which kubeadm writes anew."""

    dns: tuple[str, ...] = ()
    """In CoreDNS's Deployment."""
    proxy: tuple[str, ...] = ()
    """In the settings in kube-proxy's ConfigMap."""


@dataclass(frozen=True, slots=True)
class ClusterFacts:
    """Observation of the new cluster through its API. `reachable` is False if no API server answered."""

    reachable: bool = False
    nodes: Mapping[str, NodeFacts] = field(default_factory=dict)
    ready_control_plane: frozenset[str] = frozenset()
    """Names of the hosts whose own API server answers /readyz."""
    dns_ready: bool = False
    """True if at least one CoreDNS pod is Ready, or if the cluster has no CoreDNS Deployment."""
    stale_leases: Mapping[str, str] = field(default_factory=dict)
    """The components whose Lease nobody renews, each with the words with which the API server refuses that, if it does."""
    pod_refusal: str = ""
    """The error with which the API server keeps failing to admit a new pod. The denial of a policy is none."""
    has_dns_deployment: bool = True
    crowded_dns: CrowdedDns | None = None
    address_serves: bool = False
    """True if an API server answers /readyz at the control plane's own address."""
    host_answers: Mapping[str, HostAnswer] = field(default_factory=dict)
    """By name, for `spec.endpoint.host` and `StateRecord.published_host`."""
    serving_requests: tuple[ServingRequest, ...] = ()
    """Only observed in clusters with hardened defaults."""
    drain_blockers: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By Node, why pods could not be evicted now. Only observed for the first few Nodes that are to be drained."""
    deprecated_apis: Mapping[str, frozenset[DeprecatedApi] | None] = field(default_factory=dict)
    """By control-plane host, those that were requested from its API server; None: it did not tell. Only observed before and during an upgrade."""
    local_volumes: Mapping[str, tuple[LocalVolume, ...]] = field(default_factory=dict)
    """By host. Only observed for hosts that leave or are to be drained; a host without an entry was not observed yet."""
    endangered_volumes: Mapping[str, tuple[LocalVolume, ...]] = field(default_factory=dict)
    """Like `local_volumes`, for hosts that lack data, may have been reinstalled, or are in `StateRecord.unlisted_losses`."""
    held_up: Mapping[str, HeldUp] = field(default_factory=dict)
    """By host. Only observed for the first few silent hosts with a stale Node."""
    stored_settings: tuple[Setting, ...] | None = None
    """Flags and feature gates in kubeadm's ConfigMaps, except for the defaults. Only observed before an upgrade."""
    hand_edits: HandEdits = HandEdits()
    """Only observed while an upgrade or other settings lie ahead of a control-plane host."""
    unbound_volumes: frozenset[str] = frozenset()
    """Those volumes of `StateRecord.lost_claims` that have lost their claim."""
    kubeadm_version: str = ""
    """Kubernetes version in kubeadm's stored configuration, which a joining control-plane host gets. Only observed
    while such a host waits for an upgrade of the others."""
    add_ons: Mapping[str, AddOnFacts] = field(default_factory=dict)
    """By the name of the entry in `spec.images`."""
    error: str = ""
    answered_by: str = ""
    """The host whose API server has listed the Nodes; empty for the control plane's own address."""
    data: DataMark | None = None
    """Whose data that server has."""
