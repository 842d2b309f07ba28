"""Observes the new cluster's API: its Nodes each time, and what costs more requests only when it is due."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from dataclasses import replace

from sealcluster.core.errors import SealError
from sealcluster.core.facts import ClusterFacts, ServingRequest
from sealcluster.core.network_facts import NetworkObjects
from sealcluster.core.ports import Workload
from sealcluster.core.view import ClusterView
from sealcluster.engine.add_on_monitor import AddOnMonitor
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.dead_host_monitor import DeadHostMonitor
from sealcluster.engine.deprecated_apis import DeprecatedApis
from sealcluster.engine.knowledge import Knowledge
from sealcluster.engine.lost_claims import LostClaims
from sealcluster.engine.stored_settings import StoredSettings
from sealcluster.engine.volume_monitor import VolumeMonitor

log = logging.getLogger("sealcluster.engine")

NODES_SETTLE = 60.0
"""Seconds after the last change of the ready nodes during which their kubelets may still ask for certificates."""
REQUEST_CHECK_SECONDS = 300.0
"""Time between checks for renewal requests. A kubelet waits 15 minutes for an answer before it asks again."""
BLOCKER_CHECK_SECONDS = 120.0
"""Time between checks for what would block planned drains."""
BLOCKER_CHECK_HOSTS = 10
"""Largest number of hosts whose planned drains are checked."""


class ClusterProbes:
    """Gathers the facts of the cluster's API, and remembers when each costly request was last made."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._add_ons = AddOnMonitor(known)
        self._deprecated_apis = DeprecatedApis(known)
        self._volumes = VolumeMonitor(known)
        self._stored_settings = StoredSettings(known)
        self._lost_claims = LostClaims(known)
        self._dead_hosts = DeadHostMonitor(known)
        self._ready_nodes: frozenset[str] = frozenset()
        self._nodes_changed_at = float("-inf")
        self._requests_at = float("-inf")
        self._blockers_at = float("-inf")

    def forget(self) -> None:
        """Make the next observation read add-ons, local volumes and the blockers of planned drains again."""
        self._add_ons.forget()
        self._volumes.forget()
        self._blockers_at = float("-inf")

    async def facts(self) -> ClusterFacts:
        """Observe the cluster's API, and return its facts. They are empty while the cluster does not exist."""
        known = self._known
        facts = ClusterFacts()
        if known.pki is not None and known.control_plane_view().joined_control_plane:
            facts = await known.workload().facts()
        if not facts.reachable:
            return facts
        if known.state.hardened and self._requests_due(facts):
            facts = replace(facts, serving_requests=await self._serving_requests())
        view = known.control_plane_view()
        if _joins_during_upgrade(view):
            facts = replace(facts, kubeadm_version=await self._kubeadm_version())
        return replace(
            facts,
            deprecated_apis=await self._deprecated_apis.observe(view, facts),
            stored_settings=await self._stored_settings.observe(view),
            drain_blockers=await self._drain_blockers(known.to_drain),
            local_volumes=await self._volumes.observe(facts),
            held_up=await self._dead_hosts.observe(facts),
            unbound_volumes=await self._lost_claims.observe(),
            add_ons=await self._add_ons.observe(facts),
        )

    def _requests_due(self, facts: ClusterFacts) -> bool:
        """Return True if it is time to list the certificate requests of kubelets.

        Kubelets ask when they first start, and again months later. So the requests are listed often only while Nodes
        change.
        """
        now = monotonic()
        ready = frozenset(name for name, node in facts.nodes.items() if node.ready)
        if ready != self._ready_nodes:
            self._ready_nodes = ready
            self._nodes_changed_at = now
        nodes_are_changing = len(ready) < len(facts.nodes) or now - self._nodes_changed_at < NODES_SETTLE
        if nodes_are_changing or self._known.cluster.serving_requests:
            return True
        return now - self._requests_at >= REQUEST_CHECK_SECONDS

    async def _serving_requests(self) -> tuple[ServingRequest, ...]:
        """Return the kubelets' requests for serving certificates, or the last known ones if listing them fails."""
        self._requests_at = monotonic()
        try:
            return await self._known.workload().serving_requests()
        except SealError as error:  # the next observation tries again
            log.warning("listing the certificate requests of kubelets: %s", error)
            return self._known.cluster.serving_requests

    async def _kubeadm_version(self) -> str:
        """Return the version in kubeadm's stored configuration as `ClusterFacts` keeps it: empty if it is unknown."""
        try:
            return await self._known.workload().kubeadm_version()
        except SealError as error:  # the next observation tries again
            log.warning("reading kubeadm's configuration: %s", error)
            return ""

    async def _drain_blockers(self, to_drain: Sequence[str]) -> dict[str, tuple[str, ...]]:
        """Return what would block the planned drains, by host.

        The answer is reused for a few minutes, because it takes a request for each pod.
        """
        if not to_drain:
            return {}
        names = to_drain[:BLOCKER_CHECK_HOSTS]
        last = self._known.cluster.drain_blockers
        drain = self._known.desired.spec.rollout.drain
        if set(names) <= last.keys() and monotonic() - self._blockers_at < BLOCKER_CHECK_SECONDS:
            return {name: last[name] for name in names}
        self._blockers_at = monotonic()
        found = {}
        for name in names:
            try:
                api = self._known.workload()
                found[name] = await api.drain_blockers(name, force=drain.force, empty_dir=drain.delete_empty_dir_data)
            except SealError as error:  # the drain itself reports it
                log.info("looking for what would block the drain of %s: %s", name, error)
                found[name] = ()
        return found


def _joins_during_upgrade(view: ClusterView) -> bool:
    """Return True if a control-plane host has yet to join while another one is outdated."""
    if all(view.joined(host) for host in view.control_plane):
        return False
    return bool(view.updates.outdated_control_plane)


async def network_objects(workload: Workload) -> NetworkObjects | None:
    """Read the objects of the pod network; None if the API does not answer."""
    try:
        return await workload.network_objects()
    except SealError as error:  # the next observation tries again
        log.warning("reading the objects of the pod network: %s", error)
        return None
