"""Observes the local volumes of hosts that are about to be drained or cleaned. While there are none, it makes no request."""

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
"""Time between looks while a host has to leave, because its removal depends on them."""
DRAIN_SECONDS = 120.0
"""Time between looks while hosts are only drained."""

ByHost = Mapping[str, tuple[LocalVolume, ...]]


class VolumeMonitor:
    """Remembers the last look at the PersistentVolumes."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._found: ByHost = {}
        self._read_at = float("-inf")

    def forget(self) -> None:
        """Look again with the next observation."""
        self._read_at = float("-inf")

    async def observe(self, cluster: ClusterFacts) -> ByHost:
        """Return the volumes of each host in question. If they cannot be read, no host has an entry."""
        leaving = self._leaving()
        updating = (name for name, entry in self._known.state.inventory.items() if entry.drained_for_update)
        hosts = leaving.union(self._known.to_drain, updating)
        is_due = monotonic() - self._read_at >= (REMOVAL_SECONDS if leaving else DRAIN_SECONDS)
        if hosts and (is_due or not hosts <= self._found.keys()):
            self._read_at = monotonic()
            try:
                self._found = await read_volumes(self._known.workload(), cluster, hosts)
            except SealError as error:  # removals wait, and the next observation tries again
                log.warning("listing the PersistentVolumes: %s", error)
                self._found = {}
        self._found = {host: volumes for host, volumes in self._found.items() if host in hosts}
        return self._found

    def _leaving(self) -> set[str]:
        known = self._known
        inventory = known.state.inventory
        if known.desired.deleting:
            return set(inventory)
        return {name for name, entry in inventory.items() if HostView(name, known.host_spec(name), entry).leaving}


async def read_volumes(api: Workload, cluster: ClusterFacts, hosts: AbstractSet[str]) -> ByHost:
    """Return the local volumes that each of these hosts can use. It takes one request, and one for each namespace with such a claim."""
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
