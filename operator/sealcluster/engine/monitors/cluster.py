"""Observes the new cluster's API: its Nodes each time, and what costs more requests only when it is due."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sealcluster.core.cluster_facts import ClusterFacts, ServingRequest
from sealcluster.core.errors import SealError
from sealcluster.core.etcd.data_identity import DataLoss
from sealcluster.core.etcd.quorum import members_of_other_etcd
from sealcluster.core.ports import Workload
from sealcluster.core.state.etcd import DataRecord
from sealcluster.core.unknown import UNKNOWN
from sealcluster.core.view import ClusterView
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.knowledge import Knowledge
from sealcluster.engine.monitors.add_ons import AddOnMonitor
from sealcluster.engine.monitors.admission import AdmissionMonitor
from sealcluster.engine.monitors.endpoint_host import EndpointHostMonitor
from sealcluster.engine.monitors.leases import LeaseMonitor
from sealcluster.engine.monitors.polled import Polled, attempt
from sealcluster.engine.monitors.upgrade import DeprecatedApis, EditedAddOns, StoredSettings
from sealcluster.engine.monitors.volumes import VolumeMonitor
from sealcluster.rules.etcd.data_identity import loss_in, nodes_match

NODES_SETTLE = 60.0
"""Seconds after the last change of the ready nodes or their addresses during which their kubelets may still ask for certificates."""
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
        self._admission = AdmissionMonitor(known)
        self._endpoint_host = EndpointHostMonitor(known)
        self._leases = LeaseMonitor(known)
        self._volumes = VolumeMonitor(known)
        self._stored_settings = StoredSettings(known)
        self._edited_add_ons = EditedAddOns(known)
        self._requests = Polled[tuple[ServingRequest, ...]](
            "listing the CSRs of kubelets", REQUEST_CHECK_SECONDS, retry=REQUEST_CHECK_SECONDS
        )
        self._undecided: tuple[ServingRequest, ...] = ()
        self._blockers = Polled[dict[str, tuple[str, ...]]]("looking for what would block drains", BLOCKER_CHECK_SECONDS)
        self._ready_nodes: dict[str, frozenset[str]] = {}
        self._nodes_changed_at = float("-inf")

    def forget(self) -> None:
        """Make the next observation read add-ons, local volumes and the blockers of planned drains again."""
        self._add_ons.forget()
        self._volumes.forget()
        self._blockers.expire()

    async def facts(self) -> ClusterFacts:
        """Observe the cluster's API, and return its facts. They are empty while the cluster does not exist."""
        known = self._known
        facts = ClusterFacts()
        view = known.control_plane_view()
        if known.pki is not None and view.joined_control_plane:
            facts = await self._facts_of_own_data(view)
        if not facts.reachable:
            return facts
        if known.state.hardened:
            facts = replace(facts, serving_requests=await self._serving_requests(facts))
        view = known.control_plane_view()
        if _joins_during_upgrade(view):
            version = await attempt("reading kubeadm's configuration", known.workload().kubeadm_version())
            facts = replace(facts, kubeadm_version="" if version is UNKNOWN else version)
        facts = replace(
            facts,
            host_answers=await self._endpoint_host.observe(view),
            pod_refusal=await self._admission.observe(view),
            stale_leases=await self._leases.observe(view),
            deprecated_apis=await self._deprecated_apis.observe(view, facts),
            stored_settings=await self._stored_settings.observe(view),
            hand_edits=await self._edited_add_ons.observe(view),
            drain_blockers=await self._drain_blockers(known.to_drain[:BLOCKER_CHECK_HOSTS]),
        )
        facts = await self._volumes.observe(facts)
        return replace(facts, add_ons=await self._add_ons.observe(facts))

    async def _facts_of_own_data(self, view: ClusterView) -> ClusterFacts:
        """Return the answer of the first API server that has the cluster's data. Those that lacked them last time are asked again."""
        known = self._known
        expected = known.data.expected()
        if expected is None:
            return await known.workload(view).facts()
        left_out = members_of_other_etcd(view).union(filter(known.data.loss_of_member, view.hosts))
        losses: dict[str, DataLoss] = {}
        while True:
            workload = known.workload(view, without=left_out.union(losses))
            facts = await workload.facts()
            try:
                loss, is_proven = await self._judge(workload, facts, expected)
            except SealError as error:  # the answer may be from an empty etcd, so it does not count
                return ClusterFacts(error=str(error))
            if loss is None:
                known.data.saw_api(facts, losses, expected, is_proven=is_proven)
                return facts
            losses[facts.answered_by] = loss

    async def _judge(self, workload: Workload, facts: ClusterFacts, expected: DataRecord) -> tuple[DataLoss | None, bool]:
        """Return the loss that this answer shows, and whether it is proven to be from the cluster's data.

        Without an identity on record, the Nodes alone prove nothing: kubelets that have just started register with an
        empty etcd too. But nothing creates kubeadm's configuration and CoreDNS there.
        """
        if facts.data is None:
            return None, False
        if expected.uid:
            loss = loss_in(facts.data, expected)
            return loss, loss is None
        has_every_node = nodes_match(self._known.view({}), facts)
        if facts.has_dns_deployment:
            return None, has_every_node
        version = await workload.kubeadm_version()
        return (None, has_every_node) if version else (DataLoss.OTHER_DATA, False)

    async def _serving_requests(self, facts: ClusterFacts) -> tuple[ServingRequest, ...]:
        """Return the kubelets' requests for serving certificates, or the last known ones if listing them fails.

        Kubelets ask when they first start, when their addresses change, when they have lost their certificate, and again
        months later. So the requests are listed often only while Nodes change or a kubelet is not reached.
        """
        now = monotonic()
        ready = {name: node.addresses for name, node in facts.nodes.items() if node.ready}
        if ready != self._ready_nodes:
            self._ready_nodes = ready
            self._nodes_changed_at = now
        nodes_are_changing = len(ready) < len(facts.nodes) or now - self._nodes_changed_at < NODES_SETTLE
        may_lack_certificate = now - self._known.kubelet_failed_at < NODES_SETTLE
        if nodes_are_changing or may_lack_certificate or self._undecided:
            self._requests.expire()
        found = await self._requests.get(lambda: self._known.workload().serving_requests())
        if found is not UNKNOWN:
            self._undecided = found
        return self._undecided

    async def _drain_blockers(self, names: Sequence[str]) -> dict[str, tuple[str, ...]]:
        """Return what would block the planned drains, by host.

        The answer is reused for a few minutes, because it takes a request for each pod.
        """

        async def read() -> dict[str, tuple[str, ...]]:
            return {name: await self._blockers_on(name) for name in names}

        has_new_host = not set(names) <= self._known.cluster.drain_blockers.keys()
        if has_new_host:
            self._blockers.expire()
        found = await self._blockers.get(read)
        return {} if found is UNKNOWN else {name: found[name] for name in names if name in found}

    async def _blockers_on(self, name: str) -> tuple[str, ...]:
        """Return what would block the drain of one host; nothing if that cannot be read, because the drain itself reports it."""
        drain = self._known.in_force.spec.rollout.drain
        reading = self._known.workload().drain_blockers(name, force=drain.force, empty_dir=drain.delete_empty_dir_data)
        found = await attempt(f"looking for what would block the drain of {name}", reading)
        return () if found is UNKNOWN else found


def _joins_during_upgrade(view: ClusterView) -> bool:
    """Return True if a control-plane host has yet to join while another one is outdated."""
    if all(view.joined(host) for host in view.control_plane):
        return False
    return bool(view.updates.outdated_control_plane)
