"""The last observation of each host, and the view that is made of all observations."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from sealcluster.core.facts import HostFacts, NodeFacts
from sealcluster.core.plan import Action, Problem
from sealcluster.core.view import INITIALIZED, JOINED, ClusterView, HostView
from sealcluster.engine.async_utils import monotonic
from sealcluster.rules.distribute_rootfs import known_rootfs_digest

if TYPE_CHECKING:
    from sealcluster.engine.observer import Observer


@dataclass
class Observation:
    """The last observation of one host. Times are monotonic seconds."""

    facts: HostFacts | None = None
    facts_from: tuple[str, int] = ("", 0)
    """Address and port at which the facts were gathered."""
    error: Problem | None = None
    host_key: str = ""
    host_key_from: tuple[str, int] = ("", 0)
    """Address and port that showed `host_key`."""
    observed_at: float = 0.0
    clock: float | None = None
    """What the host's clock showed at `observed_at`."""
    started: int = 0
    """Number of observations that were started. They may end in another order."""
    finished: int = 0
    """Number of the observation that these values come from."""
    failures: int = 0
    unreachable_since: float = 0.0
    """Start of the first failed observation in a row. Valid only beside `error`."""
    node_missing: int = 0
    """Observations of the cluster's API in a row that found no Node of this joined host."""
    node_missing_since: float = 0.0
    """Time of the first of them. Valid only beside `node_missing`."""
    first_subnet: tuple[object, str] = (None, "")
    """Latest boot and join of the host, and the pod network that its Node had first since then."""
    subnet_changed_at: float | None = None
    """When another pod network was first observed; None: it is still the first one."""
    retry_at: float = 0.0
    credentials: str = ""
    missing_certificates: tuple[str, ...] = ()
    expiry: float | None = None
    kubelet_expiry: float | None = None
    kubelet_of_former_authority: bool = False
    renewals: Mapping[str, float] = field(default_factory=dict)
    manifests: Mapping[str, tuple[str | None, float, float]] = field(default_factory=dict)
    """By file name of a static pod: digest of its manifest (None: it is missing), and when this was first and last observed."""

    etcd_down: tuple[float, float] | None = None
    """When the host was first and last observed without a healthy etcd member; None: it has one, or does not answer."""

    def track_pods(self, now: float) -> None:
        """Update `manifests` and `etcd_down` from facts observed at `now`. After a failed observation they begin anew: nobody knows what
        happened meanwhile."""
        down = self.facts is not None and (self.facts.etcd is None or not self.facts.etcd.healthy)
        self.etcd_down = (self.etcd_down[0] if self.etcd_down else now, now) if down else None
        found = {name: pod.actual for name, pod in self.facts.static_pods.items()} if self.facts is not None else {}
        before = self.manifests
        self.manifests = {
            name: (actual, before[name][1] if name in before and before[name][0] == actual else now, now) for name, actual in found.items()
        }

    def track_node(self, node: NodeFacts | None, *, reachable: bool) -> None:
        """Update what is known of the host's Node after an observation of the cluster's API."""
        since = self._member_since()
        missing = reachable and node is None and since is not None
        if missing and not self.node_missing:
            self.node_missing_since = monotonic()
        self.node_missing = self.node_missing + 1 if missing else 0
        if since is None or node is None or not node.pod_subnet:
            return
        if self.first_subnet[0] != since:
            self.first_subnet = since, node.pod_subnet
        if node.pod_subnet == self.first_subnet[1]:
            self.subnet_changed_at = None
        elif self.subnet_changed_at is None:
            self.subnet_changed_at = monotonic()

    @property
    def node_replaced(self) -> bool:
        """See `HostView`. The host was observed since the change, so it has not just booted. Pod networks that ignore the Node's subnet have no
        address of it on the host, and go on working."""
        changed = self.subnet_changed_at
        if self.facts is None or changed is None or self.observed_at <= changed or self._member_since() != self.first_subnet[0]:
            return False
        return any(_inside(address, self.first_subnet[1]) for address in self.facts.addresses)

    def _member_since(self) -> object:
        """Identity of the host's latest boot and join; None if it is not part of the cluster or cannot be observed."""
        facts = self.facts
        if facts is None or not (facts.done(JOINED) or facts.done(INITIALIZED)):
            return None
        return facts.boot_id, facts.journal.get(JOINED), facts.journal.get(INITIALIZED)


def _inside(address: str, subnet: str) -> bool:
    try:
        return ipaddress.ip_address(address) in ipaddress.ip_network(subnet)
    except ValueError:  # the cluster's API can report any text
        return False


class ObservedFacts(Mapping[str, HostFacts]):
    """The facts of every reachable host, without copying those of 2,000 hosts for each question."""

    def __init__(self, observations: Mapping[str, Observation]) -> None:
        self._observations = observations

    def __getitem__(self, name: str) -> HostFacts:
        facts = self._observations[name].facts
        if facts is None:
            raise KeyError(name)
        return facts

    def __iter__(self) -> Iterator[str]:
        return (name for name, observation in self._observations.items() if observation.facts is not None)

    def __len__(self) -> int:
        return sum(1 for _ in self)


def make_view(observer: Observer, names: Iterable[str], running: Mapping[str, Action]) -> ClusterView:
    """An immutable view with these hosts. `running`: the running actions by queue."""
    now = monotonic()
    return ClusterView(
        name=observer.desired.name,
        namespace=observer.desired.namespace,
        generation=observer.desired.generation,
        spec=observer.desired.spec,
        state=observer.state,
        hosts={name: _host_view(observer, name, now) for name in names},
        images=dict(observer.images),
        intermediate=dict(observer.intermediate),
        destinations=dict(observer.destinations),
        cluster=observer.cluster,
        pki=observer.pki,
        registry_password=observer.pki.registry_password if observer.pki else "",
        running=dict(running),
        failures=dict(observer.failures),
        now=observer.ports.clock.now(),
        monotonic=now,
        observed_for=now - observer.began,
        deleting=observer.desired.deleting,
        drained=frozenset(observer.drained),
        differences=dict(observer.differences),
        ca_hash=observer.ports.certs.ca_hash(observer.pki) if observer.pki else "",
        config_texts=dict(observer.config_texts),
        rootfs_digest=known_rootfs_digest,
        kubeconfig=observer.kubeconfig,
        kubeconfig_renewal=observer.kubeconfig_renewal,
        refused=observer.desired.refused,
        problems=observer.problems,
        hold=observer.hold,
        backups=observer.backup_store.found,
        annotations=dict(observer.desired.annotations),
        keeps_annotations=observer.desired.keeps_annotations,
        labels=dict(observer.desired.labels),
    )


def still_observed(observer: Observer, view: ClusterView) -> bool:
    """True if records, hosts and the cluster's API are as in this view, and nothing waits for another attempt."""
    known = observer.state, observer.cluster, observer.pki, observer.problems, observer.images
    if observer.failures or known != (view.state, view.cluster, view.pki, view.problems, view.images):
        return False
    return all(name in view.hosts and _same_host(seen, view.hosts[name]) for name, seen in observer.observations.items())


def _same_host(seen: Observation, host: HostView) -> bool:
    if seen.facts is None or host.facts is None or seen.facts is host.facts:
        return (seen.facts, seen.error, seen.failures) == (host.facts, host.error, host.failures)
    return replace(seen.facts, skew=host.facts.skew) == host.facts  # every measurement of the skew differs a little


def _host_view(observer: Observer, name: str, now: float) -> HostView:
    observation = observer.observations.get(name) or Observation()
    return HostView(
        name=name,
        spec=observer.host_spec(name),
        entry=observer.state.inventory.get(name),
        facts=_valid_facts(observer, name, observation),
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


def _valid_facts(observer: Observer, name: str, observation: Observation) -> HostFacts | None:
    """Ignores facts from an address that the host no longer has, and the journal of a host that belongs to another cluster."""
    facts = observation.facts
    if facts is None or observation.facts_from != _address(observer, name):
        return None
    if facts.owner is not None and facts.owner.cluster_id != observer.state.cluster_id:
        return replace(facts, journal={}, jobs={}, etcd=None, certificates={}, parts=frozenset())
    return facts


def _address(observer: Observer, name: str) -> tuple[str, int]:
    spec, entry = observer.host_spec(name), observer.state.inventory.get(name)
    if spec is not None:
        return str(spec.address), int(spec.port or observer.desired.spec.ssh.port)
    return (entry.address, entry.port) if entry is not None else ("", 0)
