"""The last observation of each host."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from sealcluster.core.facts import HostFacts, NodeFacts
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.core.plan import Problem
from sealcluster.engine.async_utils import monotonic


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
        if facts is None or not (facts.done(JOIN_JOB) or facts.done(INIT_JOB)):
            return None
        return facts.boot_id, facts.journal.get(JOIN_JOB), facts.journal.get(INIT_JOB)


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
