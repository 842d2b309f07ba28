"""Observes the local volumes of hosts that are about to be drained or cleaned.

While there are no such hosts, it makes no request.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from collections.abc import Set as AbstractSet
from dataclasses import replace

from sealcluster.core.errors import SealError
from sealcluster.core.facts import ClusterFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.ports import Workload
from sealcluster.core.volumes import LocalVolume, local_volumes, pods_by_claim
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.knowledge import Knowledge

log = logging.getLogger("sealcluster.engine")

REMOVAL_SECONDS = 10.0
"""Time between two readings while a host has to leave, because its removal depends on them."""
DRAIN_SECONDS = 120.0
"""Time between two readings while hosts are only drained."""

ByHost = Mapping[str, tuple[LocalVolume, ...]]


class VolumeMonitor:
    """Remembers the PersistentVolumes that were read last."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._found: ByHost = {}
        self._read_at = float("-inf")

    def forget(self) -> None:
        """Make the next observation read the volumes again."""
        self._read_at = float("-inf")

    async def observe(self, cluster: ClusterFacts) -> ByHost:
        """Return the volumes of each host that leaves or is drained. If they cannot be read, no host has an entry."""
        leaving = self._leaving()
        updating = (name for name, entry in self._known.state.inventory.items() if entry.drained_for_update)
        hosts = leaving.union(self._known.to_drain, updating)
        interval = REMOVAL_SECONDS if leaving else DRAIN_SECONDS
        has_new_host = not hosts <= self._found.keys()
        is_due = monotonic() - self._read_at >= interval or has_new_host
        if hosts and is_due:
            self._read_at = monotonic()
            try:
                self._found = await read_volumes(self._known.workload(), cluster, hosts)
            except SealError as error:  # removals wait, and the next observation tries again
                log.warning("listing the PersistentVolumes: %s", error)
                self._found = {}
        self._found = {host: volumes for host, volumes in self._found.items() if host in hosts}
        return self._found

    def _leaving(self) -> set[str]:
        """Return the hosts of the inventory that are being removed: all of them during a deletion."""
        known = self._known
        inventory = known.state.inventory
        if known.desired.deleting:
            return set(inventory)
        return {name for name, entry in inventory.items() if HostView(name, known.host_spec(name), entry).leaving}


async def read_volumes(api: Workload, cluster: ClusterFacts, hosts: AbstractSet[str]) -> ByHost:
    """Return the local volumes that each of these hosts can use.

    It takes one request, and one more for each namespace with a claim of such a volume.
    """
    labels = {name: node.labels for name, node in cluster.nodes.items()}
    listed = local_volumes(await api.list_objects("v1", "PersistentVolume"), labels)
    volumes = sorted(volume for volume in listed if not hosts.isdisjoint(volume.hosts))
    pods: dict[str, list[str]] = {}
    for namespace in sorted({volume.claim.partition("/")[0] for volume in volumes if volume.claim}):
        pods |= pods_by_claim(await api.list_objects("v1", "Pod", namespace))
    found: dict[str, list[LocalVolume]] = {host: [] for host in hosts}
    for volume in volumes:
        used = replace(volume, pods=tuple(pods.get(volume.claim, ())))
        for host in hosts & set(volume.hosts):
            found[host].append(used)
    return {host: tuple(own) for host, own in found.items()}
