"""Observes the add-ons in the cluster: their workloads and custom resources often, and their other objects every few minutes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace

from sealcluster.core.add_ons.add_on import ADD_ON, AddOnFacts, Inventory, holds_data, inventory_id, may_vanish
from sealcluster.core.cluster_facts import ClusterFacts
from sealcluster.core.errors import SealError
from sealcluster.core.objects import (
    DEFINITION,
    WORKLOADS,
    Object,
    ObjectId,
    annotation,
    printable,
    readiness,
    reason_not_ready,
    reported_unreadiness,
    selects_no_node,
    short_list,
    tracking_tool,
)
from sealcluster.core.observed_cluster import is_add_on
from sealcluster.core.ports import Workload
from sealcluster.core.state.etcd import RestoreRecord
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.knowledge import Knowledge
from sealcluster.engine.monitors.polled import attempt
from sealcluster.render.manifests import WEBHOOKS
from sealcluster.rules.add_ons.consent import second_installation
from sealcluster.rules.add_ons.state import REPORT_TIME

WORKLOAD_SECONDS = 40.0
"""Time between two readings of the workloads of an add-on that is ready."""
OBJECT_SECONDS = 300.0
"""Time between two readings of all objects of an add-on. Each object takes a request."""


@dataclass(frozen=True, slots=True)
class _Reading:
    """The last observation of an add-on, with the state of the Nodes then, and its monotonic times."""

    facts: AddOnFacts
    nodes: int
    """Hash of the Nodes' readiness and cordons. Pods move when these change."""
    workloads_at: float
    objects_at: float
    first_at: float
    """When it was first read after its last change."""


class AddOnMonitor:
    """Remembers the last observation of each add-on."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._readings: dict[str, _Reading] = {}
        self._restore: RestoreRecord | None = None

    def forget(self) -> None:
        """Make the next observation read all objects."""
        never = float("-inf")
        for name, reading in self._readings.items():
            self._readings[name] = replace(reading, workloads_at=never, objects_at=never)

    async def observe(self, cluster: ClusterFacts) -> Mapping[str, AddOnFacts]:
        """Observe the add-ons for which that is due, and return what is known of all."""
        if self._restore != self._known.state.restore:  # a restore of etcd replaces all objects
            self._restore = self._known.state.restore
            self._readings = {}
        names = self._names()
        self._readings = {name: reading for name, reading in self._readings.items() if name in names}
        for name in names:
            await attempt(f"observing the add-on {name}", self._observe(name, cluster))  # the next observation tries again
        return {name: reading.facts for name, reading in self._readings.items()}

    def _names(self) -> list[str]:
        """Return the names of the spec's add-ons. The records name the installed ones before any image is loaded."""
        spec = self._known.in_force.spec
        names = {name for name, record in self._known.state.guests.items() if record.inputs}
        for images in self._known.images.values():
            names.update(image.name for image in images if is_add_on(spec, image))
        return [entry.name for entry in spec.images if entry.name in names]

    async def _observe(self, name: str, cluster: ClusterFacts) -> None:
        """Read all objects of one add-on, only its workloads, or nothing, depending on what is due."""
        now = monotonic()
        last = self._readings.get(name)
        record = self._known.state.guests.get(name)
        recorded_at = record.time if record is not None else None
        node_states = ((node.uid, node.ready, node.unschedulable, node.boot_id) for node in cluster.nodes.values())
        nodes = hash(frozenset(node_states))
        if last is None or _needs_all_objects(last, recorded_at, now):
            facts = await _read(self._known.workload(), name, AddOnFacts(recorded_at), cluster, everything=True)
            first_at = last.first_at if last is not None and last.facts.recorded_at == recorded_at else now
            self._readings[name] = _Reading(facts, nodes, workloads_at=now, objects_at=now, first_at=first_at)
        elif _needs_workloads(last, nodes, now) or _awaits_status(last):
            kept = AddOnFacts(recorded_at, tracked=last.facts.tracked, remark=last.facts.remark)
            facts = await _read(self._known.workload(), name, kept, cluster, everything=False)
            self._readings[name] = replace(last, facts=facts, nodes=nodes, workloads_at=now)


def _needs_all_objects(last: _Reading, recorded_at: float | None, now: float) -> bool:
    """Return True if all objects of the add-on have to be read, and not only its workloads."""
    if last.facts.recorded_at != recorded_at:  # it was applied since
        return True
    # A reading of the workloads alone would forget a deleted object.
    is_repairable = bool(last.facts.missing) and not last.facts.tracked
    return is_repairable or now - last.objects_at >= OBJECT_SECONDS


def _needs_workloads(last: _Reading, nodes: int, now: float) -> bool:
    """Return True if a workload was not ready, a Node has changed, or the routine reading is due."""
    if last.facts.unready or last.nodes != nodes:
        return True
    return now - last.workloads_at >= WORKLOAD_SECONDS


def _awaits_status(last: _Reading) -> bool:
    """Return True if a custom resource did not say whether it is ready, and its controller may not have seen it yet."""
    return bool(last.facts.silent) and last.workloads_at - last.first_at < REPORT_TIME


async def _read(api: Workload, name: str, facts: AddOnFacts, cluster: ClusterFacts, *, everything: bool) -> AddOnFacts:
    """Return `facts` with what the cluster has of the add-on's workloads and custom resources, or of all its objects."""
    stored = await api.find_object(inventory_id(name))
    if stored is None:
        return AddOnFacts(facts.recorded_at, gone=True)
    inventory = Inventory.read(stored)
    workloads = sum(key.group_kind in WORKLOADS for key in inventory.objects)
    daemon_sets = sum(key.group_kind == ("apps", "DaemonSet") for key in inventory.objects)
    has_webhook = any(key.kind in WEBHOOKS for key in inventory.objects)
    facts = replace(facts, digest=inventory.digest, workloads=workloads, daemon_sets=daemon_sets, has_webhook=has_webhook)
    may_share = bool(inventory.shared) or not inventory.describes_releases
    facts = replace(facts, could_take_more=may_share and not inventory.took_all, keeps_manifests=inventory.keeps_manifests)
    if everything:
        facts = await _with_neighbours(api, facts, inventory)
    keys = [key for key in inventory.objects if everything or key.group_kind in WORKLOADS or key.is_custom]
    present = []
    # Workloads come before custom resources and APIServices, whose failures may only follow from theirs.
    for key in sorted(keys, key=lambda key: (key.kind == "APIService", key.is_custom, key)):
        if may_vanish(key):
            continue
        try:
            found = await api.find_object(key)
        except SealError as error:  # the inventory was readable, so the cause is its own, such as a conversion webhook
            facts = replace(facts, unready=(*facts.unready, f"{key} cannot be read: {printable(error.message)}"))
            present.append(key)
            continue
        if found is None:
            facts = replace(facts, missing=(*facts.missing, str(key)))
        elif not holds_data(key):
            present.append(ObjectId.of(found))
            facts = await _with_object(api, name, facts, found, cluster)
    has_remains = any(key.namespace for key in present)
    return replace(facts, gone=everything and bool(facts.missing) and not has_remains)


async def _with_neighbours(api: Workload, facts: AddOnFacts, inventory: Inventory) -> AddOnFacts:
    """Return `facts` with what the add-on shares with others, and the installations that it runs beside."""
    remarks = [second_installation(name) for name in inventory.beside if await api.find_object(inventory_id(name))]
    if definitions := sorted(key.name for key in inventory.shared if key.kind == DEFINITION):
        remarks.append(f"these CRDs are not its own, and are not upgraded: {short_list(definitions)}")
    if outdated := sorted(key.name for key in inventory.outdated):
        remarks.append(f"these CRDs were left as they are, because the new ones lack a stored version: {short_list(outdated)}")
    missing = [str(key) for key in sorted(inventory.shared) if await api.find_object(key) is None]
    return replace(facts, missing=tuple(missing), remark="; ".join(map(printable, remarks)))


async def _with_object(api: Workload, name: str, facts: AddOnFacts, found: Object, cluster: ClusterFacts) -> AddOnFacts:
    """Return `facts` with whose this object is, and whether it is ready."""
    key = ObjectId.of(found)
    if tool := tracking_tool(found):
        return replace(facts, tracked=f"{tool} tracks its {key}")
    if annotation(found, ADD_ON) not in ("", name):
        facts = replace(facts, remark=printable(f"the add-on {annotation(found, ADD_ON)} has overwritten its {key}"))
    if key.is_custom:
        if not readiness(found):
            return replace(facts, silent=(*facts.silent, str(key)))
        reason = reported_unreadiness(found)
        return replace(facts, unready=(*facts.unready, f"{key} {reason}")) if reason else facts
    if key.group_kind not in WORKLOADS:
        return facts
    reason = reason_not_ready(found, absent_nodes=sum(not node.ready for node in cluster.nodes.values()))
    if not reason:
        return replace(facts, idle=(*facts.idle, str(key))) if selects_no_node(found) else facts
    facts = replace(facts, lacks_pods=True)
    problem = None if key.kind == "APIService" else await api.pod_problem(found)
    if problem is None:
        return replace(facts, unready=(*facts.unready, f"{key} {reason}"))
    return replace(facts, unready=(*facts.unready, f"{key} {reason}: {problem.text}"), failing=facts.failing or problem.is_error)
