"""Observes the add-ons in the cluster: their workloads often, and their other objects every few minutes."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from dataclasses import dataclass, replace

from sealcluster.core.add_ons import AddOnFacts, Inventory, holds_data, inventory_id, may_vanish
from sealcluster.core.errors import SealError
from sealcluster.core.facts import ClusterFacts
from sealcluster.core.objects import WORKLOADS, reason_not_ready, tracking_tool
from sealcluster.core.observed_cluster import is_add_on
from sealcluster.core.ports import Workload
from sealcluster.core.state import RestoreRecord
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.knowledge import Knowledge

log = logging.getLogger("sealcluster.engine")

WORKLOAD_SECONDS = 40.0
"""Time between looks at the workloads of an add-on that is ready."""
OBJECT_SECONDS = 300.0
"""Time between looks at all its objects, which takes a request for each."""


@dataclass(frozen=True, slots=True)
class _Look:
    """An observation, the Nodes beside which it was made, and its monotonic times."""

    facts: AddOnFacts
    nodes: int
    """Hash of the Nodes' readiness and cordons. Pods move when these change."""
    workloads_at: float
    objects_at: float


class AddOnMonitor:
    """Remembers the last observation of each add-on."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._looks: dict[str, _Look] = {}
        self._restore: RestoreRecord | None = None

    def forget(self) -> None:
        """Look at all objects with the next observation."""
        self._looks = {name: replace(look, workloads_at=float("-inf"), objects_at=float("-inf")) for name, look in self._looks.items()}

    async def observe(self, cluster: ClusterFacts) -> Mapping[str, AddOnFacts]:
        """Observe the add-ons for which that is due, and return what is known of all."""
        if self._restore != self._known.state.restore:  # a restore of etcd replaces all objects
            self._restore, self._looks = self._known.state.restore, {}
        names = self._names()
        self._looks = {name: look for name, look in self._looks.items() if name in names}
        for name in names:
            try:
                await self._observe(name, cluster)
            except SealError as error:  # the next observation tries again
                log.warning("observing the add-on %s: %s", name, error)
        return {name: look.facts for name, look in self._looks.items()}

    def _names(self) -> list[str]:
        """Return the names of the spec's add-ons. The records tell of the installed ones before any image is loaded."""
        spec, guests = self._known.desired.spec, self._known.state.guests
        names = {image.name for images in self._known.images.values() for image in images if is_add_on(spec, image)}
        names |= {name for name, record in guests.items() if record.inputs}
        return [entry.name for entry in spec.images if entry.name in names]

    async def _observe(self, name: str, cluster: ClusterFacts) -> None:
        now, record, last = monotonic(), self._known.state.guests.get(name), self._looks.get(name)
        recorded_at = record.time if record is not None else None
        nodes = hash(frozenset((node.uid, node.ready, node.unschedulable, node.boot_id) for node in cluster.nodes.values()))
        if last is None or last.facts.recorded_at != recorded_at or _needs_all_objects(last, now):
            facts = await _read(self._known.workload(), name, AddOnFacts(recorded_at), cluster, everything=True)
            self._looks[name] = _Look(facts, nodes, now, now)
        elif last.facts.unready or last.nodes != nodes or now - last.workloads_at >= WORKLOAD_SECONDS:
            facts = await _read(
                self._known.workload(), name, AddOnFacts(recorded_at, tracked=last.facts.tracked), cluster, everything=False
            )
            self._looks[name] = _Look(facts, nodes, now, last.objects_at)


def _needs_all_objects(last: _Look, now: float) -> bool:
    """Return True if that is due, or if a look at the workloads alone would forget a deleted object."""
    is_repairable = bool(last.facts.missing) and not last.facts.tracked
    return is_repairable or now - last.objects_at >= OBJECT_SECONDS


async def _read(api: Workload, name: str, facts: AddOnFacts, cluster: ClusterFacts, *, everything: bool) -> AddOnFacts:
    """Return `facts` with what the cluster has of the add-on's workloads, or of all its objects."""
    stored = await api.find_object(inventory_id(name))
    if stored is None:
        return AddOnFacts(facts.recorded_at)
    inventory = Inventory.read(stored)
    absent_nodes = sum(not node.ready for node in cluster.nodes.values())
    facts = replace(facts, digest=inventory.digest, workloads=sum(key.group_kind in WORKLOADS for key in inventory.objects))
    # Workloads come before APIServices, whose failures only follow from theirs.
    for key in sorted(inventory.objects, key=lambda key: (key.kind == "APIService", key)):
        is_workload = key.group_kind in WORKLOADS
        if may_vanish(key) or not (everything or is_workload):
            continue
        found = await api.find_object(key)
        if found is None:
            facts = replace(facts, missing=(*facts.missing, str(key)))
        elif (tool := tracking_tool(found)) and not holds_data(key):
            facts = replace(facts, tracked=f"{tool} tracks its {key}")
        elif is_workload and (reason := reason_not_ready(found, absent_nodes)):
            error = "" if key.kind == "APIService" else await api.pod_error(found)
            text = f"{key} {reason}: {error}" if error else f"{key} {reason}"
            facts = replace(facts, unready=(*facts.unready, text), failing=facts.failing or bool(error))
    return facts
