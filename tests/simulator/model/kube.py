"""State of one Kubernetes cluster as in its API: nodes, bootstrap tokens, add-ons. Its processes are in `control_plane`."""

from __future__ import annotations

from dataclasses import dataclass, field
from ipaddress import IPv4Network

from sealcluster.api import Network
from sealcluster.core.cluster_facts import DeprecatedApi, ServingRequest
from sealcluster.core.objects import ObjectId
from simulator.clock import true_time
from simulator.model.etcd import EtcdCluster
from simulator.model.kube_proxy import ProxyDaemonSet
from simulator.model.objects import StoredObject

Taint = tuple[str, str, str]
CONTROL_PLANE_TAINT: Taint = ("node-role.kubernetes.io/control-plane", "", "NoSchedule")
KUBECTL = "kubectl"
NODE_GRACE = 40.0
"""Seconds without a heartbeat until a Node is NotReady."""


@dataclass
class ModelNode:
    """A Node object."""

    name: str
    uid: str
    machine: str
    version: str
    control_plane: bool
    pod_subnet: str = ""
    arch: str = "amd64"
    awaits_agent: bool = False
    """True while the pod network's agent withholds the CNI configuration."""
    tunnel_address: str = ""
    """Where the other hosts send the traffic for its pods. Its agent of the pod network writes it when it starts."""
    boot_id: str = ""
    addresses: frozenset[str] = frozenset()
    """Its name and its address."""
    cordoned_by: str = ""
    """The field manager that has set `spec.unschedulable`; empty while the Node takes pods."""
    has_cordon_mark: bool = False
    """True while it has SealCluster's annotation, which kubectl leaves alone."""
    is_drained: bool = False
    """True from the eviction of its last pod until it is uncordoned."""
    reopened_at: float | None = None
    """When a person uncordoned it, unless it has been drained since."""
    labels: dict[str, str] = field(default_factory=dict)
    taints: tuple[Taint, ...] = ()
    our_labels: frozenset[str] = frozenset()
    our_taints: frozenset[tuple[str, str]] | None = None
    healthy_since: float | None = None
    """Time since which its kubelet has been healthy. None: it is not."""
    seen_at: float = 0.0
    """Time of the last heartbeat."""
    ready_delay: float = 0.0
    ready: bool = False
    stale: bool = False
    pods: int = 0
    """Number of pods to evict."""
    pressure: tuple[str, ...] = ()
    freed_at: float = 0.0
    """When its pods went after it was tainted as out of service; 0: they have not."""

    @property
    def unschedulable(self) -> bool:
        """Setting it does what `kubectl cordon` or `kubectl uncordon` does."""
        return bool(self.cordoned_by)

    @unschedulable.setter
    def unschedulable(self, value: bool) -> None:
        if value:
            self.cordoned_by = self.cordoned_by or KUBECTL
        elif self.cordoned_by:
            self.cordoned_by, self.is_drained, self.reopened_at = "", False, true_time()

    @property
    def cordoned(self) -> bool:
        """True if the cordon is SealCluster's."""
        return self.cordoned_by not in ("", KUBECTL)


@dataclass
class ModelKube:
    """Content of one cluster's etcd."""

    owner: str
    """Cluster ID in the machine's owner file when `kubeadm init` ran."""
    ca: str
    """CA certificate in PEM format. It identifies the cluster."""
    domain: str
    port: int
    version: str
    etcd: EtcdCluster
    nodes: dict[str, ModelNode] = field(default_factory=dict)
    tokens: dict[str, float] = field(default_factory=dict)
    """Bootstrap tokens and their expiry (correct Unix time)."""
    settings: str = ""
    """kubeadm's documents, if they have changed since the cluster was created."""
    first_settings: str = ""
    """Those with which it was created."""
    networks: dict[str, str] = field(default_factory=lambda: Network().subnets)
    """podSubnet and serviceSubnet of these documents."""
    api_server_files: dict[str, bytes] = field(default_factory=dict)
    """The files that these documents name, by path."""
    cluster_configuration: str = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
    """What kubeadm has stored, as far as SealCluster changes it without kubeadm."""
    writes: int = 0
    """Number of writes of a client that were acknowledged."""
    configured: bool = False
    """True once kubeadm has uploaded its configuration. No host can join earlier."""
    proxies: dict[str, float] = field(default_factory=dict)
    """Machine to the time from which its kube-proxy runs."""
    proxy_set: ProxyDaemonSet = field(default_factory=ProxyDaemonSet)
    proxies_replaced_at: list[float] = field(default_factory=list)
    """When each pod of kube-proxy's latest rollout runs."""
    drained_without_proxy: set[str] = field(default_factory=set)
    """Nodes whose pods were evicted during such a rollout."""
    dns_nodes: list[str] = field(default_factory=list)
    """Nodes of the two pods of CoreDNS. Empty until kubeadm's latest Deployment has pods."""
    dns_pinned: bool = False
    """True if the scheduler has no other Node for a pod of CoreDNS than its present one."""
    dns_tried_with: int = 0
    dns_evictions: int = 0
    cni: bool = False
    network_deleted: bool = False
    """True if somebody has deleted the pod network's DaemonSet. Nodes stay Ready, because its files stay on the hosts."""
    guests: set[str] = field(default_factory=set)
    """Names of the applied applications."""
    objects: dict[ObjectId, StoredObject] = field(default_factory=dict)
    """What add-ons, Helm and people have applied."""
    crashing_workloads: dict[str, str] = field(default_factory=dict)
    """Name of a Deployment or DaemonSet to the last line of its pods, which crash."""
    blocked_evictions: dict[str, str] = field(default_factory=dict)
    """Node name to the reason why a disruption budget blocks evictions."""
    deprecated_requests: dict[tuple[str, DeprecatedApi], float] = field(default_factory=dict)
    """When a deprecated API was last requested from the API server of a host."""
    without_metrics: set[str] = field(default_factory=set)
    """Hosts whose API server does not answer to requests for its metrics."""
    driver_detaches: bool = True
    """False while the driver of the network volumes is down."""
    signing_duration: float = 365 * 86400.0
    """Seconds for which the certificates are valid that the cluster signs for kubelets."""
    serving_bootstrap: bool = False
    """True if kubelets ask the cluster for their serving certificates."""
    serving_requests: dict[str, ServingRequest] = field(default_factory=dict)
    """Undecided requests, by name."""
    serving: dict[str, frozenset[str]] = field(default_factory=dict)
    """Names in each kubelet's approved serving certificate, by Node."""
    encrypted_at: float = 0.0
    """When all Secrets were last written again."""
    token_secrets: dict[str, str] = field(default_factory=dict)
    """By Secret with a service-account token: the key that has signed it."""
    reverted: set[str] = field(default_factory=set)
    """Machines that have gone back in time. Their old keys are nobody's fault until the cluster is Ready again."""
    pod_tokens: dict[str, tuple[float, dict[str, float]]] = field(default_factory=dict)
    """By machine: when its kubelet started, and until when its pods may use tokens of each key."""
    admins_bound: bool = False
    """True if the group kubeadm:cluster-admins has its role. From v1.29 on, admin.conf has no rights without it."""
    former_etcd: list[EtcdCluster] = field(default_factory=list)
    """Clusters that restores and rebuilds have replaced. Machines that still have their data go on with them."""
    leases: dict[str, float] = field(default_factory=dict)
    """When the Leases of scheduler and controller manager were last renewed, by the clocks of their holders."""
    deleted_addons: set[str] = field(default_factory=set)
    """A fault: ``coredns`` and ``kube-proxy``, if somebody has deleted their workloads. The rules of kube-proxy stay."""
    pod_refusal: str = ""
    """A fault: the error with which the API server answers every new pod."""
    namespace_refusals: dict[str, str] = field(default_factory=dict)
    """A fault: the same for single namespaces, which a dead webhook selects."""
    dead_webhook: str = ""
    """A fault: the name of an admission webhook that gets the writes of Leases and does not answer."""
    canary_history: list[tuple[float, tuple[int, ...]]] = field(default_factory=list)
    """When the canary Service was written, and its ports since then. Without ports it does not exist."""
    service_refusal: str = ""
    """A fault: the words with which a quota or a policy refuses each write of a Service."""
    _uids: int = 0
    _names_by_subnet: dict[str, str] = field(default_factory=dict)

    def add_node(self, name: str, machine: str, *, control_plane: bool, taints: tuple[Taint, ...], arch: str) -> ModelNode:
        """Register a Node. A kubelet with the name of an existing Node takes it over."""
        node = self.nodes.get(name)
        if node is None:
            self._uids += 1
            pods = IPv4Network(self.networks["podSubnet"].partition(",")[0])
            uid, subnet = f"uid-{self.etcd.id[:8]}-{self._uids}", f"{pods[self._uids * 256 % pods.num_addresses]}/24"
            node = ModelNode(name, uid, machine, self.version, control_plane, subnet, arch, taints=taints)
            self.nodes[name] = node
        node.machine = machine
        node.control_plane = node.control_plane or control_plane
        return node

    def refusal_in(self, namespace: str) -> str:
        """Return the error with which a new pod of this namespace is answered; empty if it is admitted."""
        return self.pod_refusal or self.namespace_refusals.get(namespace, "")

    def node_with_subnet(self, subnet: str) -> ModelNode | None:
        """Return the Node whose pods have addresses from this network. Thousands of hosts ask, so it remembers the names."""
        node = self.nodes.get(self._names_by_subnet.get(subnet, ""))
        if node is not None and node.pod_subnet == subnet:
            return node
        self._names_by_subnet = {node.pod_subnet: name for name, node in self.nodes.items()}
        return self.nodes.get(self._names_by_subnet.get(subnet, ""))

    def request_serving_certificate(self, node: str, names: frozenset[str]) -> None:
        """A kubelet asks for its serving certificate."""
        self._uids += 1
        name = f"csr-{self._uids}"
        self.serving_requests[name] = ServingRequest(name, "1", node, names)

    def schedule_dns(self) -> None:
        """Give the pods of CoreDNS Nodes. Those of a new Deployment share the first one; a successor prefers another."""
        able = [name for name, node in self.nodes.items() if node.ready and not node.unschedulable]
        if able and not self.dns_nodes:
            self.dns_nodes = [able[0]] * 2
        for place, name in enumerate(self.dns_nodes if able else ()):
            if name not in self.nodes:
                self.dns_nodes[place] = min(able, key=self.dns_nodes.count)

    def canary_ports(self, moment: float) -> tuple[int, ...]:
        """Return the ports that the canary Service had at this time."""
        return next((ports for since, ports in reversed(self.canary_history) if since <= moment), ())

    def token_valid(self, token: str, now: float) -> bool:
        """True if the API accepts this bootstrap token."""
        return self.tokens.get(token, 0.0) > now
