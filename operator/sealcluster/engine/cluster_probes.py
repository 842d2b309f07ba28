"""Observes the new cluster's API: its Nodes each time, and what costs more requests only when it is due."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from dataclasses import replace

from sealcluster.core.errors import SealError
from sealcluster.core.facts import ClusterFacts, ServingRequest
from sealcluster.core.network_facts import NetworkObjects
from sealcluster.core.ports import Workload
from sealcluster.engine.add_on_monitor import AddOnMonitor
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.deprecated_apis import DeprecatedApis
from sealcluster.engine.knowledge import Knowledge
from sealcluster.engine.lost_claims import LostClaims
from sealcluster.engine.stored_settings import StoredSettings
from sealcluster.engine.volume_monitor import VolumeMonitor

log = logging.getLogger("sealcluster.engine")

NODES_SETTLE = 60.0
"""Seconds after the last change of the ready nodes during which their kubelets may still ask for certificates."""
REQUEST_CHECK_SECONDS = 300.0
"""Time between looks for renewals. A kubelet waits 15 minutes for an answer before it asks again."""
BLOCKER_CHECK_SECONDS = 120.0
"""Time between looks for what would block planned drains."""
BLOCKER_CHECK_HOSTS = 10
"""Hosts for which that is looked up."""


class ClusterProbes:
    """Remembers when each of the costly questions was last asked."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._add_ons = AddOnMonitor(known)
        self._deprecated_apis = DeprecatedApis(known)
        self._volumes = VolumeMonitor(known)
        self._stored_settings = StoredSettings(known)
        self._lost_claims = LostClaims(known)
        self._ready_nodes: frozenset[str] = frozenset()
        self._nodes_changed_at = float("-inf")
        self._requests_at = float("-inf")
        self._blockers_at = float("-inf")

    def forget(self) -> None:
        """Look at the planned drains and at the add-ons again with the next observation."""
        self._add_ons.forget()
        self._volumes.forget()
        self._blockers_at = float("-inf")

    async def facts(self) -> ClusterFacts:
        """Observe the cluster."""
        known = self._known
        exists = known.pki is not None and known.control_plane_view().joined_control_plane
        facts = await known.workload().facts() if exists else ClusterFacts()
        if not facts.reachable:
            return facts
        if known.state.hardened and self._requests_due(facts):
            facts = replace(facts, serving_requests=await self._serving_requests())
        if self._joins_during_upgrade():
            facts = replace(facts, kubeadm_version=await self._kubeadm_version())
        facts = replace(facts, deprecated_apis=await self._deprecated_apis.observe(facts))
        facts = replace(facts, stored_settings=await self._stored_settings.observe())
        if known.to_drain:
            facts = replace(facts, drain_blockers=await self._drain_blockers(known.to_drain))
        facts = replace(facts, local_volumes=await self._volumes.observe(facts))
        facts = replace(facts, unbound_volumes=await self._lost_claims.observe())
        return replace(facts, add_ons=await self._add_ons.observe(facts))

    def _requests_due(self, facts: ClusterFacts) -> bool:
        """Kubelets ask for a certificate when they first start, and again months later. So this is True often only while nodes change."""
        now, ready = monotonic(), frozenset(name for name, node in facts.nodes.items() if node.ready)
        if ready != self._ready_nodes:
            self._ready_nodes, self._nodes_changed_at = ready, now
        changing = len(ready) < len(facts.nodes) or now - self._nodes_changed_at < NODES_SETTLE
        return changing or bool(self._known.cluster.serving_requests) or now - self._requests_at >= REQUEST_CHECK_SECONDS

    async def _serving_requests(self) -> tuple[ServingRequest, ...]:
        self._requests_at = monotonic()
        try:
            return await self._known.workload().serving_requests()
        except SealError as error:  # the next observation tries again
            log.warning("listing the certificate requests of kubelets: %s", error)
            return self._known.cluster.serving_requests

    def _joins_during_upgrade(self) -> bool:
        view = self._known.control_plane_view()
        return not all(map(view.joined, view.control_plane)) and bool(view.updates.outdated_control_plane)

    async def _kubeadm_version(self) -> str:
        try:
            return await self._known.workload().kubeadm_version()
        except SealError as error:  # the next observation tries again
            log.warning("reading kubeadm's configuration: %s", error)
            return ""

    async def _drain_blockers(self, to_drain: Sequence[str]) -> dict[str, tuple[str, ...]]:
        """What would block the planned drains, anew every few minutes: it takes a request for each pod."""
        names, known, rules = to_drain[:BLOCKER_CHECK_HOSTS], self._known.cluster.drain_blockers, self._known.desired.spec.rollout.drain
        if set(names) <= known.keys() and monotonic() - self._blockers_at < BLOCKER_CHECK_SECONDS:
            return {name: known[name] for name in names}
        self._blockers_at = monotonic()
        found = {}
        for name in names:
            try:
                blockers = await self._known.workload().drain_blockers(name, force=rules.force, empty_dir=rules.delete_empty_dir_data)
            except SealError as error:  # the drain itself reports it
                log.info("looking for what would block the drain of %s: %s", name, error)
                blockers = ()
            found[name] = blockers
        return found


async def network_objects(workload: Workload) -> NetworkObjects | None:
    """Read the objects of the pod network; None if the API does not answer."""
    try:
        return await workload.network_objects()
    except SealError as error:  # the next observation tries again
        log.warning("reading the objects of the pod network: %s", error)
        return None
