"""What the engine remembers of one cluster, and the views that it makes of that. All of it can be lost at any time: it is observed again."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from sealcluster.api import Host
from sealcluster.core.builtin import FLANNEL, recipe_of
from sealcluster.core.facts import ClusterFacts, HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.images import ImageInfo
from sealcluster.core.observed_cluster import is_add_on, is_pod_network
from sealcluster.core.paths import ADDRESS_UNIT
from sealcluster.core.plan import Action, Failure, Hold, Problem
from sealcluster.core.pod_network import NetworkVerdict
from sealcluster.core.ports import PKI, ApiServer, HostTarget, SshWay, Workload
from sealcluster.core.quorum import foreign_members
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.backup_store import BackupStore
from sealcluster.engine.budgets import Budgets
from sealcluster.engine.connections import FirstHostKeys, SecretCache, target
from sealcluster.engine.gate_monitor import GateMonitor
from sealcluster.engine.network_monitor import NetworkMonitor
from sealcluster.engine.observations import Observation, ObservedFacts
from sealcluster.engine.ports import Desired, Ports
from sealcluster.engine.state_store import StateStore
from sealcluster.rules.distribute_rootfs import known_rootfs_digest


@dataclass
class Knowledge:
    """The last results of `engine.observer.Observer`."""

    desired: Desired
    ports: Ports
    budgets: Budgets
    state_store: StateStore
    observations: dict[str, Observation] = field(default_factory=dict)
    cluster: ClusterFacts = field(default_factory=ClusterFacts)
    images: dict[str, tuple[ImageInfo, ...]] = field(default_factory=dict)
    intermediate: dict[str, tuple[ImageInfo, ...]] = field(default_factory=dict)
    destinations: dict[str, ImageInfo] = field(default_factory=dict)
    image_refs: tuple[tuple[str, str], ...] = ()
    failures: dict[str, Failure] = field(default_factory=dict)
    pki: PKI | None = None
    kubeconfig: str | None = None
    kubeconfig_renewal: float | None = None
    config_texts: dict[tuple[str, str, str], str] = field(default_factory=dict)
    problems: tuple[Problem, ...] = ()
    hold: Hold | None = None
    drained: set[str] = field(default_factory=set)
    differences: dict[str, tuple[str, ...]] = field(default_factory=dict)
    to_drain: tuple[str, ...] = ()
    """Hosts that the last plan wants to drain."""
    began: float = field(default_factory=monotonic)
    """Monotonic time at which this operator began to observe the cluster."""
    network: NetworkMonitor = field(default_factory=NetworkMonitor)
    gates: GateMonitor = field(default_factory=GateMonitor)
    api_observed: bool = False
    """True once `cluster` is the result of an observation."""
    retried_at: float | None = None
    """See `ObservedCluster`."""
    secrets: SecretCache = field(init=False)
    first_keys: FirstHostKeys = field(init=False)
    backup_store: BackupStore = field(init=False)
    _hosts: tuple[int, dict[str, Host]] = (0, {})
    """The spec's hosts by name, and the identity of the spec that they are of."""

    def __post_init__(self) -> None:
        self.secrets = SecretCache(self.ports.management)
        self.first_keys = FirstHostKeys(lambda: self.state)
        self.backup_store = BackupStore(self.ports.backups, self.secrets)

    def host_spec(self, name: str) -> Host | None:
        """The host in the spec, without a walk over 2,000 of them each time."""
        spec = self.desired.spec
        if self._hosts[0] != id(spec):
            self._hosts = (id(spec), {str(h.name): h for h in spec.hosts})
        return self._hosts[1].get(name)

    @property
    def state(self) -> StateRecord:
        """The state record under our fencing number."""
        return self.state_store.state

    @property
    def facts(self) -> Mapping[str, HostFacts]:
        """The last facts of each reachable host."""
        return ObservedFacts(self.observations)

    def names(self) -> tuple[str, ...]:
        """Every host of the spec and of the inventory."""
        return tuple(dict.fromkeys([*(str(h.name) for h in self.desired.spec.hosts), *self.state.inventory]))

    def workload(self, *, on_record: bool = False) -> Workload:
        """The new cluster's API, through its joined control-plane hosts, and at the control plane's own address.

        `on_record`: through those of the inventory, for when no host was observed yet.
        """
        port = int(self.desired.spec.endpoint.port)
        view = self.control_plane_view()
        foreign = foreign_members(view)
        claimed = (h for h in view.hosts.values() if h.entry is not None and h.was_control_plane)
        hosts = [h for h in (claimed if on_record else view.joined_control_plane) if h.name not in foreign]
        endpoints = [ApiServer(h.name, h.api_address, port, self._ssh_way(h, h.node_ip)) for h in hosts]
        address = self.desired.spec.endpoint.address
        serving = next((h for h in hosts if h.facts is not None and h.facts.units.get(ADDRESS_UNIT) == "active"), None)
        if address and serving is not None:
            endpoints.append(ApiServer("", str(address), port, self._ssh_way(serving, str(address))))
        assert self.pki is not None
        return self.ports.workloads.open(f"{self.desired.namespace}/{self.desired.name}", endpoints, view.server_name, self.pki)

    def _ssh_way(self, host: HostView, address: str) -> SshWay | None:
        """The way to this address through the host. There is none while SSH fails: only observations try again, with their pauses."""
        observation = self.observations.get(host.name)
        if observation is not None and observation.error is not None:
            return None

        async def reach() -> HostTarget:
            return await target(self.desired, self.secrets, host.spec, host.entry, self.first_keys)

        return SshWay(reach, address)

    def network_verdict(self) -> NetworkVerdict:
        """Return whether the network works on the hosts that are at work now."""
        if not self.api_observed:  # the first probes are under way, and an empty list of Nodes would discard them
            return NetworkVerdict()
        self.network.follow(self.desired.spec, self.state, self.cluster, built_in=self.has_built_in_network())
        return self.network.verdict()

    def has_built_in_network(self) -> bool:
        """Return True if the built-in Flannel was applied. The records tell that before any image is loaded."""
        spec, state = self.desired.spec, self.state
        images = next(iter(self.images.values()), ())
        networks = [image for image in images if recipe_of(image) and is_pod_network(spec, image)]
        names = {image.name for image in networks if not is_add_on(spec, image)}  # Cilium is judged like any other network
        names |= {name for name, record in state.images.items() if record.recipe and record.ref.startswith(f"{FLANNEL}:")}
        applied = {name for name, record in state.guests.items() if record.rc == 0}
        return any(spec.image(name) is not None for name in names & applied)

    def control_plane_view(self) -> ClusterView:
        """A view of the control-plane hosts alone: each of thousands of joins asks for it."""
        names = {name for name, entry in self.state.inventory.items() if "control-plane" in entry.roles}
        names |= {str(h.name) for h in self.desired.spec.hosts if h.is_control_plane}
        return self.view({}, tuple(name for name in self.names() if name in names))

    def view(self, running: Mapping[str, Action], names: tuple[str, ...] | None = None) -> ClusterView:
        """Everything known now, immutable. `running`: the running actions by queue. `names`: only these hosts."""
        now = monotonic()
        return ClusterView(
            name=self.desired.name,
            namespace=self.desired.namespace,
            generation=self.desired.generation,
            spec=self.desired.spec,
            state=self.state,
            hosts={name: _host_view(self, name, now) for name in (self.names() if names is None else names)},
            images=dict(self.images),
            intermediate=dict(self.intermediate),
            destinations=dict(self.destinations),
            cluster=self.cluster,
            network=self.network_verdict() if names is None else NetworkVerdict(),
            gates=self.gates.verdict,
            retried_at=self.retried_at,
            pki=self.pki,
            registry_password=self.pki.registry_password if self.pki else "",
            running=dict(running),
            failures=dict(self.failures),
            now=self.ports.clock.now(),
            monotonic=now,
            observed_for=now - self.began,
            deleting=self.desired.deleting,
            drained=frozenset(self.drained),
            differences=dict(self.differences),
            ca_hash=self.ports.certs.ca_hash(self.pki) if self.pki else "",
            config_texts=dict(self.config_texts),
            rootfs_digest=known_rootfs_digest,
            kubeconfig=self.kubeconfig,
            kubeconfig_renewal=self.kubeconfig_renewal,
            refused=self.desired.refused,
            problems=self.problems,
            hold=self.hold,
            backups=self.backup_store.found,
            annotations=dict(self.desired.annotations),
            keeps_annotations=self.desired.keeps_annotations,
            inside=self.desired.inside,
            labels=dict(self.desired.labels),
        )


def still_observed(known: Knowledge, view: ClusterView) -> bool:
    """True if records, hosts and the cluster's API are as in this view, and nothing waits for another attempt."""
    now = known.state, known.cluster, known.pki, known.problems, known.images
    if known.failures or now != (view.state, view.cluster, view.pki, view.problems, view.images):
        return False
    if known.network_verdict() != view.network or known.gates.verdict != view.gates:
        return False
    return all(name in view.hosts and _same_host(seen, view.hosts[name]) for name, seen in known.observations.items())


def _same_host(seen: Observation, host: HostView) -> bool:
    if seen.facts is None or host.facts is None or seen.facts is host.facts:
        return (seen.facts, seen.error, seen.failures) == (host.facts, host.error, host.failures)
    return replace(seen.facts, skew=host.facts.skew) == host.facts  # every measurement of the skew differs a little


def _host_view(known: Knowledge, name: str, now: float) -> HostView:
    observation = known.observations.get(name) or Observation()
    return HostView(
        name=name,
        spec=known.host_spec(name),
        entry=known.state.inventory.get(name),
        facts=_valid_facts(known, name, observation),
        error=observation.error,
        host_key=observation.host_key,
        missing_certificates=observation.missing_certificates,
        soonest_expiry=observation.expiry,
        kubelet_expiry=observation.kubelet_expiry,
        kubelet_of_former_authority=observation.kubelet_of_former_authority,
        clock=None if observation.clock is None else observation.clock + now - observation.observed_at,
        renewals=observation.renewals,
        failures=observation.failures,
        unreachable_for=now - observation.unreachable_since if observation.error is not None else 0.0,
        unchanged_for={manifest: last - first for manifest, (_, first, last) in observation.manifests.items()},
        etcd_down_for=observation.etcd_down[1] - observation.etcd_down[0] if observation.etcd_down else 0.0,
        node_missing=observation.node_missing,
        node_missing_for=now - observation.node_missing_since if observation.node_missing else 0.0,
        node_replaced=observation.node_replaced,
    )


def _valid_facts(known: Knowledge, name: str, observation: Observation) -> HostFacts | None:
    """Ignores facts from an address that the host no longer has, and the journal of a host that belongs to another cluster."""
    facts = observation.facts
    if facts is None or observation.facts_from != _address(known, name):
        return None
    if facts.owner is not None and facts.owner.cluster_id != known.state.cluster_id:
        return replace(facts, journal={}, jobs={}, etcd=None, certificates={}, parts=frozenset())
    return facts


def _address(known: Knowledge, name: str) -> tuple[str, int]:
    spec, entry = known.host_spec(name), known.state.inventory.get(name)
    if spec is not None:
        return str(spec.address), int(spec.port or known.desired.spec.ssh.port)
    return (entry.address, entry.port) if entry is not None else ("", 0)
