"""Observes hosts, records and the new cluster's API, and remembers the last result. All of it can be lost at any time: it is observed again."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from sealcluster.api import DeletionPolicy, Host
from sealcluster.core.errors import SealError, TerminalError, TransientError
from sealcluster.core.facts import ClusterFacts, HostFacts, ServingRequest
from sealcluster.core.generation import Generation
from sealcluster.core.images import ImageInfo
from sealcluster.core.paths import ADDRESS_UNIT
from sealcluster.core.plan import CONNECT, Action, Failure, Hold, Problem
from sealcluster.core.ports import PKI, Endpoint, Fence, HostPort, HostTarget, Workload
from sealcluster.core.quorum import foreign_members
from sealcluster.core.state import StateRecord
from sealcluster.core.view import BOOT_TIME, ClusterView
from sealcluster.engine.async_utils import Coalesced, decisive_error, monotonic
from sealcluster.engine.backoff import delay
from sealcluster.engine.backup_store import BackupStore
from sealcluster.engine.budgets import Budgets
from sealcluster.engine.connections import FirstHostKeys, SecretCache, remedy_for_swap, ssh_secrets, target
from sealcluster.engine.facts_query import facts_query
from sealcluster.engine.observations import Observation, ObservedFacts, make_view
from sealcluster.engine.observed_certificates import judge_certificates
from sealcluster.engine.ports import Desired, Ports
from sealcluster.engine.state_store import StateStore

log = logging.getLogger("sealcluster.engine")

NODES_SETTLE = 60.0
"""Seconds after the last change of the ready nodes during which their kubelets may still ask for certificates."""
FORECAST, FORECASTS = 120.0, 10
"""Seconds between looks for what would block planned drains, and the number of hosts that are looked at."""
BOOT_POLL = 5.0
"""Longest pause in seconds between two attempts to reach a host that probably reboots for its update."""
RENEWALS = 300.0
"""Seconds between looks for renewals. A kubelet waits 15 minutes for an answer before it asks again."""


@dataclass
class Observer:
    """Everything known of one cluster."""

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
    stale: set[str] = field(default_factory=set)
    """Hosts to observe again at the end of this pass, because their last observation is out of date."""
    connections: dict[str, HostPort] = field(default_factory=dict)
    began: float = field(default_factory=monotonic)
    """Monotonic time at which this operator began to observe the cluster."""
    secrets: SecretCache = field(init=False)
    first_keys: FirstHostKeys = field(init=False)
    backup_store: BackupStore = field(init=False)
    _observe_nodes: Coalesced = field(init=False)
    _hosts: tuple[int, dict[str, Host]] = (0, {})
    """The spec's hosts by name, and the identity of the spec that they are of."""
    _started: int = 0
    _finished: int = 0
    _ready_nodes: frozenset[str] = frozenset()
    _nodes_changed_at: float = float("-inf")
    _requests_at: float = float("-inf")
    _blockers_at: float = float("-inf")

    def __post_init__(self) -> None:
        self.first_keys = FirstHostKeys(lambda: self.state)
        self.secrets = SecretCache(self.ports.management)
        self.backup_store = BackupStore(self.ports.backups, self.secrets)
        self._observe_nodes = Coalesced(self._observe_cluster)

    def host_spec(self, name: str) -> Host | None:
        """The host in the spec, without a walk over 2,000 of them each time."""
        spec = self.desired.spec
        if self._hosts[0] != id(spec):
            self._hosts = (id(spec), {str(h.name): h for h in spec.hosts})
        return self._hosts[1].get(name)

    def reset_backoff(self) -> None:
        """Retry everything that failed now, because something was changed or a person asked for it."""
        self.secrets.forget()
        self.failures.clear()
        self._blockers_at = float("-inf")
        for observation in self.observations.values():
            observation.retry_at = 0.0
            observation.failures = 0

    # --- what the executor needs -------------------------------------------------------------------------------
    @property
    def state(self) -> StateRecord:
        """The state record under our fencing number."""
        return self.state_store.state

    @property
    def facts(self) -> Mapping[str, HostFacts]:
        """The last facts of each reachable host."""
        return ObservedFacts(self.observations)

    @property
    def fence(self) -> Fence:
        """What hosts are shown with each job."""
        generation = Generation.parse(self.state.generation)
        if generation is not None and self.pki is not None:
            generation = generation.proven(self.pki.sa[1])
        return Fence(self.state.cluster_id, self.state.fence, generation)

    def port(self, host: str) -> HostPort:
        """The connection to a host that was observed."""
        return self.connections[host]

    def workload(self) -> Workload:
        """The new cluster's API, through its joined control-plane hosts, and at the control plane's own address."""
        port = int(self.desired.spec.endpoint.port)
        view = self._control_plane_view()
        foreign = foreign_members(view)
        hosts = [h for h in view.joined_control_plane if h.name not in foreign]
        endpoints = [Endpoint(h.name, h.api_address, port) for h in hosts]
        address = self.desired.spec.endpoint.address
        if address and any(h.facts is not None and h.facts.units.get(ADDRESS_UNIT) == "active" for h in hosts):
            endpoints.append(Endpoint("", str(address), port))
        assert self.pki is not None
        return self.ports.workloads.open(f"{self.desired.namespace}/{self.desired.name}", endpoints, view.server_name, self.pki)

    # --- observing ---------------------------------------------------------------------------------------------
    def names(self) -> tuple[str, ...]:
        """Every host of the spec and of the inventory."""
        return tuple(dict.fromkeys([*(str(h.name) for h in self.desired.spec.hosts), *self.state.inventory]))

    async def observe_all(self, skip: frozenset[str] = frozenset()) -> None:
        """Observe records, all hosts and the cluster's API."""
        await self.load_records()
        names = self.names()
        for gone in self.observations.keys() - set(names):
            del self.observations[gone]
        await self.observe_hosts(name for name in names if name not in skip)
        if self.first_keys.recorded(self.state, self.desired.spec) != self.state:
            await self._record_keys()
        await self._keep_secrets()
        await self.observe_cluster()

    async def observe_hosts(self, names: Iterable[str]) -> None:
        """Observe these hosts side by side. A key that was accepted on first use is on record when this returns."""
        try:
            async with asyncio.TaskGroup() as group:
                for name in names:
                    group.create_task(self.observe(name))
        except ExceptionGroup as errors:
            raise decisive_error(errors) from errors
        if self.first_keys.news:
            await self._record_keys()

    async def _record_keys(self) -> None:
        if self.state_store.read_only:
            return
        await self.state_store.update(lambda state: self.first_keys.recorded(state, self.desired.spec))
        self.first_keys.forget_news()

    async def _keep_secrets(self) -> None:
        """With `deletionPolicy: Reset`, hosts are cleaned even if the Secrets for SSH are deleted together with the SealCluster."""
        if self.state_store.read_only or self.desired.deleting:
            return
        reset = self.desired.spec.deletion_policy is DeletionPolicy.RESET
        try:
            await self.ports.management.keep_secrets(ssh_secrets(self.desired.spec, self.state) if reset else frozenset())
        except SealError as error:  # the cluster does not need the copies now; the next observation tries again
            log.warning("copying the Secrets for SSH: %s", error, extra={"cluster": f"{self.desired.namespace}/{self.desired.name}"})

    async def load_records(self) -> None:
        """Load the certificate authorities, the kubeconfig, and texts that the spec refers to."""
        problems: list[Problem] = []
        texts = False
        try:
            before, self.pki = self.pki, await self.ports.management.load_pki()
            if before != self.pki:  # no plan may see new authorities beside what hosts lacked under the former ones
                self.check_certificates()
            self.kubeconfig = await self.ports.management.load_kubeconfig()
            self.kubeconfig_renewal = (
                self.ports.certs.kubeconfig_renewal(self.pki, self.kubeconfig) if self.pki and self.kubeconfig else None
            )
            texts = True
            for place in self._texts():
                self.config_texts[place] = await self.ports.management.text(*place)
        except TransientError as error:
            if self.pki is None or any(place not in self.config_texts for place in self._texts()):
                raise  # nobody may decide without records that were never read
            log.info(
                "%s; continuing with what was read last", error.message, extra={"cluster": f"{self.desired.namespace}/{self.desired.name}"}
            )
            return
        except TerminalError as error:
            problems.append(Problem(error.reason, error.message, remedy=error.remedy, cluster=True, missing_text=texts))
        self.problems = tuple(problems)

    def _texts(self) -> tuple[tuple[str, str, str], ...]:
        """Places of the texts that the spec refers to. Cleaning needs none."""
        return () if self.desired.deleting else tuple(self.desired.spec.referenced_texts())

    async def observe(self, name: str) -> None:
        """Observe one host. An error is kept as the reason why it is unreachable."""
        observation = self.observations.setdefault(name, Observation())
        observation.started += 1
        number = observation.started
        now = monotonic()
        spec = self.host_spec(name)
        entry = self.state.inventory.get(name)
        if entry is None:
            self.drained.discard(name)
            self.differences.pop(name, None)
        if spec is None and entry is None:
            self.observations.pop(name, None)
            return
        reach: HostTarget | None = None
        connection: HostPort | None = None
        try:
            observation.observed_at = now
            reach = await target(self.desired, self.secrets, spec, entry, self.first_keys)
            if entry is None and observation.facts is not None and observation.host_key_from == (reach.address, reach.port):
                # Released a moment ago and still in the spec: it is the machine that we know.
                reach = replace(reach, keys=replace(reach.keys, pinned=reach.keys.pinned or observation.host_key))
            if observation.error is not None and now < observation.retry_at and reach.credentials.version == observation.credentials:
                return
            observation.credentials = reach.credentials.version
            async with self.budgets.observe:
                connection = self.ports.hosts.host(reach)
                self.connections[name] = connection
                facts = await connection.facts(facts_query(self, name))
        except SealError as error:
            if number >= observation.finished:
                self._failed(name, observation, error, number, now)
            return
        finally:
            if reach is not None and connection is not None:
                if connection.host_key:
                    observation.host_key, observation.host_key_from = connection.host_key, (reach.address, reach.port)
                self.first_keys.learn(reach, connection.host_key, connection.bastion_key, claimed=entry is not None)
        if number < observation.finished:
            return  # an observation that began later was faster
        observation.finished = number
        observation.facts, observation.facts_from = facts, (reach.address, reach.port)
        observation.clock = self.ports.clock.now() + facts.skew - (monotonic() - observation.observed_at)
        observation.error, observation.failures, observation.retry_at = None, 0, 0.0
        observation.track_pods(now)
        judge_certificates(self, name, observation)
        ours = observation.facts.owner is not None and observation.facts.owner.cluster_id == self.state.cluster_id
        if ours and observation.facts.fence > self.state.fence:
            await self.state_store.raise_fence(observation.facts.fence)

    def _failed(self, name: str, observation: Observation, error: SealError, number: int, now: float) -> None:
        observation.finished = number
        observation.failures += 1
        observation.unreachable_since = now if observation.error is None else observation.unreachable_since
        terminal = isinstance(error, TerminalError)
        entry = self.state.inventory.get(name)
        boots = entry is not None and entry.drained_for_update and not terminal and now - observation.unreachable_since < BOOT_TIME
        pause = delay(error.reason, observation.failures, terminal=terminal, jitter=self.ports.random())
        observation.retry_at = now + (min(pause, BOOT_POLL) if boots else pause)
        remedy = remedy_for_swap(error, self.state, self.host_spec(name)) or error.remedy
        observation.error = Problem(error.reason, error.message, name, CONNECT, remedy, terminal=terminal)
        observation.facts = None
        observation.track_pods(now)

    def check_certificates(self) -> None:
        """Compare the observed certificates of all hosts with the policy again."""
        for name, observation in self.observations.items():
            judge_certificates(self, name, observation)

    def _requests_due(self, facts: ClusterFacts) -> bool:
        """Kubelets ask for a certificate when they first start, and again months later. So this is True often only while nodes change."""
        now, ready = monotonic(), frozenset(name for name, node in facts.nodes.items() if node.ready)
        if ready != self._ready_nodes:
            self._ready_nodes, self._nodes_changed_at = ready, now
        changing = len(ready) < len(facts.nodes) or now - self._nodes_changed_at < NODES_SETTLE
        return changing or bool(self.cluster.serving_requests) or now - self._requests_at >= RENEWALS

    async def _serving_requests(self) -> tuple[ServingRequest, ...]:
        self._requests_at = monotonic()
        try:
            return await self.workload().serving_requests()
        except SealError as error:  # the next observation tries again
            log.warning("listing the certificate requests of kubelets: %s", error)
            return self.cluster.serving_requests

    def _joins_during_upgrade(self) -> bool:
        view = self._control_plane_view()
        return not all(map(view.joined, view.control_plane)) and bool(view.updates.outdated_control_plane)

    async def _kubeadm_version(self) -> str:
        try:
            return await self.workload().kubeadm_version()
        except SealError as error:  # the next observation tries again
            log.warning("reading kubeadm's configuration: %s", error)
            return ""

    async def _drain_blockers(self) -> dict[str, tuple[str, ...]]:
        """What would block the planned drains, anew every few minutes: it takes a request for each pod."""
        names, known, rules = self.to_drain[:FORECASTS], self.cluster.drain_blockers, self.desired.spec.rollout.drain
        if set(names) <= known.keys() and monotonic() - self._blockers_at < FORECAST:
            return {name: known[name] for name in names}
        self._blockers_at = monotonic()
        found = {}
        for name in names:
            try:
                blockers = await self.workload().drain_blockers(name, force=rules.force, empty_dir=rules.delete_empty_dir_data)
            except SealError as error:  # the drain itself reports it
                log.info("looking for what would block the drain of %s: %s", name, error)
                blockers = ()
            found[name] = blockers
        return found

    async def observe_cluster(self) -> None:
        """Observe the new cluster's API as it is after this call."""
        await self._observe_nodes()

    async def _observe_cluster(self) -> None:
        self._started += 1
        number = self._started
        exists = self.pki is not None and self._control_plane_view().joined_control_plane
        facts = await self.workload().facts() if exists else ClusterFacts()
        if facts.reachable and self.state.hardened and self._requests_due(facts):
            facts = replace(facts, serving_requests=await self._serving_requests())
        if facts.reachable and self._joins_during_upgrade():
            facts = replace(facts, kubeadm_version=await self._kubeadm_version())
        if facts.reachable and self.to_drain:
            facts = replace(facts, drain_blockers=await self._drain_blockers())
        if number > self._finished:  # one that began earlier may end later
            self._finished, self.cluster = number, facts
            for name, observation in self.observations.items():
                observation.track_node(facts.nodes.get(name), reachable=facts.reachable)

    async def observe_backups(self) -> None:
        """Observe the S3 store."""
        await self.backup_store.observe(self.desired, self.state.cluster_id)

    # --- the view ----------------------------------------------------------------------------------------------
    def _control_plane_view(self) -> ClusterView:
        """A view of the control-plane hosts alone: each of thousands of joins asks for it."""
        names = {name for name, entry in self.state.inventory.items() if "control-plane" in entry.roles}
        names |= {str(h.name) for h in self.desired.spec.hosts if h.is_control_plane}
        return self.view({}, tuple(name for name in self.names() if name in names))

    def view(self, running: Mapping[str, Action], names: tuple[str, ...] | None = None) -> ClusterView:
        """Everything known now, immutable. `names`: only these hosts."""
        return make_view(self, self.names() if names is None else names, running)
