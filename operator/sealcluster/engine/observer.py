"""Observes hosts, records and the new cluster's API."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from sealcluster.api import DeletionPolicy
from sealcluster.core.api_server_files import check_text
from sealcluster.core.errors import SealError, TerminalError, TransientError
from sealcluster.core.facts import HostFacts
from sealcluster.core.generation import Generation
from sealcluster.core.host_view import BOOT_TIME
from sealcluster.core.plan import CONNECT, Problem
from sealcluster.core.ports import Fence, HostPort, HostTarget
from sealcluster.core.state import UNKNOWN_MACHINE
from sealcluster.engine.async_utils import Coalesced, decisive_error, monotonic
from sealcluster.engine.backoff import delay
from sealcluster.engine.cluster_probes import ClusterProbes, network_objects
from sealcluster.engine.connections import remedy_for_swap, ssh_secrets, target
from sealcluster.engine.facts_query import facts_query
from sealcluster.engine.knowledge import Knowledge
from sealcluster.engine.observations import Observation
from sealcluster.engine.observed_certificates import check_host_certificates

log = logging.getLogger("sealcluster.engine")

BOOT_POLL = 5.0
"""Longest pause in seconds between two attempts to reach a host that probably reboots for its update."""


@dataclass
class Observer(Knowledge):
    """Keeps the knowledge of one cluster current."""

    stale: set[str] = field(default_factory=set)
    """Hosts to observe again at the end of this pass, because their last observation is out of date."""
    connections: dict[str, HostPort] = field(default_factory=dict)
    _probes: ClusterProbes = field(init=False)
    _observe_nodes: Coalesced = field(init=False)
    _started: int = 0
    _finished: int = 0

    def __post_init__(self) -> None:
        super().__post_init__()
        self._probes = ClusterProbes(self)
        self._observe_nodes = Coalesced(self._observe_cluster)

    def reset_backoff(self) -> None:
        """Retry everything that failed now, because something was changed or a person asked for it."""
        self.secrets.forget()
        self.failures.clear()
        self._probes.forget()
        for observation in self.observations.values():
            observation.retry_at = 0.0
            observation.failures = 0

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

    # --- observing ---------------------------------------------------------------------------------------------
    async def observe_all(self, skip: frozenset[str] = frozenset(), *, records: bool = True) -> None:
        """Observe all hosts and the cluster's API, and with `records` those too."""
        if records:
            await self.load_records()
        names = self.names()
        for gone in self.observations.keys() - set(names):
            del self.observations[gone]
            self.network.saw_host(gone, None, None, monotonic())
        await self.observe_hosts(name for name in names if name not in skip)
        if self.first_keys.recorded(self.state, self.desired.spec) != self.state:
            await self._record_keys()
        await self._keep_secrets()
        await self.observe_cluster()

    async def observe_first(self) -> None:
        """Observe everything for the first time. The API goes ahead and tells the hosts what to probe, so each is asked once."""
        await self.load_records()
        if self.state.init.initialized and self.pki is not None and not self.desired.deleting:
            await self._prepare_probes()
        await self.observe_all(records=False)

    async def _prepare_probes(self) -> None:
        """Read Nodes and network from the control-plane hosts on record. Nothing else is decided by that: they may have left the cluster."""
        workload, began = self.workload(on_record=True), monotonic()
        cluster = await workload.facts()
        objects = await network_objects(workload) if cluster.reachable else None
        if objects is not None:
            self.network.follow(self.desired.spec, self.state, cluster, built_in=self.has_built_in_network())
            self.network.saw_objects(objects, began)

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
                text = await self.ports.management.text(*place)
                check_text(self.desired.spec, place, text)
                self.config_texts[place] = text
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
                began = monotonic()
                probe = self.network.probe_for(name, began)
                facts = await connection.facts(facts_query(self, name, probe.query if probe else None))
        except SealError as error:
            if number >= observation.finished:
                self._failed(name, observation, error, number, now)
            return
        finally:
            if reach is not None and connection is not None:
                if connection.host_key:
                    observation.host_key, observation.host_key_from = connection.host_key, (reach.address, reach.port)
                self.first_keys.learn(reach, connection.host_key, connection.bastion_keys, claimed=entry is not None)
        if number < observation.finished:
            return  # an observation that began later was faster
        observation.finished = number
        self.network.saw_host(name, facts, probe, began)
        observation.facts, observation.facts_from = replace(facts, network_probe=None), (reach.address, reach.port)
        observation.clock = self.ports.clock.now() + facts.skew - (monotonic() - observation.observed_at)
        observation.error, observation.failures, observation.retry_at = None, 0, 0.0
        observation.track_pods(now)
        check_host_certificates(self, name, observation)
        if facts.owner is not None and facts.owner.cluster_id == self.state.cluster_id:
            await self._catch_up(name, facts, observation.host_key)

    async def _catch_up(self, name: str, facts: HostFacts, host_key: str) -> None:
        """Record what a host of ours shows and recovered records lack."""
        if facts.fence > self.state.fence:
            await self.state_store.raise_fence(facts.fence)
        entry = self.state.inventory.get(name)
        if entry is not None and entry.machine_id == UNKNOWN_MACHINE and not self.state_store.read_only:
            await self.state_store.update(lambda state: state.with_machine(name, facts.machine_id, host_key))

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
        self.network.saw_host(name, None, None, now)
        observation.track_pods(now)

    def check_certificates(self) -> None:
        """Compare the observed certificates of all hosts with the policy again."""
        for name, observation in self.observations.items():
            check_host_certificates(self, name, observation)

    async def observe_cluster(self) -> None:
        """Observe the new cluster's API as it is after this call."""
        await self._observe_nodes()

    async def _observe_cluster(self) -> None:
        self._started += 1
        number = self._started
        facts = await self._probes.facts()
        if number > self._finished:  # one that began earlier may end later
            self._finished, self.cluster, self.api_observed = number, facts, True
            for name, observation in self.observations.items():
                observation.track_node(facts.nodes.get(name), reachable=facts.reachable)
            if self.gates.watching and self.pki is not None:
                await self.gates.observe(self.workload(), facts)
            await self._observe_network_objects()

    async def _observe_network_objects(self) -> None:
        self.network_verdict()
        began, retried_at = monotonic(), self.retried_at
        if retried_at is None and not self.network.objects_due(began):
            return
        objects = await network_objects(self.workload()) if self.cluster.reachable else None
        if objects is None:
            return
        self.network.saw_objects(objects, began)
        if self.retried_at == retried_at and not self.network_verdict().lacks_objects:
            self.retried_at = None

    async def observe_backups(self) -> None:
        """Observe the S3 store."""
        await self.backup_store.observe(self.desired, self.state.cluster_id)
