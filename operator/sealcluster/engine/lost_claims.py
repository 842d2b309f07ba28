"""Observes whether the PersistentVolumeClaims of lost hosts still exist. While there are none, it makes no request."""

from __future__ import annotations

import logging

from sealcluster.core.errors import SealError
from sealcluster.core.volumes import bound_claim
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.knowledge import Knowledge

log = logging.getLogger("sealcluster.engine")

POLL_SECONDS = 60.0
"""Seconds between two requests for the PersistentVolumes."""


class LostClaims:
    """A monitor of the volumes of lost hosts, which remembers its last result between two requests."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._unbound: frozenset[str] = frozenset()
        self._read_at = float("-inf")

    async def observe(self) -> frozenset[str]:
        """Return the recorded volumes that are gone, or no longer bound to the recorded claim."""
        recorded = self._known.state.lost_claims
        if recorded and monotonic() - self._read_at >= POLL_SECONDS:
            self._read_at = monotonic()
            try:
                volumes = await self._known.workload().list_objects("v1", "PersistentVolume")
            except SealError as error:  # the claims stay listed, and the next poll tries again
                log.warning("listing the PersistentVolumes: %s", error)
            else:
                claims = {volume["metadata"]["name"]: bound_claim(volume) for volume in volumes}
                self._unbound = frozenset(name for name, lost in recorded.items() if claims.get(name) != lost.claim)
        self._unbound = self._unbound.intersection(recorded)
        return self._unbound
