"""Observes what dead hosts hold up. While there are none, it makes no request."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from itertools import islice

from sealcluster.core.errors import SealError
from sealcluster.core.facts import ClusterFacts
from sealcluster.core.power import HeldUp, held_up
from sealcluster.core.volumes import local_volumes
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.knowledge import Knowledge

log = logging.getLogger("sealcluster.engine")

INTERVAL = 60.0
"""Seconds between two readings while neither these hosts nor their outages change."""
MOST_HOSTS = 10
"""Hosts whose pods are listed. A message names no more, and each takes a request."""


class DeadHostMonitor:
    """Remembers what was last found on the stale Nodes of silent hosts."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._found: Mapping[str, HeldUp] = {}
        self._circumstances: object = None
        self._read_at = float("-inf")

    async def observe(self, cluster: ClusterFacts) -> Mapping[str, HeldUp]:
        """Return what each dead host holds up. If that cannot be read, no host has an entry."""
        known = self._known
        silent = (name for name, seen in known.observations.items() if seen.error is not None)
        hosts = list(islice((name for name in silent if name in cluster.nodes and cluster.nodes[name].stale), MOST_HOSTS))
        circumstances = [(name, known.state.outages.get(name)) for name in hosts]
        if circumstances != self._circumstances or monotonic() - self._read_at >= INTERVAL:
            self._circumstances, self._read_at = circumstances, monotonic()
            try:
                self._found = await self._read(cluster, hosts) if hosts else {}
            except SealError as error:  # the next reading tries again
                log.warning("listing the pods of dead hosts: %s", error)
                self._found = {}
        return self._found

    async def _read(self, cluster: ClusterFacts, hosts: list[str]) -> dict[str, HeldUp]:
        api = self._known.workload()
        labels = {name: node.labels for name, node in cluster.nodes.items()}
        volumes = list(local_volumes(await api.list_objects("v1", "PersistentVolume"), labels))
        return {name: held_up(name, await api.pods_on(name), volumes) for name in hosts}
